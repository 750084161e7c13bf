package kernels

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/mat"
	"pgregory.net/rapid"

	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
)

// computed returns all operations that can be built for any image, and give 8 bits for 8 bits.
func computed() []Definition {
	return slices.DeleteFunc(Definitions(), func(d Definition) bool { return d.Content || d.KeepsDepth })
}

// drawOp draws random parameters for an operation on an image of shape s.
func drawOp(t *rapid.T, d Definition, s Shape) string {
	if draw := drawnParams[d.Name]; draw != nil {
		return d.Name + ":" + draw(t, s)
	}
	var ps []string
	for _, p := range d.Params {
		var v float64
		var text string
		percent := p.level != noLevel && rapid.Bool().Draw(t, p.Name+" in percent") // for floats, other levels are large
		switch {
		case strings.HasSuffix(p.Name, "-z"): // see TestVolumetricsEqualReference
			continue
		case percent:
			v = float64(rapid.IntRange(int(math.Ceil(max(p.Min/2.55, -100))), int(min(p.Max/2.55, 100))).Draw(t, p.Name))
		case p.Kind == KindBool:
			v = float64(rapid.IntRange(0, 1).Draw(t, p.Name))
		case p.Kind == KindChoice:
			text = rapid.SampledFrom(p.Choices).Draw(t, p.Name)
		case p.Kind == KindText:
			text = drawKernel(t)
		case p.Odd:
			v = float64(2*rapid.IntRange(int(p.Usual.Min)/2, min(20, int(p.Max)/2)).Draw(t, p.Name) + 1)
		case p.Kind == KindInt:
			v = float64(rapid.IntRange(int(p.Min), int(p.Max)).Draw(t, p.Name))
		default:
			v = rapid.OneOf(
				rapid.Float64Range(max(p.Min, -300), min(p.Max, 600)), rapid.Float64Range(p.Min, p.Max),
			).Draw(t, p.Name)
		}
		ps = append(ps, p.Name+"="+p.format(value{number: v, text: text, percent: percent}))
	}
	if len(ps) == 0 {
		return d.Name
	}
	return d.Name + ":" + strings.Join(ps, ",")
}

// drawImage draws an image with an awkward size. It contains noise, blobs, or only two different
// values.
func drawImage(t *rapid.T) ([][]byte, Shape) {
	s := Shape{
		Width:    rapid.SampledFrom([]int{1, 2, 3, 5, 7, 8, 9, 15, 16, 17, 31, 33, 63, 64, 65, 70}).Draw(t, "width"),
		Height:   rapid.IntRange(1, 40).Draw(t, "height"),
		Channels: rapid.SampledFrom([]int{1, 3}).Draw(t, "channels"),
	}
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	kind := rapid.IntRange(0, 2).Draw(t, "kind")
	rows := makeRows(s)
	for y := range rows {
		for x := range rows[y] {
			switch kind {
			case 0:
				rows[y][x] = byte(rng.IntN(256))
			case 1:
				rows[y][x] = byte(255 * rng.IntN(2))
			default:
				rows[y][x] = byte(128 + 100*((x/9+y/7)%2) - 50 + rng.IntN(30))
			}
		}
	}
	return rows, s
}

// stagesOf returns the stages of a chain.
func stagesOf(t testing.TB, ops []string, s Shape) []Stage {
	t.Helper()
	chain, err := Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	stages, err := chain.Stages(s)
	if err != nil {
		t.Fatal(err)
	}
	return stages
}

// reference applies the references of a chain.
func reference(t testing.TB, ops []string, rows [][]byte, s Shape) [][]byte {
	t.Helper()
	planes := planesOf(rows, s)
	for _, stage := range stagesOf(t, ops, s) {
		if stage.Rearrange != nil {
			planes, s = stage.Rearrange.Op.Reference(planes), stage.In
		}
		for _, step := range stage.Steps {
			if a, ok := step.Op.(Approximate); ok && a.Tolerance() > 0 {
				planes = approximate(t, a, planes, s)
			} else {
				planes = step.Op.Reference(planes)
			}
			s = step.Out
		}
	}
	return rowsOf(planes, s)
}

func planesOf(rows [][]byte, s Shape) Planes {
	planes := newPlanes(s.Channels, s.Height, s.Width)
	for y, row := range rows {
		for i, v := range row {
			planes[i%s.Channels].Set(y, i/s.Channels, float64(v))
		}
	}
	return planes
}

func rowsOf(planes Planes, s Shape) [][]byte {
	rows := makeRows(s)
	for y, row := range rows {
		for i := range row {
			row[i] = byte(planes[i%s.Channels].At(y, i/s.Channels))
		}
	}
	return rows
}

// approximate returns the result of the fast path alone for an image of shape s. It checks that
// each sample is a rounded number within the tolerance of the exact value.
func approximate(t testing.TB, op Approximate, in Planes, s Shape) Planes {
	t.Helper()
	rows, out := rowsOf(in, s), makeRows(op.OutShape(s))
	p := NewPipelineOver(Stage{Steps: []Step{{Op: op, In: s, Out: op.OutShape(s)}}, In: s, Out: op.OutShape(s)}, func(y int) []byte { return rows[y] })
	if err := p.Run(Rows{0, len(out)}, out); err != nil {
		t.Fatal(err)
	}
	got, exact := planesOf(out, op.OutShape(s)), op.Exact(in)
	for c := range got {
		got[c].Apply(func(y, x int, v float64) float64 {
			e := exact[c].At(y, x)
			if v < vec.RoundAndClamp255(e-op.Tolerance()) || v > vec.RoundAndClamp255(e+op.Tolerance()) {
				t.Fatalf("row %d, column %d, channel %d: %v, want %v within %v, rounded", y, x, c, v, e, op.Tolerance())
			}
			return v
		}, got[c])
	}
	return got
}

// TestFastEqualsReference compares the fast path of every operation with its reference.
func TestFastEqualsReference(t *testing.T) {
	for _, d := range computed() {
		t.Run(d.Name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				rows, s := drawImage(r)
				op := []string{drawOp(r, d, s)}
				got, _ := runChain(t, op, rows, s)
				if diff := vectest.Difference(got, reference(t, op, rows, s)); diff != "" {
					r.Fatalf("%s on %v: %s", op, s, diff)
				}
			})
		})
	}
}

// TestChainsEqualReference compares whole chains, as a rank computes them, with the references
// applied in order.
func TestChainsEqualReference(t *testing.T) {
	defs := computed()
	rapid.Check(t, func(r *rapid.T) {
		rows, s := drawImage(r)
		var ops []string
		between := s
		for range rapid.IntRange(1, 4).Draw(r, "ops") {
			ops = append(ops, drawOp(r, rapid.SampledFrom(defs).Draw(r, "op"), between))
			stages := stagesOf(t, ops, s)
			between = stages[len(stages)-1].Out
		}
		got, _ := runChain(t, ops, rows, s)
		if diff := vectest.Difference(got, reference(t, ops, rows, s)); diff != "" {
			r.Fatalf("%s on %v: %s", ops, s, diff)
		}
	})
}

// TestPiecesEqualWhole computes a stage in pieces of any height, starting at any row.
func TestPiecesEqualWhole(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		rows, s := drawImage(r)
		ops := []string{drawOp(r, rapid.SampledFrom(computed()).Draw(r, "op"), s), "blur:size=5"}
		var read []Rows
		areas := func(a Area, dst [][]byte) error {
			read = append(read, a.Rows)
			for i := range dst {
				copy(dst[i], rows[a.Rows.Lo+i][a.Columns.Lo*s.Channels:a.Columns.Hi*s.Channels])
			}
			return nil
		}
		reader := func(y int, dst [][]byte) error { return areas(Area{Rows{y, y + len(dst)}, Rows{0, s.Width}}, dst) }
		stages := stagesOf(t, ops, s)
		stage := stages[0].Undecided()
		if len(stages) > 1 && stages[1].Rearrange != nil { // stage 0 only keeps the rows
			stage = stages[1]
			reader = stage.Rearranged(areas)
		}
		whole, height := makeRows(stage.Out), stage.Out.Height
		if err := NewPipeline(stage, reader).Run(Rows{0, height}, whole); err != nil {
			t.Fatal(err)
		}
		p := NewPipeline(stage, reader)
		for y := rapid.IntRange(0, height-1).Draw(r, "from"); y < height; {
			piece := Rows{y, min(height, y+rapid.IntRange(1, 9).Draw(r, "rows"))}
			got := makeRows(Shape{stage.Out.Width, piece.Len(), stage.Out.Channels})
			if err := p.Run(piece, got); err != nil {
				t.Fatal(err)
			}
			if diff := vectest.Difference(got, whole[piece.Lo:piece.Hi]); diff != "" {
				r.Fatalf("%s on %v, rows %v: %s", ops, s, piece, diff)
			}
			y = piece.Hi + rapid.IntRange(0, 3).Draw(r, "gap")
		}
		for _, rows := range read {
			if rows.Lo < 0 || rows.Hi > s.Height {
				r.Fatalf("rows %v were asked of a picture of %d", rows, s.Height)
			}
		}
	})
}

// TestPipelineReadsOnce checks that each input row is read only once if rows are requested in order
// and without gaps.
func TestPipelineReadsOnce(t *testing.T) {
	stages := stagesOf(t, []string{"sharpen", "blur:size=9", "sketch"}, Shape{20, 100, 3})
	next := 30 - 1 - 4 - 1 - 2
	p := NewPipeline(stages[0], func(y int, dst [][]byte) error {
		if y != next {
			t.Errorf("row %d is read when row %d is due", y, next)
		}
		next += len(dst)
		return nil
	})
	for y := 30; y < 60; y += 3 {
		if err := p.Run(Rows{y, y + 3}, makeRows(Shape{20, 3, 1})); err != nil {
			t.Fatal(err)
		}
	}
	if want := 60 + 1 + 4 + 1 + 2; next != want {
		t.Errorf("rows up to %d were read, want %d", next, want)
	}
}

// TestSeparability checks that factors are found for kernels of rank 1 only, and that they are
// exact.
func TestSeparability(t *testing.T) {
	gaussian := convolve.GaussianTaps(9, 1.7)
	for _, c := range []struct {
		name      string
		kernel    mat.Matrix
		separable bool
	}{
		{"gaussian", mat.DenseCopyOf(convolve.Outer{Column: gaussian, Row: gaussian}), true},
		{"box", mat.NewDense(3, 3, []float64{1, 1, 1, 1, 1, 1, 1, 1, 1}), true},
		{"sobel", mat.NewDense(3, 3, []float64{-1, 0, 1, -2, 0, 2, -1, 0, 1}), true},
		{"row", mat.NewDense(1, 3, []float64{2, 4, 6}), true},
		{"sharpen", mat.NewDense(3, 3, []float64{-1, -1, -1, -1, 9, -1, -1, -1, -1}), false},
		{"laplacian", mat.NewDense(3, 3, []float64{0, 1, 0, 1, -4, 1, 0, 1, 0}), false},
		{"nearly", mat.NewDense(3, 3, []float64{10000, 10000, 10000, 10000, 10001, 10000, 10000, 10000, 10000}), false},
		{"zero", mat.NewDense(3, 3, nil), false},
	} {
		k, err := NewConvolution(c.kernel, 0, false)
		if err != nil {
			t.Fatal(err)
		}
		if got := k.row != nil; got != c.separable {
			t.Errorf("%s: separable is %t", c.name, got)
		}
		if c.separable && !mat.Equal(convolve.Outer{Column: k.column, Row: k.row}, c.kernel) {
			t.Errorf("%s: factors %v and %v", c.name, k.column, k.row)
		}
	}
}

// TestKernelsAreChecked checks that invalid kernels are rejected.
func TestKernelsAreChecked(t *testing.T) {
	for name, m := range map[string]mat.Matrix{
		"even":     mat.NewDense(2, 3, nil),
		"fraction": mat.NewDense(1, 1, []float64{0.5}),
		"huge":     mat.NewDense(1, 1, []float64{1e9}),
	} {
		if _, err := NewConvolution(m, 0, false); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

// TestConvolutionDirect compares the direct form with the reference for any kernel.
func TestConvolutionDirect(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		h, w := 2*rapid.IntRange(0, 3).Draw(r, "h")+1, 2*rapid.IntRange(0, 3).Draw(r, "w")+1
		kernel := mat.NewDense(h, w, nil)
		for i := range h {
			for j := range w {
				kernel.Set(i, j, float64(rapid.IntRange(-300, 300).Draw(r, "entry")))
			}
		}
		op, err := NewConvolution(kernel, uint(rapid.IntRange(0, 12).Draw(r, "shift")), rapid.Bool().Draw(r, "abs"))
		if err != nil {
			t.Fatal(err)
		}
		rows, s := drawImage(r)
		p := NewPipeline(Stage{Steps: []Step{{Op: op, In: s, Out: s}}, In: s, Out: s}, func(y int, dst [][]byte) error {
			for i := range dst {
				copy(dst[i], rows[y+i])
			}
			return nil
		})
		got := makeRows(s)
		if err := p.Run(Rows{0, s.Height}, got); err != nil {
			t.Fatal(err)
		}
		if diff := vectest.Difference(got, rowsOf(op.Reference(planesOf(rows, s)), s)); diff != "" {
			r.Fatal(diff)
		}
	})
}

// TestApplyDoesNotAllocate checks that ops allocate all memory in Bind.
func TestApplyDoesNotAllocate(t *testing.T) {
	for _, d := range computed() {
		for _, step := range stagesOf(t, []string{d.Call()}, Shape{1000, 700, 3})[0].Steps {
			rows := Rows{2, 7}
			apply := step.Op.Bind(step.In)
			dst := makeRows(Shape{step.Out.Width, rows.Len(), step.Out.Channels})
			src := makeRows(Shape{step.In.Width, step.Op.InRows(rows).Len(), step.In.Channels})
			if n := testing.AllocsPerRun(10, func() { apply.Apply(dst, src, rows) }); n > 0 {
				t.Errorf("%s, %T: %v allocations", d.Name, step.Op, n)
			}
		}
	}
}
