package raster

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/kernels/dtype"
)

// variable adds an uncompressed array of Zarr 2 with one chunk. Its dimensions are single letters.
func (s *linkedFiles) variable(name, kind, shape, dimensions, fill, attributes string, values any) {
	s.files[name+"/.zarray"] = fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%s], "chunks": [%[1]s], "dtype": %q, "order": "C", "fill_value": %s}`, shape, kind, fill)
	names := strings.ReplaceAll(fmt.Sprintf("%q", strings.Split(dimensions, "")), " ", ",")
	s.files[name+"/.zattrs"] = fmt.Appendf(nil, `{%s "_ARRAY_DIMENSIONS": %s}`, attributes, names)
	s.files[name+"/0"+strings.Repeat(".0", max(0, len(dimensions)-1))], _ = binary.Append(nil, binary.LittleEndian, values)
}

// xarrayGroup returns a group as xarray writes it. Its array v has 3×2 pixels.
func xarrayGroup(fill, attributes string, x any) *linkedFiles {
	s := &linkedFiles{files: map[string][]byte{"z/.zgroup": []byte(`{"zarr_format": 2}`), "z/.zmetadata": []byte(`{"metadata": {"v/.zarray": {"shape": [2, 3]}}}`)}}
	s.variable("z/v", "<i2", "2, 3", "yx", fill, attributes, []int16{1, 2, 3, 4, 5, 6})
	s.variable("z/x", fmt.Sprint("<f", binary.Size(x)/3), "3", "x", "null", "", x)
	s.variable("z/y", "<f8", "2", "y", "null", "", []float64{95, 85})
	s.variable("z/m", "<i8", "", "", "null", `"crs_wkt": "PROJCS[\"\",AUTHORITY[\"EPSG\",\"32633\"]]", "GeoTransform": "0 10 0 100 0 -10",`, []int64{0})
	return s
}

func TestZarrsOfMaps(t *testing.T) {
	t.Parallel()
	const mapped, lonLat = `"grid_mapping": "m",`, `"_CRS": {"url": "http://www.opengis.net/def/crs/EPSG/0/4326"},`
	even := []float64{5, 15, 25}
	for _, c := range []struct {
		fill, attributes string
		x                any
		want, notice     string
	}{
		{"-9", mapped, even, "EPSG:32633 [0 10 0 100 0 -10] -9", ""},
		{"0", mapped, []float64{15, 35, 55}, "EPSG:32633 [5 20 0 100 0 -10] 0", "GeoTransform"},
		{"null", mapped, []float64{5, 15, 27}, "EPSG:32633 [] ", "evenly"},
		{"0", "", even, " [0 10 0 100 0 -10] ", ""},
		{"null", lonLat, []float32{170.15, 170.05, 169.95}, "EPSG:4326 [170.2 -0.1 0 100 0 -10] ", ""},
		{"null", lonLat + mapped, even, "EPSG:4326 [0 10 0 100 0 -10] ", "two CRSs"},
		{"1", `"_FillValue": "AAAAAICHw8A=",`, even, " [0 10 0 100 0 -10] -9999", "two values"},
		{"null", `"grid_mapping": "../z/m",`, even, " [0 10 0 100 0 -10] ", "grid_mapping"},
		{"null", `"scale_factor": "much",`, even, " [0 10 0 100 0 -10] ", "scale_factor"},
	} {
		s := xarrayGroup(c.fill, c.attributes, c.x)
		for name, content := range maps.Clone(s.files) { // this store does not clean names
			s.files["z/v/../"+name[2:]] = content
		}
		for _, name := range []string{"z", "z/v"} {
			in, _, err := s.read(name, Options{})
			if err != nil {
				t.Fatal(err)
			}
			got, notices := fmt.Sprint(in.Georeferencing().CRS, " ", in.Georeferencing().Transform, " ", in.Nodata), strings.Join(in.Notices.Lines(), "\n")
			if got != c.want || !strings.Contains(notices, c.notice) || c.notice == "" && notices != "" || len(in.Corrections) == 0 {
				t.Errorf("%s with %+v: %q, %q, %q", name, c, got, notices, in.Corrections)
			}
		}
	}
}

func TestGDALsArraysAreBands(t *testing.T) {
	t.Parallel()
	s := xarrayGroup("0", "", []float64{5, 15, 25})
	s.files["z/.zmetadata"] = []byte(`{"metadata": {"Band1/.zarray": {"shape": [2, 3]}, "Band2/.zarray": {"shape": [2, 3]}}}`)
	s.variable("z/Band1", "|u1", "2, 3", "yx", "7", "", []byte{})
	s.variable("z/Band2", "|u1", "2, 3", "yx", "7", `"scale_factor": 2,`, []byte{1, 2, 3, 4, 5, 6})
	delete(s.files, "z/Band1/0.0")
	in, got, err := s.read("z", Options{})
	if err != nil || !bytes.Equal(got, []byte{7, 1, 7, 2, 7, 3, 7, 4, 7, 5, 7, 6}) || in.Bands[1].Scale != 2 || in.Georeferencing().Transform[1] != 10 {
		t.Errorf("%v, %+v, %v", got, in, err)
	}
}

func FuzzZarrPlace(f *testing.F) {
	f.Add(`"grid_mapping": "m", "scales": [2], "long_name": "<", "_CRS": {"wkt": "GEOGCRS[\"\"]", "url": "EPSG:1+2"}, "GeoTransform": [1, 2, 3, 4, 5, 6],`, 1e308)
	f.Fuzz(func(_ *testing.T, attributes string, x float64) {
		if in, _, err := xarrayGroup("1", attributes, []float64{-x, 0, x}).read("z", Options{}); err == nil {
			in.Meta.BeyondGDAL(1)
		}
	})
}

// convertedToZarr returns the files of a conversion to the Zarr z.
func convertedToZarr(t *testing.T, o Output, in Info, samples []byte) *linkedFiles {
	o.Width, o.Height, o.Channels, o.Type, o.Alpha, o.Nodata, o.Scratch = in.Width, in.Height, in.Channels, in.Type, in.Alpha, in.Nodata, temporary
	o.Carry(in, metadata.Identity, false)
	s := &linkedFiles{files: map[string][]byte{}}
	for name, content := range filesIn(t, draftOf(t, o, slices.Collect(slices.Chunk(samples, o.Width*o.PixelBytes())))) {
		s.files["z/"+name] = content
		if !FolderOf("ome-zarr").Owns(name) || zarr.ForeignAttribute(name, func() []byte { return content }) != "" {
			t.Errorf("option overwrite would refuse %s", name)
		}
	}
	return s
}

func TestZarrKeepsMapsAndMasks(t *testing.T) {
	t.Parallel()
	keep := heeds
	for i, g := range []metadata.GDAL{
		{SRS: `PROJCS["",AUTHORITY["EPSG","2263"]]`, Transform: []float64{0.1, 1. / 3, 0, 5e6, 0, -0.7}},
		{SRS: `LOCAL_CS["<own>"]`, Transform: []float64{1, 8, 6, 2, 6, -8}, Items: [][2]string{{"AREA_OR_POINT", "Point"}, {"a", "b"}}},
		{Bands: []metadata.GDALBand{{Description: `"B8" & <b>`, Scale: 0.01, Unit: "K"}, {Scale: 2, Offset: -1}}},
	} {
		o := Output{
			Image:  metadata.Image{Width: 35, Height: 3, Channels: 3, Type: dtype.Int16, Alpha: true, Mask: metadata.MaskIsAlpha},
			Format: "cog",
		}
		if i == 1 {
			o.Alpha, o.Mask, o.NotRGB, o.Nodata = false, metadata.MaskUnused, true, "-5"
		}
		o.Meta.Geo, _ = g.Tags()
		samples := make([]byte, o.Width*o.Height*o.PixelBytes())
		for k := 48; k < len(samples)/2; k += 2 {
			o.Type.Set(samples, k, o.Type.White())
		}
		r := openFileWith(t, fileWith(t, string(written(t, o, samples))), keep)
		want, samples := r.Info(), readAll(t, r).data
		for _, format := range []string{"ome-zarr", "ome-zarr-0.4"} {
			s := convertedToZarr(t, Output{Format: format, Tiling: Tiling{Block: 16}}, want, samples)
			in, got, err := s.read("z", keep)
			sameTags := reflect.DeepEqual(in.Meta.Geo, want.Meta.Geo)
			in.Meta, in.FileBands, in.Image.Levels = want.Meta, want.FileBands, want.Levels
			if err != nil || !bytes.Equal(got, samples) || !sameTags || !reflect.DeepEqual(in.Image, want.Image) || in.Notices != nil {
				t.Errorf("%d as %s: %v, %q\n%+v\n%+v", i, format, err, in.Notices, in.Image, want.Image)
			}
		}
	}
}

func TestLabelsFollowTheirImage(t *testing.T) {
	t.Parallel()
	parent := &metadata.Parent{Axes: "czyx", Levels: 3, X: metadata.Axis{Size: 16, Step: 0.5, Unit: "µm"}, Y: metadata.Axis{Size: 8, Step: 0.5, Unit: "µm"}}
	samples := bytes.Repeat([]byte{10, 90}, 16)
	s := convertedToZarr(t, Output{Format: "ome-zarr", Parent: parent}, Info{Image: metadata.Image{Width: 8, Height: 4, Channels: 1}}, samples)
	in, got, err := s.read("z", Options{Request: Request{Copy: source.Copy{Level: 2}}})
	if err != nil || !in.HasLabels() || !bytes.Equal(got, []byte{10, 10}) || in.PixelSize().X != 4 || s.files["z/0/c/0/0/0/0"] == nil {
		t.Errorf("%v, %+v, %v", got, in, err)
	}
}
