package kernels

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
)

// stagesFor returns the stages of a chain that has been passed on in its normalised form.
func stagesFor(t testing.TB, text string, in Shape, p Pixel) []Stage {
	t.Helper()
	typed, err := Parse(SplitChain(text))
	if err != nil {
		t.Fatal(err)
	}
	passed, err := Parse(typed.Open())
	if err != nil {
		t.Fatal(err)
	}
	stages, err := passed.Meaning(typed.Meant()).StagesOf(in, p)
	if err != nil {
		t.Fatal(err)
	}
	return stages
}

// wantNotice checks that there is one notice with the fact, or none if the fact is "".
func wantNotice(t *testing.T, what string, notices []string, fact string) {
	t.Helper()
	if len(notices) != min(1, len(fact)) || !strings.Contains(fmt.Sprint(notices), fact) {
		t.Errorf("%s: notices %q, want %q", what, notices, fact)
	}
}

func TestNotices(t *testing.T) {
	for _, c := range []struct{ ops, always, onMaps string }{
		{"blur unsharp", "", ""},
		{"blur:size=31,sigma=7.5 unsharp:size=5,sigma=1", "", ""},
		{"blur:sigma=8", "", ""},
		{"blur:size=31,sigma=8 blur:size=31,sigma=8", "size=0", ""},
		{"unsharp:size=7,sigma=2", "size=0", ""},
		{"blur:size=0,sigma=200", "", ""},
		{"blur:size=0,sigma=300", "1023", ""},
		{"resize:width=10", "", ""},
		{"resize:width=10,filter=linear", "", ""},
		{"thumbnail:fit=10x10", "", ""},
		{"resize:width=10,filter=nearest", "", "nearest-exact"},
		{"thumbnail:fit=10x10,filter=nearest", "", "nearest-exact"},
		{"resize:width=200%,filter=nearest", "", ""},
		{"resize:width=10,filter=nearest-exact", "", ""},
	} {
		always, onMaps := Notices(stagesFor(t, c.ops, Shape{101, 101, 1}, Pixel{}))
		wantNotice(t, c.ops, always, c.always)
		wantNotice(t, c.ops, onMaps, c.onMaps)
	}
}

// watchedRow returns the result and the findings of a chain of one stage for a row of samples.
func watchedRow(t *testing.T, ops string, p Pixel, labels bool, samples ...float64) (result []float64, found Findings) {
	t.Helper()
	const repeats = 64 // for the vector instructions
	row := vec.Aligned(repeats * len(samples) * p.Type.Bytes())
	for i, v := range slices.Repeat(samples, repeats) {
		p.Type.Set(row, i, v)
	}
	size := p.Type.Bytes()
	if p.Alpha {
		size *= 2
	}
	chain, _ := Parse(SplitChain(ops))
	adapted, _ := chain.Adapt(Canvas{Colours: 1, Pixel: p, Labels: labels})
	stages, err := adapted.Chain.StagesOf(Shape{len(row) / size, 1, size}, p)
	if err != nil {
		t.Fatal(err)
	}
	s := stages[0]
	pipeline, out := NewPipelineOver(s, func(int) []byte { return row }), vec.Aligned(s.Out.RowBytes())
	var w Watcher
	w.Watch(pipeline)
	if err := pipeline.Run(Rows{0, 1}, [][]byte{out}); err != nil {
		t.Fatal(err)
	}
	for i := range samples {
		result = append(result, s.OutPixel.Type.At(out, i))
	}
	return result, w.Findings()
}

// Only integers that form flat areas get the notice about the levels of a pyramid.
func TestClassesBeforeLevels(t *testing.T) {
	for row, want := range map[string]int{"aaaaakkkkk": 1, "abcdefghij": 0, "aaaaaaaaaa": 0} {
		var w Watcher
		read := w.BeforeLevels(func(_ int, dst [][]byte) error {
			copy(dst[0], row)
			return nil
		}, Pixel{})
		err := read(0, [][]byte{make([]byte, len(row))})
		if got := w.Findings().Notices(); err != nil || len(got) != want {
			t.Errorf("%s: %q, %v", row, got, err)
		}
	}
}

// findingsOf returns what a chain finds in a square image whose rows are all the same.
func findingsOf(t *testing.T, ops, row string) Findings {
	t.Helper()
	adapted, err := MustParse(SplitChain(ops)...).Adapt(Canvas{Colours: 1})
	if err != nil {
		t.Fatal(err)
	}
	stages, err := adapted.Chain.Stages(Shape{len(row), len(row), 1})
	if err != nil {
		t.Fatal(err)
	}

	var w Watcher
	areas := func(a Area, dst [][]byte) error {
		for _, part := range dst {
			copy(part, row[a.Columns.Lo:])
		}
		return nil
	}
	s := stages[len(stages)-1]
	read := func(_ int, dst [][]byte) error { return areas(Area{}, dst) }
	if s.Rearrange != nil {
		read = s.Rearranged(w.WatchAreas(s, areas))
	}
	pipeline := NewPipeline(s, read)
	w.Watch(pipeline)
	result := slices.Collect(slices.Chunk(make([]byte, s.Out.Height*s.Out.RowBytes()), s.Out.RowBytes()))
	if err := pipeline.Run(Rows{0, s.Out.Height}, result); err != nil {
		t.Fatal(err)
	}
	return w.Findings()
}

func TestMixedClassesGetANotice(t *testing.T) {
	classes, photo := strings.Repeat("aaaaaaaakkkkkkkk", 4), strings.Repeat("acbdfegh", 8)
	for ops, want := range map[string]string{
		"resize:width=40": "resize: the image looks like classes", "thumbnail:fit=40x40": "filter=nearest-exact",
		"rotate:angle=10": "rotate: the image looks like classes", "pyrdown": "LAYER_TYPE", "pyrup": "LAYER_TYPE",
		"blur blur": "median", "box": "box:", "bilateral": "bilateral:", "sharpen": "sharpen:", "unsharp": "unsharp:",
		"thumbnail:fit=99x99": "", "resize:width=40,filter=mode": "", "rotate:angle=90": "", "median": "", "erode": "", "invert": "",
	} {
		wantNotice(t, ops, findingsOf(t, ops, classes).Notices(), want)
		wantNotice(t, ops+" of a photograph", findingsOf(t, ops, photo).Notices(), "")
		wantNotice(t, ops+" of a radiograph", findingsOf(t, ops, classes+"abcdefghijklmnopqrstuvwxyz{|").Notices(), "")
	}
}

func TestNoticesAboutSamples(t *testing.T) {
	floats, words := Pixel{Type: dtype.Float32}, Pixel{Type: dtype.Uint16}
	for _, c := range []struct {
		ops     string
		pixel   Pixel
		labels  bool
		samples []float64
		fact    string
	}{
		{"bc:beta=-60", Pixel{}, false, []float64{59, 200}, ""},
		{"cast", Pixel{Type: dtype.Uint32, Nodata: "300"}, false, []float64{300, 200}, ""},
		{"cast", Pixel{Type: dtype.Uint16, Alpha: true}, false, []float64{300, 0, 200, 1}, ""},
		{"colormap", floats, false, []float64{350, 2750, math.NaN()}, "autocontrast"},
		{"heatmap", Pixel{Type: dtype.Int16}, false, []float64{-20, -5}, "32767"},
		{"colormap", Pixel{Type: dtype.Float32, Nodata: "0.5"}, false, []float64{350, 0.5}, "autocontrast"},
		{"colormap", floats, false, []float64{350, 0.5}, ""},
		{"colormap", floats, false, []float64{0, 1}, ""},
		{"cast", Pixel{Type: dtype.Uint32}, false, []float64{0, 256}, "uint16"},
		{"cast", Pixel{Type: dtype.Uint32}, false, []float64{0, 255}, ""},
		{"cast:to=1000", Pixel{Type: dtype.Uint32}, false, []float64{0, 2000}, ""},
		{"cast", words, true, []float64{256}, "uint16"},
		{"cast", words, false, []float64{256}, "from="},
		{"cast", floats, false, []float64{-0.4, 255.4}, ""},
		{"cast", floats, false, []float64{1, 300}, "from="},
		{"resize:width=200%", words, false, []float64{3, 3, 3, 3, 9, 9, 9, 9}, "nearest-exact"},
		{"resize:width=200%", Pixel{}, false, []float64{0, 0, 0, 0, 255, 255, 255, 255}, ""},
		{"resize:width=200%", words, false, []float64{3, 3, 3, 3, 4, 4, 4, 4}, ""},
		{"resize:width=200%", words, false, []float64{3, 3, 3, 3, 9, 9, 9, 9, 1, 2, 3, 4, 5, 6, 7, 8, 9, 1}, ""},
		{"resize:width=200%,filter=nearest-exact", words, false, []float64{3, 3, 3, 3, 9, 9, 9, 9}, ""},
	} {
		_, found := watchedRow(t, c.ops, c.pixel, c.labels, c.samples...)
		wantNotice(t, fmt.Sprint(c), found.Notices(), c.fact)
	}
}

func TestOneRankRefutesANotice(t *testing.T) {
	_, beyond := watchedRow(t, "colormap", Pixel{Type: dtype.Float32}, false, 350)
	_, within := watchedRow(t, "colormap", Pixel{Type: dtype.Float32}, false, 0.5)
	wantNotice(t, "both beyond", beyond.With(beyond).Notices(), "autocontrast")
	wantNotice(t, "one within", beyond.With(within).Notices(), "")
}

func TestNegativeResults(t *testing.T) {
	for _, kind := range []dtype.Type{dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32} {
		for negative, want := range map[string][]float64{"abs": {60, 0, 40}, "clip": {0, 0, 40}} {
			got, _ := watchedRow(t, "bc:alpha=1,beta=-60,negative="+negative, Pixel{Type: kind}, false, 0, 60, 100)
			if !slices.Equal(got, want) {
				t.Errorf("%v, %s: %v", kind, negative, got)
			}
		}
	}
}

// The sizes are those of OpenCV's createGaussianKernels.
func TestSizeFromSigma(t *testing.T) {
	testsample.AnyProcessor(t)
	for _, c := range []struct {
		kind  dtype.Type
		sigma float64
		size  int
	}{
		{dtype.Uint8, 0.01, 1}, {dtype.Uint8, 0.75, 7}, {dtype.Uint8, 20, 121}, {dtype.Uint8, 171, 1023},
		{dtype.Uint16, 20, 161}, {dtype.Float32, 2.3, 19},
	} {
		for _, op := range []string{"blur", "unsharp"} {
			samples := []float64{0, 0, 0, 0, 200, 90, 0, 7, 7}
			got, _ := watchedRow(t, fmt.Sprintf("%s:size=0,sigma=%v", op, c.sigma), Pixel{Type: c.kind}, false, samples...)
			want, _ := watchedRow(t, fmt.Sprintf("%s:size=%d,sigma=%v", op, c.size, c.sigma), Pixel{Type: c.kind}, false, samples...)
			size := gaussianSize(Args{"sigma": {number: c.sigma}, pixelKey: {pixel: Pixel{Type: c.kind}}})
			if size != c.size || !slices.Equal(got, want) {
				t.Errorf("%s, %v: size %d gives %v, want %v", op, c, size, got, want)
			}
		}
	}
	if _, err := Parse([]string{"blur:size=0"}); err == nil {
		t.Error("size=0 without sigma is accepted")
	}
}
