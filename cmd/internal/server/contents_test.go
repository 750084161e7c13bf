package server

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path"
	"slices"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
)

// planesOf returns a .npy of bytes with the given shape.
func planesOf(shape string, samples int) []byte {
	header := fmt.Sprintf("{'descr': '|u1', 'fortran_order': False, 'shape': (%s), }", shape)
	return append(fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n", header), make([]byte, samples)...)
}

func TestContents(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	converted := func(query string, in []byte) []byte {
		return s.do("POST", "/v1/convert?"+query, in).want(t, 200).body
	}
	stack := converted("axes=tzcyx&format=ome-tiff&compression=zstd", planesOf("2, 3, 4, 2, 2", 96))
	for _, c := range []struct {
		query string
		in    []byte
		want  string // axes, planes, depth, bands, RGB, compression, levels, quality/subsampling
	}{
		{"", testImage(t, 1), "[] 1 1 3 true deflate 1 0"},
		{"", pagesOf(12), "[page=12] 12 12 1 false none 1 0"},
		{"", stack, "[t=2 z=3] 6 3 4 false zstd 1 0"},
		{"project=max&page=2", stack, "[t=2 z=3] 6 3 4 false zstd 1 0"},
		{"page=99", pagesOf(12), "[page=12] 12 12 1 false none 1 0"}, // the client can still choose another
		{"", converted("format=tif&pyramid=true&block=16&compression=jpeg&quality=61", planesOf("32, 32", 1024)), "[] 1 1 1 false JPEG 2 61"},
		{"", converted("format=cog&compression=jpeg&quality=90", testImage(t, 1)), "[] 1 1 3 true JPEG 1 90"},
		{"", converted("format=cog&compression=jpeg&quality=90&subsampling=444", testImage(t, 1)), "[] 1 1 3 true JPEG 1 90/444"},
	} {
		var got contents
		s.do("GET", "/v1/uploads/"+s.upload("a", c.in, len(c.in))+"/contents?"+c.query, nil).want(t, 200).json(t, &got)
		var axes []string
		for _, a := range got.Axes {
			axes = append(axes, fmt.Sprintf("%s=%d", a.Name, a.Size))
		}
		text := fmt.Sprintln(axes, got.Planes, got.Depth, len(got.Bands), got.RGB, got.Compression, got.Levels,
			path.Join(fmt.Sprint(got.Quality), got.Subsampling))
		if text != c.want+"\n" {
			t.Errorf("%q: %swant %s", c.query, text, c.want)
		}
	}
	s.do("GET", "/v1/uploads/"+s.upload("a", []byte("text"), 4)+"/contents", nil).want(t, 422)
}

func TestContentsOfBandsAndPages(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	frames := s.resultOf("page=all&format=gif", pagesOf(3))
	for _, c := range []struct {
		in          []byte
		query, fact string
	}{
		{drawn(t, 2, 2, 4, metadata.Metadata{}), "", `"bands":["","",""],"rgb":true,"alpha":true`},
		{drawn(t, 2, 2, 2, metadata.Metadata{}), "", `"bands":[""],"rgb":false,"alpha":true`},
		{frames, "", `"axes":[{"name":"page","size":3}]`},
		{twoSeries(), "series=0", `"series":["left","right"],"axes":[],"planes":1`},
		{twoSeries(), "series=1", `"series":["left","right"],"axes":[{"name":"z","size":2}],"planes":2,"depth":2`},
		{geoTIFF(), "", `"georeferenced":true`},
	} {
		s.do("GET", s.uploadPath(c.in)+"/contents?"+c.query, nil).want(t, 200, c.fact)
	}
}

// twoSeries returns an OME-TIFF with a plane and a volume of two planes.
func twoSeries() []byte {
	const series = `<Image Name="%s"><Pixels DimensionOrder="XYZCT" Type="uint8" SizeX="2" SizeY="2" SizeZ="%d" SizeC="1" SizeT="1">` +
		`<TiffData IFD="%d" PlaneCount="%[2]d"/></Pixels></Image>`
	return taggedPages(3, `<?xml version="1.0"?><OME xmlns="http://www.openmicroscopy.org/Schemas/OME/2016-06">`+
		fmt.Sprintf(series, "left", 1, 0)+fmt.Sprintf(series, "right", 2, 1)+"</OME>", 1)
}

// taggedPages returns a grey TIFF with pages of 2 × 2 pixels, a description of at least four
// bytes, and a photometric interpretation.
func taggedPages(pages int, description string, photometric uint32) []byte {
	const long, text, samples = 4 << 16, 2 << 16, "abcdefghijklmnop"
	const descriptionAt = uint32(8 + len(samples))
	le, length := binary.LittleEndian, uint32(len(description)+1)
	b := append(le.AppendUint32([]byte("II*\x00"), descriptionAt+length), samples+description+"\x00"...)
	for page := range uint32(pages) {
		b, _ = binary.Append(le.AppendUint16(b, 7), le, []uint32{ // numbers always succeed
			256 | long, 1, 2, 257 | long, 1, 2, 258 | long, 1, 8, 262 | long, 1, photometric, 270 | text, length, descriptionAt,
			273 | long, 1, 8 + 4*page, 279 | long, 1, 4,
		})
		b = le.AppendUint32(b, uint32(len(b)+4))
	}
	clear(b[len(b)-4:])
	return b
}

func TestWhatPlacesAnImageOnAMap(t *testing.T) {
	for _, g := range []metadata.Georeferencing{{CRS: "EPSG:4326"}, {Transform: make([]float64, 6)}, {ControlPoints: 3}, {RPC: true}} {
		if !isOnMap(&g) {
			t.Errorf("%+v is not on a map", g)
		}
	}
	if isOnMap(nil) || isOnMap(&metadata.Georeferencing{NoData: "0"}) {
		t.Error("an image without a place is on a map")
	}
}

// A client computes page numbers from the axes, so they must be left out for planes in an irregular order.
func TestAxesFollowPages(t *testing.T) {
	p := metadata.Planes{Z: metadata.Axis{Size: 2}, T: metadata.Axis{Size: 2}}
	p.Places = metadata.Places{{}, {T: 1}, {Z: 1}, {Z: 1, T: 1}}
	if got := axesOf(p); !slices.Equal(got, []raster.Dimension{{Name: "z", Size: 2}, {Name: "t", Size: 2}}) {
		t.Errorf("axes %v", got)
	}
	slices.Reverse(p.Places[2:])
	if got := axesOf(p); len(got) > 0 {
		t.Errorf("irregular planes have the axes %v", got)
	}
}

// geoTIFF returns a map of one pixel.
func geoTIFF() []byte {
	var b bytes.Buffer
	b.WriteString("II*\x00\x50\x00\x00\x00")
	_ = binary.Write(&b, binary.LittleEndian, []float64{30, 30, 0, 0, 0, 0, 500000, 5200000, 0}) // a buffer never fails
	b.WriteString("\x08\x00")
	const long, double = 4 << 16, 12 << 16
	_ = binary.Write(&b, binary.LittleEndian, []uint32{
		256 | long, 1, 1, 257 | long, 1, 1, 258 | long, 1, 8, 262 | long, 1, 1, 273 | long, 1, 8, 279 | long, 1, 1,
		33550 | double, 3, 8, 33922 | double, 6, 32, 0,
	})
	return b.Bytes()
}

func TestMapIsToldFromGPS(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	for query, want := range map[string]string{"": "true", "strip=gps": "", "format=png": ""} {
		h := s.do("POST", "/v1/convert?"+query, geoTIFF()).want(t, 200).Header
		if h.Get("Halorun-Georeferenced") != want || h.Get("Halorun-Position") != want {
			t.Errorf("%q: %v", query, h)
		}
	}
	var j jobView
	s.do("POST", "/v1/jobs", geoTIFF()).want(t, 202).json(t, &j)
	if p := s.waitFor(j.ID).Images[0]; !p.Map {
		t.Errorf("%+v", p)
	}
}
