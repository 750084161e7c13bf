package metadata

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// node is an element of XML with its children. Its methods return edits and change nothing.
type node struct {
	source       []byte // all of the XML
	name         xml.Name
	attributes   []attribute
	outer, inner extent // with and without its tags
	children     []*node
}

// parseTree returns the first element of XML, or nil if it does not end.
func parseTree(text []byte) *node {
	const maxDepth = 256
	var open []*node
	for at, t := range tokens(text) {
		switch t := t.(type) {
		case xml.StartElement:
			if len(open) == maxDepth {
				return nil
			}
			open = append(open, &node{source: text, name: t.Name, attributes: attributesIn(text, int(at.from), t), outer: at, inner: extent{from: at.to}})
		case xml.EndElement:
			if len(open) == 0 {
				return nil
			}
			n := open[len(open)-1]
			n.inner.to, n.outer.to = at.from, at.to
			if open = open[:len(open)-1]; len(open) == 0 {
				return n
			}
			parent := open[len(open)-1]
			parent.children = append(parent.children, n)
		}
	}
	return nil
}

// childrenNamed returns the children with one of the names.
func (n *node) childrenNamed(names ...string) (found []*node) {
	for _, c := range n.children {
		if slices.Contains(names, c.name.Local) {
			found = append(found, c)
		}
	}
	return found
}

func (n *node) content() string { return string(bytes.TrimSpace(n.inner.in(n.source))) }

// attr returns the value of an attribute, or "".
func (n *node) attr(name string) string {
	for _, a := range n.attributes {
		if a.name.Local == name {
			return string(a.text.in(n.source))
		}
	}
	return ""
}

// count parses an attribute with countOr.
func (n *node) count(name string, otherwise int) int { return countOr(n.attr(name), otherwise) }

// countOr parses an integer from 0 to 2^20-1, and returns otherwise for any other text. The limit
// keeps the product of three counts from overflowing.
func countOr(text string, otherwise int) int {
	if v, err := strconv.ParseUint(text, 10, 20); err == nil {
		return int(v)
	}
	return otherwise
}

// set returns the edits that change an attribute's value. It does not add a missing attribute.
func (n *node) set(name string, value any) (edits []edit) {
	for _, a := range n.attributes {
		if a.name.Local == name {
			edits = append(edits, edit{a.text, fmt.Sprint(value)})
		}
	}
	return edits
}

// unset returns the edits that remove the named attributes.
func (n *node) unset(names ...string) (edits []edit) {
	for _, a := range n.attributes {
		if slices.Contains(names, a.name.Local) {
			edits = append(edits, edit{a.whole(), ""})
		}
	}
	return edits
}

// replace puts an empty element with other attributes in the place of n.
func (n *node) replace(attributes string) []edit {
	return []edit{{n.outer, "<" + fullName(n.name) + " " + attributes + "/>"}}
}

// remove returns the edits that delete all nodes that are not in except.
func remove(nodes []*node, except ...*node) (edits []edit) {
	for _, n := range nodes {
		if !slices.Contains(except, n) {
			edits = append(edits, edit{n.outer, ""})
		}
	}
	return edits
}

// prefix returns the element's namespace prefix with its colon, such as "ome:", or "".
func (n *node) prefix() string { return strings.TrimSuffix(fullName(n.name), n.name.Local) }

// startTag returns the start tag with some attributes set. pairs alternates names and escaped
// values; the value "" removes the attribute. All other attributes are kept.
func (n *node) startTag(pairs ...any) string {
	var names []string
	text := "<" + fullName(n.name)
	for pair := range slices.Chunk(pairs, 2) {
		names = append(names, pair[0].(string))
		if pair[1] != "" {
			text += fmt.Sprintf(` %s="%s"`, pair[0], strings.ReplaceAll(fmt.Sprint(pair[1]), `"`, "&quot;"))
		}
	}
	for _, a := range n.attributes {
		if !slices.Contains(names, a.name.Local) {
			text += " " + string(a.whole().in(n.source))
		}
	}
	return text + ">"
}

// withAttributes returns the text of the whole element, with pairs applied by startTag.
func (n *node) withAttributes(pairs ...any) string {
	return n.startTag(pairs...) + string(n.inner.in(n.source)) + n.endTag()
}

func (n *node) endTag() string { return "</" + fullName(n.name) + ">" }

// newChild returns an empty element with n's namespace prefix. It does not add it to n.
func (n *node) newChild(name string) *node {
	return &node{name: xml.Name{Space: n.name.Space, Local: name}}
}
