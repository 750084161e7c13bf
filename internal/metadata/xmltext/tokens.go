package xmltext

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"iter"
	"slices"

	"halorun/internal/byterange"
)

// Element is the start of an element in an XML text.
type Element struct {
	Name       xml.Name // with the prefix as Space
	Attributes []Attribute
	Depth      int // number of elements around it
	End        int // offset after the start tag
}

// Attribute is an attribute, with the places of its name and its value in the text.
type Attribute struct {
	Name        xml.Name
	Named, Text byterange.Range
}

// Whole returns where the attribute lies, with its closing quote.
func (a Attribute) Whole() byterange.Range {
	return byterange.Range{From: a.Named.From, To: a.Text.To + 1}
}

// Elements returns the elements of an XML text, as far as it is well-formed. Comments and texts for
// people are not taken for elements.
func Elements(text []byte) iter.Seq[Element] {
	return func(yield func(Element) bool) {
		depth := 0
		for at, t := range Tokens(text) {
			switch t := t.(type) {
			case xml.StartElement:
				e := Element{t.Name, attributesIn(text, int(at.From), t), depth, int(at.To)}
				depth++
				if !yield(e) {
					return
				}
			case xml.EndElement:
				depth--
			}
		}
	}
}

// Tokens returns the tokens of an XML text and where they are, as far as it is well-formed.
func Tokens(text []byte) iter.Seq2[byterange.Range, xml.Token] {
	return func(yield func(byterange.Range, xml.Token) bool) {
		d := xml.NewDecoder(bytes.NewReader(maskNonASCII(text)))
		d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
		for {
			from := d.InputOffset()
			t, err := d.RawToken() // unlike Token, it needs no memory for each level
			if err != nil || !yield(byterange.Range{From: from, To: d.InputOffset()}, t) {
				return
			}
		}
	}
}

// WellFormed reports whether Tokens reaches all of a text but its padding, and all elements end.
func WellFormed(text []byte) bool {
	end, depth := int64(0), 0
	for at, t := range Tokens(text) {
		switch end = at.To; t.(type) {
		case xml.StartElement:
			depth++
		case xml.EndElement:
			depth--
			if depth < 0 {
				return false
			}
		}
	}
	return depth == 0 && len(bytes.Trim(text[end:], " \t\r\n\x00")) == 0
}

// maskNonASCII replaces what is not ASCII, so that texts in any encoding are read and the decoder's
// offsets are those of the text.
func maskNonASCII(text []byte) []byte {
	ascii := bytes.Clone(text)
	if bytes.HasPrefix(ascii, []byte("\ufeff")) {
		copy(ascii, "   ")
	}
	for i, c := range ascii {
		if c >= 0x80 || c == '&' { // some programs forget to escape it
			ascii[i] = '_'
		}
	}
	return ascii
}

// attributesIn finds the attributes of a start tag, which is known to be well-formed.
func attributesIn(text []byte, at int, tag xml.StartElement) []Attribute {
	found := make([]Attribute, len(tag.Attr))
	at += len("<") + len(FullName(tag.Name))
	for i, a := range tag.Attr {
		name := at + len(text[at:]) - len(SkipSpace(text[at:]))
		from := name + bytes.IndexAny(text[name:], `"'`) + 1
		to := from + bytes.IndexByte(text[from:], text[from-1])
		named := byterange.Range{From: int64(name), To: int64(name + len(FullName(a.Name)))}
		found[i] = Attribute{a.Name, named, byterange.Range{From: int64(from), To: int64(to)}}
		at = to + 1
	}
	return found
}

// FullName returns a name with its prefix, such as ome:Image.
func FullName(n xml.Name) string {
	if n.Space == "" {
		return n.Local
	}
	return n.Space + ":" + n.Local
}

// Edit replaces a part of a text.
type Edit struct {
	byterange.Range
	Text string
}

// Edited returns the text with the edits, which must not overlap.
func Edited(text []byte, edits []Edit) []byte {
	slices.SortFunc(edits, func(a, b Edit) int { return cmp.Compare(a.From, b.From) })
	var out []byte
	at := int64(0)
	for _, e := range edits {
		out = append(append(out, text[at:e.From]...), e.Text...)
		at = e.To
	}
	return append(out, text[at:]...)
}

// IsSpace reports whether a byte is white space.
func IsSpace(b byte) bool { return b == ' ' || b >= '\t' && b <= '\r' }

// SkipSpace returns b without the white space at its beginning.
func SkipSpace(b []byte) []byte { return bytes.TrimLeft(b, " \t\r\n") }
