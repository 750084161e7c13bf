package metadata

import (
	"encoding/binary"
	"reflect"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// profile returns an ICC profile of the given colour space (four letters) and size.
func profile(space string, size int) []byte {
	b := make([]byte, size)
	copy(b[16:], space)
	copy(b[36:], "acsp")
	return b
}

func fullMetadata() Metadata {
	return Metadata{
		ICC: profile("RGB ", 500), EXIF: sampleEXIF(binary.LittleEndian, "II*\x00", 6, ""), XMP: []byte(`<a tiff:Orientation="6">`),
		Resolution: &Resolution{300, 150, Inch}, Geo: []Tag{doublesTag(tagTransformation, []float64{2, 0, 0, 100, 0, -3, 0, 200, 0, 0, 0, 0, 0, 0, 0, 1})},
	}
}

func TestCarried(t *testing.T) {
	m := fullMetadata()
	for _, test := range []struct {
		format   string
		channels int
		change   func(*Metadata)
		lacks    string   // initials of the missing parts: ICC, EXIF, XMP, Resolution, Geo
		notices  []string // the facts in each
	}{
		{"tiff", 3, nil, "", nil},
		{"png", 3, nil, "G", []string{"GeoTIFF PNG"}},
		{"jpeg", 3, nil, "G", []string{"GeoTIFF JPEG"}},
		{"ppm", 3, nil, "IEXRG", []string{"ICC EXIF XMP GeoTIFF PPM"}},
		{"npy", 3, func(m *Metadata) { *m = Metadata{XMP: m.XMP, Resolution: &Resolution{1, 1, NoUnit}} }, "IEXRG", []string{"XMP .npy"}},
		{"raw", 1, func(m *Metadata) { *m = Metadata{Resolution: &Resolution{1, 2, NoUnit}} }, "IEXRG", []string{".raw"}},
		{"pam", 3, func(m *Metadata) { *m = Metadata{} }, "IEXRG", nil},
		{"jpeg", 3, func(m *Metadata) { m.Geo, m.EXIF = nil, make([]byte, 65528) }, "EG", []string{"EXIF 65528 JPEG 65527"}},
		{"tiff", 1, nil, "I", nil},
		{"tiff", 3, func(m *Metadata) { m.ICC = profile("GRAY", 200) }, "I", []string{"ICC GRAY RGB"}},
		{"tiff", 3, func(m *Metadata) { m.ICC = profile("CMYK", 200) }, "I", []string{"ICC CMYK RGB"}},
		{"tiff", 1, func(m *Metadata) { m.ICC = profile("GRAY", 200) }, "", nil},
	} {
		in := m
		if test.change != nil {
			test.change(&in)
		}
		got, notices := Carried(test.format, test.channels, in)
		if !testfacts.StateEach(notices.Lines(), test.notices...) {
			t.Errorf("%s: %q", test.format, notices)
		}
		if lacks := missing(got); lacks != test.lacks {
			t.Errorf("%s: without %s and not %s", test.format, lacks, test.lacks)
		}
	}
	if missing(m) != "" {
		t.Error("Carried changed its argument")
	}
}

func missing(m Metadata) (s string) {
	for i, none := range []bool{len(m.ICC) == 0, len(m.EXIF) == 0, len(m.XMP) == 0, m.Resolution == nil, len(m.Geo) == 0} {
		if none {
			s += "IEXRG"[i : i+1]
		}
	}
	return s
}

func TestLimited(t *testing.T) {
	if got, notices := fullMetadata().Limited(); !reflect.DeepEqual(got, fullMetadata()) || notices != nil {
		t.Errorf("%q, without %s", notices, missing(got))
	}
	huge := Metadata{ICC: profile("RGB ", MaxICC+1), EXIF: make([]byte, MaxEXIF+1), XMP: make([]byte, MaxXMP+1), Resolution: &Resolution{-1, 1, Inch},
		Geo: []Tag{{33550, 1, MaxGeo, make([]byte, MaxGeo)}, {33922, 1, 1, []byte{1}}}}
	got, notices := huge.Limited()
	if missing(got) != "IEXRG" || !testfacts.StateEach(notices.Lines(), "ICC", "EXIF 1048577 1048576", "XMP", "", "GeoTIFF") {
		t.Errorf("%q, without %s", notices, missing(got))
	}
	for _, geo := range [][]Tag{{{1, 12, 2, make([]byte, 15)}}, {{1, 99, 0, nil}}, {{1, 12, 1 << 61, nil}}, {{2, 1, 1, []byte{1}}, {1, 1, 1, []byte{1}}}} {
		if got, notices := (Metadata{Geo: geo}).Limited(); got.Geo != nil || !testfacts.StateEach(notices.Lines(), "GeoTIFF") {
			t.Errorf("%v: %q", geo, notices)
		}
	}
	if got, notices := (Metadata{ICC: []byte("no profile")}).Limited(); got.ICC != nil || len(notices) != 1 {
		t.Errorf("%q", notices)
	}
}
