package formats

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/samples"
)

// greys is a palette of black and the sample 'a'.
const greys = "\x00\x00\x00\x00aaa\x00"

// words returns numbers of 32 bits, little-endian.
func words(numbers ...uint32) string {
	b, _ := binary.Append(nil, binary.LittleEndian, numbers)
	return string(b)
}

// bmpOf returns a BMP of one row. more follows the first 40 bytes of its header.
func bmpOf(headerBytes, width, bits, compression uint32, more, pixels string) []byte {
	more += strings.Repeat("\x00", max(0, int(headerBytes)-40-len(more)))
	header := words(0, 0, uint32(54+len(more)), headerBytes, width, 1, 1|bits<<16, compression, 0, 0, 0, 2, 0)
	return []byte("BM" + header + more + pixels)
}

// bmpInSpace returns a pixel with a header of version 4 or 5. fields follow the name of the space.
func bmpInSpace(headerBytes uint32, space, fields string) []byte {
	return bmpOf(headerBytes, 1, 24, 0, words(0, 0, 0, 0)+space+fields, "cba\x00")
}

func bmpWithProfile(size uint32, profile string) []byte {
	return append(bmpInSpace(124, "DEBM", strings.Repeat("\x00", 52)+words(128, size)), profile...)
}

func TestRefusedBMPs(t *testing.T) {
	plain := bmpOf(40, 1, 24, 0, "", "cba\x00")
	for name, c := range map[string]struct {
		content []byte
		facts   string
	}{
		"a header of 14 bytes": {patched(plain, 14, "\x0e"), "14"},
		"a JPEG inside":        {bmpOf(40, 1, 24, 4, "", "cba\x00"), "JPEG"},
		"a PNG inside":         {bmpOf(40, 1, 24, 5, "", "cba\x00"), "PNG"},
		"runs of 24 bits":      {bmpOf(40, 1, 24, 1, "", "cba\x00"), "1 24"},
		"runs of 4 bits as 8":  {bmpOf(40, 1, 4, 1, greys, "\x01\x11\x00\x01"), "1 4"},
		"runs of 8 bits as 4":  {bmpOf(40, 1, 8, 2, greys, "\x01\x11\x00\x01"), "2 8"},
		"masks of 24 bits":     {bmpOf(40, 1, 24, 3, words(1, 2, 4), "cba\x00"), "3 24"},
		"no columns":           {bmpOf(40, 0, 24, 0, "", "cba\x00"), "0×1"},
		"no rows":              {patched(plain, 22, "\x00"), "1×0"},
		"a lost row":           {patched(plain, 22, "\x02"), "1×2"},
		"half a jump":          {bmpOf(40, 2, 8, 1, greys, "\x01\x01\x00\x02\x01"), ""},
		"runs without an end":  {bmpOf(40, 2, 8, 1, greys, "\x01\x01"), ""},
	} {
		if _, got, err := oneFile(c.content).read(t, "in", raster.Options{}); !states(err, c.facts) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestMasksOfBMP(t *testing.T) {
	for name, c := range map[string]struct {
		content      []byte
		want, notice string
	}{
		"alpha":        {bmpOf(40, 1, 32, 6, words(0xff, 0xff00, 0xff0000, 0xff000000), "abcd"), "abcd", ""},
		"unused masks": {bmpOf(108, 1, 24, 0, words(1, 2, 4, 8), "cba\x00"), "abc", ""},
		"stretched":    {bmpOf(40, 1, 16, 3, words(0x1f, 0x3e0, 0), "\xff\xff\x00\x00"), "\xff\xff\x00", ""},
		"10 bits":      {bmpOf(40, 1, 32, 3, words(0x3ff, 0xffc00, 0x3ff00000), words(0x3ff|4<<10)), "\xff\x01\x00", "10 8"},
	} {
		o := asking(raster.Request{Alpha: raster.AlphaKeep})
		in, got, err := oneFile(c.content).read(t, "in", o)
		if string(got) != c.want || mentions(in.Notices, c.notice) != (c.notice != "") {
			t.Errorf("%s: %q, %q, %v", name, got, in.Notices, err)
		}
		if slices.Contains(in.Corrections, "white of BMP") != (name == "stretched") {
			t.Errorf("%s: the corrections are %q", name, in.Corrections)
		}
	}
}

func TestColoursOfBMP(t *testing.T) {
	const gamma = 2 << 16
	calibrated := func(redX, gamma uint32) []byte {
		return bmpInSpace(108, "\x00\x00\x00\x00", words(redX, 0, 0, 1, 2, 1, 0, 0, 1, gamma, gamma, gamma))
	}
	holds := asking(raster.Request{Policy: samples.Policy{Holds: samples.Capacity{Profile: 1 << 10}}})
	converts, strips := asking(raster.Request{SRGB: true}), holds
	strips.Strip = true
	for name, c := range map[string]struct {
		content                        []byte
		o                              raster.Options
		profile                        string
		calibrated, dropped, corrected bool
	}{
		"a profile":             {content: bmpWithProfile(4, "icc."), profile: "icc."},
		"that the result holds": {content: bmpWithProfile(4, "icc."), o: holds, profile: "icc.", corrected: true},
		"that is applied":       {content: bmpWithProfile(4, "icc."), o: converts, profile: "icc.", corrected: true},
		"that is stripped":      {content: bmpWithProfile(4, "icc."), o: strips, profile: "icc."},
		"an empty one":          {content: bmpWithProfile(0, ""), o: holds, dropped: true},
		"an incomplete one":     {content: bmpWithProfile(5, "icc."), o: holds, dropped: true},
		"one in another file":   {content: bmpInSpace(124, "KNIL", ""), o: holds, dropped: true},
		"sRGB":                  {content: bmpInSpace(124, "BGRs", words(1, 0, 0, 1, 2, 1, 0, 0, 1, gamma, gamma, gamma)), o: converts},
		"none in version 4":     {content: bmpInSpace(108, "DEBM", ""), o: holds},
		"calibration":           {content: calibrated(1, gamma), o: converts, calibrated: true, corrected: true},
		"that is not applied":   {content: calibrated(1, gamma), o: holds},
		"without red":           {content: calibrated(0, gamma), o: converts},
		"without gamma":         {content: calibrated(1, 0), o: converts},
	} {
		f, err := raster.Identify(oneFile(c.content).root(t, "in"), c.o)
		must(t, err)
		h, err := f.Reads.Parse(f.Content, c.o)
		must(t, err)
		if string(h.Meta.ICC) != c.profile || (h.Meta.Colours != nil) != c.calibrated {
			t.Errorf("%s: the profile is %q, and the colours are %v", name, h.Meta.ICC, h.Meta.Colours)
		}
		if mentions(h.Notices, "ICC") != c.dropped || slices.Contains(h.Corrections, "profile of BMP") != c.corrected {
			t.Errorf("%s: notices %q, corrections %q", name, h.Notices, h.Corrections)
		}
	}
}

func TestResolutionOfBMP(t *testing.T) {
	o := raster.Output{Image: metadata.Image{Width: 1, Height: 1, Channels: 1}, Format: "bmp"}
	for unit, want := range map[byte]string{1: words(4000, 5000), 0: words(0, 0)} { // a BMP cannot state a mere ratio
		o.Meta.Resolution = metadata.FromPHYs(4000, 5000, unit)
		if b, err := written(t, o, []byte("a")); err != nil || string(b[38:46]) != want {
			t.Errorf("unit %d: %q, %v", unit, b[:min(len(b), 54)], err)
		}
	}
	if o.Width = math.MaxInt32/3 + 1; o.Check() == nil {
		t.Errorf("a row of %d pixels is accepted", o.Width)
	}
}
