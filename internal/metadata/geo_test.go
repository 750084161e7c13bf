package metadata

import (
	"encoding/binary"
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/metadata/exif"
	"halorun/internal/testutil/testfacts"
)

// geoKeys returns a directory of keys with the raster type.
func geoKeys(rasterType uint16) Tag {
	t := Tag{Number: tagGeoKeys, Type: exif.TypeShort, Count: 12}
	for _, v := range []uint16{1, 1, 0, 2, 1024, 0, 1, 1, 1025, 0, 1, rasterType} {
		t.Data = binary.LittleEndian.AppendUint16(t.Data, v)
	}
	return t
}

// located returns where GeoTIFF tags place a point, which is counted as Placement does.
func located(tags []Tag, x, y float64) (float64, float64) {
	all := make(map[uint16]Tag)
	for _, t := range tags {
		all[t.Number] = t
	}
	if geoKey(all[tagGeoKeys], keyRaster) == rasterIsPoint {
		x, y = x-0.5, y-0.5
	}
	scale, tie, m := doubles(all[tagPixelScale]), doubles(all[tagTiepoints]), doubles(all[tagTransformation])
	if len(scale) > 0 {
		return tie[3] + (x-tie[0])*scale[0], tie[4] - (y-tie[1])*scale[1]
	}
	return m[0]*x + m[1]*y + m[3], m[4]*x + m[5]*y + m[7]
}

func drawGeo(t *rapid.T) []Tag {
	number, scale := rapid.Float64Range(-1e6, 1e6), rapid.Float64Range(0.01, 100)
	keys := geoKeys(uint16(rapid.IntRange(1, 2).Draw(t, "raster type")))
	if rapid.Bool().Draw(t, "matrix") {
		return []Tag{doublesTag(tagTransformation, []float64{scale.Draw(t, "a"), 0.001, 0, number.Draw(t, "e"), -0.002, -scale.Draw(t, "d"), 0, number.Draw(t, "n"), 0, 0, 1, 7, 0, 0, 0, 1}), keys}
	}
	return []Tag{doublesTag(tagPixelScale, []float64{scale.Draw(t, "sx"), scale.Draw(t, "sy"), 0}),
		doublesTag(tagTiepoints, []float64{float64(rapid.IntRange(0, 9).Draw(t, "i")), 3, 0, number.Draw(t, "e"), number.Draw(t, "n"), 0}), keys}
}

func TestGeoLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		geo, p, q := drawGeo(t), drawPlacement(t, "p").tidy(), drawPlacement(t, "q").tidy()
		if got, notices := placeGeo(geo, Identity); !reflect.DeepEqual(got, geo) || notices != nil {
			t.Errorf("the identity changes %v to %v, %q", geo, got, notices)
		}
		before := slices.Clone(geo)
		once, notices := placeGeo(geo, p)
		if !reflect.DeepEqual(geo, before) || notices != nil || checkGeo(once) != nil {
			t.Fatalf("%q, %v", notices, checkGeo(once))
		}
		_, isScaled := tag(once, tagPixelScale)
		if _, was := tag(geo, tagPixelScale); isScaled != (was && p.scales()) {
			t.Errorf("placed by %v, there is a pixel scale: %t", p, isScaled)
		}
		x, y := rapid.Float64Range(0, 100).Draw(t, "x"), rapid.Float64Range(0, 100).Draw(t, "y")
		e1, n1 := located(geo, first(p.At(x, y)), second(p.At(x, y)))
		if e2, n2 := located(once, x, y); !near(e1, e2, 1e7) || !near(n1, n2, 1e7) {
			t.Errorf("a point is at (%v, %v), not (%v, %v)", e2, n2, e1, n1)
		}
		twice, _ := placeGeo(once, q)
		product, _ := placeGeo(geo, then(p, q).tidy())
		e1, n1 = located(twice, x, y)
		if e2, n2 := located(product, x, y); !near(e1, e2, 1e9) || !near(n1, n2, 1e9) {
			t.Errorf("placed twice, a point is at (%v, %v); placed by the product, at (%v, %v)", e1, n1, e2, n2)
		}
	})
}

// then returns how a result lies on the input of p if it lies on the result of p as q says.
func then(p, q Placement) Placement {
	x, y := p.At(q[2], q[5])
	return Placement{
		p[0]*q[0] + p[1]*q[3], p[0]*q[1] + p[1]*q[4], x,
		p[3]*q[0] + p[4]*q[3], p[3]*q[1] + p[4]*q[4], y,
	}
}

func first(x, _ float64) float64  { return x }
func second(_, y float64) float64 { return y }

func tag(tags []Tag, number uint16) (Tag, bool) {
	i := slices.IndexFunc(tags, func(t Tag) bool { return t.Number == number })
	if i < 0 {
		return Tag{}, false
	}
	return tags[i], true
}

// The tags for some placements. GDAL 3.6.2 writes the same for 'gdal_translate -srcwin 3 4 20 10' and
// '-outsize 50% 50%', and 'gdalinfo' confirmed the places of the corners for the others.
func TestPlacedGeo(t *testing.T) {
	scale, tie := doublesTag(tagPixelScale, []float64{10, 20, 0}), doublesTag(tagTiepoints, []float64{0, 0, 0, 1000, 5000, 0})
	crop, half, mirror := Placement{1, 0, 3, 0, 1, 4}, Placement{2, 0, 0, 0, 2, 0}, Placement{-1, 0, 50, 0, 1, 0}
	points := doublesTag(tagTiepoints, []float64{10, 20, 0, 1, 2, 3, 30, 20, 0, 4, 5, 6})
	rpc := make([]float64, rpcCount)
	copy(rpc, []float64{0, 0, 100.5, 200.5, 0, 0, 0, 1000, 2000})
	// 'gdaltransform -rpc' confirmed that the same ground is half as far from the corner. GDAL 3.6.2's
	// own 'gdal_translate -outsize' forgets that the offsets count from a pixel's centre.
	half2 := slices.Clone(rpc)
	copy(half2, []float64{0, 0, 50, 100, 0, 0, 0, 500, 1000})
	for name, test := range map[string]struct {
		tags    []Tag
		p       Placement
		want    map[uint16][]float64
		notices []string
	}{
		"crop":           {[]Tag{scale, tie}, crop, map[uint16][]float64{tagPixelScale: {10, 20, 0}, tagTiepoints: {0, 0, 0, 1030, 4920, 0}}, nil},
		"half":           {[]Tag{scale, tie}, half, map[uint16][]float64{tagPixelScale: {20, 40, 0}, tagTiepoints: {0, 0, 0, 1000, 5000, 0}}, nil},
		"half of points": {[]Tag{scale, tie, geoKeys(2)}, half, map[uint16][]float64{tagPixelScale: {20, 40, 0}, tagTiepoints: {0, 0, 0, 1005, 4990, 0}}, nil},
		"crop of points": {[]Tag{scale, doublesTag(tagTiepoints, []float64{0, 0, 0, 500005, 4999990, 0}), geoKeys(2)}, crop,
			map[uint16][]float64{tagPixelScale: {10, 20, 0}, tagTiepoints: {0, 0, 0, 500035, 4999910, 0}}, nil},
		"quarter turn": {[]Tag{scale, tie}, Placement{0, 1, 0, -1, 0, 50}, map[uint16][]float64{tagTransformation: {0, 10, 0, 1000, 20, 0, 0, 4000, 0, 0, 0, 0, 0, 0, 0, 1}}, nil},
		"rotated points": {[]Tag{scale, doublesTag(tagTiepoints, []float64{0, 0, 0, 500005, 4999990, 0}), geoKeys(2)}, Placement{0, 1, 0, -1, 0, 50},
			map[uint16][]float64{tagTransformation: {0, 10, 0, 500005, 20, 0, 0, 4999010, 0, 0, 0, 0, 0, 0, 0, 1}}, nil},
		"mirror":         {[]Tag{scale, tie}, mirror, map[uint16][]float64{tagTransformation: {-10, 0, 0, 1500, 0, -20, 0, 5000, 0, 0, 0, 0, 0, 0, 0, 1}}, nil},
		"control points": {[]Tag{points}, half, map[uint16][]float64{tagTiepoints: {5, 10, 0, 1, 2, 3, 15, 10, 0, 4, 5, 6}}, nil},
		"centres":        {[]Tag{points, geoKeys(2)}, half, map[uint16][]float64{tagTiepoints: {4.75, 9.75, 0, 1, 2, 3, 14.75, 9.75, 0, 4, 5, 6}}, nil},
		"RPC":            {[]Tag{doublesTag(tagRPC, rpc)}, half, map[uint16][]float64{tagRPC: half2}, nil},
		"mirrored RPC":   {[]Tag{doublesTag(tagRPC, rpc)}, mirror, nil, []string{"RPC"}},
		"short RPC":      {[]Tag{doublesTag(tagRPC, rpc[:91])}, half, nil, []string{"RPC"}},
		"no tiepoint":    {[]Tag{scale}, mirror, nil, []string{"GeoTIFF"}},
		"half a point":   {[]Tag{doublesTag(tagTiepoints, []float64{1, 2, 3})}, half, nil, []string{"GeoTIFF"}},
		"short matrix":   {[]Tag{doublesTag(tagTransformation, []float64{1, 2, 3})}, half, nil, []string{"GeoTIFF"}},
		"infinite":       {[]Tag{doublesTag(tagPixelScale, []float64{math.Inf(1), 1}), tie}, half, nil, []string{"GeoTIFF"}},
		"another type":   {[]Tag{{tagPixelScale, 4, 1, make([]byte, 4)}, {tagTransformation, 4, 1, make([]byte, 4)}}, half, nil, []string{"GeoTIFF"}},
		"flat":           {[]Tag{scale, tie}, Placement{1, 0, 0, 1, 0, 0}, nil, []string{"GeoTIFF"}},
		"nothing":        {nil, mirror, nil, nil},
	} {
		placed, notices := placeGeo(test.tags, test.p)
		got := make(map[uint16][]float64)
		for _, t := range placed {
			if t.Number != tagGeoKeys {
				got[t.Number] = doubles(t)
			}
		}
		if !testfacts.StateEach(notices.Lines(), test.notices...) || len(got) != len(test.want) || len(got) > 0 && !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %v, not %v; %q", name, got, test.want, notices)
		}
	}
}

func FuzzGeo(f *testing.F) {
	f.Add(doublesTag(0, []float64{10, 20, 0}).Data, doublesTag(0, []float64{0, 0, 0, 1, 2, 0}).Data, geoKeys(2).Data, 0.5, -1.0)
	f.Fuzz(func(t *testing.T, scale, tie, keys []byte, a, b float64) {
		tags := []Tag{{tagPixelScale, exif.TypeDouble, uint64(len(scale) / 8), scale}, {tagTiepoints, exif.TypeDouble, uint64(len(tie) / 8), tie}, {tagGeoKeys, exif.TypeShort, uint64(len(keys) / 2), keys}}
		if checkGeo(tags) != nil {
			return
		}
		got, _ := placeGeo(tags, Placement{a, b, 1, -b, a, 2}.tidy())
		if err := checkGeo(got); err != nil {
			t.Errorf("the result is invalid: %v", err)
		}
		for _, t2 := range got {
			if t2.Type == exif.TypeDouble && !finite(doubles(t2)...) {
				t.Errorf("tag %d is not finite", t2.Number)
			}
		}
	})
}

// A value for missing samples does not make a GeoTIFF, and still holds for a turned image.
func TestNoDataStandalone(t *testing.T) {
	m := Metadata{Geo: []Tag{{tagGDALNoData, 2, 2, []byte("0\x00")}}}
	if got, notices := Carried("png", 1, m); got.Geo != nil || !testfacts.StateEach(notices.Lines(), "missing PNG") || testfacts.StateEach(notices.Lines(), "GeoTIFF") {
		t.Errorf("as PNG: %v, %q", got.Geo, notices)
	}
	if got, notices := m.upright(6); len(got.Geo) != 1 || notices != nil {
		t.Errorf("turned: %v, %q", got.Geo, notices)
	}
}
