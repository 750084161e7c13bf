package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"halorun/kernels/dtype"
)

// omeImage is an element Image of OME-XML.
type omeImage struct {
	root, image, pixels *node
	bands               int    // of a plane
	sizes               [3]int // planes along omeAxes
}

const omeAxes = "ZCT"

// omeImages returns the images of a file whose planes have the given number of bands.
func omeImages(root *node, bands int) (images []omeImage) {
	if root == nil {
		return nil
	}
	for _, image := range root.all("Image") {
		for _, pixels := range image.all("Pixels") {
			m := omeImage{root: root, image: image, pixels: pixels, bands: max(1, bands)}
			if c := pixels.all("Channel"); len(c) > 0 {
				m.bands = max(m.bands, c[0].count("SamplesPerPixel", 1))
			}
			m.sizes = [3]int{max(1, pixels.count("SizeZ", 1)), max(1, pixels.count("SizeC", 1)/m.bands), max(1, pixels.count("SizeT", 1))}
			images = append(images, m)
		}
	}
	return images
}

// planesIn returns the places along omeAxes of the planes that a directory may hold. There are several
// if the image has several files, and the XML does not say which one it is in. own is the UUID of this file.
func (m omeImage) planesIn(directory int, own string) (planes [][3]int) {
	for _, b := range m.blocks(own) {
		if plane, ok := m.planeOf(b, directory); ok {
			planes = append(planes, plane)
		}
	}
	return planes
}

// blocks returns the elements TiffData that may be about the file with the given UUID.
func (m omeImage) blocks(own string) []*node {
	blocks := m.pixels.all("TiffData")
	if len(blocks) == 0 {
		return []*node{{}}
	}
	return slices.DeleteFunc(blocks, func(b *node) bool {
		file := b.all("UUID")
		return len(file) > 0 && own != "" && file[0].content() != own
	})
}

// planeOf returns the place along omeAxes that an element TiffData gives to a directory, if it gives one.
func (m omeImage) planeOf(b *node, directory int) (plane [3]int, ok bool) {
	count := 1
	if b.get("IFD") == "" {
		count = math.MaxInt
	}
	step := directory - b.count("IFD", 0)
	if step < 0 || step >= cmp.Or(b.count("PlaneCount", 0), b.count("NumPlanes", 0), count) {
		return plane, false
	}
	order := cmp.Or(m.pixels.get("DimensionOrder"), omeAxes)
	for _, axis := range order[:min(len(order), 5)] {
		if i := strings.IndexRune(omeAxes, axis); i >= 0 {
			step += b.count("First"+string(axis), 0)
			plane[i], step = step%m.sizes[i], step/m.sizes[i]
		}
	}
	return plane, step == 0
}

// lastStack saves parsing the XML of a stack again for each of its pages.
var lastStack atomic.Pointer[node]

// omePlane returns OME-XML that describes one directory alone, or nil if the XML does not list it.
func omePlane(text []byte, directory, bands int) []byte {
	root := lastStack.Load()
	if root == nil || !bytes.Equal(root.source, text) {
		root = parseTree(bytes.Clone(text))
		if directory > 0 {
			lastStack.Store(root)
		}
	}
	if root == nil {
		return nil
	}
	images, own := omeImages(root, bands), root.get("UUID")
	for _, m := range images {
		planes := m.planesIn(directory, own)
		if len(planes) == 0 {
			continue
		}
		var edits []edit
		stack, blocks := m.sizes != [3]int{1, 1, 1}, m.pixels.all("TiffData")
		if stack {
			edits = m.only(planes)
		}
		if len(images) > 1 {
			edits = append(edits, remove(root.all("Image", "Plate", "Screen", "Project", "Dataset", "Folder"), m.image)...)
		}
		if stack || len(images) > 1 {
			edits = append(edits, m.withoutRegions()...)
		}
		if len(blocks) > 0 && (len(edits) > 0 || directory > 0 || len(blocks[0].children) > 0) {
			edits = slices.Concat(edits, root.unset("UUID"), blocks[0].replace(`IFD="0" PlaneCount="1"`), remove(blocks[1:]))
		}
		return edited(text, append(edits, m.withoutAnnotations(omeModulo, omePyramid)...))
	}
	return nil
}

// only leaves what is true of a single plane, which is one of the given ones.
func (m omeImage) only(planes [][3]int) []edit {
	edits := slices.Concat(m.pixels.set("SizeZ", 1), m.pixels.set("SizeC", m.bands), m.pixels.set("SizeT", 1))
	switch channels, c := m.pixels.all("Channel"), planes[0][1]; {
	case c >= len(channels) || slices.ContainsFunc(planes, func(p [3]int) bool { return p[1] != c }):
		edits = append(edits, m.unnamedChannel(m.bands)...)
	case len(channels) == m.sizes[1]*m.bands:
		edits = slices.Concat(edits, remove(channels[:c*m.bands]), remove(channels[(c+1)*m.bands:]))
	default:
		edits = append(edits, remove(channels, channels[c])...)
	}
	for _, p := range m.pixels.all("Plane") {
		if len(planes) == 1 && planes[0] == [3]int{p.count("TheZ", 0), p.count("TheC", 0), p.count("TheT", 0)} {
			edits = append(edits, slices.Concat(p.set("TheZ", 0), p.set("TheC", 0), p.set("TheT", 0))...)
		} else {
			edits = append(edits, edit{p.outer, ""})
		}
	}
	return edits
}

func (m omeImage) unnamedChannel(bands int) []edit {
	channels := m.pixels.all("Channel")
	if len(channels) == 0 {
		return nil
	}
	return append(remove(channels[1:]), channels[0].replace(fmt.Sprintf(`ID="Channel:0:0" SamplesPerPixel="%d"`, bands))...)
}

func (m omeImage) withoutRegions() []edit {
	return remove(append(m.root.all("ROI"), m.image.all("ROIRef")...))
}

// The ends of the namespaces of annotations about more axes, and about the levels of a pyramid.
const omeModulo, omePyramid = "/modulo", "/PyramidResolution"

// withoutAnnotations removes the annotations of some namespaces.
func (m omeImage) withoutAnnotations(spaces ...string) (edits []edit) {
	gone := make(map[string]bool)
	for _, list := range m.root.all("StructuredAnnotations") {
		for _, n := range list.children {
			if slices.ContainsFunc(spaces, func(end string) bool { return strings.HasSuffix(n.get("Namespace"), end) }) {
				edits, gone[n.get("ID")] = append(edits, edit{n.outer, ""}), true
			}
		}
	}
	references := append(m.image.all("AnnotationRef"), m.pixels.all("AnnotationRef")...)
	return append(edits, remove(slices.DeleteFunc(references, func(n *node) bool { return !gone[n.get("ID")] }))...)
}

func omeType(t dtype.Type) string {
	return cmp.Or(map[dtype.Type]string{dtype.Float32: "float", dtype.Float64: "double"}[t], t.String())
}

// ome returns OME-XML for k, or nil. Physical sizes are those that Metadata.Placed has left.
func (k Picture) ome(text []byte, a *account) []byte {
	text = omePlane(withoutOverviewNote(text), 0, k.StoredBands)
	images := omeImages(parseTree(text), k.StoredBands)
	if len(images) != 1 || k.Type == dtype.Int64 || k.Type == dtype.Uint64 { // OME lacks these types
		a.lose("OME-XML")
		return nil
	}
	m, p, n := images[0], images[0].pixels, len(k.Bands)
	edits := slices.Concat(p.set("SizeX", k.Width), p.set("SizeY", k.Height), p.set("SizeC", n), p.set("Type", omeType(k.Type)))
	if bits := 8 * k.Type.Bytes(); !k.sameUnits() || p.count("SignificantBits", 0) > bits || k.Type.IsFloat() {
		edits = append(edits, p.set("SignificantBits", bits)...)
	}
	if k.Type.Bytes() > 1 {
		edits = append(edits, p.set("BigEndian", false)...)
	}
	if n > 1 || n != m.bands {
		edits = append(edits, p.set("Interleaved", n > 1)...)
	}
	switch channels, from := p.all("Channel"), k.Bands[0].From; {
	case n == 1 && k.Channels != nil && len(channels) == 1:
		c := k.follow(k.Channels)[0]
		edits = append(edits, edit{channels[0].outer, channels[0].rewritten("ID", channels[0].get("ID"), "Name", escaped(c.Name), "Color", omeColour(c.Colour), "SamplesPerPixel", 1)})
	case k.inOrder() && n == m.bands && n == p.count("SizeC", n):
	case n == 1 && from != mixed && len(channels) == m.bands:
		edits = slices.Concat(edits, remove(channels, channels[from]), channels[from].set("SamplesPerPixel", 1))
	default:
		if slices.ContainsFunc(channels, func(c *node) bool { return c.get("Name") != "" }) {
			a.lose("OME's channel names")
		}
		edits = append(edits, m.unnamedChannel(n)...)
	}
	if regions := m.withoutRegions(); k.Moved && len(regions) > 0 {
		a.lose("OME's regions")
		edits = append(edits, regions...)
	}
	for _, plane := range p.all("Plane") {
		if place := plane.unset("PositionX", "PositionXUnit", "PositionY", "PositionYUnit"); k.Shifted && len(place) > 0 {
			a.lose("OME's position")
			edits = append(edits, place...)
		}
		if k.Moved || k.Revalued || !k.sameBands() {
			edits = append(edits, remove(plane.all("HashSHA1"))...)
		}
	}
	return edited(text, edits)
}
