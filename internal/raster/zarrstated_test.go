package raster

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// group3 adds a group of Zarr 3 with consolidated metadata for some arrays.
func (s *linkedFiles) group3(name, attributes string, arrays ...string) {
	listed := map[string]any{}
	for _, array := range arrays {
		listed[array] = map[string]any{"shape": []int{2, 3}}
	}
	text, _ := json.Marshal(listed)
	s.files[name+"/zarr.json"] = fmt.Appendf(nil,
		`{"zarr_format": 3, "node_type": "group", "attributes": {%s}, "consolidated_metadata": {"metadata": %s}}`, attributes, text)
}

// array3 adds an array of Zarr 3 with the bytes 1 to 6 in the shape (2, 3). Its dimensions are single letters.
func (s *linkedFiles) array3(name, dimensions, attributes string) {
	s.files[name+"/zarr.json"] = fmt.Appendf(nil, `{"zarr_format": 3, "node_type": "array", "shape": [2, 3], "data_type": "uint8",
		"fill_value": 0, "codecs": ["bytes"], "chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [2, 3]}},
		"chunk_key_encoding": "default", "dimension_names": ["%c", "%c"], "attributes": {%s}}`, dimensions[0], dimensions[1], attributes)
	s.files[name+"/c/0/0"] = []byte{1, 2, 3, 4, 5, 6}
}

// readWithin is read for a folder whose files refer to those above it, since this store does not clean names.
func (s *linkedFiles) readWithin(t *testing.T, folder string, o Options) (Info, []byte) {
	t.Helper()
	all := &linkedFiles{files: maps.Clone(s.files)}
	for above, up := path.Dir(folder), "/../"; above != "."; above, up = path.Dir(above), up+"../" {
		for name, content := range s.files {
			if rest, ok := strings.CutPrefix(name, above+"/"); ok {
				all.files[folder+up+rest] = content
			}
		}
	}
	in, samples, err := all.read(folder, o)
	if err != nil {
		t.Fatalf("%s: %v", folder, err)
	}
	return in, samples
}

func placeOf(in Info) string {
	if in.Georeferencing() == nil {
		return ""
	}
	return fmt.Sprint(in.Georeferencing().CRS, " ", in.Georeferencing().Transform)
}

// namesFact reports whether the notices have a fact, or are empty if it is "".
func namesFact(l notice.List, fact string) bool {
	l = l.Without(notice.Hint, notice.Detail)
	return fact == "" && len(l) == 0 || fact != "" && strings.Contains(fmt.Sprint(l), fact)
}

func TestUnitsOfZarrCoordinates(t *testing.T) {
	t.Parallel()
	const same, scaled = "[0 10 0 100 0 -10]", "[0 10000 0 100000 0 -10000]"
	const metric = `"crs": "EPSG:3413",`
	const inFeet = `"crs": "PROJCS[\"\",UNIT[\"\",0.3048,AUTHORITY[\"EPSG\",\"9002\"]],AUTHORITY[\"EPSG\",\"2222\"]]",`
	for _, c := range []struct{ crs, unit, want, notice string }{
		{metric, "km", scaled, ""}, {metric, "Kilometres", scaled, ""}, {metric, "1000 metre", scaled, ""}, {"", "km", scaled, ""},
		{metric, "m", same, ""}, {metric, "", same, ""}, {"", "cm", same, ""}, {metric, "feet", "[0 3.048 0 30.48 0 -3.048]", ""},
		{inFeet, "US_survey_foot", same, ""}, {inFeet, "304.8 m", scaled, ""},
		{`"crs": "EPSG:4326",`, "degrees", same, ""}, {`"crs": "EPSG:4326",`, "km", same, "km"},
		{metric, "degrees", same, "degrees"}, {metric, "Mm", same, "Mm"}, {metric, "rad", same, "rad"},
	} {
		s, unit := xarrayGroup("null", c.crs, []float64{0, 0, 0}), fmt.Sprintf(`"units": %q,`, c.unit)
		s.variable("z/x", "<f8", "3", "x", "null", unit, []float64{5, 15, 25})
		s.variable("z/y", "<f4", "2", "y", "null", unit, []float32{95, 85})
		in, _ := s.readWithin(t, "z", Options{})
		if fmt.Sprint(in.Georeferencing().Transform) != c.want || !namesFact(in.Notices, c.notice) ||
			slices.Contains(in.Corrections, "units in Zarr") != (c.want != same) {
			t.Errorf("%+v: %s, %q, %q", c, placeOf(in), in.Notices, in.Corrections)
		}
	}
}

func TestSpellingsOfUnitsInZarr(t *testing.T) {
	t.Parallel()
	for unit, want := range map[string]string{`\u00C5`: "Å", `\u212B`: "Å", "Nanometres": "nm", "nanometer": "nm", "nm": "nm", "Mm": ""} {
		text := "ImageJ=1\nunit=" + unit + "\n\x00"
		exif, _ := binary.Append([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x0e\x01\x02\x00"),
			binary.LittleEndian, []int32{int32(len(text)), 26, 0})
		in, o := Info{Image: metadata.Image{Width: 1, Height: 1, Channels: 1}}, Output{
			Image:  metadata.Image{Width: 1, Height: 1, Channels: 1},
			Format: "ome-zarr",
		}
		in.Meta = metadata.Metadata{EXIF: append(exif, text...), Resolution: &metadata.Resolution{X: 0.5, Y: 0.5}}
		in.Read(1)
		notices := o.Carry(in, metadata.Identity, false)
		got, _ := convertedToZarr(t, o, in, []byte{1}).readWithin(t, "z", Options{})
		if got.Image.PixelSize().Unit != cmp.Or(want, "reference frame") || namesFact(notices, unit) != (want == "") ||
			slices.Contains(o.Corrections, "units in Zarr") != (want != "" && unit != "nm") {
			t.Errorf("%s: %+v, %q, %q", unit, got.Image.PixelSize(), notices, o.Corrections)
		}
	}
	s := &linkedFiles{files: map[string][]byte{}}
	s.group3("z", `"multiscales": [{"axes": [{"name": "y", "unit": "parsec"}, {"name": "x", "unit": "parsec"}],
		"datasets": [{"path": "0"}]}]`)
	s.array3("z/0", "yx", "")
	if in, _ := s.readWithin(t, "z", Options{}); !namesFact(in.Notices, "parsec") {
		t.Errorf("an unknown unit is not named: %q", in.Notices)
	}
}

func TestGeoZarrInGroups(t *testing.T) {
	t.Parallel()
	const crs, grid, nodes = `"proj:code": "EPSG:32633"`, `"spatial:transform": [10, 0, 500, 0, -10, 900]`, `"spatial:registration": "node"`
	const place = "EPSG:32633 [500 10 0 900 0 -10]"
	for _, c := range []struct {
		group, array []string
		want, notice string
	}{
		{nil, []string{crs, grid}, place, ""},
		{[]string{crs}, []string{grid}, place, ""},
		{[]string{crs, grid}, nil, place, ""},
		{[]string{grid, `"proj:wkt2": "GEOGCRS[\"\",ID[\"EPSG\",4326]]"`}, []string{crs}, place, ""},
		{[]string{`"proj:projjson": {"id": {"authority": "EPSG", "code": 32633}}`}, []string{grid}, place, ""},
		{[]string{`"proj:projjson": {"name": "own"}`}, []string{grid}, " [500 10 0 900 0 -10]", "CRS"},
		{[]string{nodes}, []string{crs, grid}, "EPSG:32633 [495 10 0 905 0 -10]", ""},
		{nil, []string{crs, nodes, `"spatial:transform": [8, 6, 500, 6, -8, 900]`}, "EPSG:32633 [493 8 6 901 6 -8]", ""},
		{[]string{crs, grid, `"spatial:shape": [4, 6]`}, nil, "EPSG:32633 []", "spatial:transform"},
		{nil, []string{crs, grid, `"spatial:transform_type": "rpc"`}, "EPSG:32633 []", "spatial:transform"},
	} {
		s := &linkedFiles{files: map[string][]byte{}}
		s.group3("z", strings.Join(c.group, ","), "v")
		s.array3("z/v", "yx", strings.Join(c.array, ","))
		for _, name := range []string{"z", "z/v"} {
			in, _ := s.readWithin(t, name, Options{})
			asBefore := c.group == nil && len(c.array) == 2
			if placeOf(in) != c.want || !namesFact(in.Notices, c.notice) || slices.Contains(in.Corrections, "place of GeoZarr") == asBefore {
				t.Errorf("%s with %+v: %s, %q, %q", name, c, placeOf(in), in.Notices, in.Corrections)
			}
		}
	}
}

func TestGeoZarrPyramids(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ asset, array string }{{"", ""}, {"", "/data"}, {"/data", "/data"}} {
		s := &linkedFiles{files: map[string][]byte{}}
		s.group3("z", fmt.Sprintf(`"proj:code": "EPSG:32633", "spatial:transform": [10, 0, 500, 0, -10, 900], "multiscales": {"layout": [
			{"asset": "half%s", "derived_from": "full%[1]s", "spatial:transform": [20, 0, 500, 0, -20, 900]},
			{"asset": "full%[1]s"}, {"asset": "unplaced%[1]s", "derived_from": "half%[1]s"}]}`, c.asset))
		want := map[string]string{"z": "[500 10 0 900 0 -10]"}
		for level, grid := range map[string]string{"z/full": want["z"], "z/half": "[500 20 0 900 0 -20]", "z/unplaced": "[]"} {
			s.group3(level, "", "data")
			s.array3(level+c.array, "yx", `"spatial:dimensions": ["y", "x"]`)
			want[level], want[level+c.array] = grid, grid
		}
		for name, grid := range want {
			if in, got := s.readWithin(t, name, Options{}); placeOf(in) != "EPSG:32633 "+grid || got[5] != 6 {
				t.Errorf("%s with %+v: %s, %q", name, c, placeOf(in), in.Notices)
			}
		}
	}
}

func TestStatedAxesOfZarr(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		array, i, j string
		transposed  bool
	}{
		{"", `"axis": "X",`, `"axis": "Y",`, true}, {"", "", `"standard_name": "projection_x_coordinate",`, false},
		{"", `"standard_name": "longitude",`, `"units": "degrees_north",`, true}, {"", `"axis": "Y",`, `"axis": "X",`, false},
		{"", `"units": "degree_E",`, `"units": "degreesN",`, true},
		{"", `"axis": "X",`, "", true}, {"", "", `"axis": "Y",`, true}, {"", "", "", false},
		{`"spatial:dimensions": ["j", "i"],`, "", "", true},
	} {
		s := xarrayGroup("null", "", []float64{0, 0, 0})
		s.variable("z/v", "|u1", "2, 3", "ij", "null", c.array, []byte{1, 2, 3, 4, 5, 6})
		s.variable("z/i", "<f8", "2", "i", "null", c.i, []float64{5, 15})
		s.variable("z/j", "<f8", "3", "j", "null", c.j, []float64{110, 130, 150})
		want, grid := []byte{1, 2, 3, 4, 5, 6}, " [100 20 0 0 0 10]"
		if c.transposed {
			want, grid = []byte{1, 4, 2, 5, 3, 6}, " [0 10 0 100 0 20]"
		}
		in, got := s.readWithin(t, "z/v", Options{})
		if !bytes.Equal(got, want) || placeOf(in) != grid || c.transposed && !slices.Contains(in.Corrections, "stated axes of Zarr") {
			t.Errorf("%+v: %v, %s, %q", c, got, placeOf(in), in.Corrections)
		}
	}
}

func TestSignOfZarrSamples(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind, fill, attributes string
		want                   dtype.Type
		nodata                 dtype.Nodata
	}{
		{"<i2", "-1", `"_Unsigned": "true",`, dtype.Uint16, "65535"},
		{">i2", "null", `"_Unsigned": true, "_FillValue": 65534,`, dtype.Uint16, "65534"},
		{"<i4", "null", `"_Unsigned": "True", "missing_value": -2,`, dtype.Uint32, dtype.NodataOf(1<<32 - 2)},
		{"|u1", "255", `"_Unsigned": "false",`, dtype.Int8, "-1"},
		{"<i2", "-1", `"_Unsigned": "false",`, dtype.Int16, "-1"},
		{"<f4", "null", `"_Unsigned": "true",`, dtype.Float32, ""},
	} {
		s, values := xarrayGroup("null", "", []float64{5, 15, 25}), bytes.Repeat([]byte{0x90}, 6*c.want.Bytes())
		s.variable("z/v", c.kind, "2, 3", "yx", c.fill, c.attributes, values)
		in, got := s.readWithin(t, "z", Options{Request: Request{Policy: keepingAll}})
		changed := c.want != dtype.Int16 && c.want != dtype.Float32
		if in.Type != c.want || in.Nodata != c.nodata || !bytes.Equal(got, values) ||
			slices.Contains(in.Corrections, "sign of samples in Zarr") != changed {
			t.Errorf("%+v: %v, %s, %q", c, in.Type, in.Nodata, in.Corrections)
		}
	}
}

func TestNamesOfZarrBands(t *testing.T) {
	t.Parallel()
	varying := func(texts ...string) []byte {
		b := binary.LittleEndian.AppendUint32(nil, uint32(len(texts)))
		for _, text := range texts {
			b = append(binary.LittleEndian.AppendUint32(b, uint32(len(text))), text...)
		}
		return b
	}
	all := varying("red", "grün", "nir")
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	w.Write(all)
	w.Close()
	e, _ := zstd.NewWriter(nil)
	size, le := uint32(len(all)), binary.LittleEndian
	blosc := append(le.AppendUint32(le.AppendUint32(le.AppendUint32([]byte{2, 1, 2, 1}, size), size), size+16), all...) // only copied
	const objects = `"dtype": "|O", "filters": [{"id": "vlen-utf8"}], `
	for _, c := range []struct {
		fields string
		chunks [][]byte
	}{
		{objects + `"chunks": [3]`, [][]byte{all}},
		{objects + `"chunks": [2]`, [][]byte{varying("red", "grün"), varying("nir", "")}},
		{objects + `"chunks": [3], "compressor": {"id": "gzip"}`, [][]byte{zipped.Bytes()}},
		{objects + `"chunks": [3], "compressor": {"id": "zstd"}`, [][]byte{e.EncodeAll(all, nil)}},
		{objects + `"chunks": [3], "compressor": {"id": "blosc"}`, [][]byte{blosc}},
	} {
		s := xarrayGroup("null", "", []float64{5, 15, 25})
		s.variable("z/v", "|u1", "3, 2, 3", "cyx", "null", "", make([]byte, 18))
		s.files["z/c/.zarray"] = []byte(`{"zarr_format": 2, "shape": [3], "order": "C", ` + c.fields + "}")
		for i, chunk := range c.chunks {
			s.files[fmt.Sprint("z/c/", i)] = chunk
		}
		in, _ := s.readWithin(t, "z", Options{})
		if !slices.Equal(in.Names(), []string{"red", "grün", "nir"}) || !slices.Contains(in.Corrections, "names of bands in Zarr") {
			t.Errorf("%s: %q, %q, %q", c.fields, in.Names(), in.Notices, in.Corrections)
		}
		for cut := range c.chunks[0] {
			s.files["z/c/0"] = c.chunks[0][:cut]
			if in, _ := s.readWithin(t, "z", Options{}); in.Names() != nil || in.Notices == nil {
				t.Errorf("%s cut at %d: %q", c.fields, cut, in.Names())
			}
		}
	}
}

func TestZarrStatesPlaceForXarray(t *testing.T) {
	t.Parallel()
	in := Info{Image: metadata.Image{Width: 35, Height: 3, Channels: 1}}
	crs, _ := metadata.CRSAsWKT("EPSG:32633+5773")
	in.Meta.Geo, _ = metadata.GDAL{SRS: crs, Transform: []float64{700, 18, 0, 900, 0, -10}}.Tags()
	for format, file := range map[string]string{"ome-zarr": "zarr.json", "ome-zarr-0.4": ".zattrs"} {
		s := convertedToZarr(t, Output{Format: format, Tiling: Tiling{Block: 16}}, in, bytes.Repeat([]byte{1}, 35*3))
		var level struct {
			Attributes *json.RawMessage
			CRS        string
			Transform  []float64
		}
		json.Unmarshal(s.files["z/0/"+file], &level)
		if level.Attributes != nil {
			json.Unmarshal(*level.Attributes, &level)
		}
		if level.CRS != "EPSG:32633+5773" || fmt.Sprint(level.Transform) != "[18 0 700 0 -10 900]" ||
			dtype.Float64.At(s.files["z/x/0"], 1) != 727 || dtype.Float64.At(s.files["z/y/0"], 0) != 895 || s.files["z/y/"+file] == nil {
			t.Errorf("%s: %+v", format, level)
		}
		for name, step := range map[string]float64{"z": 18, "z/0": 18, "z/1": 18 * (35. / 17)} {
			got, _ := s.readWithin(t, name, Options{})
			if math.Abs(got.Image.Georeferencing().Transform[1]-step) > 1e-9 || got.Image.CRS != "EPSG:32633" || got.Notices != nil {
				t.Errorf("%s of %s: %s, %q", name, format, placeOf(got), got.Notices)
			}
		}
	}
}

func TestColoursAndPropertiesOfLabels(t *testing.T) {
	t.Parallel()
	s := &linkedFiles{files: map[string][]byte{}}
	s.group3("z", `"ome": {"multiscales": [{"datasets": [{"path": "0"}]}],
		"image-label": {"colors": [{"label-value": 1, "rgba": [9, 8, 7, 255]}], "properties": [{"label-value": 1, "class": "<tumour>"}]}}`)
	s.array3("z/0", "yx", "")
	in, samples := s.readWithin(t, "z", Options{})
	for _, format := range []string{"ome-zarr", "ome-zarr-0.4"} {
		out := convertedToZarr(t, Output{Format: format}, in, samples)
		again, _ := out.readWithin(t, "z", Options{})
		if len(again.Meta.Texts) != 1 || !slices.Equal(again.Meta.Texts, in.Meta.Texts) ||
			!strings.Contains(again.Meta.Texts[0].Text, "[9,8,7,255]") {
			t.Errorf("%s: %q", format, again.Meta.Texts)
		}
		for name, content := range out.files {
			edited := bytes.ReplaceAll(content, []byte("tumour"), []byte("stroma"))
			if !bytes.Equal(edited, content) && zarr.ForeignAttribute(name[2:], func() []byte { return edited }) == "" {
				t.Errorf("option overwrite would delete the user's edits in %s", name)
			}
		}
	}
	for _, c := range []struct {
		format                string
		changed, copied, kept bool
	}{{"ome-zarr", false, false, true}, {"ome-zarr", true, true, true}, {"ome-zarr", true, false, false},
		{"tiff", false, true, false}, {"png", false, true, false}} {
		o := Output{Image: metadata.Image{Width: 3, Height: 2, Channels: 1}, Format: c.format}
		in.Meta.Derivation.Copied = c.copied
		notices := o.Carry(in, metadata.Identity, c.changed)
		if slices.Contains(o.Meta.Texts, in.Meta.Texts[0]) != c.kept || slices.Contains(o.Corrections, metadata.LegendKeyword) != c.kept ||
			namesFact(notices, metadata.LegendKeyword) == c.kept {
			t.Errorf("%+v: %q, %q", c, o.Meta.Texts, notices)
		}
	}
}

func TestLabelsOfAllFieldsAreNamed(t *testing.T) {
	t.Parallel()
	s := &linkedFiles{files: map[string][]byte{}}
	s.group3("z", `"plate": {"wells": [{"path": "A/1"}, {"path": "A/2"}]}`)
	for _, well := range []string{"z/A/1", "z/A/2"} {
		s.group3(well, `"well": {"images": [{"path": "0"}, {"path": "1"}]}`)
		for _, field := range []string{"/0", "/1"} {
			s.group3(well+field, `"multiscales": [{"datasets": [{"path": "0"}]}]`)
			s.array3(well+field+"/0", "yx", "")
		}
	}
	s.group3("z/A/1/1/labels", `"labels": ["cells"]`)
	s.group3("z/A/2/0/labels", `"labels": ["nuclei"]`)
	for series, want := range [][2]bool{{true, true}, {false, false}, {true, false}, {false, true}} {
		in, _ := s.readWithin(t, "z", Options{StackOptions: StackOptions{Planes: MainPlanes, Series: series}})
		if got := [2]bool{namesFact(in.Notices, "A/1/1/labels/cells"), namesFact(in.Notices, "A/2/0/labels/nuclei")}; got != want {
			t.Errorf("series %d: %q", series, in.Notices)
		}
	}
}

func TestIgnoredFactsOfZarr(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"valid_range", "valid_min", "valid_max", "flag_meanings", "spatial:bbox", "transform", "missing_value"} {
		s := &linkedFiles{files: map[string][]byte{}}
		s.array3("z", "yx", fmt.Sprintf("%q: [1, 2]", key))
		for _, strip := range []bool{false, true} {
			in, _ := s.readWithin(t, "z", Options{MetaOptions: MetaOptions{Strip: strip}})
			if len(in.Notices) != 1 || !namesFact(in.Notices, key) || in.Meta.Ignored != nil {
				t.Errorf("%s, strip %v: %q", key, strip, in.Notices)
			}
		}
	}
}

func TestGroundOfZarr(t *testing.T) {
	t.Parallel()
	const part, surveyFoot = `{"id": {"authority": "EPSG", "code": %d}}`, 1200.0 / 3937
	components := fmt.Sprintf(`"proj:projjson": {"components": [`+part+","+part+"]},", 26910, 8228)
	for _, c := range []struct {
		array, x, crs           string
		degrees, metres, height float64
	}{
		{"", `"units": "degrees_east",`, "", 1, 0, 0}, {"", `"standard_name": "longitude",`, "", 1, 0, 0}, {"", "", "", 0, 0, 0},
		{`"crs": "EPSG:8767",`, "", "EPSG:2263", 0, surveyFoot, surveyFoot}, {`"crs": "EPSG:5498",`, "", "EPSG:4269", 1, 0, 1},
		{components, "", "EPSG:26910", 0, 1, 0.3048},
	} {
		s := xarrayGroup("null", c.array, []float64{0, 0, 0})
		s.variable("z/x", "<f8", "3", "x", "null", c.x, []float64{5, 15, 25})
		in, samples := s.readWithin(t, "z", Options{})
		again, _ := convertedToZarr(t, Output{Format: "ome-zarr"}, in, samples).readWithin(t, "z", Options{})
		want := metadata.Ground{Degrees: c.degrees, Metres: c.metres, Height: c.height, Scale: 1}
		if in.Image.CRS != c.crs || in.Image.Ground != want || again.Image.Ground != want {
			t.Errorf("%+v: %q with %+v, then %+v", c, in.Image.CRS, in.Image.Ground, again.Image.Ground)
		}
	}
}

func TestUnnamedBandsOfZarrAreChannels(t *testing.T) {
	t.Parallel()
	s := xarrayGroup("null", "", []float64{5, 15, 25})
	s.variable("z/v", "|u1", "3, 2, 3", "cyx", "null", "", make([]byte, 18))
	if in, _ := s.readWithin(t, "z", Options{}); in.Image.Kind != metadata.Channels {
		t.Errorf("their kind is %v", in.Image.Kind)
	}
}
