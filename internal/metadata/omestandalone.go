package metadata

import (
	"bytes"
	"cmp"
	"slices"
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
	channels, blocks    []*node
	planes              map[[3]int][]*node
	all                 cuts // these three kinds
	regions, references []edit
}

func (x *omeIndex) surroundings() *omeSurroundings {
	annotations, gone := omeAnnotations(x.root, omeModulo, omePyramid)
	images := x.root.childrenNamed("Image", "Plate", "Screen", "Project", "Dataset", "Folder")
	return &omeSurroundings{x.cutsOf(images), x.cutsOf(x.root.childrenNamed("ROI")), x.cutsOf(annotations), gone}
}

func (x *omeIndex) parts(m omeImage) *omeParts {
	p := &omeParts{
		channels: m.pixels.childrenNamed("Channel"), blocks: m.pixels.childrenNamed("TiffData"), planes: make(map[[3]int][]*node),
		all: x.cutsOf(m.pixels.childrenNamed("Channel", "TiffData", "Plane")), regions: remove(m.image.childrenNamed("ROIRef")), references: m.withoutReferences(x.around().gone),
	}
	for _, n := range m.pixels.childrenNamed("Plane") {
		at := [3]int{n.count("TheZ", 0), n.count("TheC", 0), n.count("TheT", 0)}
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
	if len(p.blocks) > 0 && (stack || several || moved || len(p.blocks[0].children) > 0) {
		edits = slices.Concat(edits, x.root.unset("UUID"), p.blocks[0].replace(`IFD="0" PlaneCount="1"`))
		if !stack {
			edits = append(edits, remove(p.blocks[1:])...)
		}
	}
	return edited(x.root.source, edits)
}

// only returns edits that reduce the element Pixels to the claimed plane. They keep the plane's
// elements Channel and Plane, and the first element TiffData.
func (p *omeParts) only(m omeImage, claim omeClaim) []edit {
	edits := slices.Concat(m.pixels.set("SizeZ", 1), m.pixels.set("SizeC", m.bands), m.pixels.set("SizeT", 1))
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
			kept, edits = append(kept, n), slices.Concat(edits, n.set("TheZ", 0), n.set("TheC", 0), n.set("TheT", 0))
		}
	}
	return append(edits, p.all.except(kept...)...)
}

// cuts are the parts of XML that hold some elements, in their order.
type cuts []extent

// cutsOf returns the byte ranges of the nodes, with adjacent ranges merged. If there are many
// nodes, it also merges across white space (unless x.keepsSpace is set), so that few edits remove
// them all.
func (x *omeIndex) cutsOf(nodes []*node) (all cuts) {
	const many = 256
	loose := len(nodes) > many && !x.keepsSpace
	for _, n := range nodes {
		if last := len(all) - 1; last >= 0 {
			gap := extent{all[last].to, n.outer.from}.in(n.source)
			if len(gap) == 0 || loose && len(bytes.TrimSpace(gap)) == 0 {
				all[last].to = n.outer.to
				continue
			}
		}
		all = append(all, n.outer)
	}
	return all
}

// except returns edits that delete all ranges, apart from the kept elements within them.
func (all cuts) except(kept ...*node) (edits []edit) {
	slices.SortFunc(kept, func(a, b *node) int { return cmp.Compare(a.outer.from, b.outer.from) })
	cut := func(from, to uint64) {
		if from < to {
			edits = append(edits, edit{extent{from, to}, ""})
		}
	}
	for _, c := range all {
		for ; len(kept) > 0 && kept[0].outer.from < c.to; kept = kept[1:] {
			cut(c.from, kept[0].outer.from)
			c.from = kept[0].outer.to
		}
		cut(c.from, c.to)
	}
	return edits
}
