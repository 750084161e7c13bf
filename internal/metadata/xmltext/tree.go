package xmltext

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/byterange"
)

// Node is an element of XML with its children. Its methods return edits and change nothing.
type Node struct {
	Source       []byte // all of the XML
	Name         xml.Name
	Attributes   []Attribute
	Outer, Inner byterange.Range // with and without its tags
	Children     []*Node
}

// Parse returns the first element of XML, or nil if it does not end.
func Parse(text []byte) *Node {
	const maxDepth = 256
	var open []*Node
	for at, t := range Tokens(text) {
		switch t := t.(type) {
		case xml.StartElement:
			if len(open) == maxDepth {
				return nil
			}
			n := &Node{Source: text, Name: t.Name, Attributes: attributesIn(text, int(at.From), t), Outer: at}
			n.Inner.From = at.To
			open = append(open, n)
		case xml.EndElement:
			if len(open) == 0 {
				return nil
			}
			n := open[len(open)-1]
			n.Inner.To, n.Outer.To = at.From, at.To
			if open = open[:len(open)-1]; len(open) == 0 {
				return n
			}
			parent := open[len(open)-1]
			parent.Children = append(parent.Children, n)
		}
	}
	return nil
}

// ChildrenNamed returns the children with one of the names.
func (n *Node) ChildrenNamed(names ...string) (found []*Node) {
	for _, c := range n.Children {
		if slices.Contains(names, c.Name.Local) {
			found = append(found, c)
		}
	}
	return found
}

// Content returns the text between the tags, without white space around it.
func (n *Node) Content() string { return string(bytes.TrimSpace(n.Inner.In(n.Source))) }

// Attr returns the value of an attribute, or "".
func (n *Node) Attr(name string) string {
	for _, a := range n.Attributes {
		if a.Name.Local == name {
			return string(a.Text.In(n.Source))
		}
	}
	return ""
}

// Count parses an attribute with CountOr.
func (n *Node) Count(name string, otherwise int) int { return CountOr(n.Attr(name), otherwise) }

// CountOr parses an integer from 0 to 2^20-1, and returns otherwise for any other text. The limit
// keeps the product of three counts from overflowing.
func CountOr(text string, otherwise int) int {
	if v, err := strconv.ParseUint(text, 10, 20); err == nil {
		return int(v)
	}
	return otherwise
}

// Set returns the edits that change an attribute's value. It does not add a missing attribute.
func (n *Node) Set(name string, value any) (edits []Edit) {
	for _, a := range n.Attributes {
		if a.Name.Local == name {
			edits = append(edits, Edit{a.Text, fmt.Sprint(value)})
		}
	}
	return edits
}

// Unset returns the edits that remove the named attributes.
func (n *Node) Unset(names ...string) (edits []Edit) {
	for _, a := range n.Attributes {
		if slices.Contains(names, a.Name.Local) {
			edits = append(edits, Edit{a.Whole(), ""})
		}
	}
	return edits
}

// Replace puts an empty element with other attributes in the place of n.
func (n *Node) Replace(attributes string) []Edit {
	return []Edit{{n.Outer, "<" + FullName(n.Name) + " " + attributes + "/>"}}
}

// Remove returns the edits that delete all nodes that are not in except.
func Remove(nodes []*Node, except ...*Node) (edits []Edit) {
	for _, n := range nodes {
		if !slices.Contains(except, n) {
			edits = append(edits, Edit{n.Outer, ""})
		}
	}
	return edits
}

// Prefix returns the element's namespace prefix with its colon, such as "ome:", or "".
func (n *Node) Prefix() string { return strings.TrimSuffix(FullName(n.Name), n.Name.Local) }

// StartTag returns the start tag with some attributes set. pairs alternates names and escaped
// values; the value "" removes the attribute. All other attributes are kept.
func (n *Node) StartTag(pairs ...any) string {
	var names []string
	text := "<" + FullName(n.Name)
	for pair := range slices.Chunk(pairs, 2) {
		names = append(names, pair[0].(string))
		if pair[1] != "" {
			text += fmt.Sprintf(` %s="%s"`, pair[0], strings.ReplaceAll(fmt.Sprint(pair[1]), `"`, "&quot;"))
		}
	}
	for _, a := range n.Attributes {
		if !slices.Contains(names, a.Name.Local) {
			text += " " + string(a.Whole().In(n.Source))
		}
	}
	return text + ">"
}

// WithAttributes returns the text of the whole element, with pairs applied by StartTag.
func (n *Node) WithAttributes(pairs ...any) string {
	return n.StartTag(pairs...) + string(n.Inner.In(n.Source)) + n.EndTag()
}

// EndTag returns the tag that ends the element.
func (n *Node) EndTag() string { return "</" + FullName(n.Name) + ">" }

// NewChild returns an empty element with n's namespace prefix. It does not add it to n.
func (n *Node) NewChild(name string) *Node {
	return &Node{Name: xml.Name{Space: n.Name.Space, Local: name}}
}

// EditedText returns the text of the element after edits within it.
func (n *Node) EditedText(edits []Edit) []byte {
	for i := range edits {
		edits[i].From, edits[i].To = edits[i].From-n.Outer.From, edits[i].To-n.Outer.From
	}
	return Edited(n.Outer.In(n.Source), edits)
}
