package source_test

import (
	"bytes"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// tifffile stores the objects of a mask as 1, and calls 0 white.
func TestObjectsOfAOneBitTIFFAreItsOnes(t *testing.T) {
	for name, c := range map[string]struct {
		policy   samples.Policy
		libtiff  bool
		inverted bool
		want     []byte
		notice   bool
	}{
		"page":            {samples.Policy{}, true, true, []byte{0, 255}, false},
		"classes":         {samples.Policy{Meaning: samples.Classes}, true, true, []byte{1, 0}, true},
		"labels":          {samples.Labels(), true, true, []byte{1, 0}, false},
		"white ones":      {samples.Policy{Meaning: samples.Classes}, true, false, []byte{1, 0}, false},
		"classes of PBM":  {samples.Policy{Meaning: samples.Classes}, false, true, []byte{0, 255}, false},
		"computed":        {samples.Policy{Meaning: samples.Objects}, true, true, []byte{0, 255}, true},
		"computed, white": {samples.Policy{Meaning: samples.Objects}, true, false, []byte{255, 0}, false},
	} {
		l := samples.Plain(1, 1)
		l.AsLibtiff, l.Inverted = c.libtiff, c.inverted
		h := rowHeader(2, l)

		got := deliver(t, h, source.Request{Policy: c.policy}, 0x80)

		if !bytes.Equal(got, c.want) || (len(h.Notices) > 0) != c.notice {
			t.Errorf("%s: got %v with the notices %q", name, got, h.Notices.Lines())
		}
	}
}

func TestOnlyOneBandOfIntegersIsMarkedAsLabels(t *testing.T) {
	floats := samples.Layout{Type: dtype.Float32, Bits: 32, Bands: 1, Colours: 1}
	for name, l := range map[string]samples.Layout{"labels": samples.Plain(1, 8), "RGB": samples.Plain(3, 8), "floats": floats} {
		h := rowHeader(1, l)
		h.Meta, _ = h.Meta.WithLabelMark(metadata.Capacity{Geo: 1 << 10})

		deliver(t, h, source.Request{Policy: keeping}, 0, 0, 0, 0)

		if (h.Kind == metadata.Labels) != (name == "labels") {
			t.Errorf("%s: got the kind %v", name, h.Kind)
		}
	}
}

func TestThreeChannelsAreMeasurementsOnRequest(t *testing.T) {
	for rule, want := range map[bool]metadata.Kind{false: metadata.Channels, true: metadata.Measurements} {
		h := rowHeader(1, samples.Plain(3, 8))

		deliver(t, h, source.Request{Axes: "yxc", Policy: samples.Policy{AreMeasurements: rule}}, 1, 2, 3)

		if h.Kind != want {
			t.Errorf("rule %v: got the kind %v, want %v", rule, h.Kind, want)
		}
	}
}

// A plane whose file has changed is recognised by its shape.
func TestShapeHasSizeBandsTypeAndPartners(t *testing.T) {
	shapes := map[string]bool{}
	for i, change := range []func(*source.Info){
		func(*source.Info) {},
		func(in *source.Info) { in.Width++ },
		func(in *source.Info) { in.Height++ },
		func(in *source.Info) { in.Channels++ },
		func(in *source.Info) { in.Depth++ },
		func(in *source.Info) { in.Type = dtype.Int8 },
		func(in *source.Info) { in.With[0].Bands++ },
		func(in *source.Info) { in.With[0].Type = dtype.Int8 },
		func(in *source.Info) { in.With[0].Nodata = "0" },
	} {
		in := source.Info{With: kernels.Partners{{Name: "p"}}}
		change(&in)

		if shapes[in.Shape()] {
			t.Errorf("change %d does not show in %q", i, in.Shape())
		}
		shapes[in.Shape()] = true
	}
}
