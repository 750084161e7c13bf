package raster

import (
	"bytes"
	"math/bits"
	"reflect"
	"sync"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/testutil/testfacts"
)

// eachNotice returns a line for each notice.
func eachNotice(in Info) (lines []string) {
	for _, n := range in.Notices {
		lines = append(lines, n.String())
	}
	return lines
}

// infoOf returns an Info. Its notices are only the facts that the real notices must state.
func infoOf(width, height, channels, depth int, format, codec string, notices []string) Info {
	return Info{
		Image: metadata.Image{Width: width, Height: height, Channels: channels},
		Depth: depth, Format: format, Codec: codec, Notices: notice.Plain(notices...),
	}
}

func TestInfo(t *testing.T) {
	const alpha, sixteen = "alpha black", "16 8 65535 255 option scale=auto"
	tests := map[string]struct {
		info   Info
		direct bool
	}{
		"gray1.png":             {infoOf(23, 17, 1, 1, "png", "halorun/png", nil), false},
		"gray-alpha16.png":      {infoOf(23, 17, 1, 16, "png", "halorun/png", []string{sixteen, alpha}), false},
		"palette4-greys.png":    {infoOf(23, 17, 3, 4, "png", "halorun/png", []string{"palette"}), false},
		"rgb8-transparent.png":  {infoOf(23, 17, 3, 8, "png", "halorun/png", []string{alpha}), false},
		"orientation6.png":      {infoOf(17, 23, 3, 8, "png", "halorun/png", []string{"6"}), false},
		"p4.pbm":                {infoOf(23, 17, 1, 1, "pnm", "halorun/pnm", nil), true},
		"p2.pgm":                {infoOf(23, 17, 1, 8, "pnm", "halorun/pnm", nil), false},
		"p5.pgm":                {infoOf(23, 17, 1, 8, "pnm", "halorun/pnm", nil), true},
		"p5-100.pgm":            {infoOf(23, 17, 1, 8, "pnm", "halorun/pnm", nil), true},
		"p6.ppm":                {infoOf(23, 17, 3, 8, "pnm", "halorun/pnm", nil), true},
		"p6-65535.ppm":          {infoOf(23, 17, 3, 16, "pnm", "halorun/pnm", []string{sixteen}), true},
		"rgb-strips.tif":        {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", nil), true},
		"rgb-one-strip-be.tif":  {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", nil), true},
		"gray-strips.tif":       {infoOf(23, 17, 1, 8, "tiff", "halorun/tiff", nil), true},
		"gray-inverted.tif":     {infoOf(23, 17, 1, 8, "tiff", "halorun/tiff", nil), true},
		"rgb-tiles.tif":         {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", nil), true},
		"rgba.tif":              {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", []string{alpha}), true},
		"rgba-associated.tif":   {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", []string{alpha}), true},
		"palette.tif":           {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", []string{"palette"}), true},
		"orientation1.tif":      {infoOf(23, 17, 3, 8, "tiff", "halorun/tiff", nil), true},
		"orientation8.tif":      {infoOf(17, 23, 3, 8, "tiff", "halorun/tiff", []string{"8"}), false},
		"gray16.tif":            {infoOf(23, 17, 1, 16, "tiff", "halorun/tiff", []string{sixteen}), true},
		"gray.jpg":              {infoOf(47, 35, 1, 8, "jpeg", "halorun/jpeg", nil), false},
		"cmyk.jpg":              {infoOf(47, 35, 3, 8, "jpeg", "halorun/jpeg", []string{"CMYK"}), false},
		"orientation5.jpg":      {infoOf(35, 47, 3, 8, "jpeg", "halorun/jpeg", []string{"5"}), false},
		"gray-orientation8.jpg": {infoOf(35, 47, 1, 8, "jpeg", "halorun/jpeg", []string{"8"}), false},
	}
	for name, want := range tests {
		r := openFile(t, fixture{Image: name}.path())
		got := r.Info()
		got.Meta, got.Place, got.Turned = metadata.Metadata{}, metadata.Affine{}, 0
		got.Bands, got.FileBands = nil, nil
		if name == "p5-100.pgm" {
			want.info.White = 100
		}
		if (got.Fineness != nil) != (got.Format == "jpeg") {
			t.Errorf("%s: fineness %v", name, got.Fineness)
		}
		got.Fineness, got.Coding = nil, want.info.Coding
		if !testfacts.StateEach(eachNotice(got), eachNotice(want.info)...) {
			t.Errorf("%s: %q, not about %q", name, got.Notices, want.info.Notices)
		}
		got.Notices, want.info.Recoloured = want.info.Notices, got.Depth > 8
		if !reflect.DeepEqual(got, want.info) || r.Direct() != want.direct {
			t.Errorf("%s: %+v, direct %t", name, got, r.Direct())
		}
	}
}

// Several goroutines may read any rows at the same time.
func TestConcurrentReads(t *testing.T) {
	for _, name := range []string{"p6.ppm", "p6-65535.ppm", "p4.pbm", "p3.ppm", "rgb-strips.tif", "rgb8.png", "rgb-lzw-tiles.tif"} {
		path := fixture{Image: name}.path()
		want := readAll(t, openFile(t, path))
		r := openFile(t, path)
		var wg sync.WaitGroup
		for y := range want.height {
			wg.Go(func() {
				got := newPixels(want.width, 1, want.channels)
				if err := r.ReadRows(y, got.rows(0, 1)); err != nil || !bytes.Equal(got.data, want.row(y)) {
					t.Errorf("%s, row %d: %v", name, y, err)
				}
			})
		}
		wg.Wait()
	}
}

// FillOrder 2 reverses the bits of each byte, with and without compression.
func TestReversedBits(t *testing.T) {
	reversed := func(b []byte) []byte {
		b = bytes.Clone(b)
		for i, v := range b {
			b[i] = bits.Reverse8(v)
		}
		return b
	}
	plain := tiffOf(tag{tagFillOrder, 2})
	packed := append(tiffOf(tag{tagFillOrder, 2}, tag{tagCompression, 32773}, tag{tagStripByteCounts, 17})[:512], 15)
	for name, b := range map[string][]byte{
		"none":     append(plain[:512:512], reversed(plain[512:])...),
		"PackBits": append(packed[:512:512], reversed(append([]byte{15}, plain[512:]...))...),
	} {
		if p, err := readBytes(t, b, roomy); err != nil || !bytes.Equal(p.data, plain[512:]) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
