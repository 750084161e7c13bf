package server

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"image/jpeg"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
	"halorun/kernels/dtype"
)

// written returns a file of 8 × 4 pixels, whose samples count from 0 in the given steps.
func written(t *testing.T, format string, m metadata.Image, step float64) []byte {
	t.Helper()
	m.Width, m.Height = 8, 4
	o, rows := raster.Output{Image: m, Format: format}, make([][]byte, m.Height)
	for y := range rows {
		rows[y] = make([]byte, m.Width*o.PixelBytes())
		for i := range m.Width * m.Channels {
			m.Type.Set(rows[y], i, step*float64((i+3*y)%13))
		}
	}
	f, err := os.Create(t.TempDir() + "/in")
	must(t, err)
	defer f.Close()
	w := raster.NewWriter(t.Context(), local.Of(f), o, false)
	must(t, w.Begin())
	must(t, w.WriteRows(0, rows))
	must(t, w.Finish())
	b, err := os.ReadFile(f.Name())
	must(t, err)
	return b
}

// The preview of an order looks like its result, whatever samples the input has. So the copy must
// have the samples that a job would read.
func TestCopyHasTheSamplesOfAJob(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	var palette metadata.Palette
	for i := range byte(13) {
		palette = append(palette, metadata.Opaque([3]byte{200 - 9*i, 7 * i, i * i}))
	}
	stains := metadata.Metadata{Axes: &metadata.Axes{Channels: []metadata.Channel{{Name: "DAPI"}, {Name: "GFP"}, {Name: "RFP"}}}}
	displayP3 := metadata.Metadata{Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{12, 13, 0, 1}}}}
	for name, c := range map[string]struct {
		in      []byte
		queries string
	}{
		"alpha": {
			written(t, "png", metadata.Image{Channels: 4, Alpha: true}, 20),
			"op=flip format=tif format=bmp bands=1,2,3",
		},
		"palette": {written(t, "tiff", metadata.Image{Channels: 1, Palette: palette}, 1), "op=flip op=blur:size=3 op=blur:size=3&depth=keep op=components"},
		"Display P3": {
			written(t, "png", metadata.Image{Channels: 3, Meta: displayP3}, 20),
			"format=bmp format=bmp&profile=keep",
		},
		"16 bits": {
			written(t, "tiff", metadata.Image{Channels: 1, Type: dtype.Uint16}, 5000),
			"format=bmp format=tif depth=8 scale=0,99999 op=calc:expr=b1/7",
		},
		"16 bits, alpha": {
			written(t, "png", metadata.Image{Channels: 2, Alpha: true, Type: dtype.Uint16}, 5000),
			"keep-alpha=false",
		},
		"floats": {
			written(t, "tiff", metadata.Image{Channels: 1, Type: dtype.Float32}, 0.07),
			"depth=keep op=calc:expr=b1*2 op=calc:expr=b1*2&scale=0,1",
		},
		"bytes": {
			written(t, "tiff", metadata.Image{Channels: 3}, 20),
			"format=tif format=bmp op=components",
		},
		"nodata": {
			s.resultOf("nodata=20&format=tif", written(t, "tiff", metadata.Image{Channels: 1}, 20)),
			"op=calc:expr=b1*2 nodata=alpha&keep-alpha=false",
		},
		"white is 0": {taggedPages(1, "scan", 0), "format=tif depth=stored"},
		"channels": {
			written(t, "ome-tiff", metadata.Image{Channels: 3, Type: dtype.Uint16, Meta: stains}, 5000),
			"bands=3,1 op=calc:expr=b3-b1",
		},
		"stack": {taggedPages(3, "stack", 1), "project=sum project=mean"},
	} {
		upload := s.uploadPath(c.in)
		for query := range strings.FieldsSeq(c.queries) {
			if !strings.Contains(query, "format=") {
				query += "&format=tif"
			}
			shown := s.do("GET", upload+"/preview?show=usual&"+query, nil)
			result := s.do("POST", "/v1/convert?"+query, c.in)
			if shown.StatusCode != 200 || result.StatusCode != 200 {
				t.Errorf("%s, %s: %.200s and %.200s", name, query, shown.body, result.body)
				continue
			}
			want := s.do("GET", s.uploadPath(result.body)+"/preview?show=usual&format=tif", nil).want(t, 200)
			got, wanted := shown.Header.Get("Halorun-Stretch"), want.Header.Get("Halorun-Stretch")
			if got != wanted || !bytes.Equal(shown.body, want.body) {
				t.Errorf("%s, %s: the preview with the range %q differs from the result with %q", name, query, got, wanted)
			}
		}
	}
}

func TestPreviewShowsTheColoursOfAPalette(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	palette := slices.Repeat(metadata.Palette{metadata.Opaque([3]byte{200, 0, 0})}, 13)
	upload := s.uploadPath(written(t, "tiff", metadata.Image{Channels: 1, Palette: palette}, 1))
	m, _, err := image.Decode(bytes.NewReader(s.do("GET", upload+"/preview?op=flip&format=tif", nil).want(t, 200).body))
	must(t, err)
	if got := color.RGBAModel.Convert(m.At(0, 0)).(color.RGBA); got.R < 190 || got.G > 10 {
		t.Errorf("red is shown as %v", got)
	}
}

func TestPreviewSaysWhenItIsNotExact(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	stack := s.uploadPath(taggedPages(3, "stack", 1)) + "/preview?"
	indexed := s.uploadPath(written(t, "tiff", metadata.Image{Channels: 1, Palette: make(metadata.Palette, 13)}, 1)) + "/preview?"
	for path, want := range map[string]string{
		stack + "page=all": "exact", stack + "page=all&scale=0,200": "exact", stack + "page=2&scale=auto": "exact",
		stack + "page=all&scale=auto": "approximate", indexed + "format=tif": "approximate",
	} {
		if got := s.do("GET", path, nil).want(t, 200).Header.Get("Halorun-Preview"); got != want {
			t.Errorf("%s is %s", path, got)
		}
	}
	for query, want := range map[string]string{"page=1&op=components&show=usual": "true", "page=1&show=usual": ""} {
		if got := s.do("GET", stack+query, nil).want(t, 200).Header.Get("Halorun-Labels"); got != want {
			t.Errorf("%s has labels: %q", query, got)
		}
	}
	pageBytes := len(s.resultOf("format=npy&page=1", taggedPages(1, "page", 1)))
	for query, pages := range map[string]int{"page=2": 1, "page=2-3": 2, "page=all": 3, "page=all&project=max": 1} {
		got := s.do("GET", stack+"format=npy&"+query, nil).want(t, 200).Header.Get("Halorun-Expected-Bytes")
		if got != fmt.Sprint(pages*pageBytes) {
			t.Errorf("%s is expected to have %s bytes, want %d pages of %d", query, got, pages, pageBytes)
		}
	}
}

func TestSizeAfterTrim(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	upload := s.uploadPath([]byte("P5 4 3 255 00000zz00000"))
	s.do("GET", upload+"/size?op=trim", nil).want(t, 200, `{"width":4,"height":3,"result":{"width":2,"height":1}}`)
	for _, view := range []string{"/size", "/preview"} {
		s.do("GET", upload+view+"?op=trim&op=crop:x=3", nil).want(t, 400, "crop")
	}
}

// A thumbnail shows the first band of two, or the first three of more.
func TestThumbnailsOfBands(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	array := func(samples ...byte) []byte {
		return append(planesOf(fmt.Sprint("1, 1, ", len(samples)), 0), samples...)
	}
	for _, c := range []struct {
		in    []byte
		query string
		want  color.RGBA
	}{
		{array(50, 200), "axes=yxc", color.RGBA{50, 50, 50, 255}},
		{array(50, 100, 150, 200, 250), "axes=yxc", color.RGBA{50, 100, 150, 255}},
		{array(50, 100, 150, 200, 250), "axes=yxc&bands=5,4,3,2", color.RGBA{250, 200, 150, 255}},
		{[]byte("P5 1 1 65535 \x01\x00"), "scale=0,512", color.RGBA{128, 128, 128, 255}},
	} {
		m, err := jpeg.Decode(bytes.NewReader(s.do("GET", s.uploadPath(c.in)+"/thumbnail?"+c.query, nil).want(t, 200).body))
		must(t, err)
		got := color.RGBAModel.Convert(m.At(0, 0)).(color.RGBA)
		near := func(a, b uint8) bool { return max(a, b)-min(a, b) < 5 }
		if !near(got.R, c.want.R) || !near(got.G, c.want.G) || !near(got.B, c.want.B) {
			t.Errorf("%s: %v, want %v", c.query, got, c.want)
		}
	}
}

// The order of the copy reads the samples that a job would, and keeps them. It is the same for orders
// that read alike, so that an image is not decoded twice.
func TestOrderOfTheCopy(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	grey := written(t, "tiff", metadata.Image{Channels: 1}, 20)
	words := written(t, "tiff", metadata.Image{Channels: 1, Type: dtype.Uint16}, 5000)
	stains := metadata.Metadata{Axes: &metadata.Axes{Channels: []metadata.Channel{{Name: "DAPI"}, {Name: "GFP"}}}}
	for name, c := range map[string]struct {
		in    []byte
		alike string // queries that share a copy
	}{
		"bytes":      {grey, "format=tif format=jpg format=cog op=calc:expr=b1"},
		"JPEG":       {s.resultOf("format=jpg", grey), "format=tif background=red format=png&keep-alpha=true"},
		"16 bits":    {words, "format=png op=blur"},
		"floats":     {written(t, "tiff", metadata.Image{Channels: 1, Type: dtype.Float32}, 0.07), ""},
		"alpha":      {written(t, "png", metadata.Image{Channels: 2, Alpha: true}, 20), ""},
		"nodata":     {s.resultOf("nodata=20&format=tif", grey), ""},
		"palette":    {written(t, "tiff", metadata.Image{Channels: 1, Palette: make(metadata.Palette, 13)}, 1), ""},
		"channels":   {written(t, "ome-tiff", metadata.Image{Channels: 2, Meta: stains}, 20), ""},
		"stack":      {taggedPages(3, "stack", 1), ""},
		"not RGB":    {written(t, "tiff", metadata.Image{Channels: 3, NotRGB: true}, 20), ""},
		"two bands":  {written(t, "tiff", metadata.Image{Channels: 2}, 20), ""},
		"12 bits":    {[]byte("P5 1 1 4095 \x01\x00"), ""},
		"deep alpha": {written(t, "png", metadata.Image{Channels: 4, Alpha: true, Type: dtype.Uint16}, 5000), ""},
	} {
		r := httptest.NewRequestWithContext(context.WithValue(t.Context(), clientKey{}, anyone), "GET", "/", nil)
		r.SetPathValue("upload", path.Base(s.uploadPath(c.in)))
		view := func(query string) (*viewed, error) {
			v, err := url.ParseQuery(query)
			must(t, err)
			return s.viewed(r, v)
		}

		keys := make(map[[32]byte]bool)
		for query := range strings.FieldsSeq(c.alike) {
			u, err := view(query)
			must(t, err)
			copied := u.copied()
			if keys[copied.Key(nil)] = true; len(keys) > 1 {
				t.Errorf("%s: %s needs another copy", name, query)
			}
		}

		for _, op := range []string{"", "op=calc:expr=b1&", "op=components&"} {
			for options := range strings.FieldsSeq(`format=tif format=jpg format=cog depth=8&format=tif depth=keep&format=jpg nodata=none&format=tif
				keep-alpha=true&format=tif keep-alpha=true&format=jpg nodata=alpha&format=tif scale=0,9&format=tif project=max&format=tif
				keep-alpha=false&format=tif keep-alpha=true&background=red&format=jpg project=mean&format=tif`) {
				u, err := view(op + options)
				if err != nil {
					continue // not every order suits every image
				}
				copied := u.copied()
				copied.Format = "raw"
				e, err := copied.inspect(t.Context(), u.path, u.name, nil)
				if err != nil {
					t.Errorf("%s, %s%s: %v", name, op, options, err)
					continue
				}
				got, want := e.image.Output, u.image.Input
				sameBands := got.Channels == want.Channels || want.Palette != nil // the copy may have its colours
				if got.Type != want.Type || !sameBands || got.Alpha != want.Alpha || e.image.Input.Nodata != want.Nodata {
					t.Errorf("%s, %s%s: %d bands of %v, alpha %t, nodata %q; a job has %d of %v, %t, %q", name, op, options,
						got.Channels, got.Type, got.Alpha, e.image.Input.Nodata, want.Channels, want.Type, want.Alpha, want.Nodata)
				}
			}
		}
	}
}
