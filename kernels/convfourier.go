package kernels

import (
	"math"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
)

// directConv is the op of conv without the transform.
type directConv interface {
	Approximate
	filter
	averaging
	Sums() convolve.Sums
}

// fourier computes a directConv by the transform. A result depends on the input of its whole cell.
type fourier struct {
	directConv
	by           *convolve.Fourier
	height, left int     // of the image, and the first column of the part that Bind gets
	gain         float64 // the cost of direct sums, divided by its own
}

// cheapestConv returns the direct op or its transform, and a notice if method=fast would save much time.
func cheapestConv(op Op, a Args, in Shape) (Op, surprise) {
	direct := op.(directConv)
	sums := direct.Sums()
	fast := a.Text("method") == "fast"
	by, cost := convolve.NewFourier(sums, vec.Shape(in), convolve.MaxDeepTolerance*float64(vec.OneIf(fast)))
	_, hasNodata := a.Pixel().Nodata.In(sums.Type)
	same := by.EqualsDirect() && !hasNodata && !a.Pixel().Alpha
	if (fast && cost < sums.Cost) || (same && 2*cost < sums.Cost) { // the transform needs more memory
		return fourier{direct, by, in.Height, 0, float64(sums.Cost) / float64(cost)}, surprise{}
	}

	const slow = 3e11 // about half a second
	if samples := in.Height * in.RowBytes() / sums.Type.Bytes(); 3*cost < sums.Cost && float64(samples)*float64(sums.Cost) > slow {
		return direct, surprise{Notice: notice.Of("conv: this kernel is slow; method=fast is several times faster, and changes only the rounding")}
	}
	return direct, surprise{}
}

// InRows implements Op.
func (f fourier) InRows(out Rows) Rows {
	n := f.by.CellHeight
	if out.Len() > 0 {
		out = Rows{out.Lo / n * n, min((out.Hi+n-1)/n*n, f.height)}
	}
	return f.directConv.InRows(out)
}

func (f fourier) beside() int           { return f.directConv.beside() + f.by.CellWidth - 1 }
func (f fourier) samples() int          { return 64 / f.by.Type.Bytes() }
func (f fourier) keepsRows() int        { return 2 * min(f.by.CellHeight, f.height) } // a call may touch two rows of cells
func (f fourier) Bind(in Shape) Applier { return fastPath{f.by.NewApplier(vec.Shape(in), f.left)} }

// scratchBytes implements scratcher. Floats may need two more spectra.
func (f fourier) scratchBytes(Shape) int64 {
	return int64((3 + 2*vec.OneIf(f.by.Type.IsFloat())) * f.by.Bytes())
}

// Tolerance implements Approximate.
func (f fourier) Tolerance() float64 {
	if f.by.EqualsDirect() {
		return f.directConv.Tolerance()
	}
	return f.directConv.Tolerance() + f.by.Unit((f.by.Type.White()+1)*math.Abs(f.by.Gain))
}

// averagesOf returns the op for the second layer of a filter with some terms.
func averagesOf(op Op, terms convolve.Terms, in Shape) Op {
	f, ok := op.(fourier)
	if !ok {
		return floatFilter{terms}
	}
	floats := convolve.Filter{Type: dtype.Float32, Kernel: f.by.Kernel, Gain: f.by.Gain}
	f.by, _ = convolve.NewFourier(floats.Sums(), vec.Shape(in), 0)
	f.directConv = &kernelFilter{floats}
	return f
}

// withoutFourier returns the stage with direct sums instead of some transforms.
func (s Stage) withoutFourier(drops func(*convolve.Fourier) bool) Stage {
	s.Steps = slices.Clone(s.Steps)
	for i, step := range s.Steps {
		switch op := step.Op.(type) {
		case fourier:
			if drops(op.by) {
				s.Steps[i].Op = op.directConv
			}
		case *layered:
			l := *op
			l.plain, l.averages = l.plain.withoutFourier(drops), l.averages.withoutFourier(drops)
			s.Steps[i].Op = &l
		}
	}
	return s
}

// direct returns a stage that reads only the samples under its kernels.
func (s Stage) direct() Stage { return s.withoutFourier(func(*convolve.Fourier) bool { return true }) }

// within returns the Lean stage if that computes some patches faster: a transform also computes the
// cells around them.
func (s Stage) within(patches func() []patch) Stage {
	for _, step := range s.Steps {
		f, ok := step.Op.(fourier)
		if !ok {
			continue
		}
		var direct, inCells int
		for _, p := range patches() {
			var cells []Rows
			for _, run := range p.columns {
				direct += p.rows.Len() * run.Grow(f.directConv.beside()).Len()
				cells = append(cells, run.Grow(f.beside()).Clamp(step.In.Width))
			}
			for _, run := range Merged(cells) {
				inCells += (p.rows.Len() + f.by.CellHeight) * run.Len()
			}
		}
		if float64(inCells) > f.gain*float64(direct) {
			return s.Lean()
		}
	}
	return s
}

// Lean returns a stage with the same result that may be slower, but needs less memory.
func (s Stage) Lean() Stage { return s.withoutFourier((*convolve.Fourier).EqualsDirect) }
