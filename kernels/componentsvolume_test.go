package kernels

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"halorun/kernels/internal/vectest"
	"halorun/kernels/slabs"
)

// decided returns the result of a stage whose decision is about the volume.
func (v typedVolume) decided(t *rapid.T, test testing.TB, s Stage) typedVolume {
	out := v.through(test, 3, []Stage{s.Undecided()})
	layout := slabs.Layout{Depth: len(v), Height: s.Out.Height, Thick: len(v), Step: min(2, s.Out.Height)}
	tall := s.Tall(layout)
	d, err := tall.Decide([]Rows{{0, layout.Len()}}, Room{})
	_, ok := d.(Labelled)
	if err != nil || !ok || !tall.Labels() || !tall.Connects() {
		t.Fatalf("the decision %T has no connected objects: %v", d, err)
	}
	eachRow := func(do func(number int, row []byte) error) {
		for number := range layout.Len() {
			z, y := layout.At(number)
			if err := do(number, out[z].rows[y]); err != nil {
				t.Fatal(err)
			}
		}
	}
	eachRow(func(number int, row []byte) error {
		clear(row[tall.LocalBytes():])
		return d.Put(number, row)
	})
	if err := d.Resolve(nil); err != nil {
		t.Fatal(err)
	}
	eachRow(d.Row)
	for z := range out {
		out[z].Pixel = s.OutPixel
	}
	return out
}

// The objects of a volume are those of a flood fill, with alpha and nodata, and partners pass unchanged.
func TestComponentsOfVolumesEqualReference(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		p := drawLayered(r)
		with, partners := drawPartners(r, p.Shape)
		if rapid.Bool().Draw(r, "alone") {
			with, partners = nil, nil
		}
		wide, _ := p.withPartners(partners)
		in := drawVolume(r, wide)
		oneOf := func(values ...string) string { return rapid.SampledFrom(values).Draw(r, "argument") }
		op := fmt.Sprintf("components:connectivity=%s,by=%s,show=%s,min-area=%s",
			oneOf("6", "18", "26"), oneOf("value", "nonzero"), oneOf("labels", "colours"), oneOf("0", "3"))
		stages, err := in[0].stagesWith(t, with, true, false, op)
		if err != nil {
			r.Fatal(err)
		}
		got := in.decided(r, t, stages[0])
		inParts, gotParts := partsOf(in[0].Shape, p.Pixel, with), partsOf(got[0].Shape, got[0].Pixel, with)
		own := in.part(t, inParts[0])
		var planes []Planes
		for _, plane := range own {
			planes = append(planes, plane.planes())
		}
		first := stagesFor(t, op, own[0].Shape, p.Pixel)[0].Steps[0].Op
		want := first.(interface{ ReferencePlanes([]Planes) []Planes }).ReferencePlanes(planes)
		for z, plane := range got.part(t, gotParts[0]) {
			if err := plane.within(want[z], 0); err != nil {
				r.Fatalf("%s on %+v with %+v, plane %d: %v", op, p.Pixel, with, z, err)
			}
		}
		for i := 1; i < len(inParts); i++ {
			diff := vectest.Difference(got.part(t, gotParts[i]).rows(), in.part(t, inParts[i]).rows())
			if diff != "" {
				r.Fatalf("%s, partner %d: %s", op, i, diff)
			}
		}
	})
}
