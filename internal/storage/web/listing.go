package web

import (
	"html"
	"strconv"
	"strings"
	"time"

	"halorun/internal/storage"
)

// Listing names the XML elements in which a store lists its objects.
type Listing struct{ Entry, Name, Size, Tag, Time, TimeLayout string }

// CutPlain takes the plain entries out of a page, since encoding/xml needs longer for an entry than
// the launcher needs to sign it. The rest is for an XML decoder. It has the first entry, empty
// objects (which may be directories), and entries with escapes, attributes or flaws.
func (l Listing) CutPlain(page []byte) (plain []storage.Info, rest []byte) {
	text := string(page)
	if strings.Contains(text, "<!") { // a comment or CDATA
		return nil, page
	}
	for entry := range strings.SplitAfterSeq(text, "</"+l.Entry+">") {
		field := func(name string) string {
			_, value, _ := strings.Cut(entry, "<"+name+">")
			value, _, _ = strings.Cut(value, "<")
			return strings.Clone(value) // callers may keep it longer than the page
		}
		name, tag := field(l.Name), strings.Trim(html.UnescapeString(field(l.Tag)), `"`)
		size, badSize := strconv.ParseInt(field(l.Size), 10, 64)
		changed, badTime := time.Parse(l.TimeLayout, field(l.Time))
		valid := name != "" && tag != "" && size > 0 && badSize == nil && badTime == nil
		if valid && strings.HasPrefix(entry, "<"+l.Entry+">") && !strings.ContainsAny(name, "&\r") {
			plain = append(plain, storage.Info{Name: name, Size: size, Tag: tag, ModTime: changed.Unix() * 1e9})
		} else {
			rest = append(rest, entry...)
		}
	}
	return plain, rest
}
