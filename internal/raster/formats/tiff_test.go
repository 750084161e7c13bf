package formats

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/samples"
)

// With option bands, a camera's raw data is read as it is.
func TestRawDataInTIFF(t *testing.T) {
	const colourFilters = 32803
	plain := pagesOf("", []byte("ab"))
	for name, content := range map[string][]byte{
		"a.nef": plain, "a.tif": bytes.Replace(plain, pageEntry(262, 3, 1, 1), pageEntry(262, 3, 1, colourFilters), 1),
	} {
		m := &memoryFiles{contents: contents{name: content}}
		if _, _, err := m.read(t, name, raster.Options{}); !errors.As(err, new(*raster.CameraRawError)) {
			t.Errorf("%s: %v", name, err)
		}
		if _, got, err := m.read(t, name, asking(raster.Request{Bands: []int{1}})); string(got) != "ab" {
			t.Errorf("%s with a band: %q, %v", name, got, err)
		}
	}
}

// fourBands returns a TIFF of one pixel, abcd, whose tags say RGBA.
func fourBands(description string) *memoryFiles {
	b := pagesOf(description, []byte("abcd"))
	directory := int(binary.LittleEndian.Uint32(b[4:]))
	b[directory] += 2
	b = bytes.Replace(b, pageEntry(256, 4, 1, 4), pageEntry(256, 4, 1, 1), 1)
	b = bytes.Replace(b, pageEntry(262, 3, 1, 1), pageEntry(262, 3, 1, 2), 1)
	counts := pageEntry(279, 4, 1, 4)
	return oneFile(bytes.Replace(b, counts, slices.Concat(pageEntry(277, 3, 1, 4), counts, pageEntry(338, 3, 1, 2)), 1))
}

// tifffile stores any four channels as RGBA.
func TestFourChannelsOfTifffile(t *testing.T) {
	m := fourBands(`{"shape": [1, 1, 4]}`)
	moves := samples.Policy{Use: samples.Picks, Alpha: samples.KeepAlpha}
	labels, stored, drops, computes := moves, moves, moves, moves
	labels.Meaning, stored.Depth, drops.Alpha, computes.Use = samples.Classes, samples.StoredValue, samples.DropAlpha, samples.Computes
	for i, c := range []struct {
		raster.Request
		warns bool
	}{
		{raster.Request{Policy: moves}, false},
		{raster.Request{Policy: labels}, true},
		{raster.Request{Policy: stored}, true},
		{raster.Request{Policy: drops}, true},
		{raster.Request{Policy: computes}, true},
		{raster.Request{Alpha: raster.AlphaKeep}, false},
		{raster.Request{Bands: []int{4}}, false},
	} {
		if in, _, err := m.read(t, "in", asking(c.Request)); err != nil || mentions(in.Notices, "tifffile") != c.warns {
			t.Errorf("case %d: %q, %v", i, in.Notices, err)
		}
	}
	if in, _, err := fourBands("").read(t, "in", raster.Options{}); err != nil || mentions(in.Notices, "tifffile") {
		t.Errorf("without a shape: %q, %v", in.Notices, err)
	}

	m, o := fourBands(`{"shape": [4, 1, 1]}`), planes(raster.AllPlanes)
	o.Alpha = raster.AlphaKeep
	if in, _, err := fourBands("").read(t, "in", o); !in.Alpha || in.Corrections != nil {
		t.Errorf("RGBA as a stack: alpha is %v, with the corrections %q, %v", in.Alpha, in.Corrections, err)
	}
	o.Axes = "zyx"
	for _, o.Bands = range [][]int{nil, {1}} {
		if in, got, err := m.read(t, "in", o); string(got) != "abcd" || in.Channels != 1 {
			t.Errorf("as planes with the bands %v: %q, %v", o.Bands, got, err)
		}
	}
	o.Bands = []int{2}
	if _, got, err := m.read(t, "in", o); !states(err, "bands axes=zyx") {
		t.Errorf("band 2 of such planes: %q, %v", got, err)
	}
}

// A TIFF that lacks planes is read only where they do not matter.
func TestTIFFsThatLackPlanes(t *testing.T) {
	rows := numberedRows(4)
	cut := pagesOf("", rows...)
	cut = cut[:len(cut)-2-6*12-4] // the last directory
	short := pagesOf("ImageJ=1\nimages=6\nslices=6\n", rows...)
	series, whole := planes(raster.AllPlanes), planes(raster.AllPlanes)
	series.Series, whole.Whole = 1, true
	for i, c := range []struct {
		content []byte
		o       raster.Options
		planes  int // 0 if it is refused
	}{
		{cut, planes(raster.AllPlanes), 3},
		{cut, planes(raster.MainPlanes), 0},
		{cut, whole, 0},
		{cut, series, 0},
		{cut, asking(raster.Request{Project: "t:max"}), 0},
		{cut, asking(raster.Request{Project: "max", Axes: "zyx"}), 0},
		{short, planes(raster.AllPlanes), 0},
		{short, asking(raster.Request{Project: "max"}), 0},
	} {
		f, err := raster.Identify(oneFile(c.content).root(t, "in"), c.o)
		must(t, err)
		s, err := tiffPlanes(f, c.o)
		if (err != nil) != (c.planes == 0) || err == nil && s.Arranged().Count != c.planes {
			t.Errorf("case %d: %v", i, err)
		}
	}

	stopped := pagesOf("ImageJ=1\nimages=9\nslices=3\nframes=3\n", rows...)
	for _, o := range []raster.Options{series, asking(raster.Request{Project: "t:max"})} {
		f, err := raster.Identify(oneFile(stopped).root(t, "in"), o)
		must(t, err)
		if s, err := tiffPlanes(f, o); err != nil || s.Arranged().Count != 3 {
			t.Errorf("a time lapse that was stopped, with %+v: %v", o.StackOptions, err)
		}
	}
}

func TestSeriesOfTIFFAreDescribed(t *testing.T) {
	axes := []raster.Dimension{{Name: "z", Size: 3}, {Name: "c", Size: 2}}
	d, err := raster.Describe(oneFile(pagesOf(positionsXML(2, 3), numberedRows(12)...)).root(t, "in"), "in")
	if err != nil || d.Image.Series != 2 || d.Image.Channels != 2 || !slices.Equal(d.Axes, axes) {
		t.Errorf("%+v, %v", d, err)
	}
	d, err = raster.Describe(oneFile(pagesOf("ImageJ=1\nimages=6\nslices=6\n", numberedRows(4)...)).root(t, "in"), "in")
	if err != nil || d.Pages != 4 || d.Axes != nil {
		t.Errorf("with planes missing: %+v, %v", d, err)
	}
}

func TestDamagedIndexOfTIFF(t *testing.T) {
	f, err := raster.Identify(oneFile(pagesOf("", numberedRows(2)...)).root(t, "in"), raster.Options{})
	must(t, err)
	o := planes(raster.AllPlanes)
	o.Known = &raster.StackInfo{Arrangement: new(raster.Arrangement)}
	walked, err := tiffPlanes(f, o)
	must(t, err)
	index := walked.Arranged().Index
	o.Known.Index = index[:len(index)/2]
	if _, err := tiffPlanes(f, o); err == nil {
		t.Error("half an index is accepted")
	}
}

func TestLabelsOfTIFFAreDescribed(t *testing.T) {
	for _, kind := range []metadata.Kind{metadata.Labels, metadata.Measurements} {
		o := outputOf("tiff", nil)
		if kind == metadata.Labels {
			o.Meta, _ = o.Meta.WithLabelMark(tiffCapacity)
		}
		b, err := written(t, o, []byte("ab"))
		must(t, err)
		if d, err := raster.Describe(oneFile(b).root(t, "in"), "in"); err != nil || d.Image.HasLabels() != (kind == metadata.Labels) {
			t.Errorf("%v: %+v, %v", kind, d, err)
		}
	}
}
