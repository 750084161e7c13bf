package compute

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// framed returns an array whose planes are 0 except for a box, which lies further down and right with each z.
func framed() array {
	return painted(2, 3, 20, 16, func(t, z, y, x int) byte {
		if y >= 2+z && y < 6+2*z && x >= 3+z+t && x < 8+z+t {
			return 200
		}
		return 0
	})
}

func TestTrimOfEachPlane(t *testing.T) {
	for i, f := range framed().files(t, random(t)) {
		got := job{ops: "trim", format: "tiff", settings: "page=1-6"}.run(t, f)
		want := slices.Repeat([][]byte{bytes.Repeat([]byte{200}, 5)}, 2*(4+5+6))
		if !slices.EqualFunc(got.rows, want, bytes.Equal) {
			t.Errorf("file %d: %v", i, got.rows)
		}
	}
}

func TestTrimOfVolumes(t *testing.T) {
	a := framed()
	want := painted(2, 3, 8, 8, func(t, z, y, x int) byte { return a.at(t, z, 2+y, 3+x) })
	for i, f := range a.files(t, random(t)) {
		if got := (job{ops: "trim:over=volume"}).run(t, f); !bytes.Equal(got.samples(), want.samples) {
			t.Errorf("file %d: %v", i, got.rows)
		}
	}
}

func TestNothingToTrim(t *testing.T) {
	a := painted(1, 2, 5, 4, func(_, _, _, _ int) byte { return 7 })
	for _, ops := range []string{"trim", "trim:over=volume"} {
		o := job{ops: ops}.open(t, a.tiff(t))
		if !bytes.Equal(o.run(t, o.thread()).samples(), a.samples) {
			t.Errorf("%s has changed the image", ops)
		}
		if len(o.OfTrim) != 1 {
			t.Errorf("%s: notices %q", ops, o.OfTrim.Lines())
		}
	}
}

func TestRefusedTrim(t *testing.T) {
	a := framed()
	for _, c := range []struct {
		ops  string
		in   array
		fact string
	}{
		{"trim:over=volume", a.plane(0), "trim"},
		{"trim trim:over=volume", a, "size"},
		{"crop:x=99 trim", a, "crop"},
		{"trim:tolerance=300", a, "tolerance"},
		{"trim:over=volume,tolerance=300", a, "tolerance"},
	} {
		o := job{ops: c.ops}.unprepared(t, c.in.tiff(t))
		if err := o.prepare(t.Context()); !testfacts.States(err, c.fact) {
			t.Errorf("%s: %v", c.ops, err)
		}
	}
}

// Polygons crop to their extent, also before a trim. Their file may fail at any read.
func TestCropToPolygons(t *testing.T) {
	const square = `{"type": "Polygon", "coordinates": [[[2, 3], [10, 3], [10, 9], [2, 9], [2, 3]]]}`
	a := painted(1, 1, 12, 12, func(_, _, y, x int) byte { return byte(1 + 12*y + x) }) // none is the nodata value of the outside
	want := painted(1, 1, 6, 8, func(_, _, y, x int) byte { return a.at(0, 0, 3+y, 2+x) })
	for _, ops := range []string{"crop:polygons=@a.geojson", "crop:polygons=@a.geojson trim:tolerance=0"} {
		j := job{ops: ops, polygons: fileWith(t, "a.geojson", []byte(square))}
		j.polygons.fault = new(fault)
		if got := j.run(t, a.pgm(t)); !bytes.Equal(got.samples(), want.samples) {
			t.Errorf("%s: %v", ops, got.rows)
		}

		for at := range j.polygons.fault.count.Load() {
			j.polygons.fault = &fault{at: at + 1}
			o := j.unprepared(t, a.pgm(t))
			if err := o.prepare(t.Context()); !errors.Is(err, errBroken) {
				t.Errorf("%s: read %d failed: %v", ops, at+1, err)
			}
		}
	}
}

func TestPolygonsBesideTheImage(t *testing.T) {
	const far = `{"type": "Polygon", "coordinates": [[[50, 50], [60, 50], [60, 60], [50, 50]]]}`
	for _, ops := range []string{"crop:polygons=@a.geojson", "crop:polygons=@a.geojson trim"} {
		o := job{ops: ops, polygons: fileWith(t, "a.geojson", []byte(far))}.unprepared(t, framed().plane(0).pgm(t))
		if err := o.prepare(t.Context()); !testfacts.States(err, "polygons") {
			t.Errorf("%s: %v", ops, err)
		}
	}
}
