package png

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata"
)

// rawProfile begins the keywords under which ImageMagick, GIMP and ExifTool store metadata. The text
// has a line with a name, a line with a length, and hexadecimal digits.
const rawProfile = "Raw profile type "

// addText adds a text, or the metadata in it. Chunks that are meant for that metadata have priority.
func (m *collector) addText(t metadata.Text) (ok bool) {
	fill := func(part *[]byte, b []byte) {
		if *part == nil {
			*part = b
		}
	}
	if t.Keyword == xmpKeyword { // in a tEXt or zTXt chunk
		fill(&m.meta.XMP, []byte(metadata.AnyText(toLatin1(t.Text))))
		return true
	}
	kind, raw := strings.CutPrefix(t.Keyword, rawProfile)
	if kind = strings.ToLower(kind); !raw || !slices.Contains([]string{"exif", "app1", "xmp", "iptc", "8bim", "icc", "icm"}, kind) {
		return m.meta.AddText(t)
	}
	lines := strings.SplitN(strings.TrimPrefix(t.Text, "\n"), "\n", 3)
	b, err := hex.DecodeString(strings.NewReplacer("\n", "", "\r", "", " ", "", "\x00", "").Replace(lines[len(lines)-1]))
	if err != nil {
		return false
	}
	packet, isXMP := bytes.CutPrefix(b, []byte("http://ns.adobe.com/xap/1.0/\x00"))
	switch {
	case kind == "xmp" || isXMP:
		fill(&m.meta.XMP, packet)
	case kind == "icc" || kind == "icm":
		fill(&m.meta.ICC, b)
	case bytes.HasPrefix(b, []byte("8BIM")):
		fill(&m.meta.IPTC, metadata.IPTCIn(b))
	case kind == "iptc":
		fill(&m.meta.IPTC, b)
	default:
		b, err = exif(b)
		fill(&m.meta.EXIF, b)
	}
	return err == nil
}

// iptcText returns IPTC data as a text, since PNG has no chunk for them.
func iptcText(iptc []byte) metadata.Text {
	b := metadata.PhotoshopIPTC(iptc)
	text := fmt.Appendf(nil, "\nIPTC profile\n%8d\n", len(b))
	for line := range slices.Chunk(b, 36) {
		text = append(hex.AppendEncode(text, line), '\n')
	}
	return metadata.Text{Keyword: rawProfile + "iptc", Text: string(text)}
}
