package vrt

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"halorun/internal/notice"
)

// node is an element of XML. As in GDAL, names match in any case, and attributes count as children.
type node struct {
	name, text string
	children   []*node
}

const (
	maxDepth = 32
	maxNodes = 1 << 20 // that are in memory at once; a palette has up to 5·65,536
)

// readTree returns the first element. Sources are most of a file, so each goes to take instead, with the
// element that it is in.
func readTree(r io.Reader, take func(band, source *node) error) (*node, error) {
	d := xml.NewDecoder(bufio.NewReaderSize(r, 64<<10))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // as GDAL
	type opened struct {
		*node
		before int // nodes
		text   []byte
	}
	var open []opened
	for nodes := 0; nodes <= maxNodes && len(open) <= maxDepth; {
		token, err := d.RawToken()
		if errors.Is(err, io.EOF) {
			return nil, damaged("the file is too short")
		} else if errors.As(err, new(*xml.SyntaxError)) {
			return nil, damaged("%v", err)
		} else if err != nil {
			return nil, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			n := &node{name: t.Name.Local, children: make([]*node, len(t.Attr))}
			for i, a := range t.Attr {
				n.children[i] = &node{name: a.Name.Local, text: a.Value}
			}
			if err := checkClass(n); err != nil {
				return nil, err
			}
			open, nodes = append(open, opened{node: n, before: nodes}), nodes+1+len(t.Attr)
		case xml.CharData:
			if last := len(open) - 1; last >= 0 && (open[last].text != nil || len(bytes.TrimSpace(t)) > 0) {
				open[last].text = append(open[last].text, t...)
			}
		case xml.EndElement:
			if len(open) == 0 || !open[len(open)-1].is(t.Name.Local) {
				return nil, damaged("</%.40s> has no start", t.Name.Local)
			}
			n := open[len(open)-1]
			if n.node.text, open = string(n.text), open[:len(open)-1]; len(open) == 0 {
				return n.node, nil
			}
			parent := open[len(open)-1].node
			if !parent.is("VRTRasterBand") || !strings.HasSuffix(strings.ToLower(n.name), "source") {
				parent.children = append(parent.children, n.node)
				continue
			}
			if err := take(parent, n.node); err != nil {
				return nil, err
			}
			nodes = n.before
		}
	}
	return nil, damaged("its XML has too many elements, or nests them too deeply")
}

func (n *node) is(name string) bool { return strings.EqualFold(n.name, name) }

// all returns the children with a name. n may be nil, here and below.
func (n *node) all(name string) (found []*node) {
	for i := 0; n != nil && i < len(n.children); i++ {
		if n.children[i].is(name) {
			found = append(found, n.children[i])
		}
	}
	return found
}

// child returns the first child with a name, or nil.
func (n *node) child(name string) *node {
	for i := 0; n != nil && i < len(n.children); i++ {
		if n.children[i].is(name) {
			return n.children[i]
		}
	}
	return nil
}

// get returns the text of a child, or "".
func (n *node) get(name string) string {
	if c := n.child(name); c != nil {
		return strings.TrimSpace(c.text)
	}
	return ""
}

func (n *node) flag(name string) bool {
	switch strings.ToLower(n.get(name)) {
	case "", "0", "no", "false", "off":
		return false
	}
	return true
}

// numbers parses numbers, and remembers the first that is wrong.
type numbers struct{ err error }

func (p *numbers) parse(name, text string) float64 {
	v, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(text), "-nan", "nan", 1), 64)
	if err != nil && p.err == nil {
		p.err = damaged("%s is %.40q, which is not a number", name, text)
	}
	return v
}

// number returns the value of a child, or the usual one if there is none.
func (p *numbers) number(n *node, name string, usual float64) float64 {
	if text := n.get(name); text != "" {
		return p.parse(name, text)
	}
	return usual
}

// within returns the value of a child, which must lie from least to most, or the usual one if there
// is none.
func (p *numbers) within(n *node, name string, usual, least, most float64) float64 {
	v := p.number(n, name, usual)
	if v >= least && v <= most {
		return v
	}
	if p.err == nil {
		p.err = damaged("%s of %s is %.40q; it must be from %.0f to %.0f", name, n.name, n.get(name), least, most)
	}
	return least
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("damaged VRT: "+format, args...)
}

// UnsupportedError names a feature of VRT that Halorun does not have.
type UnsupportedError struct{ Feature string }

func (e *UnsupportedError) Error() string { return e.Words().String() }

func (e *UnsupportedError) Words() notice.Text {
	return notice.Textf("unsupported VRT (%s); option reader=gdal opens it; 'gdal_translate' makes a TIFF of it", e.Feature)
}

func unsupported(format string, args ...any) error {
	return &UnsupportedError{fmt.Sprintf(format, args...)}
}

// checkClass refuses the datasets and bands that are not made of plain sources.
func checkClass(n *node) error {
	class := n.get("subClass")
	if class == "" || strings.EqualFold(class, "VRTSourcedRasterBand") {
		return nil
	}
	kind := map[string]string{
		"vrtwarpeddataset": "warped", "vrtwarpedrasterband": "warped",
		"vrtpansharpeneddataset": "pansharpened", "vrtpansharpenedrasterband": "pansharpened",
		"vrtprocesseddataset": "processed", "vrtprocessedrasterband": "processed",
		"vrtderivedrasterband": "derived band, computed by a pixel function", "vrtrawrasterband": "raw band",
	}[strings.ToLower(class)]
	return unsupported("%s: %.40s", cmp.Or(kind, "unknown class"), class)
}
