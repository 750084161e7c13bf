package kernels

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vectest"
)

// typedImage is an image of any type of samples.
type typedImage struct {
	Shape
	Pixel
	rows [][]byte
}

// drawTyped draws an image of an awkward size. It has noise over the type's range, only its ends, or
// blobs in a small part of it.
func drawTyped(t *rapid.T, kind dtype.Type) typedImage {
	p := typedImage{Pixel: Pixel{Type: kind}, Shape: Shape{
		Width:    rapid.SampledFrom([]int{1, 2, 3, 5, 7, 8, 9, 15, 16, 17, 31, 33, 63, 64, 65, 70}).Draw(t, "width"),
		Height:   rapid.IntRange(1, 24).Draw(t, "height"),
		Channels: rapid.SampledFrom([]int{1, 1, 3, 3, 2, 4, 5}).Draw(t, "bands") * kind.Bytes(),
	}}
	rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	content := rapid.IntRange(0, 2).Draw(t, "content")
	least, most := kind.Range()
	if kind.IsFloat() {
		least, most = -0.5, 1.5
	}
	p.rows = makeRows(p.Shape)
	for y, row := range p.rows {
		for x := range len(row) / kind.Bytes() {
			share := [...]float64{rng.Float64(), float64(rng.IntN(2)), 0.5 + float64((x/9+y/7)%2)/20 + rng.Float64()/60}[content]
			kind.Set(row, x, least+share*(most-least))
		}
	}
	return p
}

func (p typedImage) planes() Planes {
	bands := p.Channels / p.Type.Bytes()
	planes := newPlanes(bands, p.Height, p.Width)
	for y, row := range p.rows {
		for i := range p.Width * bands {
			planes[i%bands].Set(y, i/bands, p.Type.At(row, i))
		}
	}
	return planes
}

// stages returns the stages of a chain for the image.
func (p typedImage) stages(t testing.TB, ops ...string) ([]Stage, error) {
	t.Helper()
	chain, err := Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	return chain.StagesOf(p.Shape, p.Pixel)
}

// through returns the result of stages.
func (p typedImage) through(t testing.TB, threads int, stages ...Stage) typedImage {
	t.Helper()
	r := newRunner(stages, threads)
	out := typedImage{r.Out(), stages[len(stages)-1].OutPixel, makeRows(r.Out())}
	if err := r.Run(out.rows, p.rows); err != nil {
		t.Fatal(err)
	}
	return out
}

// within returns an error unless each sample is one for a value within a tolerance of the wanted one.
func (p typedImage) within(want Planes, tolerance float64) error {
	got := p.planes()
	if h, w := want[0].Dims(); len(got) != len(want) || h != p.Height || w != p.Width {
		return fmt.Errorf("%d bands of %v, want %d of %d×%d", len(got), p.Shape, len(want), w, h)
	}
	for c := range got {
		for y := range p.Height {
			for x := range p.Width {
				v, w := got[c].At(y, x), want[c].At(y, x)
				if v != v && w != w && p.Type == dtype.Float32 && typed[uint32](p.rows[y])[x*len(got)+c] != dtype.NaNBits {
					return fmt.Errorf("row %d, column %d, band %d: a NaN with other bits", y, x, c)
				}
				if (v == v || w == w) && !(v >= p.Type.Nearest(w-tolerance) && v <= p.Type.Nearest(w+tolerance)) {
					return fmt.Errorf("row %d, column %d, band %d: %v, want %v within %v", y, x, c, v, w, tolerance)
				}
			}
		}
	}
	return nil
}

// checkSteps compares each op of the stages with its reference, on the result of the fast paths before it.
// An op after a Fitted may give rows that only the next op understands, so such ops are compared together.
func (p typedImage) checkSteps(t testing.TB, stages []Stage) error {
	want := p.planes()
	for i, s := range stages {
		if s.Rearrange != nil {
			want = s.Rearrange.Op.Reference(want)
		}
		pixel := s.InPixel
		for j, step := range s.Steps {
			before := pixel
			pixel = pixel.after(step.Op)
			a, ok := step.Op.(Approximate)
			if !ok || a.Tolerance() == 0 {
				want = step.Op.Reference(want)
				continue
			}
			s.Steps, s.Out, s.OutPixel = stages[i].Steps[:j+1], step.Out, pixel
			got, tolerance := p.through(t, 1, append(stages[:i:i], s)...), a.Tolerance()
			if before.Type.IsFloat() {
				tolerance *= largestFinite(want)
			}
			if err := got.within(a.Exact(want), tolerance); err != nil {
				return fmt.Errorf("stage %d, step %d: %w", i, j, err)
			}
			want = got.planes()
		}
	}
	return p.through(t, 1, stages...).within(want, 0)
}

func largestFinite(planes Planes) (most float64) {
	for _, plane := range planes {
		for _, v := range plane.RawMatrix().Data {
			if v-v == 0 {
				most = max(most, math.Abs(v))
			}
		}
	}
	return most
}

// For every type of samples and number of bands, the fast path equals the reference, and does not depend
// on where tiles begin.
func TestTypesEqualReference(t *testing.T) {
	for _, d := range Definitions() {
		if d.Content {
			continue
		}
		t.Run(d.Name, func(t *testing.T) {
			rapid.Check(t, func(r *rapid.T) {
				in := drawTyped(r, dtype.Type(rapid.IntRange(0, int(dtype.Float32)).Draw(r, "type")))
				op := drawOp(r, d, Shape{in.Width, in.Height, in.Bands(in.Shape)})
				stages, err := in.stages(t, op)
				if errors.Is(err, errBands) || d.eachBand && (Canvas{Colours: in.Bands(in.Shape)}).areMeasurements() {
					return // see TestEachBandEqualsThatBandAlone
				} else if err == nil {
					err = in.checkSteps(t, stages)
				}
				if err != nil {
					r.Fatalf("%s on %v of %v: %v", op, in.Shape, in.Type, err)
				}
				if diff := vectest.Difference(in.through(t, 5, stages...).rows, in.through(t, 1, stages...).rows); diff != "" {
					r.Fatalf("%s on %v of %v, in 5 parts: %s", op, in.Shape, in.Type, diff)
				}
			})
		})
	}
}

// A level is in units of samples, a percentage, or by default the same share as for 8 bits.
func TestLevels(t *testing.T) {
	for op, want := range map[string][4]float64{
		"threshold":            {128, 32896, 16448, 128.0 / 255},
		"threshold:value=128":  {128, 128, 128, 128},
		"threshold:value=50%":  {128, 32768, 16384, 0.5},
		"threshold:value=1200": {math.NaN(), 1200, 1200, 1200},
		"threshold:value=-0.5": {math.NaN(), math.NaN(), math.NaN(), -0.5},
	} {
		chain, err := Parse([]string{op})
		if err != nil {
			t.Fatal(err)
		}
		for kind, want := range want {
			a, err := chain[0].on(Pixel{Type: dtype.Type(kind)})
			if (err != nil) != math.IsNaN(want) || err == nil && a.Float("value") != want {
				t.Errorf("%s on %v: %v, %v; want %v", op, dtype.Type(kind), a.Float("value"), err, want)
			}
		}
	}
}
