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

// all returns the children with one of the names.
func (n *node) all(names ...string) (found []*node) {
	for _, c := range n.children {
		if slices.Contains(names, c.name.Local) {
			found = append(found, c)
		}
	}
	return found
}

func (n *node) content() string { return string(bytes.TrimSpace(n.inner.in(n.source))) }

// get returns the value of an attribute, or "".
func (n *node) get(name string) string {
	for _, a := range n.attributes {
		if a.name.Local == name {
			return string(a.text.in(n.source))
		}
	}
	return ""
}

// count returns the value of an attribute if it is a count.
func (n *node) count(name string, otherwise int) int { return countOr(n.get(name), otherwise) }

// countOr parses a count, which is so small that three can be multiplied.
func countOr(text string, otherwise int) int {
	if v, err := strconv.ParseUint(text, 10, 20); err == nil {
		return int(v)
	}
	return otherwise
}

// set changes an attribute, if there is one.
func (n *node) set(name string, value any) (edits []edit) {
	for _, a := range n.attributes {
		if a.name.Local == name {
			edits = append(edits, edit{a.text, fmt.Sprint(value)})
		}
	}
	return edits
}

// unset removes attributes.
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

// remove removes nodes, except for some.
func remove(nodes []*node, except ...*node) (edits []edit) {
	for _, n := range nodes {
		if !slices.Contains(except, n) {
			edits = append(edits, edit{n.outer, ""})
		}
	}
	return edits
}

// prefix returns what the names of the element and its children begin with.
func (n *node) prefix() string { return strings.TrimSuffix(fullName(n.name), n.name.Local) }

// start returns the start tag with other attributes. pairs are names and escaped values; "" removes one.
func (n *node) start(pairs ...any) string {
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

// rewritten returns the whole element, with the start tag that start gives.
func (n *node) rewritten(pairs ...any) string {
	return n.start(pairs...) + string(n.inner.in(n.source)) + n.end()
}

func (n *node) end() string { return "</" + fullName(n.name) + ">" }

// child returns a new, empty element that may stand within n.
func (n *node) child(name string) *node {
	return &node{name: xml.Name{Space: n.name.Space, Local: name}}
}
