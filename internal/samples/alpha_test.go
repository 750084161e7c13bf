package samples

import (
	"bytes"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

func TestTransparentPixelsBecomeMissing(t *testing.T) {
	row := []byte{9, 0, 255, 255, 50, 128} // grey and alpha
	masked, tagged, associated := Bytes(2, true), Bytes(2, true), Bytes(2, true)
	masked.Masked, tagged.Nodata, associated.Associated = true, "7", true
	keeps := Options{Policy: Policy{Alpha: KeepAlpha}}
	seesHidden := Options{Policy: Policy{Alpha: KeepAlpha, Mask: MaskAsValue, Holds: Capacity{AnyBands: true}}}
	both := seesHidden
	both.Alpha = Keep

	for name, c := range map[string]struct {
		layout  Layout
		options Options
		want    []byte
		nodata  dtype.Nodata
	}{
		"alpha suffices":       {Bytes(2, true), keeps, row, ""},
		"alpha is dropped":     {Bytes(2, true), Options{}, []byte{255, 254, 50}, "255"},
		"a value beside alpha": {Bytes(2, true), both, []byte{255, 0, 254, 255, 50, 128}, "255"},
		"a value for alpha":    {Bytes(2, true), seesHidden, []byte{255, 254, 50}, "255"},
		"the file's value":     {tagged, Options{}, []byte{7, 255, 50}, "7"},
		"a mask, too":          {masked, Options{}, []byte{255, 254, 255}, "255"},
		"associated alpha":     {associated, both, []byte{255, 0, 254, 255, 100, 128}, "255"},
		"no alpha":             {Bytes(1, false), seesHidden, row[:3], ""},
	} {
		c.options.Nodata = Transparent
		s, err := New(c.layout, c.options)
		if err != nil {
			t.Fatal(name, err)
		}
		got := make([]byte, 3*s.PixelBytes())
		s.Row(got, [][]byte{row}, 0, []byte{1, 1, 0})
		if !bytes.Equal(got, c.want) {
			t.Errorf("%s: samples %v, want %v", name, got, c.want)
		}
		if s.Nodata != c.nodata {
			t.Errorf("%s: nodata %q, want %q", name, s.Nodata, c.nodata)
		}
	}
}

func TestGapsTakeNoClassOfAPalette(t *testing.T) {
	l := Bytes(1, false)
	l.Palette = make(metadata.Palette, 256)
	l.Palette[255] = metadata.Opaque([3]byte{0, 0, 200})
	s, err := New(l, Options{Policy: Policy{Depth: KeepDepth, Palette: KeepIndexes, AddsMissing: true}})
	if err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 2)
	s.Row(got, [][]byte{{255, 253}}, 0, nil)
	if s.Nodata != "253" || !bytes.Equal(got, []byte{255, 254}) {
		t.Errorf("nodata %q, samples %v", s.Nodata, got)
	}
	if !slices.Contains(s.Corrections, "spare index of a palette") {
		t.Errorf("corrections %q", s.Corrections)
	}
}

func TestPaletteStaysIfOnlyNodataIsClear(t *testing.T) {
	for clear, stays := range []bool{true, false} {
		l := Bytes(1, false)
		l.Palette = slices.Repeat(metadata.Palette{metadata.Opaque([3]byte{0, 0, 200})}, 256)
		l.Palette[clear].A, l.ClearPalette = 0, true
		l.Nodata = "0"
		s, err := New(l, Options{Policy: Policy{Depth: KeepDepth, Palette: KeepIndexes, Alpha: KeepAlpha, Missing: HeedAll}})
		if err != nil {
			t.Fatal(err)
		}
		if s.Indexes != stays || s.Alpha == stays {
			t.Errorf("index %d is clear: indexes %v, alpha %v", clear, s.Indexes, s.Alpha)
		}
	}
}
