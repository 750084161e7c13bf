package kernels

import (
	"runtime"
	"testing"

	"halorun/internal/testutil/testsample"
)

// TestStageMemory checks that a pipeline does not need more memory than Stage.Memory returns.
func TestStageMemory(t *testing.T) {
	testsample.Slow(t)
	testsample.AnyProcessor(t)
	for _, ops := range [][]string{
		{"invert"}, {"blur:size=5"}, {"blur:size=31"}, {"blur:size=301"}, {"blur:size=1023"}, {"sharpen", "sketch", "heatmap"}, {"hsv"},
		{"box:size=5"}, {"box:size=101"}, {"median:size=3"}, {"median:size=5"}, {"median:size=31"}, {"median:size=101"}, {"bilateral"}, {"bilateral:d=31"},
		{"erode:size=5"}, {"erode:size=101"}, {"tophat:size=101"}, {"gradient:size=31"}, {"unsharp:sigma=20"}, {"conv:kernel=emboss"}, {"sobel"},
		{"laplacian"}, {"edges"}, {"edges:l2=true"}, {"blur:size=101", "edges"}, {"otsu"}, {"autocontrast"},
	} {
		for _, in := range []Shape{{700, 1200, 3}, {9000, 1200, 3}, {9000, 1200, 1}, {9000, 3, 3}} {
			chain, err := Parse(ops)
			if err != nil {
				t.Fatal(err)
			}
			stages, err := chain.Stages(in)
			if err != nil {
				t.Fatal(err)
			}
			s := stages[0].Undecided()
			dst := makeRows(Shape{s.Out.Width, min(40, s.Out.Height), s.Out.Channels})
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			p := NewPipeline(s, func(int, [][]byte) error { return nil })
			if err := p.Run(Rows{0, len(dst)}, dst); err != nil {
				t.Fatal(err)
			}
			runtime.ReadMemStats(&after)
			if took := int64(after.TotalAlloc - before.TotalAlloc); took > s.Memory() {
				t.Errorf("%v of %v: %d bytes, %.2f times the value of Memory", ops, in, took, float64(took)/float64(s.Memory()))
			}
		}
	}
}

// The work of an op grows with the pixels around a result that it reads, not only with their rows.
func TestStageWork(t *testing.T) {
	work := func(op string) int64 {
		chain, err := Parse([]string{op})
		if err != nil {
			t.Fatal(err)
		}
		stages, err := chain.Stages(Shape{500, 400, 3})
		if err != nil {
			t.Fatal(err)
		}
		return stages[0].Work()
	}
	for _, c := range []struct {
		small, large string
		ratio        float64 // at least
	}{
		{"invert", "blur", 2}, {"blur:size=5", "blur:size=31", 2}, {"bilateral:d=9", "bilateral:d=31", 8}, {"bilateral:d=31", "bilateral:d=61", 3},
		{"conv:kernel=emboss", "bilateral:d=61", 100},
	} {
		if small, large := work(c.small), work(c.large); float64(large) < c.ratio*float64(small) {
			t.Errorf("%s: %d, %s: %d", c.small, small, c.large, large)
		}
	}
}

// A thumbnail of a slide does not hold the thousands of wide rows under one row of its result.
func TestThumbnailOfSlideMemory(t *testing.T) {
	testsample.AnyProcessor(t)
	chain, err := Parse([]string{"blur:size=5", "thumbnail:fit=400x400"})
	if err != nil {
		t.Fatal(err)
	}
	stages, err := chain.Stages(Shape{200_000, 100_000, 3})
	if err != nil {
		t.Fatal(err)
	}
	if n := stages[0].Memory(); n > 48<<20 {
		t.Errorf("%d MiB", n>>20)
	}
}
