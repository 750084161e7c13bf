package kernels

import (
	"cmp"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
)

// Flat grey morphology (Serra 1982): an erosion returns the minimum of the samples
// in the window, a dilation their maximum. Samples outside the image are ignored. Every window
// that reaches beyond an edge also contains the samples at this edge, so these can replace the
// samples outside. Missing samples are ignored too, and stay missing. Without nodata, a NaN in the
// window gives NaN. −0 is less than 0.

const (
	erosion  = false
	dilation = true
)

// registerMorphology registers an operation with what all morphological ones have in common.
func registerMorphology(d Definition) struct{} {
	d.Group, d.Border = groupDetails, BorderReplicate
	d.Params, d.alongZ = morphologyParams, hasSizeZ
	d.ownNodata, d.Short = true, "SIZE"
	return register(d)
}

// morphologyParams are the parameters of all morphological operations.
var morphologyParams = []Param{
	{Name: "size", Label: "Size", Kind: KindInt, Default: 3, Min: 1, Max: 255, Odd: true, Usual: Range{1, 51}, Step: 2, Length: true, Doc: "width and height of the window"},
	{Name: "width", Label: "Width", Kind: KindInt, Max: 255, Odd: true, Usual: Range{1, 51}, Step: 2, Length: true, Doc: "width of the window; 0 means size"},
	{Name: "height", Label: "Height", Kind: KindInt, Max: 255, Odd: true, Usual: Range{1, 51}, Step: 2, Length: true, Doc: "height of the window; 0 means size"},
	sizeZParam(255),
	{Name: "shape", Label: "Shape", Kind: KindChoice, Text: "rectangle", Choices: []string{"rectangle", rank.Ellipse, rank.Cross}, optional: true,
		Doc: "of the window, the same in each of its planes; ellipse with equal sides is a disc"},
}

// morphologyWindow returns the window for the arguments of a call.
func morphologyWindow(a Args) rank.Window {
	bounds := rank.Rectangle{Width: cmp.Or(a.Int("width"), a.Int("size")), Height: cmp.Or(a.Int("height"), a.Int("size"))}
	return rank.Window{Rectangle: bounds, Shape: a.Text("shape")}
}

// morphological is an erosion or a dilation.
type morphological struct {
	rank.Window
	greatest bool
	pixel    Pixel
}

// sequence returns several erosions and dilations, to be applied in order.
func sequence(a Args, steps ...bool) []Op {
	var ops []Op
	for _, greatest := range steps {
		m := morphological{morphologyWindow(a), greatest, a.Pixel()}
		if hasSizeZ(a) {
			ops = append(ops, cuboidExtreme{m, reachZ(a.Int("size-z") / 2)})
		} else {
			ops = append(ops, m)
		}
	}
	return ops
}

func (m morphological) OutShape(in Shape) Shape { return in }
func (m morphological) InRows(out Rows) Rows    { return out.Grow(m.Height / 2) }
func (m morphological) beside() int             { return m.Width / 2 }
func (m morphological) Border() Border          { return BorderReplicate }

// asUpper returns the difference whose upper part is m.
func (m morphological) asUpper() morphologicalDifference {
	return morphologicalDifference{m.Window, []bool{m.greatest}, nil, m.pixel}
}

// scratchBytes implements scratcher.
func (m morphological) scratchBytes(in Shape) int64 { return m.asUpper().scratchBytes(in) }

func (m morphological) Bind(in Shape) Applier {
	if m.pixel.Nodata != "" {
		return m.asUpper().bindNodata(in, false)
	}
	routines := rank.ExtremeOf(m.pixel.Type, m.greatest)
	if m.Filled() && m.FitsRings(m.pixel.Type, vec.Shape(in)) {
		return fastPath{rank.NewRectangles(m.Rectangle, routines, vec.Shape(in))}
	}
	if !m.Filled() || m.Height <= rank.FewRows {
		return fastPath{rank.NewRuns(m.Window, routines, vec.Shape(in))}
	}
	return fastPath{rank.NewExtremes(m.Rectangle, routines, vec.Shape(in))}
}

// Reference implements Op.
func (m morphological) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	missing, isMissing := nodataOf(m.pixel)
	return eachSample(in, func(c, y, x int) float64 {
		best := in[c].At(y, x)
		for i := max(0, y-m.Height/2); i <= min(h-1, y+m.Height/2); i++ {
			reach := m.Reach(i - y)
			for j := max(0, x-reach); j <= min(w-1, x+reach); j++ {
				switch v := in[c].At(i, j); {
				case isMissing(v):
				case m.greatest:
					best = max(best, v)
				default:
					best = min(best, v)
				}
			}
		}
		if isMissing(in[c].At(y, x)) {
			best = missing
		}
		return best
	})
}

// morphologicalDifference is upper − lower. Both are sequences of at most two erosions (false) and
// dilations (true) of the same input. The difference must never be negative. It is limited to
// the type's range.
type morphologicalDifference struct {
	rank.Window
	upper, lower []bool
	pixel        Pixel
}

// differenceOf returns the difference for the arguments of a call.
func differenceOf(a Args, upper, lower []bool) []Op {
	m := morphologicalDifference{morphologyWindow(a), upper, lower, a.Pixel()}
	if hasSizeZ(a) {
		return []Op{newCuboidDifference(m, reachZ(a.Int("size-z")/2))}
	}
	return []Op{m}
}

func (m morphologicalDifference) OutShape(in Shape) Shape { return in }
func (m morphologicalDifference) Border() Border          { return BorderReplicate }
func (m morphologicalDifference) InRows(out Rows) Rows    { return out.Grow(m.reach()) }
func (m morphologicalDifference) beside() int {
	return m.Width / 2 * max(len(m.upper), len(m.lower))
}

func (m morphologicalDifference) reach() int { return m.Height / 2 * max(len(m.upper), len(m.lower)) }

// Reference implements Op.
func (m morphologicalDifference) Reference(in Planes) Planes {
	after := func(steps []bool) Planes {
		out := in
		for _, greatest := range steps {
			out = morphological{m.Window, greatest, m.pixel}.Reference(out)
		}
		return out
	}
	upper, lower := after(m.upper), after(m.lower)
	difference := referenceOfDifference(m.pixel)
	return eachSample(in, func(c, y, x int) float64 { return difference(upper[c].At(y, x), lower[c].At(y, x)) })
}

// referenceOfDifference returns the function that subtracts two samples.
func referenceOfDifference(p Pixel) func(upper, lower float64) float64 {
	missing, isMissing := nodataOf(p)
	valid := vec.ByType(p.Type, validResult[uint8], validResult[uint16], validResult[int16], validResult[float32])
	return func(upper, lower float64) float64 {
		if isMissing(upper) {
			return missing
		}
		return valid(p.Nodata, p.Type.Nearest(upper-lower))
	}
}

// scratchBytes implements scratcher.
func (m morphologicalDifference) scratchBytes(in Shape) int64 {
	if m.pixel.Nodata != "" {
		return m.nodataBytes(in)
	}
	strip := min(m.Strip(vec.Shape(in), rank.ExtremeStrip), in.RowBytes()) + 2*m.Side(vec.Shape(in))
	steps := len(m.upper) + len(m.lower)
	n := int64(steps*(rank.ExtremeBlock+2)) * int64(strip) // the lines of extremes
	if steps > 1 {
		n += int64(m.keptRows(in)) * int64(vec.Stride(in.RowBytes()))
	}
	return beyondStep(n)
}

// beyondStep returns the part of some scratch memory that stepBytes does not cover. Allocations are
// rounded up by as much as a quarter.
func beyondStep(n int64) int64 { return max(0, n*5/4-stepBytes) }

func (m morphologicalDifference) Bind(in Shape) Applier {
	if m.pixel.Nodata != "" {
		return m.bindNodata(in, true)
	}
	return &differenceApplier{kind: m.pixel.Type, block: m.block(in), upper: m.chain(m.upper, in), lower: m.chain(m.lower, in)}
}

// block returns how many rows are computed at a time.
func (m morphologicalDifference) block(in Shape) int {
	if m.Height <= rank.FewRows || m.FitsRings(m.pixel.Type, vec.Shape(in)) {
		return min(rank.SquareRows, in.Height)
	}
	return min(rank.ExtremeBlock, in.Height)
}

// keptRows returns the number of rows in both extremesChains.
func (m morphologicalDifference) keptRows(in Shape) int {
	if max(len(m.upper), len(m.lower)) == 1 {
		return 2 * m.block(in)
	}
	inner := min(m.block(in)+m.Height-1, in.Height)
	if in.RowBytes() <= shortRow {
		inner *= 3 // see window.extend
	}
	return m.block(in) + inner
}

type differenceApplier struct {
	kind         dtype.Type
	block        int
	upper, lower *extremesChain
	uncached     bool
}

// bypassCache implements cacheBypasser.
func (d *differenceApplier) bypassCache() { d.uncached = true }

// Apply implements Applier.
func (d *differenceApplier) Apply(dst, src [][]byte, out Rows) {
	for y := 0; y < len(dst); y += d.block {
		rows := Rows{out.Lo + y, min(out.Lo+y+d.block, out.Hi)}
		upper, lower := d.upper.apply(src[y:], rows), d.lower.apply(src[y:], rows)
		for i := range rows.Len() {
			rank.SubtractRows(d.kind, dst[y+i], upper[i], lower[i], d.uncached)
		}
	}
}

// extremesChain applies up to two erosions and dilations in order, to a block of rows at a time.
type extremesChain struct {
	steps  []Applier
	half   int      // rows of a window above its middle
	reach  int      // rows of src above the first result row
	inner  window   // the result of the first step, if there are two
	middle [][]byte // rows of inner in the order in which the second step reads them
	result [][]byte
	src    [][]byte // the input of the current call
	out    Rows     // its rows
}

// chain returns the extremesChain for the upper or the lower part.
func (m morphologicalDifference) chain(steps []bool, in Shape) *extremesChain {
	c := &extremesChain{half: m.Height / 2, reach: m.reach()}
	for _, greatest := range steps {
		c.steps = append(c.steps, morphological{m.Window, greatest, m.pixel}.Bind(in))
	}
	if len(steps) > 0 {
		c.result = makeRows(Shape{in.Width, m.block(in), in.Channels})
	}
	c.inner = window{height: in.Height, fill: c.first, stride: vec.Stride(in.RowBytes()), rowBytes: in.RowBytes()}
	c.inner.packs = in.RowBytes() <= shortRow
	return c
}

// first computes rows of the first step. It returns no error.
func (c *extremesChain) first(rows Rows, dst [][]byte) error {
	c.steps[0].Apply(dst, c.src[c.reach+rows.Lo-c.out.Lo-c.half:][:len(dst)+2*c.half], rows)
	return nil
}

// apply returns the rows out of the result. src starts reach rows above them.
func (c *extremesChain) apply(src [][]byte, out Rows) [][]byte {
	if len(c.steps) == 0 {
		return src[c.reach:]
	}
	if out.Lo != c.out.Hi { // another image may begin
		c.inner.drop(len(c.inner.rows))
	}
	c.src, c.out = src, out
	result := c.result[:out.Len()]
	if len(c.steps) == 1 {
		_ = c.first(out, result)
		return result
	}
	// The first step has no results beyond the image's edge. The rows at the edge replace them.
	all := out.Grow(c.half)
	_ = c.inner.hold(all.Clamp(c.inner.height))
	c.middle = c.middle[:0]
	for y := all.Lo; y < all.Hi; y++ {
		c.middle = append(c.middle, c.inner.row(BorderReplicate.At(y, c.inner.height)))
	}
	c.steps[1].Apply(result, c.middle, out)
	return result
}
