package metadata

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"halorun/internal/metadata/xmltext"
	"halorun/kernels/dtype"
)

// omeImage is an element Image of OME-XML.
type omeImage struct {
	root, image, pixels *xmltext.Node
	bands               int    // of a plane
	sizes               [3]int // planes along omeAxes
}

// omeAxes is the order of the axes in each [3]int that holds a plane's position or an image's
// sizes.
const omeAxes = "ZCT"

// omeImages returns the images of a file whose planes have the given number of bands.
func omeImages(root *xmltext.Node, bands int) (images []omeImage) {
	if root == nil {
		return nil
	}
	for _, image := range root.ChildrenNamed("Image") {
		for _, pixels := range image.ChildrenNamed("Pixels") {
			m := omeImage{root: root, image: image, pixels: pixels, bands: 1}
			if c := pixels.ChildrenNamed("Channel"); len(c) > 0 {
				m.bands = c[0].Count("SamplesPerPixel", 1)
			}
			images = append(images, m.withBands(bands))
		}
	}
	return images
}

// withBands returns m with at least the given number of bands in a plane, and computes m.sizes.
func (m omeImage) withBands(bands int) omeImage {
	m.bands = max(1, m.bands, bands)
	m.sizes = [3]int{max(1, m.pixels.Count("SizeZ", 1)), max(1, m.pixels.Count("SizeC", 1)/m.bands), max(1, m.pixels.Count("SizeT", 1))}
	return m
}

// tiffDataElements returns the elements TiffData that may be about the file with the given UUID.
func (m omeImage) tiffDataElements(uuid string) []*xmltext.Node {
	found := m.pixels.ChildrenNamed("TiffData")
	if len(found) == 0 {
		return []*xmltext.Node{{}}
	}
	return slices.DeleteFunc(found, func(b *xmltext.Node) bool {
		file := b.ChildrenNamed("UUID")
		return len(file) > 0 && uuid != "" && file[0].Content() != uuid
	})
}

// omeRun is an element TiffData: planes that follow each other in the file and in DimensionOrder.
type omeRun struct {
	directory, count int
	axes             []int // indexes in omeAxes, the fastest first
	first, sizes     [3]int
}

func (m omeImage) run(b *xmltext.Node) omeRun {
	r := omeRun{directory: b.Count("IFD", 0), count: 1, sizes: m.sizes}
	if b.Attr("IFD") == "" {
		r.count = math.MaxInt
	}
	r.count = cmp.Or(b.Count("PlaneCount", 0), b.Count("NumPlanes", 0), r.count)
	r.first = [3]int{b.Count("FirstZ", 0), b.Count("FirstC", 0), b.Count("FirstT", 0)}
	order := cmp.Or(m.pixels.Attr("DimensionOrder"), omeAxes)
	for _, axis := range order[:min(len(order), 5)] {
		if i := strings.IndexRune(omeAxes, axis); i >= 0 {
			r.axes = append(r.axes, i)
		}
	}
	return r
}

// plane returns the place along omeAxes that the element gives to a directory, if it gives one.
func (r omeRun) plane(directory int) (plane [3]int, ok bool) {
	step := directory - r.directory
	if step < 0 || step >= r.count {
		return plane, false
	}
	for _, i := range r.axes {
		step += r.first[i]
		plane[i], step = step%r.sizes[i], step/r.sizes[i]
	}
	return plane, step == 0
}

// unnamedChannel returns edits that replace all elements Channel by one, without name or colour.
func (m omeImage) unnamedChannel(bands int) []xmltext.Edit {
	channels := m.pixels.ChildrenNamed("Channel")
	if len(channels) == 0 {
		return nil
	}
	return append(xmltext.Remove(channels[1:]), unnamed(channels[0], bands)...)
}

func unnamed(channel *xmltext.Node, bands int) []xmltext.Edit {
	return channel.Replace(fmt.Sprintf(`ID="Channel:0:0" SamplesPerPixel="%d"`, bands))
}

func (m omeImage) withoutRegions() []xmltext.Edit {
	return xmltext.Remove(append(m.root.ChildrenNamed("ROI"), m.image.ChildrenNamed("ROIRef")...))
}

// The ends of the namespaces of annotations about more axes, and about the levels of a pyramid.
const omeModulo, omePyramid = "/modulo", "/PyramidResolution"

// withoutAnnotations removes the annotations of some namespaces.
func (m omeImage) withoutAnnotations(spaces ...string) []xmltext.Edit {
	annotations, gone := omeAnnotations(m.root, spaces...)
	return append(xmltext.Remove(annotations), m.withoutReferences(gone)...)
}

// omeAnnotations returns the annotations of some namespaces, and their IDs.
func omeAnnotations(root *xmltext.Node, spaces ...string) (found []*xmltext.Node, ids map[string]bool) {
	ids = make(map[string]bool)
	for _, list := range root.ChildrenNamed("StructuredAnnotations") {
		for _, n := range list.Children {
			if slices.ContainsFunc(spaces, func(end string) bool { return strings.HasSuffix(n.Attr("Namespace"), end) }) {
				found, ids[n.Attr("ID")] = append(found, n), true
			}
		}
	}
	return found, ids
}

func (m omeImage) withoutReferences(gone map[string]bool) []xmltext.Edit {
	references := append(m.image.ChildrenNamed("AnnotationRef"), m.pixels.ChildrenNamed("AnnotationRef")...)
	return xmltext.Remove(slices.DeleteFunc(references, func(n *xmltext.Node) bool { return !gone[n.Attr("ID")] }))
}

func omeType(t dtype.Type) string {
	return cmp.Or(map[dtype.Type]string{dtype.Float32: "float", dtype.Float64: "double"}[t], t.String())
}

// ome returns OME-XML for k, or nil. Physical sizes are those that Metadata.Placed has left.
func (k Derivation) ome(text []byte, losses *lossReport) []byte {
	text = omePlane(withoutOverviewNote(text), 0, k.StoredBands)
	images := omeImages(xmltext.Parse(text), k.StoredBands)
	if len(images) != 1 || k.Type == dtype.Int64 || k.Type == dtype.Uint64 { // OME lacks these types
		losses.lose("OME-XML")
		return nil
	}
	m, p, n := images[0], images[0].pixels, len(k.Bands)
	edits := k.omeLayout(m)
	switch channels, from := p.ChildrenNamed("Channel"), k.Bands[0].From; {
	case k.Paged && len(channels) > 1: // they are left for pagedOME
	case n == 1 && k.Channels != nil && len(channels) == 1:
		c := k.channelsOfBands(k.Channels)[0]
		edits = append(edits, xmltext.Edit{Range: channels[0].Outer, Text: channels[0].WithAttributes("ID", channels[0].Attr("ID"), "Name", escapeXML(c.Name), "Color", omeColour(c.Colour), "SamplesPerPixel", 1)})
	case k.inOrder() && n == m.bands && n == p.Count("SizeC", n):
	case n == 1 && from != mixed && len(channels) == m.bands:
		edits = slices.Concat(edits, xmltext.Remove(channels, channels[from]), channels[from].Set("SamplesPerPixel", 1))
	default:
		if k.Channels == nil && slices.ContainsFunc(channels, func(c *xmltext.Node) bool { return c.Attr("Name") != "" }) {
			losses.lose("OME's channel names")
		}
		edits = append(edits, m.unnamedChannel(n)...)
	}
	if regions := m.withoutRegions(); k.Moved && len(regions) > 0 {
		losses.lose("OME's regions")
		edits = append(edits, regions...)
	}
	for _, plane := range p.ChildrenNamed("Plane") {
		if place := plane.Unset("PositionX", "PositionXUnit", "PositionY", "PositionYUnit"); k.Shifted && len(place) > 0 {
			losses.lose("OME's position")
			edits = append(edits, place...)
		}
		if k.Moved || k.Revalued || !k.sameBands() {
			edits = append(edits, xmltext.Remove(plane.ChildrenNamed("HashSHA1"))...)
		}
	}
	if k.Paged {
		return k.pagedOME(xmltext.Edited(text, edits))
	}
	return xmltext.Edited(text, edits)
}

// omeLayout returns the edits that give m the size, the type and the order of k's samples.
func (k Derivation) omeLayout(m omeImage) []xmltext.Edit {
	p, n := m.pixels, len(k.Bands)
	edits := slices.Concat(p.Set("SizeX", k.Width), p.Set("SizeY", k.Height), p.Set("SizeC", n), p.Set("Type", omeType(k.Type)))
	if bits := 8 * k.Type.Bytes(); !k.sameUnits() || p.Count("SignificantBits", 0) > bits || k.Type.IsFloat() {
		edits = append(edits, p.Set("SignificantBits", bits)...)
	}
	if k.Type.Bytes() > 1 {
		edits = append(edits, p.Set("BigEndian", false)...)
	}
	if n > 1 || n != m.bands {
		edits = append(edits, p.Set("Interleaved", n > 1)...)
	}
	return edits
}
