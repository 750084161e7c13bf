package kernels

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/internal/vectest"
)

// drawLayered draws an image of any type that may have alpha and missing samples.
func drawLayered(t *rapid.T) typedImage {
	kinds := []dtype.Type{dtype.Uint8, dtype.Uint8, dtype.Uint16, dtype.Int16, dtype.Float32, dtype.Uint32, dtype.Float64}
	p := drawTyped(t, rapid.SampledFrom(kinds).Draw(t, "type"))
	if rapid.IntRange(0, 2).Draw(t, "alpha") == 0 {
		p = p.withBand(drawAlpha(t))
	}
	if rapid.IntRange(0, 2).Draw(t, "missing") == 0 {
		p = drawMissing(t, p)
	}
	return p
}

// drawPartners draws the partners p and q for an image.
func drawPartners(t *rapid.T, in Shape) (with Partners, images []typedImage) {
	for _, name := range []string{"p", "q"} {
		drawn := drawLayered(t)
		p := typedImage{Shape: Shape{in.Width, in.Height, drawn.Channels}, Pixel: drawn.Pixel}
		p.rows = makeRows(p.Shape)
		for y, row := range p.rows {
			copy(row, drawn.widened(in.Width/drawn.Width + 1).rows[y%drawn.Height])
		}
		with = append(with, Partner{Name: name, Pixel: p.Pixel, Bands: p.Bands(p.Shape), Labels: rapid.IntRange(0, 3).Draw(t, "labels") == 0})
		images = append(images, p)
	}
	return with, images
}

// withPartners returns the image with partners in its rows, and the planes of all.
func (p typedImage) withPartners(partners []typedImage) (wide typedImage, planes Planes) {
	wide = p
	for _, q := range partners {
		wide.Channels += q.Channels
	}
	wide.rows = makeRows(wide.Shape)
	at := 0
	for _, q := range append([]typedImage{p}, partners...) {
		for y, row := range wide.rows {
			rowbuf.CopyParts(row[at:], wide.Channels, q.rows[y], q.Channels, q.Channels, p.Width)
		}
		at, planes = at+q.Channels, append(planes, q.planes()...)
	}
	return wide, planes
}

// stagesWith returns the stages of a chain for an image whose rows have partners.
func (p typedImage) stagesWith(t testing.TB, with Partners, passOn, labels bool, ops ...string) ([]Stage, error) {
	t.Helper()
	chain, err := Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	a, err := chain.Adapt(Canvas{Colours: p.Bands(with.Without(p.Shape)), Pixel: p.Pixel, Labels: labels, With: with})
	if err != nil {
		return nil, err
	}
	return a.Chain.StagesWith(p.Shape, p.Pixel, with, passOn)
}

// resizedPartner returns what a call of resize or crop should make of a partner.
func (p typedImage) resizedPartner(t testing.TB, op string, labels bool) typedImage {
	stages, err := p.stagesWith(t, nil, false, labels || p.Type == dtype.Uint32, op)
	if err != nil {
		t.Fatal(err)
	}
	if l := stageList(stages); l.pixel().Type != p.Type {
		if err := l.addAll(nil, respect{nodata: true}, restored(p.Pixel)); err != nil {
			t.Fatal(err)
		}
		stages = l
	}
	return p.through(t, 1, stages...)
}

// An operation gives the image the same samples with and without partners. crop and resize do to each partner what
// they do to it alone, and the others leave the partners as they are. Any other move of pixels is refused, also
// before the image is known.
func TestCarriedEqualsAlone(t *testing.T) {
	defs := computed()
	others := []string{
		"cast:type=uint16", "calc:expr=b1/3;b1", "components:by=value", "components:show=colours", "otsu", "edges", "equalize",
		"resize:width=50%", "resize:width=130%,filter=lanczos3", "resize:width=17,filter=area", "resize:width=61%,filter=nearest",
	}
	rapid.Check(t, func(r *rapid.T) {
		in, labels := drawLayered(r), rapid.IntRange(0, 3).Draw(r, "labels") == 0
		op := rapid.SampledFrom(others).Draw(r, "other")
		if rapid.Bool().Draw(r, "any") {
			op = drawOp(r, rapid.SampledFrom(defs).Draw(r, "op"), Shape{in.Width, in.Height, in.Bands(in.Shape)})
		}
		alone, err := in.stagesWith(t, nil, false, labels, op)
		if err != nil {
			return
		}
		with, partners := drawPartners(r, in.Shape)
		wide, planes := in.withPartners(partners)
		stages, err := wide.stagesWith(t, with, true, labels, op)
		if early := MustParse(op, "calc:expr=p").CheckPartners(with); (early == nil) != (err == nil) {
			r.Fatalf("%s: the chain says %v, but its stages %v", op, early, err)
		} else if err != nil {
			return
		}
		result := in.through(t, 1, alone...)
		if result.Width != in.Width || result.Height != in.Height {
			for i, p := range partners {
				partners[i] = p.resizedPartner(t, op, with[i].Labels)
			}
		}
		want, wantPlanes := result.withPartners(partners)
		for _, threads := range []int{1, 5} {
			got := wide.through(t, threads, stages...)
			if got.Shape != want.Shape || got.Pixel != want.Pixel {
				r.Fatalf("%s on %+v with %+v: %v of %+v, want %v of %+v", op, in.Pixel, with, got.Shape, got.Pixel, want.Shape, want.Pixel)
			}
			if diff := vectest.Difference(got.rows, want.rows); diff != "" {
				r.Fatalf("%s on %v of %+v with %+v, in %d parts: %s", op, in.Shape, in.Pixel, with, threads, diff)
			}
		}
		if !isExact(stages...) || result.Nodata != "" && alone[len(alone)-1].Global() != nil { // see nodataRule.reference
			return
		}
		for _, s := range stages {
			planes = s.reference(planes)
		}
		for _, p := range append([]typedImage{result}, partners...) {
			n := p.Channels / p.Type.Bytes()
			if err := p.within(planes[:n], 0); err != nil {
				r.Fatalf("%s on %v of %+v with %+v, plane %d: %v", op, in.Shape, in.Pixel, with, len(wantPlanes)-len(planes), err)
			}
			planes = planes[n:]
		}
	})
}

// resize picks a partner whose bits a formula takes, and averages others.
func TestResizeKeepsFlags(t *testing.T) {
	grey := rowImage(Pixel{}, 1, 8, 8, 0, 8)
	wide, _ := grey.withPartners([]typedImage{rowImage(Pixel{}, 1, 8, 24, 8, 24), grey})
	stages, err := wide.stagesWith(t, Partners{{Name: "qa", Bands: 1}, {Name: "p", Bands: 1}}, false, false, "resize:width=2,height=1,filter=area", "calc:expr=p*bit(qa,3)")
	if err != nil {
		t.Fatal(err)
	}
	if got := typed[float32](wide.through(t, 1, stages...).rows[0]); !slices.Equal(got, []float32{8, 4}) {
		t.Errorf("got %v", got)
	}
	for expr, want := range map[string]bool{
		"p==9": true, "where(9!=p[1],b1,nan)": true, "p==3 or p==8 or p==9": true, "(p==1)*(p==2)": true,
		"p>9": false, "b1==p": false, "b1-p==0": false, "p==9*b1": false, "where(p==0,nan,b1/p)": false, "qa==1": false,
	} {
		if chain, err := Parse([]string{"calc:expr=" + expr}); err != nil || chain.NeedsUnmixed("p") != want {
			t.Errorf("%s: %v; want %t", expr, err, want)
		}
	}
}

// resize picks a partner whose integers float32 would round.
func TestResizeKeepsLongIntegers(t *testing.T) {
	const long = 1<<30 + 1
	for _, kind := range []dtype.Type{dtype.Uint32, dtype.Int32, dtype.Uint64, dtype.Int64} {
		partner := rowImage(Pixel{Type: kind}, 1, long, long)
		wide, _ := rowImage(Pixel{}, 1, 0, 0).withPartners([]typedImage{partner})
		stages, err := wide.stagesWith(t, Partners{{Name: "p", Pixel: partner.Pixel, Bands: 1}}, true, false, "resize:width=1,height=1,filter=area")
		if err != nil {
			t.Fatal(err)
		}
		if got := kind.At(slices.Clone(wide.through(t, 1, stages...).rows[0][1:]), 0); got != long {
			t.Errorf("%v: got %.0f", kind, got)
		}
	}
}

// A chain with several users gives what its calls give one after the other, each with the same partners.
func TestChainWithPartners(t *testing.T) {
	ops := []string{"blur:size=5", "median", "invert", "otsu", "equalize", "components", "calc:expr=b1*2", "calc:expr=b1+p[1]", "calc:expr=q[1];b1"}
	rapid.Check(t, func(r *rapid.T) {
		in, rng := drawLayered(r), rand.New(rand.NewPCG(rapid.Uint64().Draw(r, "chain"), 0))
		with, partners := drawPartners(r, in.Shape)
		var chain []string
		for range 1 + rng.IntN(5) {
			chain = append(chain, ops[rng.IntN(len(ops))])
		}
		wide, _ := in.withPartners(partners)
		stages, err := wide.stagesWith(t, with, false, false, chain...)
		if err != nil {
			r.Fatal(err)
		}
		want := in
		for _, op := range chain {
			own, given := want, Partners(nil)
			if strings.Contains(op, "[") {
				own, _ = want.withPartners(partners)
				given = with
			}
			one, err := own.stagesWith(t, given, false, false, op)
			if err != nil {
				r.Fatal(err)
			}
			want = own.through(t, 1, one...)
		}
		if got := wide.through(t, 3, stages...); got.Shape != want.Shape || vectest.Difference(got.rows, want.rows) != "" {
			r.Fatalf("%s on %v of %+v with %+v: %v, want %v; %s", chain, in.Shape, in.Pixel, with, got.Shape, want.Shape, vectest.Difference(got.rows, want.rows))
		}
	})
}
