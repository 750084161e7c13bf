package kernels

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/internal/vectest"
	"halorun/kernels/simd"
)

// typedVolume has an image for each plane.
type typedVolume []typedImage

// drawVolume draws a volume whose planes have the rows of an image, each turned by some pixels.
func drawVolume(t *rapid.T, p typedImage) (v typedVolume) {
	rng, rows := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "shuffle"), 3)), p.rows
	p.Height = min(p.Height, 7)
	for range rapid.IntRange(1, 6).Draw(t, "planes") {
		p.rows = makeRows(p.Shape)
		for _, row := range p.rows {
			from, at := rows[rng.IntN(len(rows))], rng.IntN(p.Width)*p.Channels
			copy(row[copy(row, from[at:]):], from)
		}
		v = append(v, p)
	}
	return v
}

// drawAlongZ draws a call that works along z. picks says that it only picks or subtracts samples.
func drawAlongZ(t *rapid.T, planes int) (op string, picks bool) {
	odd := func(name string, least int) int { return 2*rapid.IntRange(least/2, 3).Draw(t, name) + 1 }
	kinds := []string{"blur", "box", "median", "median", "cube", "shape", "shape", "shape", "crop", "resize", "resize", "project", "flip", "border"}
	switch rapid.SampledFrom(kinds).Draw(t, "kind") {
	case "blur":
		sigma := rapid.Float64Range(0.5, 3)
		return fmt.Sprintf("blur:size=%d,sigma=%g,sigma-z=%g", odd("size", 1), sigma.Draw(t, "sigma"), sigma.Draw(t, "sigma-z")), false
	case "box":
		return fmt.Sprintf("box:size=%d,size-z=%d", 2*odd("size", 1)-1, odd("size-z", 3)), false
	case "median":
		return fmt.Sprintf("median:size=%d,size-z=%d", min(5, odd("size", 1)), odd("size-z", 3)), true
	case "project":
		return "project:" + rapid.SampledFrom([]string{"max", "first", "mean", "median", "mode", "p90", "sum", "std", "count"}).Draw(t, "method"), true
	case "flip":
		return "flip:z", true
	case "border":
		kind := rapid.SampledFrom(registry["border"].param("type").Choices).Draw(t, "type")
		return fmt.Sprintf("border:front=%d,back=%d,type=%s", odd("front", 1)-1, odd("back", 1), kind), true
	case "cube":
		return "median:size-z=3", true
	case "shape":
		name := rapid.SampledFrom([]string{"erode", "dilate", "open", "close", "gradient", "tophat", "blackhat"}).Draw(t, "name")
		shape := rapid.SampledFrom(registry[name].param("shape").Choices).Draw(t, "shape")
		return fmt.Sprintf("%s:shape=%s,width=%d,height=%d,size-z=%d", name, shape, odd("width", 1), odd("height", 1), odd("size-z", 3)), true
	case "crop":
		z := rapid.IntRange(0, planes-1).Draw(t, "z")
		return fmt.Sprintf("crop:z=%d,planes=%d", z, rapid.IntRange(1, planes-z).Draw(t, "length")), true
	}
	filter := rapid.SampledFrom(filterParam.Choices).Draw(t, "filter")
	return fmt.Sprintf("resize:planes=%d,filter=%s", rapid.IntRange(1, 9).Draw(t, "length"), filter), strings.HasPrefix(filter, "nearest")
}

// through returns the result of stages without decisions. It computes boxes of some rows, as a lane does.
func (v typedVolume) through(t testing.TB, boxRows int, stages []Stage) typedVolume {
	for _, s := range stages {
		for _, step := range s.Steps {
			v = v.after(t, boxRows, step)
		}
	}
	return v
}

func (v typedVolume) after(t testing.TB, boxRows int, step Step) (out typedVolume) {
	op, ok := step.Op.(Volumetric)
	if !ok {
		for _, p := range v {
			out = append(out, p.through(t, 1, stageOf(p.Shape, p.Pixel, step.Op)))
		}
		return out
	}
	planes, err := op.OutPlanes(len(v))
	if err != nil {
		t.Fatal(err)
	}
	for range planes {
		out = append(out, typedImage{step.Out, v[0].after(op), makeRows(step.Out)})
	}
	applier := op.BindPlanes(step.In, len(v))
	for y := 0; y < step.Out.Height; y += boxRows {
		rows := Rows{y, y + boxRows}.Clamp(step.Out.Height)
		for z := range out {
			var src [][][]byte
			for _, p := range windowOf(v, op.InPlanes(z, len(v)), op.Border()) {
				src = append(src, windowOf(p.rows, op.InRows(rows), op.Border()))
			}
			applier.ApplyPlanes(out[z].rows[rows.Lo:rows.Hi], src, z, rows)
		}
	}
	return out
}

// reference applies the references of the Volumetrics. The other ops must keep the samples.
func (v typedVolume) reference(stages []Stage) (all []Planes) {
	for _, p := range v {
		all = append(all, p.planes())
	}
	for _, step := range stages[0].Steps {
		op, ok := step.Op.(Volumetric)
		if ok {
			all = op.ReferencePlanes(all)
		} else if drop, ok := step.Op.(alphaDropping); ok {
			all[0] = drop.Reference(all[0])
		}
	}
	return all
}

func (v typedVolume) rows() (all [][]byte) {
	for _, p := range v {
		all = append(all, p.rows...)
	}
	return all
}

// Each op along z equals its reference, and has the same bytes for all instruction sets and heights of boxes.
func TestVolumetricsEqualReference(t *testing.T) {
	defer func(chosen simd.Path) { vec.Path = chosen }(vec.Path)
	rapid.Check(t, func(r *rapid.T) {
		p := drawTyped(r, drawComputing(r))
		if p.RowBytes() < 100 {
			p = p.widened(rapid.SampledFrom([]int{1, 4}).Draw(r, "times"))
		}
		if rapid.IntRange(0, 2).Draw(r, "alpha") == 0 {
			p = p.withBand(drawAlpha(r))
		}
		if p.Type.IsFloat() && rapid.Bool().Draw(r, "NaN") {
			p.Type.Set(p.rows[0], 0, math.NaN())
		}
		if rapid.IntRange(0, 2).Draw(r, "missing") == 0 {
			p = drawMissing(r, p)
		}
		in := drawVolume(r, p)
		op, picks := drawAlongZ(r, len(in))
		stages, err := in[0].stages(t, op)
		if err != nil {
			r.Fatal(err)
		}
		got, want := in.through(t, p.Height, stages), in.reference(stages)
		tolerance := vec.ByType(p.Type, 1, 1, 1, 1e-5) * float64(vec.OneIf(!picks))
		if p.Nodata != "" {
			tolerance *= 2 // valid samples avoid that value
		}
		for z := range want {
			if err := got[z].within(want[z], tolerance); err != nil {
				r.Fatalf("%s on %d × %v of %+v, plane %d: %v", op, len(in), in[0].Shape, p.Pixel, z, err)
			}
		}
		boxRows := rapid.IntRange(1, 5).Draw(r, "box")
		for _, vec.Path = range simd.Available() {
			diff := vectest.Difference(in.through(t, boxRows, stages).rows(), got.rows())
			if diff != "" {
				r.Fatalf("%s on %d × %v of %+v, with %v: %s", op, len(in), in[0].Shape, p.Pixel, vec.Path, diff)
			}
		}
	})
}

// Rounding errors stay small for the largest windows and samples. Medians of several tiles equal their reference.
func TestLargeWindowsAlongZ(t *testing.T) {
	rng, s := rand.New(rand.NewPCG(53, 0)), Shape{19, 35, 2}
	var words, floats typedVolume
	for range 2 {
		p := typedImage{s, Pixel{Type: dtype.Uint16}, makeRows(s)}
		for _, row := range p.rows {
			for x := range s.Width {
				p.Type.Set(row, x, float64(65535-rng.IntN(3)*rng.IntN(9)))
			}
		}
		words = append(words, p)
		floats = append(floats, p.through(t, 1, stageOf(s, p.Pixel, converted(p.Type, dtype.Float32, 1, 0))))
	}
	for _, op := range []string{"box:size=255,size-z=1023", "box:size=1023,size-z=63", "blur:size=1023,size-z=1023", "blur:size=63,size-z=63", "median:size=5,size-z=3"} {
		got, exact := words.through(t, s.Height, stagesFor(t, op, s, words[0].Pixel)), floats.reference(stagesFor(t, op, floats[0].Shape, floats[0].Pixel))
		for z := range exact {
			if err := got[z].within(exact[z], 0.4); err != nil {
				t.Errorf("%s: %v", op, err)
			}
		}
	}
}

// An op along z gives the image the same samples with and without partners. crop and resize do to each partner what
// they do to it alone.
func TestCarriedAlongZEqualsAlone(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p, labels := drawLayered(r), rapid.Bool().Draw(r, "labels")
		with, partners := drawPartners(r, p.Shape)
		wide, _ := p.withPartners(partners)
		in := drawVolume(r, wide)
		op, _ := drawAlongZ(r, len(in))
		if strings.HasPrefix(op, "project") || MustParse(op)[0].losesPartners() {
			r.Skip("it cannot carry partners")
		}
		moves := strings.HasPrefix(op, "resize") || strings.HasPrefix(op, "crop")
		if strings.HasPrefix(op, "resize") {
			op += rapid.SampledFrom([]string{"", ",width=150%"}).Draw(r, "width")
		}
		stages, err := in[0].stagesWith(t, with, true, labels, op)
		if err != nil {
			r.Fatal(err)
		}
		got := in.through(t, 3, stages)
		gotParts := partsOf(got[0].Shape, got[0].Pixel, with)
		for i, part := range partsOf(in[0].Shape, p.Pixel, with) {
			want := in.part(t, part)
			if i == 0 || moves {
				isLabels := i == 0 && labels || i > 0 && (with[i-1].Labels || part.InPixel.Type == dtype.Uint32)
				alone, err := want[0].stagesWith(t, nil, false, isLabels, op)
				if err != nil {
					r.Fatal(err)
				}
				want = want.through(t, 9, alone)
			}
			if i > 0 && want[0].Type != part.InPixel.Type {
				want = want.after(t, 9, Step{Op: restored(part.InPixel)})
			}
			diff := vectest.Difference(got.part(t, gotParts[i]).rows(), want.rows())
			if diff != "" || len(got) != len(want) {
				r.Fatalf("%s on %+v with %+v, part %d: %d planes, want %d; %s", op, p.Pixel, with, i, len(got), len(want), diff)
			}
		}
	})
}

// part returns one part of a volume with partners.
func (v typedVolume) part(t testing.TB, p part) typedVolume {
	out := v.after(t, 0, Step{Op: newSideBySide(v[0].Shape, []part{p})})
	for z := range out {
		out[z].Pixel = p.InPixel
	}
	return out
}

// An applier allocates no more than PlanesBytes says.
func TestPlanesBytes(t *testing.T) {
	p := typedImage{Shape{3000, 32, 8}, Pixel{Type: dtype.Float32, Alpha: true, Nodata: "0"}, nil}
	p.rows = makeRows(p.Shape)
	for _, call := range []string{"blur:size=9,size-z=3", "median:size-z=3", "erode:size-z=3", "tophat:size-z=5", "gradient:size-z=3", "resize:planes=1"} {
		steps := stagesFor(t, call, p.Shape, p.Pixel)[0].Steps
		step, all, dst := steps[len(steps)-1], Rows{0, p.Height}, makeRows(p.Shape)
		op := step.Op.(Volumetric)
		src := slices.Repeat([][][]byte{windowOf(p.rows, op.InRows(all), op.Border())}, op.InPlanes(0, 9).Len())
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		op.BindPlanes(p.Shape, 9).ApplyPlanes(dst, src, 0, all)
		runtime.ReadMemStats(&after)
		got, most := int64(after.TotalAlloc-before.TotalAlloc), step.PlanesBytes(len(src[0]), len(src))
		if got > most {
			t.Errorf("%s: %d bytes, want at most %d", call, got, most)
		}
	}
}

// sigma-z and size-z follow each other as sigma and size do, also after the call has been passed on as text.
func TestBlurAlongZDefaults(t *testing.T) {
	for op, same := range map[string]string{
		"blur:sigma-z=2":                 "blur:size=17,sigma=2",
		"blur:size-z=11":                 "blur:size=11",
		"blur:sigma=2,size-z=11":         "blur:size=11,sigma=2",
		"blur:sigma=1,size-z=0":          "blur:size=9,sigma=1",
		"blur:size-z=1,sigma-z=2":        "",
		"blur:size-z=5,sigma-z=3,size=3": "blur:size=5,sigma=3",
	} {
		chain, err := Parse([]string{op})
		if err != nil {
			t.Fatal(err)
		}
		meanOf := func(op string) cuboidMean {
			m, _ := stagesFor(t, op, Shape{4, 4, 2}, Pixel{Type: dtype.Uint16})[0].Steps[0].Op.(cuboidMean)
			return m
		}
		var want []float64
		if same != "" {
			want = meanOf(same + ",size-z=3").side
		}
		got := meanOf(chain[0].String()).along
		if !slices.Equal(got, want) {
			t.Errorf("%s: weights %v, want %v", op, got, want)
		}
	}
	for _, op := range []string{"blur:size-z=0", "median:size=1"} {
		_, err := Parse([]string{op})
		if err == nil {
			t.Errorf("%s: no error", op)
		}
	}
}

// BenchmarkAlongZ computes a box as a lane does, with a window that slides through more planes than a cache holds.
func BenchmarkAlongZ(b *testing.B) {
	s, rng := Shape{2048, 128, 2}, rand.New(rand.NewPCG(1, 2))
	var volume [][][]byte
	for range 24 {
		volume = append(volume, vectest.Noisy(rng, vec.Shape(s)))
	}
	for _, call := range []string{
		"blur:size=0,sigma=2,sigma-z=2", "box:size-z=5", "median:size-z=3", "median:size=5,size-z=5", "median:size=1,size-z=5",
		"erode:size-z=3", "tophat:size=5,size-z=5",
	} {
		b.Run(call, func(b *testing.B) {
			op := stagesFor(b, call, s, Pixel{Type: dtype.Uint16})[0].Steps[0].Op.(Volumetric)
			applier, dst, all := op.BindPlanes(s, math.MaxInt32), makeRows(s), Rows{0, s.Height}
			var planes [][][]byte
			for _, plane := range volume {
				planes = append(planes, windowOf(plane, op.InRows(all), op.Border()))
			}
			planes = slices.Repeat(planes, 2)
			for z := len(volume); b.Loop(); z++ {
				window := op.InPlanes(z, math.MaxInt32)
				applier.ApplyPlanes(dst, planes[window.Lo%len(volume):][:window.Len()], z, all)
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*s.Width*s.Height), "ns/voxel")
		})
	}
}
