package metadata

import (
	"bytes"
	"cmp"
	"slices"

	"halorun/internal/byterange"
	"halorun/internal/metadata/xmltext"
)

// The description of one plane is the OME-XML of its file less all that is about other planes. What may have to go is
// found once, so that the work for a plane is that of what stays.

// omeSurroundings has the children of the root that a plane may lose.
type omeSurroundings struct {
	images, regions, annotations cuts
	gone                         map[string]bool // the IDs of those annotations
}

// omeParts has the elements of an image.
type omeParts struct {
	channels, blocks    []*xmltext.Node
	planes              map[[3]int][]*xmltext.Node
	all                 cuts // these three kinds
	regions, references []xmltext.Edit
}

func (x *omeIndex) surroundings() *omeSurroundings {
	annotations, gone := omeAnnotations(x.root, omeModulo, omePyramid)
	images := x.root.ChildrenNamed("Image", "Plate", "Screen", "Project", "Dataset", "Folder")
	return &omeSurroundings{x.cutsOf(images), x.cutsOf(x.root.ChildrenNamed("ROI")), x.cutsOf(annotations), gone}
}

func (x *omeIndex) parts(m omeImage) *omeParts {
	p := &omeParts{
		channels: m.pixels.ChildrenNamed("Channel"), blocks: m.pixels.ChildrenNamed("TiffData"), planes: make(map[[3]int][]*xmltext.Node),
		all: x.cutsOf(m.pixels.ChildrenNamed("Channel", "TiffData", "Plane")), regions: xmltext.Remove(m.image.ChildrenNamed("ROIRef")), references: m.withoutReferences(x.around().gone),
	}
	for _, n := range m.pixels.ChildrenNamed("Plane") {
		at := [3]int{n.Count("TheZ", 0), n.Count("TheC", 0), n.Count("TheT", 0)}
		p.planes[at] = append(p.planes[at], n)
	}
	return p
}

// describe returns OME-XML for one directory alone, or nil if the XML does not list it. x may be nil.
func (x *omeIndex) describe(directory, bands int) []byte {
	if x == nil || directory >= len(x.claims) || x.claims[directory].image == 0 {
		return nil
	}
	return x.standalone(x.claims[directory], bands, directory > 0)
}

// standalone returns OME-XML for a plane of so many bands. moved says that it is not in the first directory of the XML's file.
func (x *omeIndex) standalone(claim omeClaim, bands int, moved bool) []byte {
	m, p, around := x.images[claim.image-1].withBands(bands), x.within[claim.image-1](), x.around()
	edits := append(around.annotations.except(), p.references...)
	stack, several := m.sizes != [3]int{1, 1, 1}, len(x.images) > 1
	if stack {
		edits = append(edits, p.only(m, claim)...)
	}
	if several {
		edits = append(edits, around.images.except(m.image)...)
	}
	if stack || several {
		edits = slices.Concat(edits, around.regions.except(), p.regions)
	}
	if len(p.blocks) > 0 && (stack || several || moved || len(p.blocks[0].Children) > 0) {
		edits = slices.Concat(edits, x.root.Unset("UUID"), p.blocks[0].Replace(`IFD="0" PlaneCount="1"`))
		if !stack {
			edits = append(edits, xmltext.Remove(p.blocks[1:])...)
		}
	}
	return xmltext.Edited(x.root.Source, edits)
}

// only returns edits that reduce the element Pixels to the claimed plane. They keep the plane's
// elements Channel and Plane, and the first element TiffData.
func (p *omeParts) only(m omeImage, claim omeClaim) []xmltext.Edit {
	edits := slices.Concat(m.pixels.Set("SizeZ", 1), m.pixels.Set("SizeC", m.bands), m.pixels.Set("SizeT", 1))
	kept := slices.Clone(p.blocks[:min(1, len(p.blocks))])
	switch c := claim.plane[1]; {
	case len(p.channels) == 0:
	case c >= len(p.channels) || claim.channels:
		kept, edits = append(kept, p.channels[0]), append(edits, unnamed(p.channels[0], m.bands)...)
	case len(p.channels) == m.sizes[1]*m.bands && (c+1)*m.bands <= len(p.channels):
		kept = append(kept, p.channels[c*m.bands:][:m.bands]...)
	default:
		kept = append(kept, p.channels[c])
	}
	if !claim.several {
		for _, n := range p.planes[claim.plane] {
			kept, edits = append(kept, n), slices.Concat(edits, n.Set("TheZ", 0), n.Set("TheC", 0), n.Set("TheT", 0))
		}
	}
	return append(edits, p.all.except(kept...)...)
}

// cuts are the parts of XML that hold some elements, in their order.
type cuts []byterange.Range

// cutsOf returns the byte ranges of the nodes, with adjacent ranges merged. If there are many
// nodes, it also merges across white space (unless x.keepsSpace is set), so that few edits remove
// them all.
func (x *omeIndex) cutsOf(nodes []*xmltext.Node) (all cuts) {
	const many = 256
	loose := len(nodes) > many && !x.keepsSpace
	for _, n := range nodes {
		if last := len(all) - 1; last >= 0 {
			gap := byterange.Range{From: all[last].To, To: n.Outer.From}.In(n.Source)
			if len(gap) == 0 || loose && len(bytes.TrimSpace(gap)) == 0 {
				all[last].To = n.Outer.To
				continue
			}
		}
		all = append(all, n.Outer)
	}
	return all
}

// except returns edits that delete all ranges, apart from the kept elements within them.
func (all cuts) except(kept ...*xmltext.Node) (edits []xmltext.Edit) {
	slices.SortFunc(kept, func(a, b *xmltext.Node) int { return cmp.Compare(a.Outer.From, b.Outer.From) })
	cut := func(from, to int64) {
		if from < to {
			edits = append(edits, xmltext.Edit{From: from, To: to, Text: ""})
		}
	}
	for _, c := range all {
		for ; len(kept) > 0 && kept[0].Outer.From < c.To; kept = kept[1:] {
			cut(c.From, kept[0].Outer.From)
			c.From = kept[0].Outer.To
		}
		cut(c.From, c.To)
	}
	return edits
}
