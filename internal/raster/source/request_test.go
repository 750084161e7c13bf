package source_test

import (
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

func TestScaleHasTheTextOfItsOption(t *testing.T) {
	for want, scale := range map[string]source.Scale{
		"auto":     {Min: 1, Max: 2, Auto: true},
		"window":   {Max: 255, Window: true},
		"-0.5,300": {Min: -0.5, Max: 300},
	} {
		if got := scale.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestProjectionNeverOnlyPicksPixels(t *testing.T) {
	for _, c := range []struct {
		nodata    string
		use, want samples.Use
	}{
		{"", samples.Picks, samples.Computes},
		{"", samples.ToFloats, samples.Computes},
		{samples.Transparent, samples.Picks, samples.Computes},
		{samples.Transparent, samples.ToFloats, samples.ToFloats},
	} {
		o := source.Request{Project: "max", Nodata: c.nodata, Policy: samples.Policy{Use: c.use}}

		if got := o.ForStep().Policy.Use; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestOnlyProjectionsThatPickKeepIndexes(t *testing.T) {
	for project, want := range map[string]samples.PaletteRule{"t:max": samples.KeepIndexes, "mean": samples.Colours} {
		o := source.Request{Project: project, Policy: keeping}

		if got := o.ForStep().Policy.Palette; got != want {
			t.Errorf("%s: got the rule %d, want %d", project, got, want)
		}
	}
}

func TestDecoderSkipsAlphaOnlyIfNothingUsesIt(t *testing.T) {
	for name, c := range map[string]struct {
		request source.Request
		want    bool
	}{
		"dropped by default": {source.Request{}, false},
		"dropped on request": {source.Request{Policy: keeping, Alpha: samples.Drop}, false},
		"kept":               {source.Request{Alpha: samples.Keep}, true},
		"chosen as a band":   {source.Request{Bands: []int{4}}, true},
		"marks missing":      {source.Request{Nodata: samples.Transparent}, true},
	} {
		if got := c.request.NeedsAlpha(); got != c.want {
			t.Errorf("%s: NeedsAlpha is %v", name, got)
		}
	}
}
