package kernels

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vectest"
)

// adapted returns a chain for a canvas after it has been passed on in its normalised form, and its stages.
func (p typedImage) adapted(text string, canvas Canvas) (a Adapted, stages []Stage, err error) {
	typed, err := Parse(SplitChain(text))
	if err != nil {
		return a, nil, err
	}
	passed, err := Parse(SplitChain(strings.Join(typed.Open(), " ")))
	if err != nil {
		return a, nil, err
	}
	canvas.Colours, canvas.Pixel = p.Bands(p.Shape), p.Pixel
	if a, err = passed.Meaning(typed.Meant()).Adapt(canvas); err == nil {
		stages, err = a.Chain.StagesOf(p.Shape, p.Pixel)
	}
	return a, stages, err
}

// band returns an image of one band, with its alpha.
func (p typedImage) band(band int) typedImage {
	one, size := p, p.Type.Bytes()
	one.Channels -= (p.Bands(p.Shape) - 1) * size
	one.rows = makeRows(one.Shape)
	for y, row := range one.rows {
		rowbuf.CopyParts(row[one.Channels-size:], one.Channels, p.rows[y][p.Channels-size:], p.Channels, size, p.Width)
		rowbuf.CopyParts(row, one.Channels, p.rows[y][band*size:], p.Channels, size, p.Width)
	}
	return one
}

func TestEachBandEqualsThatBandAlone(t *testing.T) {
	ops := []string{"threshold", "threshold:type=trunc", "otsu", "equalize", "sobel", "sobel:size=7,axis=y", "scharr", "laplacian:size=5", "sketch", "edges"}
	rapid.Check(t, func(r *rapid.T) {
		p, op := drawTyped(r, drawComputing(r)), rapid.SampledFrom(ops).Draw(r, "op")
		p.rows, p.Height = slices.Repeat(p.rows, 3), 3*p.Height // for several blocks
		if rapid.Bool().Draw(r, "missing") {
			p = drawMissing(r, p)
		}
		if rapid.Bool().Draw(r, "alpha") {
			p = p.withBand(func(x, y int) byte { return byte(x * y) })
		}
		_, stages, err := p.adapted(op, Canvas{Measurements: true})
		if err != nil {
			r.Fatal(err)
		}
		all := p.through(t, rapid.IntRange(1, 3).Draw(r, "threads"), stages...)
		for band := range p.Bands(p.Shape) {
			want, _, _ := p.band(band).result(t, op)
			if diff := vectest.Difference(all.band(band).rows, want.rows); diff != "" || all.Pixel != want.Pixel {
				r.Fatalf("%s, band %d of %v: %v, want %v; %s", op, band, p.Shape, all.Pixel, want.Pixel, diff)
			}
		}
		area := Area{Rows{p.Height / 3, p.Height}, Rows{p.Width / 3, p.Width}}
		got, err := NewExcerpt(stages, area).Compute(r.Context(), readerOf(p.rows, Area{Rows{0, p.Height}, Rows{0, p.Width}}, p.Channels), 2)
		for y := range got {
			if !slices.Equal(got[y], pixelsOf(all.rows[area.Rows.Lo+y], area.Columns, all.Shape)) {
				err = fmt.Errorf("row %d differs", y)
			}
		}
		if err != nil {
			r.Fatalf("excerpt of %s: %v", op, err)
		}
	})
}

func TestLabelsArePicked(t *testing.T) {
	for _, kind := range []dtype.Type{dtype.Uint8, dtype.Int16, dtype.Uint32, dtype.Int64} {
		p := typedImage{Pixel: Pixel{Type: kind}, Shape: Shape{13, 9, kind.Bytes()}}
		p.rows = makeRows(p.Shape)
		labels := []float64{0, 5, min(kind.White(), 1<<52+1)}
		for y, row := range p.rows {
			for x := range p.Width {
				kind.Set(row, x, labels[(x/2+y)%3])
			}
		}
		for _, op := range []string{"resize:width=7", "resize:width=300%,filter=cubic,light=linear", "thumbnail:fill=4x4", "rotate:angle=33", "affine:matrix=0.7 0 0.6;0.1 1 0", "pyrdown", "pyrup"} {
			a, stages, err := p.adapted(op, Canvas{Labels: true})
			if err != nil {
				t.Fatal(err)
			}
			out := p.through(t, 2, stages...)
			invented := slices.ContainsFunc(out.planes()[0].RawMatrix().Data, func(v float64) bool { return !slices.Contains(labels, v) })
			if err := p.checkSteps(t, stages); err != nil || invented || out.Type != kind || !a.Picked || !a.Result.Labels {
				t.Errorf("%s of %v: %v, invented %t, %+v, %v", op, kind, out.Type, invented, a.Adaptation, err)
			}
		}
	}
}

func TestLabelsKeepTheirType(t *testing.T) {
	const missing = math.MaxInt32
	p := rowImage(Pixel{Type: dtype.Int32, Nodata: dtype.NodataOf(missing)}, 1, 0, 0, 70000, 0, missing)
	a, stages, err := p.adapted("dilate", Canvas{Labels: true})
	if err != nil {
		t.Fatal(err)
	}
	out := p.through(t, 1, stages...)
	if got := out.planes()[0].RawRowView(0); out.Pixel != p.Pixel || a.Result.Pixel != p.Pixel || !slices.Equal(got, []float64{0, 70000, 70000, 70000, missing}) {
		t.Errorf("%v of %v", got, out.Pixel)
	}
}

func TestMeaningFollowsTheChain(t *testing.T) {
	stains, labels := Canvas{Colours: 3, Measurements: true, Names: []string{"DAPI", "CD3", "CD8"}}, Canvas{Colours: 1, Labels: true}
	for _, c := range []struct {
		in                  Canvas
		ops, result, notice string
	}{
		{Canvas{Colours: 3}, "otsu components", "1 labels", ""},
		{Canvas{Colours: 3}, "calc:expr=b1;b2 sobel", "2 measurements", ""},
		{stains, "blur otsu cast calc:expr=DAPI", "1", ""},
		{stains, "equalize edges", "3 measurements", ""},
		{stains, "calc:expr=CD8;CD3;DAPI otsu", "1", ""},
		{stains, "gray", "1", "option bands"},
		{stains, "sepia otsu", "1", "option bands"},
		{stains, "threshold components", "1 labels", "option bands"},
		{labels, "crop median open cast:type=uint16 gray resize:width=3 thumbnail:fit=2x2", "1 labels", ""},
		{labels, "resize:width=3,filter=linear", "1 labels", "would invent"},
		{labels, "blur resize:width=7", "1", "invents"},
		{labels, "threshold blur", "1", ""},
		{labels, "cast:to=9", "1", ""},
		{labels, "components:show=colours blur", "3", ""},
		{labels, "border:all=1,value=red", "3", ""},
	} {
		a, stages, err := typedImage{Shape: Shape{8, 8, c.in.Colours}}.adapted(c.ops, c.in)
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint(a.Result.Colours, map[bool]string{true: " labels"}[a.Result.Labels], map[bool]string{true: " measurements"}[a.Result.Measurements])
		if last := stages[len(stages)-1]; got != c.result || a.Result.Colours != last.OutPixel.Bands(last.Out) {
			t.Errorf("%s: %s in %v, want %s", c.ops, got, last.Out, c.result)
		}
		wantNotice(t, c.ops, a.Notices, c.notice)
	}
}

func TestNamesOfBands(t *testing.T) {
	names := []string{"B8", "Red", "NIR", "γH2AX", `a), b="c"; blur \`, "max", "twice", "twice", "nir"}
	p := rowImage(Pixel{}, len(names), 1, 2, 3, 4, 5, 6, 7, 8, 9)
	for expr, want := range map[string]string{
		`(NIR-red)/(NIR+RED)`: "0.2", `B8*10+band("B8")`: "81", `nir`: "9", `γH2AX`: "4", `max(BAND ('max'),b1)`: "6",
		`where(b1==1,band("a), b=\"c\"; blur \\"),0)`: "5",
		`twice`: "b7 or b8", `Nir`: "b3 or b9", `Blue`: `"B8", "Red"`, `max`: "( after max", `sqr(NIR)`: "unknown name",
	} {
		_, stages, err := p.adapted("calc:expr="+expr+" crop", Canvas{Names: names})
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && fmt.Sprintf("%.6g", p.through(t, 1, stages...).planes()[0].At(0, 0)) != want {
			t.Errorf("%s: %v, want %s", expr, err, want)
		}
	}
	chain, err := Parse([]string{"calc:expr=b9+Red"})
	if err != nil || !slices.Equal(chain.Uses().Among(names), []int{2, 9}) || !chain.NamesBands() || MustParse("calc:expr=B8+NaN", "blur").NamesBands() {
		t.Errorf("needs %v: %v", chain.Uses().Among(names), err)
	}
}

func TestNaNOfCalc(t *testing.T) {
	p := rowImage(Pixel{}, 1, 0, 255)
	for _, c := range []struct {
		expr      string
		noMissing bool
		nodata    dtype.Nodata
		want      []float64
	}{
		{"where(b1,1,nan)", true, "255", []float64{255, 1}},
		{"b1/b1", true, "", []float64{0, 1}},
		{"b1/b1", false, "255", []float64{255, 1}},
		{"b1/0", false, "255", []float64{255, 254}},
		{"b1*1e38-b1*1e38", false, "255", []float64{0, 255}},
		{"(b1/b1>0)*510/2", false, "", []float64{0, 255}},
	} {
		_, stages, err := p.adapted("calc:expr="+c.expr+" cast", Canvas{NoMissing: c.noMissing})
		if err != nil {
			t.Fatal(err)
		}
		if out := p.through(t, 1, stages...); out.Nodata != c.nodata || !slices.Equal(out.planes()[0].RawRowView(0), c.want) {
			t.Errorf("%+v: %v with nodata %q", c, out.rows, out.Nodata)
		}
	}
	for _, c := range []struct {
		nodata dtype.Nodata
		sample float64
		fact   string
	}{{"", math.NaN(), "NaN"}, {"", math.Inf(-1), ""}, {"-1", math.NaN(), ""}} {
		_, found := watchedRow(t, "cast:to=9", Pixel{Type: dtype.Float32, Nodata: c.nodata}, false, math.Inf(1), 3, c.sample)
		wantNotice(t, fmt.Sprint(c), found.Notices(), c.fact)
	}
}

func TestChainKeepsWhatAllItsOperationsKeep(t *testing.T) {
	for _, c := range []struct {
		ops                string
		grey, bands, units bool
	}{
		{"crop blur open cast:type=float32", false, true, true},
		{"blur invert", false, true, false},
		{"cast:from=1,to=2 flip", false, true, false},
		{"gray", true, true, true},
		{"gray", false, false, false},
		{"invert sepia blur", false, false, false},
	} {
		if bands, units := MustParse(SplitChain(c.ops)...).Keeps(c.grey); bands != c.bands || units != c.units {
			t.Errorf("%s, grey %t: keeps bands %t, units %t", c.ops, c.grey, bands, units)
		}
	}
}

func TestQuestionsAboutArgumentsSkipInvalidOnes(t *testing.T) {
	args := []string{"conv:kernel=@missing.txt", "nothing", "resize:pixel=2um", "blur:size-z=3", "calc:expr=red"}
	if u := UnitsOf(args); !u.Pixel || u.Leading != 0 || !AlongZ(args) {
		t.Errorf("wrong answers for %q", args)
	}
}
