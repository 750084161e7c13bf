package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/byterange"
	"halorun/internal/metadata/xmltext"
)

// This file makes the OME-XML of an output stack by editing the XML of its source. Each image gets
// a new element Pixels, which merges the elements Pixels in the descriptions of its output pages.

// omeSeries is an image of the source with the pages that come from it.
type omeSeries struct {
	omeImage
	pages  []StackPage
	planes [][3]int // of the pages, along omeAxes
	known  Planes   // steps, channel names and colours, for pages whose XML lacks them
}

// ome returns the source's OME-XML with new elements Pixels, or nil if no image is left, and the number of
// pages that it lists.
func (s *Stack) ome(losses *lossReport) (_ []byte, listed int) {
	root := xmltext.Parse(s.Source)
	if root == nil {
		return nil, 0
	}
	found := s.series(root)
	edits, kept, whole := root.Unset("UUID"), 0, true
	for i, image := range root.ChildrenNamed("Image") {
		m, text := found[image], ""
		if m != nil {
			complete := m.renumber()
			if len(s.Series) == 1 {
				m.known = s.Series[0].Planes
			}
			if text = m.newPixels(i, s); text == "" {
				losses.lose("OME-XML of an image whose pages differ")
			}
			whole = whole && complete
		}
		if text == "" {
			edits, whole = append(edits, xmltext.Edit{Range: image.Outer, Text: ""}), false
			continue
		}
		kept, listed = kept+1, listed+len(m.pages)
		edits = append(edits, xmltext.Edit{Range: m.pixels.Outer, Text: text})
	}
	if kept == 0 {
		losses.lost = nil // the caller says that all is lost
		return nil, 0
	}
	all := omeImage{root: root, image: new(xmltext.Node), pixels: new(xmltext.Node)} // as one, so that the root is searched once
	for _, m := range found {
		all.image.Children = append(all.image.Children, m.image.Children...)
		all.pixels.Children = append(all.pixels.Children, m.pixels.Children...)
	}
	if regions := all.withoutRegions(); (s.Moved || !whole) && len(regions) > 0 {
		losses.lose("OME's regions")
		edits = append(edits, regions...)
	}
	edits = append(edits, all.withoutAnnotations(omePyramid)...)
	if !whole {
		edits = append(edits, all.withoutAnnotations(omeModulo)...)
	}
	if kept < len(root.ChildrenNamed("Image")) {
		edits = append(edits, xmltext.Remove(root.ChildrenNamed("Plate", "Screen", "Project", "Dataset", "Folder"))...)
	}
	return xmltext.Edited(s.Source, outermost(edits)), listed
}

// series assigns the pages to the elements Image. Pages whose plane is not certain belong to none.
func (s *Stack) series(root *xmltext.Node) map[*xmltext.Node]*omeSeries {
	directories, bands := 0, make(map[int]int)
	for _, p := range s.pages {
		directories, bands[p.Stored] = max(directories, p.Stored+1), p.StoredBands
	}
	found := make(map[*xmltext.Node]*omeSeries)
	x := indexOME(root, directories, func(directory int) int { return cmp.Or(bands[directory], s.pages[0].StoredBands) })
	for i := 0; x != nil && i < len(s.pages); i++ {
		c := x.claims[s.pages[i].Stored]
		if c.image == 0 || c.several {
			continue
		}
		m := x.images[c.image-1]
		if found[m.image] == nil {
			found[m.image] = &omeSeries{omeImage: m}
		}
		one := found[m.image]
		one.pages, one.planes = append(one.pages, s.pages[i]), append(one.planes, c.plane)
	}
	return found
}

// renumber shrinks the axes to the planes that the file has, and reports whether these are all. The others
// were projected, or are in other files.
func (m *omeSeries) renumber() (complete bool) {
	before := m.sizes
	for axis := range m.sizes {
		var places []int
		for _, p := range m.planes {
			places = append(places, p[axis])
		}
		places = slices.Compact(slices.Sorted(slices.Values(places)))
		for i, p := range m.planes {
			m.planes[i][axis], _ = slices.BinarySearch(places, p[axis])
		}
		m.sizes[axis] = len(places)
	}
	withBandsAsChannels := m.sizes
	withBandsAsChannels[1] *= m.pages[0].Form.Bands
	return m.sizes == before || m.pages[0].BandPages && withBandsAsChannels == before
}

// newPixels returns the element Pixels of image i, made from those of its pages, or "" if the pages differ.
func (m *omeSeries) newPixels(i int, s *Stack) string {
	first, projected := m.pages[0], s.Projected && m.known.Z.Size <= 1
	if slices.ContainsFunc(m.pages, func(p StackPage) bool { return p.pixels == nil || p.Form != first.Form }) {
		return ""
	}
	p := first.pixels
	edits := slices.Concat(p.Set("SizeZ", m.sizes[0]), p.Set("SizeC", m.sizes[1]*first.Form.Bands), p.Set("SizeT", m.sizes[2]))
	if projected || s.AlongZ {
		edits = append(edits, p.Unset("PhysicalSizeZ", "PhysicalSizeZUnit")...)
	}
	if s.AlongT {
		edits = append(edits, p.Unset("TimeIncrement", "TimeIncrementUnit")...)
	}
	var b strings.Builder
	tag := &xmltext.Node{Source: p.Source, Outer: byterange.Range{From: p.Outer.From, To: p.Inner.From}}
	start, order := append(bytes.TrimRight(tag.EditedText(edits), "/>"), '>'), cmp.Or(m.pixels.Attr("DimensionOrder"), omeAxes)
	if s.OME {
		order = cmp.Or(m.known.Order, order) // so that readers give the axes of the source
		if !s.Banded || len(order) != len("XY"+omeAxes) {
			order = m.order()
		}
		n := xmltext.Parse(append(start, "</Pixels>"...))
		start = []byte(n.StartTag(append([]any{"ID", fmt.Sprint("Pixels:", i), "DimensionOrder", order}, m.missingStepAttributes(n, projected)...)...))
	}
	b.Write(start)
	channels, firsts := 0, make([]*xmltext.Node, m.sizes[1])
	for j, at := range m.planes {
		firsts[at[1]] = cmp.Or(firsts[at[1]], m.pages[j].pixels)
	}
	for c, pixels := range firsts {
		for _, n := range pixels.ChildrenNamed("Channel") {
			id := fmt.Sprintf("Channel:%d:%d", i, channels)
			if s.OME && first.Form.Bands == 1 {
				b.WriteString(n.WithAttributes(append([]any{"ID", id}, m.missingChannelAttributes(c, n)...)...))
			} else {
				b.Write(n.EditedText(n.Set("ID", id)))
			}
			channels++
		}
	}
	m.writeTiffData(&b, p.Prefix(), order)
	for j, page := range m.pages {
		at, own := m.planes[j], page.pixels.ChildrenNamed("Plane")
		// Uneven times are known only if each plane states its own, also if that is 0.
		t := m.known.T.ofPlane(at[2])
		c := t.Coordinates
		if s.AlongT && c == nil && t.Step > 0 {
			c = &Coordinates{Values: []float64{t.Origin}, Unit: t.Unit}
		}
		timed := c != nil && omeTimeUnits().MatchString(c.Unit)
		if (len(own) == 0 || (projected && s.AlongT)) && timed {
			fmt.Fprintf(&b, `<%sPlane TheZ="%d" TheC="%d" TheT="%d" DeltaT="%s" DeltaTUnit="%s"/>`,
				p.Prefix(), at[0], at[1], at[2], decimal(c.Values[0]), c.Unit)
		}
		for _, n := range own {
			at := at
			if s.AlongT && timed && n.Attr("DeltaT") == "" {
				n = xmltext.Parse([]byte(n.WithAttributes("DeltaT", decimal(c.Values[0]), "DeltaTUnit", c.Unit)))
			}
			if !projected {
				if page.BandPages {
					at[1] = at[1]*page.Form.Bands + n.Count("TheC", 0)
				}
				edits := slices.Concat(n.Set("TheZ", at[0]), n.Set("TheC", at[1]), n.Set("TheT", at[2]))
				if s.AlongZ {
					edits = append(edits, m.known.Z.positionZEdits(n, at[0])...)
				}
				b.Write(n.EditedText(edits))
			}
		}
	}
	return b.String() + p.EndTag()
}

// positionZEdits returns the edits that give an element Plane the position of plane z, or none if that is unknown.
func (a Axis) positionZEdits(plane *xmltext.Node, z int) []xmltext.Edit {
	if a.Step == 0 || quantityAttributes("PositionZ", 1, a.Unit) == nil || plane.Attr("PositionZUnit") == "" {
		return plane.Unset("PositionZ", "PositionZUnit")
	}
	return slices.Concat(plane.Set("PositionZ", decimal(a.Origin+float64(a.Step*float64(z)))), plane.Set("PositionZUnit", a.Unit))
}

// planeIndex returns the number of a page's plane, if the planes have the given DimensionOrder.
func (m *omeSeries) planeIndex(page int, order string) (n int) {
	for _, axis := range slices.Backward([]byte(order)) {
		if i := strings.IndexByte(omeAxes, axis); i >= 0 {
			n = n*m.sizes[i] + m.planes[page][i]
		}
	}
	return n
}

// writeTiffData writes an element for each run of planes that follow each other in DimensionOrder.
func (m *omeSeries) writeTiffData(b *strings.Builder, prefix, order string) {
	position := func(page int) int { return m.planeIndex(page, order) }
	for i, n := 0, 0; i < len(m.pages); i += n {
		for n = 1; i+n < len(m.pages) && position(i+n) == position(i)+n && m.pages[i+n].Directory == m.pages[i].Directory+n; {
			n++
		}
		at, planes := m.planes[i], 1
		if m.pages[i].BandPages { // then n is 1
			planes = m.pages[i].Form.Bands
		}
		for band := range planes {
			b.WriteString(tiffDataXML(prefix, m.pages[i].Directory+band, [3]int{at[0], at[1]*planes + band, at[2]}, n))
		}
	}
}

// outermost leaves out the edits that lie within others.
func outermost(edits []xmltext.Edit) (outer []xmltext.Edit) {
	slices.SortFunc(edits, func(a, b xmltext.Edit) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(b.To, a.To)) })
	for _, e := range edits {
		if len(outer) == 0 || e.From >= outer[len(outer)-1].To {
			outer = append(outer, e)
		}
	}
	return outer
}
