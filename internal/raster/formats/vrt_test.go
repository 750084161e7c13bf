package formats

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/mosaic"
	"halorun/internal/storage"
)

// vrtOf returns a mosaic of 2×2 pixels. band has the attribute dataType, and perhaps elements.
func vrtOf(band string, sources ...string) []byte {
	return fmt.Appendf(nil, `<VRTDataset rasterXSize="2" rasterYSize="2"><VRTRasterBand band="1" %s%s</VRTRasterBand></VRTDataset>`,
		band, strings.Join(sources, ""))
}

const ofBytes = `dataType="Byte">`

// sourceOf returns a source whose square with a side covers 2×2 pixels from a column on.
func sourceOf(name, resampling string, side, column int) string {
	if resampling != "" {
		resampling = fmt.Sprintf(" resampling=%q", resampling)
	}
	return fmt.Sprintf(`<SimpleSource%s><SourceFilename relativeToVRT="1">%s</SourceFilename>`+
		`<SrcRect xOff="0" yOff="0" xSize="%d" ySize="%[3]d"/><DstRect xOff="%d" yOff="0" xSize="2" ySize="2"/></SimpleSource>`,
		resampling, name, side, column)
}

func TestSurprisesOfVRT(t *testing.T) {
	const palette = ofBytes + `<ColorInterp>Palette</ColorInterp><ColorTable><Entry c1="1" c2="2" c3="3" c4="255"/></ColorTable>`
	averaged := strings.ReplaceAll(sourceOf("a.png", "", 4, 0), "SimpleSource", "AveragedSource")
	for _, c := range []struct{ band, source, notice string }{
		{ofBytes, sourceOf("a.tif", "", 4, 0), "a.tif gdaladdo"},
		{ofBytes, sourceOf("a.tif", "", 3, 0), ""},
		{ofBytes, sourceOf("a.png", "", 4, 0), ""},
		{ofBytes, sourceOf("a.tif", "bilinear", 4, 0), ""},
		{`dataType="UInt16">`, sourceOf("a.tif", "", 4, 0), ""},
		{palette, sourceOf("a.tif", "", 4, 0), ""},
		{ofBytes, sourceOf("a.vrt", "", 3, 0), "a.vrt"},
		{ofBytes, sourceOf("a.vrt", "", 2, 0), ""},
		{ofBytes, sourceOf("a.vrt", "", 3, 9), ""},
		{ofBytes + "<NoDataValue>0</NoDataValue>", averaged, "a.png ComplexSource"},
		{ofBytes, averaged, ""},
	} {
		f, err := raster.Identify(oneFile(vrtOf(c.band, c.source)).root(t, "in"), raster.Options{})
		must(t, err)
		h, err := parseVRT(f.Content, raster.Options{})
		must(t, err)
		if mentions(h.Notices, c.notice) != (c.notice != "") {
			t.Errorf("%+v: %q", c, h.Notices)
		}
	}
}

func TestScopeOfVRT(t *testing.T) {
	const onWeb, inBucket = "https://web.invalid/", "s3://bucket/"
	of := func(name string) []byte { return vrtOf(ofBytes, sourceOf(name, "", 2, 0)) }
	var spellings []string
	for i := range mostSpellings + 1 {
		spellings = append(spellings, sourceOf(strings.Repeat("./", i)+"inner.vrt", "", 2, 0))
	}
	m := &memoryFiles{refusals: map[string]error{"/locked.vrt": errBroken, inBucket + "locked.vrt": errBroken}, contents: contents{
		"/inner.vrt": of("a.tif"), "/loop.vrt": of("loop.vrt"), "/broken.vrt": []byte("<VRTDataset>"),
		"/image.vrt": []byte("P5 1 1 255\na"), "/text.vrt": []byte("text"), "/mosaic.tif": of("a.tif"),
		onWeb + "inner.vrt": of("a.tif"), onWeb + "local.vrt": of("/private.tif"),
	}}
	for _, c := range []struct {
		content         []byte
		names, confined string
		err             error
	}{
		{content: vrtOf(ofBytes, sourceOf("a.tif", "bilinear", 4, 0)), names: "a.tif a.tif.ovr a.tif.msk"},
		{content: vrtOf(ofBytes, sourceOf(onWeb+"a.tif?sig=SECRET", "bilinear", 4, 0)), names: onWeb + "a.tif"},
		{content: of("inner.vrt"), names: "inner.vrt a.tif"},
		{content: of("image.vrt"), names: "image.vrt"},
		{content: of("mosaic.tif"), names: "mosaic.tif"}, // only the name lets a source refer to others
		{content: of("text.vrt"), names: "text.vrt"},
		{content: of("locked.vrt"), names: "locked.vrt"},
		{content: of(inBucket + "missing.vrt"), names: inBucket + "missing.vrt"},
		{content: of(onWeb + "inner.vrt?sig=SECRET"), names: onWeb + "inner.vrt " + onWeb + "a.tif", confined: onWeb + "a.tif"},
		{content: of(inBucket + "locked.vrt"), err: errBroken},
		{content: of(onWeb + "local.vrt"), err: storage.ErrForeign},
		{content: of("loop.vrt"), err: mosaic.ErrNesting},
		{content: vrtOf(ofBytes, spellings...), err: mosaic.ErrMultiplies},
	} {
		m.contents["/m.vrt"] = c.content
		scope, err := raster.ScopeOf(m.root(t, "/m.vrt"))
		if !errors.Is(err, c.err) {
			t.Errorf("%.300s: %v, want %v", c.content, err, c.err)
		}
		if err != nil {
			continue
		}
		if !slices.Equal(scope.Names, strings.Fields(c.names)) {
			t.Errorf("the names are %q, want %s", scope.Names, c.names)
		}
		if bytes.Contains(c.content, []byte("SECRET")) && !strings.HasSuffix(append(scope.Given, "")[0], "SECRET") {
			t.Errorf("the store cannot learn the query from %q", scope.Given)
		}
		for _, name := range scope.Names {
			if scope.Confined[name] != (name == c.confined) {
				t.Errorf("%s is confined: %v", name, scope.Confined[name])
			}
		}
	}

	m.contents["/m.vrt"] = of("broken.vrt")
	if _, err := raster.ScopeOf(m.root(t, "/m.vrt")); !states(err, "broken.vrt") {
		t.Errorf("with a damaged VRT inside: %v", err)
	}
}
