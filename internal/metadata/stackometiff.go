package metadata

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/byterange"
	"halorun/internal/metadata/xmltext"
	"halorun/kernels/dtype"
)

// omeTIFF returns OME-XML that lists every page. Each page has the description that Metadata.OMEXML gives.
func (s *Stack) omeTIFF(losses *lossReport) []byte {
	sourceLosses := new(lossReport)
	if isOME(s.Source) {
		if text, listed := s.ome(sourceLosses); listed == len(s.pages) {
			losses.lost = sourceLosses.lost
			return text
		}
	}
	if slices.ContainsFunc(s.pages, func(p StackPage) bool { return p.pixels == nil }) {
		return nil
	}
	all, known := s.pagesBySeries()
	uniform := !slices.ContainsFunc(all, func(m *omeSeries) bool { return !alike(m.pages) })
	if DescribesAxes(s.Source) && !(known && uniform) {
		losses.lose("the stack's axes")
	}
	if !uniform {
		return s.omeOfUnequalPages(all)
	}
	first := all[0]
	if t := first.pages[0].Form.Type; (t == dtype.Int64 || t == dtype.Uint64) && len(all) == 1 { // OME lacks these types
		return first.tifffileDescription()
	}
	if len(all) == 1 {
		return xmltext.Edited(first.root.Source, []xmltext.Edit{{Range: first.pixels.Outer, Text: first.newPixels(0, s)}})
	}
	var b strings.Builder
	for i, m := range all {
		// The rest of the XML is that of the first page, which may lack the annotations and regions of the others.
		edits := xmltext.Remove(m.image.ChildrenNamed("AnnotationRef", "ROIRef"))
		edits = append(edits, xmltext.Edit{Range: m.pixels.Outer, Text: m.newPixels(i, s)})
		start := m.image.StartTag("ID", fmt.Sprint("Image:", i), "Name", cmp.Or(m.image.Attr("Name"), escapeXML(s.Series[i].Name)))
		startTag := byterange.Range{From: m.image.Outer.From, To: m.image.Inner.From}
		b.Write(m.image.EditedText(append(edits, xmltext.Edit{Range: startTag, Text: start})))
	}
	groups := xmltext.Remove(first.root.ChildrenNamed("Plate", "Screen", "Project", "Dataset", "Folder"))
	return xmltext.Edited(first.root.Source, append(groups, xmltext.Edit{Range: first.image.Outer, Text: b.String()}))
}

// pagesBySeries groups the pages by s.Series. If s.Series does not list all pages, known is false,
// and the pages form one series along z.
func (s *Stack) pagesBySeries() (all []*omeSeries, known bool) {
	series, listed := s.Series, 0
	for _, one := range series {
		listed += len(one.Places)
	}
	known = listed == len(s.pages)
	if !known {
		series = []Series{{Places: make(Places, len(s.pages))}}
		for i := range s.pages {
			series[0].Places[i].Z = i
		}
	}
	for _, one := range series {
		m := &omeSeries{omeImage: omeImages(xmltext.Parse(s.pages[one.Plane(0)].description), 1)[0], known: one.Planes}
		for i, at := range one.Places {
			m.pages, m.planes = append(m.pages, s.pages[one.Plane(i)]), append(m.planes, [3]int{at.Z, at.C, at.T})
		}
		m.renumber()
		all = append(all, m)
	}
	return all, known
}

// omeOfUnequalPages returns new OME-XML for series whose pages may differ in size, bands or type. A
// series of equal pages becomes one element Image. In any other series, each page becomes one.
func (s *Stack) omeOfUnequalPages(all []*omeSeries) []byte {
	text, images := []byte(omeBegin), 0
	add := func(m *omeSeries, s *Stack) {
		text = fmt.Appendf(text, `<Image ID="Image:%d">%s</Image>`, images, m.newPixels(images, s))
		images++
	}
	for _, m := range all {
		if alike(m.pages) {
			add(m, s)
			continue
		}
		for i := range m.pages {
			one := &omeSeries{omeImage: m.omeImage, pages: m.pages[i : i+1], planes: make([][3]int, 1)}
			one.renumber()
			add(one, &Stack{OME: true})
		}
	}
	return append(text, omeEnd...)
}

// tifffileDescription returns tifffile's description, or nil if the directories are not the planes of an array in their order.
func (m *omeSeries) tifffileDescription() []byte {
	var s shape
	order, form := m.order(), m.pages[0].Form
	for i, p := range m.pages {
		if p.Directory != m.planeIndex(i, order) {
			return nil
		}
	}
	sizes := map[rune]int{'Z': m.sizes[0], 'C': m.sizes[1], 'T': m.sizes[2], 'Y': form.Height, 'X': form.Width, 'S': form.Bands}
	for _, axis := range slices.Backward([]rune("S" + order)) {
		if sizes[axis] > 1 || axis == 'X' || axis == 'Y' {
			s.Shape, s.Axes = append(s.Shape, sizes[axis]), s.Axes+string(axis)
		}
	}
	lengths, _ := json.Marshal(s.Shape) // numbers cannot fail
	return fmt.Appendf(nil, `{"shape": %s, "axes": %q}`, lengths, s.Axes)
}

// order returns the value of DimensionOrder that suits the pages: the axis that changes first is the fastest.
func (m *omeSeries) order() string {
	changes := func(axis int) int {
		if omeAxes[axis] == 'C' && m.pages[0].BandPages {
			return 0
		}
		return cmp.Or(slices.IndexFunc(m.planes, func(p [3]int) bool { return p[axis] != m.planes[0][axis] })+1, len(m.planes)+1)
	}
	axes := []int{1, 0, 2}
	slices.SortStableFunc(axes, func(a, b int) int { return changes(a) - changes(b) })
	return "XY" + string([]byte{omeAxes[axes[0]], omeAxes[axes[1]], omeAxes[axes[2]]})
}

// missingStepAttributes returns attributes for node.startTag: the steps along z and time from m.known, where the
// element Pixels lacks them. A projection gets no step along z.
func (m *omeSeries) missingStepAttributes(pixels *xmltext.Node, projected bool) (pairs []any) {
	if pixels.Attr("PhysicalSizeZ") == "" && !projected {
		pairs = quantityAttributes("PhysicalSizeZ", m.known.Z.Step, m.known.Z.Unit)
	}
	if pixels.Attr("TimeIncrement") == "" {
		pairs = append(pairs, quantityAttributes("TimeIncrement", m.known.T.Step, m.known.T.Unit)...)
	}
	return pairs
}

// missingChannelAttributes returns attributes for node.startTag: the name and colour of channel c from m.known, where
// its element n lacks them.
func (m *omeSeries) missingChannelAttributes(c int, n *xmltext.Node) (pairs []any) {
	if c < len(m.known.Names) && n.Attr("Name") == "" {
		pairs = []any{"Name", escapeXML(m.known.Names[c])}
	}
	if c < len(m.known.Colours) && n.Attr("Color") == "" {
		pairs = append(pairs, "Color", omeColour(m.known.Colours[c]))
	}
	return pairs
}

// omeColour returns six hex digits as RGBA in a signed number, or "".
func omeColour(hex string) string {
	rgb, err := strconv.ParseUint(hex, 16, 24)
	if err != nil {
		return ""
	}
	return fmt.Sprint(int32(rgb<<8 | 0xff))
}
