package tiff

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
)

const (
	tagLSM          = 34412
	tagImageJCounts = 50838 // sizes of the header and the parts of tagImageJ
	tagImageJ       = 50839
)

// maxChannels is the most declared colours that are read.
const maxChannels = 256

// channelNotices tells of colours that a microscope's file declares for its channels, unless the
// pixels have them anyway.
func (p *pyramid) channelNotices(l layout, bands []int) notice.List {
	page := p.levels[0].directory
	if page.bare() {
		return nil
	}
	var declared []string
	if page.at != page.first {
		declared = page.channelColours()
	}
	if declared == nil {
		declared = page.common.colours()
	}
	if declared == nil && l.photometric == blackIsZero {
		declared = page.unusedPalette()
	}
	if !slices.ContainsFunc(declared, func(c string) bool { return c != "white" }) || l.photometric == colourMap && len(declared) == 1 {
		return nil
	}
	var remedy notice.Remedy
	if len(declared) == l.samples {
		if bands == nil && l.photometric != blackIsZero {
			bands = []int{1, 2, 3}
		}
		rgb := []int{slices.Index(declared, "red") + 1, slices.Index(declared, "green") + 1, slices.Index(declared, "blue") + 1}
		if slices.Equal(bands, rgb) || len(bands) == 1 && declared[bands[0]-1] == "white" {
			return nil
		}
		if slices.Min(rgb) > 0 {
			remedy = notice.Remedy{Option: fmt.Sprintf("bands=%d,%d,%d", rgb[0], rgb[1], rgb[2]), Words: "{} reads red, green and blue"}
		}
	}
	if len(declared) > 8 {
		declared = append(declared[:8:8], "…")
	}
	fact := "channel colours not applied: the file declares " + strings.Join(declared, ", ")
	if remedy.Option == "" {
		fact += "; the samples were read as they are stored"
	}
	return notice.List{{Kind: notice.Colours, Fact: notice.Quote(fact), Remedy: remedy}}
}

// channelColours returns the names of the declared colours, or nil.
func (d *directory) channelColours() []string {
	switch {
	case d.has(tagLSM):
		return d.lsmColours()
	case d.has(tagImageJ):
		return d.imageJColours()
	case bytes.HasPrefix(d.text(tagDescription, 1), []byte("<")):
		return xmlColours(d.text(tagDescription, maxTag))
	}
	return nil
}

func (d *directory) lsmColours() (names []string) {
	const offsetChannelColors = 108
	var b [16]byte // size, number of colours, number of names, offset of the colours
	at, n, err := d.place(d.entries[tagLSM])
	if err != nil || n < offsetChannelColors+4 || d.readAt(b[:4], at+offsetChannelColors) != nil {
		return nil
	}
	if at = int64(d.order.Uint32(b[:])); at == 0 || d.readAt(b[:], at) != nil {
		return nil
	}
	colours := make([]byte, 4*min(d.order.Uint32(b[4:]), maxChannels))
	if d.readAt(colours, at+int64(d.order.Uint32(b[12:]))) != nil {
		return nil
	}
	for c := range slices.Chunk(colours, 4) {
		names = append(names, colourName(c[0], c[1], c[2]))
	}
	return names
}

// imageJColours reads the lookup tables. The header has a mark, then a kind and a count for each run of parts.
func (d *directory) imageJColours() (names []string) {
	const luts = 0x6c757473
	sizes, _ := d.wholes(d.entries[tagImageJCounts], 1<<20)
	at, _, err := d.place(d.entries[tagImageJ])
	if err != nil || len(sizes) == 0 || sizes[0] < 4 || sizes[0] > 1<<10 {
		return nil
	}
	head, table := make([]byte, sizes[0]), make([]byte, 3*256)
	if d.readAt(head, at) != nil {
		return nil
	}
	for head = head[4:]; len(head) >= 8; head = head[8:] {
		for range min(int(d.order.Uint32(head[4:])), len(sizes)-1) {
			at, sizes = at+int64(uint32(sizes[0])), sizes[1:]
			if d.order.Uint32(head) == luts && sizes[0] == 3*256 && len(names) < maxChannels && d.readAt(table, at) == nil {
				names = append(names, tableName(table))
			}
		}
	}
	return names
}

// unusedPalette names the palette of a grey image. ImageJ stores the lookup table of 16 bits in this way.
func (d *directory) unusedPalette() []string {
	wide, _ := d.wholes(d.entries[tagColorMap], 3*256)
	if len(wide) != 3*256 {
		return nil
	}
	table := make([]byte, len(wide))
	for i, v := range wide {
		table[i] = byte(v >> 8)
	}
	return []string{tableName(table)}
}

// xmlColour matches a colour of OME, which is RGBA in a signed number, or of QPTIFF.
var xmlColour = lazy.Regexp(`<(?:\w+:)?Channel\b[^>]*\sColor\s*=\s*["'](-?\d+)|<Color>(\d+), ?(\d+), ?(\d+)<`)

func xmlColours(text []byte) (names []string) {
	// OME lists thousands of planes after the channels, and expressions are slow.
	text = text[:min(len(text), bytes.LastIndex(text, []byte("Color"))+32)]
	for _, m := range xmlColour().FindAllSubmatch(text, maxChannels) {
		number := func(i int) int {
			n, _ := strconv.Atoi(string(m[i]))
			return n
		}
		rgb := number(1)>>8 | number(2)<<16 | number(3)<<8 | number(4)
		names = append(names, colourName(byte(rgb>>16), byte(rgb>>8), byte(rgb)))
	}
	return names
}

// tableName names 256 reds, greens and blues by their last colour, if they rise evenly from black.
func tableName(table []byte) string {
	for i, v := range table {
		if off := int(v) - int(table[i|255])*(i&255)/255; off < -1 || off > 1 {
			return "a lookup table"
		}
	}
	return colourName(table[255], table[511], table[767])
}

var colourCodes = map[string]string{
	"red": "ff0000", "green": "00ff00", "blue": "0000ff", "cyan": "00ffff", "magenta": "ff00ff", "yellow": "ffff00", "white": "ffffff",
}

func colourName(r, g, b byte) string {
	hex := fmt.Sprintf("%02x%02x%02x", r, g, b)
	for name, code := range colourCodes {
		if code == hex {
			return name
		}
	}
	return "#" + hex
}
