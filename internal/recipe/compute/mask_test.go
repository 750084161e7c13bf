package compute

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testfacts"
)

// Code gets the blocks of which the mask covers enough. All other pixels are 0.
func TestMaskEqualsReference(t *testing.T) {
	const side = 8
	rng := random(t)
	for _, c := range []struct {
		options      string
		depth, least int // the planes of a block, and how many of its samples the mask must cover
	}{
		{"", 1, 1},
		{",min-mask=0.03125", 1, 2},
		{",block-z=2", 2, 1},
		{",block-z=2,min-mask=0.015625", 2, 2},
	} {
		a := noise(rng, 2, 4, 3*side, 4*side)
		mask := a.like(func(_, _, y, _ int) byte {
			if y >= side && rng.IntN(side*side*c.depth) == 0 { // a whole row of blocks is left out
				return 1
			}
			return 0
		})
		blockOf := func(t, z, y, x int) [4]int { return [4]int{t, z / c.depth, y / side, x / side} }
		covered := make(map[[4]int]int)
		mask.like(func(t, z, y, x int) byte {
			covered[blockOf(t, z, y, x)] += int(mask.at(t, z, y, x))
			return 0
		})
		want := a.like(func(t, z, y, x int) byte {
			if covered[blockOf(t, z, y, x)] < c.least {
				return 0
			}
			return 255 - a.at(t, z, y, x)
		})

		for i, f := range a.files(t, rng) {
			got := job{ops: fmt.Sprintf("exec:command=a,block=%d%s", side, c.options), mask: mask.tiff(t)}.run(t, f)
			if !bytes.Equal(got.samples(), want.samples) {
				t.Errorf("%q on file %d: wrong samples", c.options, i)
			}
		}
	}
}

func TestMaskOfZeros(t *testing.T) {
	a, c := noise(random(t), 1, 1, 20, 20), new(code)
	zeros := a.like(func(_, _, _, _ int) byte { return 0 })
	o := job{ops: "exec:command=a,block=8", mask: zeros.pgm(t), code: c}.open(t, a.pgm(t))

	if !bytes.Equal(o.run(t, o.thread()).samples(), zeros.samples) {
		t.Error("some samples are not 0")
	}
	if len(c.calls) > 0 {
		t.Errorf("%d calls", len(c.calls))
	}
	if !testfacts.StateEach(o.OfMask.Lines(), "mask min-mask") {
		t.Errorf("notices: %q", o.OfMask.Lines())
	}
}

func TestVolumeUnderMaskOfZeros(t *testing.T) {
	a, c := noise(random(t), 1, 3, 20, 20), new(code)
	zeros := a.like(func(_, _, _, _ int) byte { return 0 })
	got := job{ops: "exec:command=a,block=8,block-z=2", mask: zeros.tiff(t), code: c}.run(t, a.tiff(t))

	if !bytes.Equal(got.samples(), zeros.samples) {
		t.Error("some samples are not 0")
	}
	if len(c.calls) > 0 {
		t.Errorf("%d calls", len(c.calls))
	}
}

// The blocks of this chain lie in the border, beside INPUT and its mask.
func TestBlocksBesideTheMask(t *testing.T) {
	a, c := noise(random(t), 1, 1, 8, 8), new(code)
	o := job{ops: "border:left=40 crop:x=0,width=16 exec:command=a,block=8", mask: a.pgm(t), code: c}.open(t, a.pgm(t))

	o.run(t, o.thread())
	if len(c.calls) > 0 {
		t.Errorf("%d calls", len(c.calls))
	}
	if !testfacts.StateEach(o.OfMask.Lines(), "mask halorun info") {
		t.Errorf("notices: %q", o.OfMask.Lines())
	}
}

// Before its trial call, nobody knows the size of what code makes of a whole image.
func TestMaskOfUnknownPatches(t *testing.T) {
	a := noise(random(t), 1, 1, 16, 16)
	o := job{ops: "exec:command=a,block=whole", format: "png", settings: "patches=8", mask: a.pgm(t)}.unprepared(t, a.pgm(t))
	if err := o.prepare(t.Context()); !testfacts.States(err, "mask", "patches") {
		t.Errorf("error %v", err)
	}
}

// The first code must return more bands than INPUT has, so the rest of the chain is unknown before its trial call.
func TestMaskOfUnknownBlocks(t *testing.T) {
	a := noise(random(t), 1, 1, 16, 16)
	o := job{ops: "exec:command=a calc:expr=b5 exec:command=b", mask: a.pgm(t)}.unprepared(t, a.pgm(t))
	if err := o.prepare(t.Context()); !testfacts.States(err, "mask", "type", "bands") {
		t.Errorf("error %v", err)
	}
}

func TestTooManyMaskedBlocks(t *testing.T) {
	f := blank(t, 1, 1, 8193, 8192)
	o := job{ops: "exec:command=a,block=1,type=uint8,bands=1", mask: f}.unprepared(t, f)
	if err := o.prepare(t.Context()); !testfacts.States(err, "mask", "exec", fmt.Sprint(mostMasked)) {
		t.Errorf("error %v", err)
	}
}

func TestMaskAfterResultOfAnotherSize(t *testing.T) {
	a := noise(random(t), 1, 1, 20, 20)
	o := job{ops: "exec:command=a,block=whole exec:command=b,block=8", mask: a.pgm(t)}.unprepared(t, a.pgm(t))
	_, found, err := Prepare(t.Context(), o.Request, o.in)
	must(t, err)
	o.Findings = found

	_, err = TryAll(t.Context(), o.Request, o.in, returning(recipe.Kind{Bands: 1, Size: "10x10"}))
	if !errors.As(err, new(*recipe.UsageError)) || !testfacts.States(err, "mask", "zoom=10x10") {
		t.Errorf("error %v", err)
	}
}

// The parts of a parallelogram in all pixels add up to its area, and only the pixels that it touches have a part.
func TestAreaOfQuad(t *testing.T) {
	const side = 40
	rng := random(t)
	for range 100 {
		p := metadata.Placement{rng.Float64()*2 - 1, rng.Float64()*2 - 1, side / 2, rng.Float64()*2 - 1, rng.Float64()*2 - 1, side / 2}
		q, area := quadOf(p, 0, 0, 9, 7), 0.0
		rows := q.rows(1, side)
		for y := rows.Lo; y < rows.Hi; y++ {
			top := float64(y)
			columns := q.columns(top, top+1, 1, side)
			for x := columns.Lo; x < columns.Hi; x++ {
				part := q.areaFrom(float64(x), top) - q.areaFrom(float64(x+1), top)
				if part < -1e-9 || part > 1+1e-9 {
					t.Fatalf("%v covers %v of the pixel at %d, %d", q, part, x, y)
				}
				area += part
			}
		}

		if want := 9 * 7 * math.Abs(p[0]*p[4]-p[1]*p[3]); math.Abs(area-want) > 1e-6 {
			t.Errorf("%v has the area %v instead of %v", q, area, want)
		}
	}
}

func TestTrialCallGetsMaskedBlock(t *testing.T) {
	a, c := noise(random(t), 1, 3, 16, 16), new(code)
	mask := a.like(func(_, z, y, x int) byte { return byte(z / 2 * (y / 8) * (x / 8)) })
	job{ops: "exec:command=a,block=8", mask: mask.tiff(t), code: c}.run(t, a.tiff(t))

	trial := c.trials[0]
	if place := []int{trial.Page, trial.Y, trial.X}; !slices.Equal(place, []int{3, 8, 8}) {
		t.Errorf("page, y and x: %v", place)
	}
}

func TestBlocksWithoutAreaOnInput(t *testing.T) {
	a := noise(random(t), 1, 1, 16, 16)
	o := job{ops: "exec:command=a,block=8"}.open(t, a.pgm(t))
	o.image.Transforms[0].Place = metadata.Placement{1, 1, 0, 1, 1, 0}

	on := raster.MaskPlane{Place: metadata.Placement{1, 0, 0, 0, 1, 0}}
	if _, err := sievesOf(o.image, on, new(0)); !testfacts.States(err, "mask", "exec") {
		t.Errorf("error %v", err)
	}
}

// Opening a mask reads the pages of INPUT again. A failed read must not look like a mask with too many planes.
func TestFailingReadOfInputBesideMask(t *testing.T) {
	a := noise(random(t), 2, 2, 8, 8)
	j := job{ops: "exec:command=a,type=uint8,bands=1", mask: a.tiff(t)}
	prepare := func(reads *fault) error {
		f := a.tiff(t)
		o := j.unprepared(t, f)
		f.fault = reads
		return o.prepare(t.Context())
	}

	all := new(fault)
	must(t, prepare(all))
	for at := range all.count.Load() {
		if err := prepare(&fault{at: at + 1}); err != nil && !errors.Is(err, errBroken) {
			t.Errorf("read %d failed: %v", at+1, err)
		}
	}
}
