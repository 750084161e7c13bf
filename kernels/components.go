package kernels

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"halorun/kernels/dtype"
	"halorun/kernels/label"
	"halorun/kernels/slabs"
)

var _ = register(Definition{
	Name: "components", Order: 45, Label: "Find objects", Group: groupDetails, Border: BorderNone, Global: true,
	Summary:    "label connected objects; --table lists them",
	KeepsDepth: true, AnyType: true, ownAlpha: true, ownNodata: true,
	Doc:     "numbers the connected objects of pixels that are not 0, as uint32 (scipy.ndimage.label)",
	Example: "components:min-area=20", withoutFile: "components:show=colours",
	Params: []Param{
		{Name: "connectivity", Label: "Neighbours", Kind: KindChoice, Text: "8", Choices: []string{"8", "4", "6", "18", "26"}, Doc: "with 8, pixels that share only a corner are connected, too; in a volume, 6 connects voxels at faces, 18 also at edges, 26 also at corners"},
		{Name: "min-area", Label: "Smallest area", Kind: KindInt, Max: mostArea, Usual: Range{0, 1000}, Step: 1, Doc: "objects of fewer pixels become background"},
		{Name: "max-area", Label: "Largest area", Kind: KindInt, Max: mostArea, Usual: Range{0, 100000}, Step: 1, Doc: "objects of more pixels become background; 0 is no limit"},
		{Name: "by", Label: "Connect", Kind: KindChoice, Text: "nonzero", Choices: []string{"nonzero", "value"}, Doc: "value connects only equal pixels, for class maps"},
		{Name: "show", Label: "Show", Kind: KindChoice, Text: "labels", Choices: []string{"labels", "colours"}, Doc: "colours gives 8-bit RGB, with a colour for each object"},
		{Name: "edge", Label: "At the border", Kind: KindChoice, Text: "keep", Choices: []string{"keep", "drop"}, optional: true,
			Doc: "drop leaves out the objects that touch the border of the image or volume (clear_border)"},
		{Name: "largest", Label: "Only the largest", Kind: KindInt, Max: label.MostLargest, Usual: Range{0, 100}, Step: 1, optional: true,
			Doc: "keeps the N largest of the remaining objects; of equal ones the first wins, and 0 keeps all"},
	},
	Check: func(a Args) error {
		if most := a.Float("max-area"); most > 0 && most < a.Float("min-area") {
			return errors.New("max-area must not be less than min-area")
		}
		return nil
	},
	Build: func(a Args, bands int) ([]Op, error) {
		p := a.Pixel()
		c := components{
			rule: label.Rule{
				Diagonal: a.Text("connectivity") == "8", Voxels: voxelNeighbours(a), ByValue: a.Text("by") == "value",
				MinArea: uint64(a.Float("min-area")), MaxArea: uint64(a.Float("max-area")),
				DropsEdge: a.Text("edge") == "drop", Largest: a.Int("largest"),
			},
			samples: label.Samples{Type: p.Type, Bands: bands, Alpha: p.Alpha, Nodata: p.Nodata},
			colours: a.Text("show") == "colours",
		}
		if c.rule.Voxels == 0 || !c.rule.ByValue {
			return []Op{c}, nil
		}
		marks := valueMarks{c}
		c.marked = true
		return []Op{marks, c}, nil
	},
	alongZ: func(a Args) bool { return voxelNeighbours(a) > 0 },
	reduce: func(a Args, r reduction) bool {
		for _, name := range []string{"min-area", "max-area"} {
			a[name] = value{number: math.Ceil(a.Float(name) / float64(r.by*r.by))}
		}
		return true
	},
})

// voxelNeighbours returns the connectivity if it is that of a volume, and otherwise 0.
func voxelNeighbours(a Args) uint8 {
	n, _ := strconv.Atoi(a.Text("connectivity")) // all choices are numbers
	if n == 4 || n == 8 {
		return 0
	}
	return uint8(n)
}

// mostArea is more than any image has, and exact as a float64.
const mostArea = 1e15

// components is the Global that labels objects. Its Apply writes only the marks of package label, at the
// beginning of each row; see Stage.LocalBytes.
type components struct {
	rule    label.Rule
	samples label.Samples
	colours bool // the result is RGB
	marked  bool // valueMarks has already written the marks
}

func (components) Border() Border { return BorderReplicate } // no mark depends on it

// OutShape implements Op.
func (c components) OutShape(in Shape) Shape {
	if c.colours {
		return Shape{in.Width, in.Height, 3}
	}
	return Shape{in.Width, in.Height, 4}
}

// outPixel returns the pixel of the result, which has neither alpha nor missing samples.
func (c components) outPixel() Pixel {
	if c.colours {
		return Pixel{}
	}
	return Pixel{Type: dtype.Uint32}
}

// InRows implements Op.
func (c components) InRows(out Rows) Rows {
	if c.rule.ByValue && !c.marked {
		out.Lo--
	}
	return out
}

// scratchBytes implements scratcher. It includes what each thread needs in Resolve.
func (c components) scratchBytes(in Shape) int64 {
	if c.rule.Voxels > 0 {
		return c.rule.VolumeLaneBytes(in.Width) + 2*int64(in.RowBytes())
	}
	return c.rule.LaneBytes(in.Width) + 2*int64(in.RowBytes())
}

// Bind implements Op.
func (c components) Bind(in Shape) Applier {
	if c.marked {
		return passMarks(c.rule.MarkBytes(in.Width))
	}
	return marking{label.NewMarker(c.rule, in.Width, c.samples)}
}

type marking struct{ *label.Marker }

// Apply implements Applier.
func (m marking) Apply(dst, src [][]byte, _ Rows) {
	for i, row := range src[len(src)-len(dst):] {
		m.Mark(dst[i], row, src[i])
	}
}

// DecisionBytes implements Global.
func (c components) DecisionBytes(in Shape) int64 { return c.rule.Bytes(in.Width, in.Height) }

// Decide implements Global.
func (c components) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	if c.rule.Voxels > 0 {
		return c.DecideVolume(in, slabs.Layout{Depth: 1, Height: in.Height, Thick: 1, Step: in.Height}, runs, room)
	}
	l, err := label.New(c.rule, in.Width, in.Height, labelRows(runs), room.Bytes, room.labelScratch())
	if err != nil {
		return nil, err
	}
	return labelled{l, c.colours}, nil
}

// DecideVolume implements VolumeGlobal.
func (c components) DecideVolume(in Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	v, err := label.NewVolume(c.rule, in.Width, layout, labelRows(runs), room.Bytes, room.labelScratch())
	if err != nil {
		return nil, err
	}
	return labelled{v, c.colours}, nil
}

// labeller is label.Labels or label.Volume.
type labeller interface {
	Put(y int, row []byte) error
	Local(y int, dst []byte) error
	Resolve(ctx context.Context, lanes int, post label.Post) error
	Row(y int, dst []byte) error
	ColourRow(y int, dst []byte) error
	Spans(y int, dst []Span) ([]Span, error)
	Count() uint32
	Bytes() int64
	Close()
}

// labelled implements Labelled.
type labelled struct {
	labeller
	colours bool
}

// Row implements Decision.
func (l labelled) Row(y int, dst []byte) error {
	if l.colours {
		return l.ColourRow(y, dst)
	}
	return l.labeller.Row(y, dst)
}

// Resolve implements Decision.
func (l labelled) Resolve(peers Peers) error {
	if team, ok := peers.(Team); ok {
		return l.labeller.Resolve(team.Context(), team.Lanes(), team)
	}
	return l.labeller.Resolve(context.Background(), 1, nil)
}

// Reference implements Op.
func (c components) Reference(in Planes) Planes { return c.ReferencePlanes([]Planes{in})[0] }

// ReferencePlanes computes the result for a volume plainly. Without a connectivity of voxels, each
// plane is numbered by itself.
func (c components) ReferencePlanes(in []Planes) (out []Planes) {
	if c.marked {
		return in
	}
	if c.rule.Voxels > 0 {
		return c.flood(in)
	}
	for _, plane := range in {
		out = append(out, c.flood([]Planes{plane})...)
	}
	return out
}

// classes returns a text for each pixel, which is equal where pixels may connect, and empty for the background.
func (c components) classes(in Planes) []string {
	height, width := in[0].Dims()
	missing, hasNodata := c.samples.Nodata.In(c.samples.Type)
	pixels := make([]string, width*height)
	for i := range pixels {
		values, some := make([]float64, c.samples.Bands), false
		for b := range values {
			if v := in[b].At(i/width, i%width); v != 0 && !(hasNodata && (v == missing || v != v)) {
				values[b], some = v, true
			}
		}
		if !some || c.samples.Alpha && in[len(values)].At(i/width, i%width) == 0 {
			continue
		}
		pixels[i] = "set"
		if c.rule.ByValue {
			pixels[i] = fmt.Sprint(values)
		}
	}
	return pixels
}

// flood numbers the objects of a volume with a flood fill.
func (c components) flood(in []Planes) (out []Planes) {
	height, width := in[0][0].Dims()
	var voxels []string // "" is background, or has been visited
	for _, plane := range in {
		voxels, out = append(voxels, c.classes(plane)...), append(out, newPlanes(1, height, width))
	}
	place := func(at int) (z, y, x int) { return at / width / height, at / width % height, at % width }
	isOuter := func(at int) bool {
		z, y, x := place(at)
		return min(y, x) == 0 || y == height-1 || x == width-1 || (len(in) > 1 && (z == 0 || z == len(in)-1))
	}
	var kept [][]int
	axes := 1 // neighbours differ along at most so many axes
	if c.rule.Voxels == 26 {
		axes = 3
	} else if c.rule.Voxels == 18 || c.rule.Diagonal {
		axes = 2
	}
	for first, class := range voxels {
		if class == "" {
			continue
		}
		object := []int{first}
		voxels[first] = ""
		for i := 0; i < len(object); i++ {
			z0, y0, x0 := place(object[i])
			for d := range 27 {
				dz, dy, dx := d/9-1, d/3%3-1, d%3-1
				z, y, x := z0+dz, y0+dy, x0+dx
				inside, at := min(z, y, x) >= 0 && z < len(in) && y < height && x < width, (z*height+y)*width+x
				if inside && dz*dz+dy*dy+dx*dx <= axes && voxels[at] == class {
					voxels[at], object = "", append(object, at)
				}
			}
		}
		if c.rule.Keeps(uint64(len(object))) && !(c.rule.DropsEdge && slices.ContainsFunc(object, isOuter)) {
			kept = append(kept, object)
		}
	}

	slices.SortStableFunc(kept, func(a, b []int) int { return len(b) - len(a) })
	kept = kept[:min(len(kept), cmp.Or(c.rule.Largest, len(kept)))]
	slices.SortFunc(kept, func(a, b []int) int { return a[0] - b[0] })
	for i, object := range kept {
		for _, at := range object {
			z, y, x := place(at)
			out[z][0].Set(y, x, float64(i+1))
		}
	}
	if c.colours {
		for z, labels := range out {
			out[z] = planesFrom(Shape{width, height, 3}, dtype.Uint8, func(y int, row []byte) {
				label.Paint(row, dtype.View[uint32](labels.row(y, dtype.Uint32)))
			})
		}
	}
	return out
}

// valueMarks is the Volumetric that writes the marks of components by value, which compare a voxel with those of the plane
// before. Marks are not samples, so its reference is that of both ops, and the reference of the Global changes nothing.
type valueMarks struct{ of components }

func (valueMarks) Border() Border                         { return BorderReplicate } // no label depends on it
func (m valueMarks) OutShape(in Shape) Shape              { return m.of.OutShape(in) }
func (m valueMarks) outPixel() Pixel                      { return m.of.outPixel() }
func (valueMarks) OutPlanes(planes int) (int, error)      { return planes, nil }
func (valueMarks) InPlanes(z, _ int) Rows                 { return Rows{z - 1, z + 1} }
func (valueMarks) InRows(out Rows) Rows                   { return Rows{out.Lo - 1, out.Hi + 1} }
func (m valueMarks) Bind(in Shape) Applier                { return onePlane{m, in} }
func (m valueMarks) Reference(in Planes) Planes           { return m.of.Reference(in) }
func (m valueMarks) ReferencePlanes(in []Planes) []Planes { return m.of.ReferencePlanes(in) }

// BindPlanes implements Volumetric.
func (m valueMarks) BindPlanes(in Shape, _ int) PlanesApplier {
	return markingPlanes{label.NewMarker(m.of.rule, in.Width, m.of.samples)}
}

type markingPlanes struct{ *label.Marker }

// ApplyPlanes implements PlanesApplier.
func (m markingPlanes) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, _ Rows) {
	others := make([][]byte, len(m.Neighbours()))
	for y, row := range dst {
		for i, n := range m.Neighbours() {
			others[i] = src[1+n.Z][y+1+n.Y]
		}
		m.Mark(row, src[1][y+1], others...)
	}
}

// passMarks is the Applier that copies so many bytes of each row.
type passMarks int

// Apply implements Applier.
func (n passMarks) Apply(dst, src [][]byte, _ Rows) {
	for y, row := range dst {
		copy(row[:n], src[y])
	}
}
