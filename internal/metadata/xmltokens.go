package metadata

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"iter"
	"slices"
)

// element is the start of an element in an XML text.
type element struct {
	name       xml.Name // with the prefix as Space
	attributes []attribute
	depth      int // number of elements around it
	end        int // offset after the start tag
}

// attribute is an attribute, with the places of its name and its value in the text.
type attribute struct {
	name        xml.Name
	named, text extent
}

// whole returns where the attribute lies, with its closing quote.
func (a attribute) whole() extent { return extent{a.named.from, a.text.to + 1} }

// elements returns the elements of an XML text, as far as it is well-formed. Comments and texts for
// people are not taken for elements.
func elements(text []byte) iter.Seq[element] {
	return func(yield func(element) bool) {
		depth := 0
		for at, t := range tokens(text) {
			switch t := t.(type) {
			case xml.StartElement:
				e := element{t.Name, attributesIn(text, int(at.from), t), depth, int(at.to)}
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

// tokens returns the tokens of an XML text and where they are, as far as it is well-formed.
func tokens(text []byte) iter.Seq2[extent, xml.Token] {
	return func(yield func(extent, xml.Token) bool) {
		d := xml.NewDecoder(bytes.NewReader(maskNonASCII(text)))
		d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
		for {
			from := uint64(d.InputOffset())
			t, err := d.RawToken() // unlike Token, it needs no memory for each level
			if err != nil || !yield(extent{from, uint64(d.InputOffset())}, t) {
				return
			}
		}
	}
}

// wellFormed reports whether tokens reaches all of a text but its padding, and all elements end.
func wellFormed(text []byte) bool {
	end, depth := uint64(0), 0
	for at, t := range tokens(text) {
		switch end = at.to; t.(type) {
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
func attributesIn(text []byte, at int, tag xml.StartElement) []attribute {
	found := make([]attribute, len(tag.Attr))
	at += len("<") + len(fullName(tag.Name))
	for i, a := range tag.Attr {
		name := at + len(text[at:]) - len(skipSpace(text[at:]))
		from := name + bytes.IndexAny(text[name:], `"'`) + 1
		to := from + bytes.IndexByte(text[from:], text[from-1])
		found[i] = attribute{a.Name, extent{uint64(name), uint64(name + len(fullName(a.Name)))}, extent{uint64(from), uint64(to)}}
		at = to + 1
	}
	return found
}

func fullName(n xml.Name) string {
	if n.Space == "" {
		return n.Local
	}
	return n.Space + ":" + n.Local
}

// edit replaces a part of a text.
type edit struct {
	extent
	text string
}

// edited returns the text with the edits, which must not overlap.
func edited(text []byte, edits []edit) []byte {
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	var out []byte
	at := uint64(0)
	for _, e := range edits {
		out = append(append(out, text[at:e.from]...), e.text...)
		at = e.to
	}
	return append(out, text[at:]...)
}
