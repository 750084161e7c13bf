package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// omeTIFF returns OME-XML that lists every page. Each page has the description that Metadata.OMEXML gives.
func (s *Stack) omeTIFF(a *account) []byte {
	own := new(account)
	if isOME(s.Source) {
		if text, listed := s.ome(own); listed == len(s.pages) {
			a.lost = own.lost
			return text
		}
	}
	images := omeImages(parseTree(s.first), 1)
	if len(images) != 1 || slices.ContainsFunc(s.pages, func(p StackPage) bool { return p.pixels == nil }) {
		return nil
	}
	known := len(s.Planes.Places) == len(s.pages)
	if describesAxes(s.Source) && !(known && s.alike()) {
		a.lose("the stack's axes")
	}
	if !s.alike() {
		text := omeBegin
		for i := range s.pages {
			m := omeSeries{omeImage: images[0], pages: s.pages[i : i+1], planes: make([][3]int, 1)}
			m.renumber()
			text += fmt.Sprintf(`<Image ID="Image:%d">%s</Image>`, i, m.newPixels(i, &Stack{OME: true}))
		}
		return []byte(text + omeEnd)
	}
	m := omeSeries{omeImage: images[0], pages: s.pages}
	for i := range s.pages {
		at := Place{Z: i} // as a projection takes pages without axes
		if known {
			at = s.Planes.Places[i]
		}
		m.planes = append(m.planes, [3]int{at.Z, at.C, at.T})
	}
	m.renumber()
	return edited(s.first, []edit{{m.pixels.outer, m.newPixels(0, s)}})
}

// order returns the value of DimensionOrder that suits the pages: the axis that changes first is the fastest.
func (m *omeSeries) order() string {
	changes := func(axis int) int {
		if omeAxes[axis] == 'C' && m.pages[0].Apart {
			return 0
		}
		return cmp.Or(slices.IndexFunc(m.planes, func(p [3]int) bool { return p[axis] != m.planes[0][axis] })+1, len(m.planes)+1)
	}
	axes := []int{1, 0, 2}
	slices.SortStableFunc(axes, func(a, b int) int { return changes(a) - changes(b) })
	return "XY" + string([]byte{omeAxes[axes[0]], omeAxes[axes[1]], omeAxes[axes[2]]})
}

// steps returns what Planes adds to the attributes of a page's element Pixels, for node.start.
func (s *Stack) steps(pixels *node) (pairs []any) {
	if pixels.get("PhysicalSizeZ") == "" && !s.Projected {
		pairs = measure("PhysicalSizeZ", s.Planes.Z.Step, s.Planes.Z.Unit)
	}
	if pixels.get("TimeIncrement") == "" {
		pairs = append(pairs, measure("TimeIncrement", s.Planes.T.Step, s.Planes.T.Unit)...)
	}
	return pairs
}

// channel is like steps, for the element of channel c.
func (s *Stack) channel(c int, n *node) (pairs []any) {
	if c < len(s.Planes.Names) && n.get("Name") == "" {
		pairs = []any{"Name", escaped(s.Planes.Names[c])}
	}
	if c < len(s.Planes.Colours) && n.get("Color") == "" {
		pairs = append(pairs, "Color", omeColour(s.Planes.Colours[c]))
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
