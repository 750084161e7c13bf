package raster

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// stackOf opens files as one image.
func (s *linkedFiles) stackOf(names []string, o Options) (*Reader, error) {
	o.MaxPixels, o.Policy.Depth, o.Planes, o.Scratch = 1<<20, samples.KeepDepth, MainPlanes, scratch.InMemory
	list, err := ListFiles(context.Background(), FilesAlong(o.Along, slices.Clone(names)), func(_ context.Context, name string) (storage.File, error) {
		s.open.Add(1)
		return s.root(name), nil
	}, o)
	if err != nil {
		return nil, err
	}
	s.files[ListName] = list
	s.open.Add(1)
	return Open(s.root(ListName), "in", o)
}

// Files give the same samples as planes, as bands and in a projection, and few of them are open at a time.
func TestFilesAsPlanes(t *testing.T) {
	t.Parallel()
	const mostOpenFiles = 128 // of a view
	for _, count := range []int{3, mostOpenFiles + 2} {
		s := &linkedFiles{files: map[string][]byte{}}
		var names []string
		var planes [][]byte
		most, bands := make([]byte, 7*5), make([]byte, 7*5*count)
		for n := range count {
			p, format := draw(7, 5, 1, uint64(n)), []string{"tiff", "png", "pgm"}[n%3]
			names, planes = append(names, fmt.Sprintf("/in/%d.%s", n, format)), append(planes, slices.Concat(p.rows(0, 5)...))
			s.files[names[n]] = write(t, p, format, false, atOnce(p))
			for i, v := range planes[n] {
				most[i], bands[i*count+n] = max(most[i], v), v
			}
		}
		check := func(r *Reader, err error, want []byte) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			var got []byte
			if err := r.EachRow(func(row []byte) { got = append(got, row...) }); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%d files: %v, or wrong samples", count, err)
			}
			if n := s.open.Load(); n > 10 {
				t.Errorf("%d of %d files are open", n, count)
			}
		}
		r, err := s.stackOf(names, Options{Request: Request{Project: "max"}, StackOptions: StackOptions{Along: "t"}})
		check(r, err, most)
		r, err = s.stackOf(names, Options{StackOptions: StackOptions{Along: "c"}})
		check(r, err, bands)
		if r, err = s.stackOf(names, Options{StackOptions: StackOptions{Along: "z"}}); err != nil {
			t.Fatal(err)
		}
		for n, want := range planes {
			plane, err := r.Stack().Plane(n)
			check(plane, err, want)
		}
		r.Close()
		before := s.opened.Load()
		r, err = s.stackOf(names, Options{StackOptions: StackOptions{Along: "z"}, Resources: Resources{Known: r.Info().Stack}})
		check(r, err, planes[0])
		if opened, open := s.opened.Load()-before, s.open.Load(); opened != 1 || open != 0 {
			t.Errorf("%d files were opened for one plane, and %d are still open", opened, open)
		}
	}
}

func TestOtherFilesAreNamed(t *testing.T) {
	s := &linkedFiles{files: map[string][]byte{"/in/text.png": []byte("text")}}
	for name, p := range map[string]*pixels{"a": draw(7, 5, 1, 1), "wide": draw(8, 5, 1, 1), "rgb": draw(7, 5, 3, 1)} {
		s.files["/in/"+name+".png"] = write(t, p, "png", false, atOnce(p))
	}
	_, err := s.stackOf([]string{"/in/a.png", "/in/wide.png", "/in/a.png", "/in/rgb.png", "/in/text.png"}, Options{StackOptions: StackOptions{Along: "z"}})
	if text := fmt.Sprint(err); !strings.HasPrefix(text, "wide.png has 8×5 pixels, but a.png has 7×5") || !strings.HasSuffix(text, "rgb.png, text.png)") {
		t.Error(err)
	}
}

// Files that become bands may have different nodata values.
func TestFilesWithOwnNodata(t *testing.T) {
	s := &linkedFiles{files: map[string][]byte{}}
	for name, band := range map[string]string{"a": "<NoDataValue>0</NoDataValue>", "b": "<NoDataValue>1</NoDataValue>", "valid": ""} {
		s.files["/in/"+name+".vrt"] = []byte(`<VRTDataset rasterXSize="1" rasterYSize="1"><VRTRasterBand>` + band + "</VRTRasterBand></VRTDataset>")
	}
	r, err := s.stackOf([]string{"/in/a.vrt", "/in/b.vrt", "/in/valid.vrt"}, Options{
		Request:      Request{Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}},
		StackOptions: StackOptions{Along: "c"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	row := make([]byte, 3)
	if err := r.ReadRows(0, [][]byte{row}); err != nil || string(row) != "\xff\xff\x00" || r.Info().Nodata != "255" {
		t.Errorf("%v with nodata %q, %v", row, r.Info().Nodata, err)
	}
}

// Maps are aligned on the first one's grid, and pixels outside them are missing.
func TestMapsAreAligned(t *testing.T) {
	s := &linkedFiles{files: map[string][]byte{}}
	// Each map is a row of pixels with one value.
	add := func(name string, value, left, pixel, width int) {
		s.files["/in/"+name+".pgm"] = append(fmt.Appendf(nil, "P5 %d 1 255\n", width), bytes.Repeat([]byte{byte(value)}, width)...)
		s.files["/in/"+name+".vrt"] = fmt.Appendf(nil, `<VRTDataset rasterXSize="%d" rasterYSize="1"><GeoTransform>%d,%d,0,0,0,-1</GeoTransform>`+
			`<VRTRasterBand><SimpleSource><SourceFilename>/in/%s.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`, width, left, pixel, name)
	}
	add("a", 10, 0, 1, 4)
	add("coarse", 20, 2, 2, 3)
	add("white", 255, -1, 1, 2)
	for _, c := range []struct {
		Options
		want []byte
	}{
		{Options{Request: Request{Project: "mean"}, StackOptions: StackOptions{Along: "t"}}, []byte{132, 10, 15, 15}},
		{Options{StackOptions: StackOptions{Along: "c"}}, []byte{10, 255, 254, 10, 255, 255, 10, 20, 255, 10, 20, 255}},
		{Options{StackOptions: StackOptions{Along: "z"}, Page: 2}, []byte{255, 255, 20, 20}},
		{Options{StackOptions: StackOptions{Along: "z"}, Page: 3, PartnerOptions: PartnerOptions{WithFilter: view.FilterArea}}, []byte{254, 255, 255, 255}},
	} {
		c.Policy = samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}
		r, err := s.stackOf([]string{"/in/a.vrt", "/in/coarse.vrt", "/in/white.vrt"}, c.Options)
		if err != nil {
			t.Fatal(err)
		}
		got, in := make([]byte, len(c.want)), r.Info()
		if err := r.ReadRows(0, [][]byte{got}); err != nil || !bytes.Equal(got, c.want) || in.Nodata != "255" || in.Georeferencing().Transform[0] != 0 {
			t.Errorf("along %s: %v with nodata %q at %v, %v", c.Along, got, in.Nodata, in.Map, err)
		}
		r.Close()
	}
	if n := s.open.Load(); n != 0 {
		t.Errorf("%d files stay open", n)
	}
}
