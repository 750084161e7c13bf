package kernels

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/rowbuf"
	"halorun/kernels/projection"
)

var _ = register(Definition{
	Name: "project", Order: 72, Label: "Combine planes", Group: groupSize, Border: BorderNone, keeps: keepsUnits,
	KeepsDepth: true, AnyType: true, ownAlpha: true, ownNodata: true,
	Short:   "METHOD or AXIS:METHOD",
	Summary: "reduce the planes along z or t to one, as by their median",
	Doc:     "reduces the planes of a stack along z or t to one, and leaves out missing samples",
	Example: "project:method=median",
	Params: []Param{
		{Name: "method", Label: "Method", Kind: KindText, Text: projection.Max, Normalise: normaliseMethod, Doc: projection.Listed},
		{Name: "axis", Label: "Axis", Kind: KindChoice, Text: "auto", Choices: []string{"auto", "z", "t"}, optional: true,
			Doc: "auto is z, or t if option stack or option axes gives a stack without z"},
	},
	alongZ: func(Args) bool { return true },
	notice: noticeOfProjection,
	Build: func(a Args, bands int) ([]Op, error) {
		op := newProjecting(a, a.Pixel(), bands)
		ops := []Op{op}
		if watchesNaN(op) { // no Pipeline runs the ops along z
			ops = []Op{identity, op}
		}
		if op.reducer.Alpha && projection.Widens(op.reducer.Method) {
			ops = append(ops, alphaDropping{pixel: op.outPixel()})
		}
		return ops, nil
	},
})

// The keys of Args by which Chain.Adapt tells project about its input. No parameter has such a
// name.
const (
	planesKey = " planes"
	hidesKey  = " alpha hides"
)

func normaliseMethod(text string) (string, error) {
	method := strings.ToLower(text)
	if !projection.IsMethod(method) {
		return "", errors.New("use " + projection.Listed)
	}
	return method, nil
}

// Projection returns the parameters of a call of project. The axis is "" unless the call names it.
// Both are "" for other calls.
func (c Call) Projection() (axis, method string) {
	if c.Def.Name != "project" {
		return "", ""
	}
	return strings.TrimPrefix(c.Args.Text("axis"), "auto"), c.Args.Text("method")
}

// projects reports whether the call is project with a kind of method.
func (c Call) projects(kind func(method string) bool) bool {
	_, method := c.Projection()
	return kind(method)
}

// watchesNaN reports whether the op spreads a NaN that a Watcher can find.
func watchesNaN(op projecting) bool {
	return op.reducer.SpreadsNaN() && op.reducer.In.Type.Computes()
}

func noticeOfProjection(a Args, in operand) surprise {
	switch op := newProjecting(a, in.Pixel, 1); {
	case watchesNaN(op):
		return surprise{samples: &limits{nan: true}, Notice: notice.Of("project: a NaN in any plane made the result NaN; option nodata=nan leaves it out")}
	case in.Alpha && !op.reducer.Hides:
		return surprise{Notice: notice.Of("project: transparent pixels count like any others; option nodata=alpha leaves them out")}
	}
	return surprise{}
}

// forProjection returns the call of project that knows the planes of the canvas.
func (c Canvas) forProjection(call Call) Call {
	if c.AlphaHides {
		call = call.told(hidesKey)
	}
	return call.with(planesKey, value{number: float64(c.Planes)})
}

// planesAfter returns the number of planes of the call's result, or 0 if that is unknown.
func (c Call) planesAfter(planes int) int {
	switch {
	case !c.AlongZ() || planes == 0:
	case c.Def.Name == "crop":
		planes, _ = planeCrop{z: c.Args.Int("z"), planes: c.Args.Int("planes")}.OutPlanes(planes)
	case c.Def.Name == "border":
		planes += addedPlanes(c.Args)
	case c.Def.Name == "resize":
		planes, _ = newPlaneResize(c.Args).OutPlanes(planes)
	}
	return planes
}

// projecting is the Volumetric that reduces all planes to one.
type projecting struct {
	alongOnly
	reducer projection.Reducer
}

// newProjecting returns the op for pixels with so many bands besides alpha.
func newProjecting(a Args, p Pixel, bands int) projecting {
	method, in := a.Text("method"), projection.Samples{Type: p.Type, Nodata: p.Nodata}
	r := projection.Reducer{Method: method, In: in, Bands: bands, Alpha: p.Alpha, Gain: 1, Gathered: math.MaxInt}
	r.Out = in.After(method, cmp.Or(a.Int(planesKey), maxPlanes))
	if p.Alpha {
		r.Bands++
		r.Hides = a.Bool(hidesKey) || method == projection.First
	}

	// Without alpha, a pixel that is hidden in all planes needs another mark.
	if r.Hides && (method == projection.Sum || method == projection.Std) {
		r.Out.Nodata = r.Out.Type.Spare()
	}
	return projecting{reducer: r}
}

// Reducer lets a caller pass the planes one by one, since ApplyPlanes needs all of them in memory.
func (p projecting) Reducer() projection.Reducer { return p.reducer }

func (p projecting) outPixel() Pixel {
	return Pixel{Type: p.reducer.Out.Type, Alpha: p.reducer.Alpha, Nodata: p.reducer.Out.Nodata}
}

// OutShape implements Op.
func (p projecting) OutShape(in Shape) Shape {
	in.Channels = p.reducer.Bands * p.reducer.Out.Type.Bytes()
	return in
}

func (p projecting) OutPlanes(int) (int, error)          { return 1, nil }
func (p projecting) InPlanes(_, planes int) Rows         { return Rows{0, planes} }
func (p projecting) Bind(in Shape) Applier               { return onePlane{p, in} }
func (p projecting) BindPlanes(Shape, int) PlanesApplier { return p }
func (p projecting) Reference(in Planes) Planes          { return p.ReferencePlanes([]Planes{in})[0] }

// ApplyPlanes implements PlanesApplier.
func (p projecting) ApplyPlanes(dst [][]byte, src [][][]byte, _ int, _ Rows) {
	for y, row := range dst {
		// Neither the reader nor a scratch file can fail.
		_ = p.reducer.Reduce(row, len(src), func(z int) ([]byte, error) { return src[z][y], nil })
	}
}

// ReferencePlanes implements Volumetric. It reduces each pixel by itself. The tests of option
// project compare the Reducer with the definitions of the methods.
func (p projecting) ReferencePlanes(in []Planes) []Planes {
	h, w := in[0][0].Dims()
	r := p.reducer
	return []Planes{planesFrom(p.OutShape(Shape{w, h, 0}), r.Out.Type, func(y int, row []byte) {
		var rows [][]byte
		for _, plane := range in {
			rows = append(rows, plane.row(y, r.In.Type))
		}

		size := r.Bands * r.In.Type.Bytes()
		for x, pixel := range slices.Collect(slices.Chunk(row, len(row)/w)) {
			_ = r.Reduce(pixel, len(in), func(z int) ([]byte, error) { return rows[z][x*size:][:size], nil })
		}
	})}
}

// alphaDropping is the op that removes alpha after a method that Widens.
type alphaDropping struct {
	alongOnly
	pixel Pixel
	in    Shape // set by Bind
}

func (d alphaDropping) outPixel() Pixel            { return Pixel{Type: d.pixel.Type, Nodata: d.pixel.Nodata} }
func (d alphaDropping) OutShape(in Shape) Shape    { return d.pixel.colours(in) }
func (d alphaDropping) Bind(in Shape) Applier      { return alphaDropping{pixel: d.pixel, in: in} }
func (d alphaDropping) Reference(in Planes) Planes { return in[:len(in)-1] }

// Apply implements Applier.
func (d alphaDropping) Apply(dst, src [][]byte, _ Rows) {
	for y, row := range dst {
		rowbuf.Pick(row, src[y], d.OutShape(d.in).Channels, d.in.Channels)
	}
}
