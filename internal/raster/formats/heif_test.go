package formats

import (
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
)

func heifFixture(t *testing.T, name string) *memoryFiles {
	return oneFile(fixture(t, "cmd/halorun-codec/testdata/"+name))
}

func TestHeadersOfHEIF(t *testing.T) {
	const animated, deep = "alpha of animated AVIF", "depth of HEIF"
	keeps := raster.Request{Alpha: raster.AlphaKeep}
	for i, c := range []struct {
		name string
		raster.Request
		compression, notice, corrections string
	}{
		{"plain.heic", keeps, "HEVC", "", ""},
		{"plain.heic", raster.Request{Depth: raster.Depth16}, "HEVC", "", ""},
		{"alpha.avif", keeps, "AV1", "", ""},
		{"alpha.avif", raster.Request{}, "AV1", "alpha", ""},
		{"multiplied.avif", keeps, "AV1", "", animated + ", premultiplied AVIF"},
		{"multiplied.avif", raster.Request{}, "AV1", "alpha", animated},
		{"film.avif", keeps, "AV1", "", animated},
		{"deep.avif", raster.Request{}, "AV1", "", ""},
		{"deep.avif", raster.Request{Depth: raster.Depth8}, "AV1", "", ""},
		{"deep.avif", raster.Request{Depth: raster.Depth16}, "AV1", "", deep},
		{"deep.avif", raster.Request{Scale: &source.Scale{Max: 9}}, "AV1", "", deep},
		{"deep.avif", raster.Request{Policy: samples.Policy{Depth: samples.KeepDepth}}, "AV1", "", deep},
	} {
		c.MaxPixels = 1 << 30
		f, err := raster.Identify(heifFixture(t, c.name).root(t, "in"), raster.Options{})
		must(t, err)
		s, err := f.Open(asking(c.Request))
		must(t, err)
		h := s.Describe()
		if mentions(h.Notices, "alpha") != (c.notice == "alpha") {
			t.Errorf("case %d: the notices are %q", i, h.Notices)
		}
		if (h.Stored.Bits == 16) != (c.corrections == deep) {
			t.Errorf("case %d: %d bits are decoded", i, h.Stored.Bits)
		}
		if h.Alpha != (c.Alpha != "" && c.name != "plain.heic") {
			t.Errorf("case %d: alpha is %v", i, h.Alpha)
		}
		if h.Compression != c.compression || strings.Join(h.Corrections, ", ") != c.corrections {
			t.Errorf("case %d: %s with the corrections %q", i, h.Compression, h.Corrections)
		}
		s.Close()
	}
}
