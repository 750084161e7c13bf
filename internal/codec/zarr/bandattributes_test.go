package zarr

import (
	"bytes"
	"slices"
	"testing"

	"halorun/internal/metadata"
)

// variableTexts returns a chunk of the codec vlen-utf8.
func variableTexts(texts ...string) []byte {
	chunk := littleEndian(uint32(len(texts)))
	for _, text := range texts {
		chunk = slices.Concat(chunk, littleEndian(uint32(len(text))), []byte(text))
	}
	return chunk
}

func bandNamesOf(t *testing.T, f *folder) (names []string, notices []string) {
	m := first(t, f.store("")).Metadata(0, 0)
	for _, band := range m.GDAL(2).Bands {
		names = append(names, band.Description)
	}
	return names, m.Ignored.Lines()
}

func TestNamesOfBandsWithAnyCompression(t *testing.T) {
	want := []string{"red", "grün"}
	for _, compression := range []string{"blosc", "gzip", "lz4", "zlib", "zstd"} {
		variable, fixed := datasetFolder(t), datasetFolder(t)
		variable.change("band/zarr.json", codecs(vlenUTF8, compression))
		variable.files["band/c/0"] = compressed(compression, variableTexts(want...))

		fixed.putArray("band", []int{2}, codecs("bytes", compression),
			jsonObject{"data_type": named("fixed_length_utf32", jsonObject{"length_bytes": 16})})
		fixed.files["band/c/0"] = compressed(compression, littleEndian([]rune("red\x00grün")))

		for kind, f := range map[string]*folder{"variable": variable, "fixed": fixed} {
			if got, notices := bandNamesOf(t, f); !slices.Equal(got, want) {
				t.Errorf("%s length with %s: got %q, with the notices %q", kind, compression, got, notices)
			}
		}
	}
}

func TestUnreadableNamesOfBandsGiveANotice(t *testing.T) {
	for name, spoil := range map[string]func(f *folder){
		"truncated":         func(f *folder) { f.files["band/c/0"] = variableTexts("red", "nir")[:16] },
		"too few":           func(f *folder) { f.files["band/c/0"] = variableTexts("red") },
		"not compressed":    func(f *folder) { f.change("band/zarr.json", codecs(vlenUTF8, "gzip")) },
		"another codec":     func(f *folder) { f.change("band/zarr.json", codecs(vlenUTF8, "bz2")) },
		"bytes, not a text": func(f *folder) { f.change("band/zarr.json", jsonObject{"data_type": "variable_length_bytes"}) },
	} {
		f := datasetFolder(t)
		spoil(f)

		if got, notices := bandNamesOf(t, f); !slices.Equal(got, []string{"", ""}) || len(notices) != 1 {
			t.Errorf("%s: got %q, with the notices %q", name, got, notices)
		}
	}
}

func TestNamesOfBandsWithChecksums(t *testing.T) {
	want := []string{"red", "nir"}
	for _, compression := range []string{"", "blosc", "gzip", "lz4", "zlib", "zstd"} {
		f := datasetFolder(t)
		all, chunk := []any{vlenUTF8, "crc32c"}, withChecksum(variableTexts(want...))
		if compression != "" {
			all, chunk = append(all, compression, "crc32c"), withChecksum(compressed(compression, chunk))
		}
		f.change("band/zarr.json", codecs(all...))
		f.files["band/c/0"] = chunk

		if got, notices := bandNamesOf(t, f); !slices.Equal(got, want) {
			t.Errorf("%v: got %q, with the notices %q", all, got, notices)
		}
	}
}

func TestNamesOfBandsMayBeBigEndian(t *testing.T) {
	f := datasetFolder(t)
	f.putArray("band", []int{2}, codecs(named("bytes", jsonObject{"endian": "big"})),
		jsonObject{"data_type": named("fixed_length_utf32", jsonObject{"length_bytes": 4})})
	f.files["band/c/0"] = []byte{0, 0, 0, 'a', 0, 0, 0, 'b'}

	if got, notices := bandNamesOf(t, f); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("got %q, with the notices %q", got, notices)
	}
}

func TestNodataOfPlainArrays(t *testing.T) {
	for _, c := range []struct {
		kind, attributes, want string
		notices                int
	}{
		{"float32", `{"_FillValue": "AAAAAAAA+D8="}`, "1.5", 0}, // xarray's float64 in Base64
		{"int8", `{"_FillValue": -1, "_Unsigned": "true"}`, "255", 0},
		{"uint8", `{"_FillValue": 255, "_Unsigned": "false"}`, "-1", 0},
		{"uint8", `{"_FillValue": 3, "missing_value": 4}`, "3", 1},
	} {
		f := newFolder(t)
		f.putArray("", []int{3, 4}, jsonObject{"data_type": c.kind, "attributes": raw(c.attributes)})

		m := first(t, f.store(""))
		if notices := m.Metadata(0, 0).Ignored.Lines(); string(m.Nodata) != c.want || len(notices) != c.notices {
			t.Errorf("%s with %s: got %q, with the notices %q; want %s", c.kind, c.attributes, m.Nodata, notices, c.want)
		}
	}
}

func TestWrittenNamesAndScalesOfBandsAreReadBack(t *testing.T) {
	want := []metadata.GDALBand{{Description: "red", Unit: "K", Scale: 2, Offset: 1}, {Description: "nir", Unit: "K", Scale: 3, Offset: 1}}
	same := func(a, b metadata.GDALBand) bool {
		return a.Description == b.Description && a.Unit == b.Unit && a.Scale == b.Scale && a.Offset == b.Offset
	}

	for _, zarr2 := range []bool{false, true} {
		o, f := onePixel(), newFolder(t)
		o.Channels, o.Zarr2 = 2, zarr2
		o.Geo, _ = metadata.GDAL{Transform: datasetTransform, Bands: want}.Tags()
		writeMetadata(t, f, NewWriter(o))

		for _, root := range []string{"", "0"} { // GDAL and xarray read only the level
			if got := first(t, f.store(root)).Metadata(0, 0).GDAL(2).Bands; !slices.EqualFunc(got, want, same) {
				t.Errorf("Zarr 2 %t, folder %q: got %+v", zarr2, root, got)
			}
		}
	}
}

// Other programs change only OME's attributes.
func TestARenamedChannelRenamesItsBand(t *testing.T) {
	o, f := onePixel(), newFolder(t)
	o.Geo, _ = metadata.GDAL{Transform: datasetTransform, Bands: []metadata.GDALBand{{Description: "old", Scale: 1}}}.Tags()
	writeMetadata(t, f, NewWriter(o))
	f.files["zarr.json"] = bytes.ReplaceAll(f.files["zarr.json"], []byte(defaultChannelName(0)), []byte("new"))

	if got := first(t, f.store("")).Metadata(0, 0).GDAL(1).Bands[0].Description; got != "new" {
		t.Errorf("got the name %q", got)
	}
}
