package zarr

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"syscall"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func isUnsupported(err error) bool { return errors.As(err, new(unsupportedError)) }

// shards returns codecs for shards of 2×2 chunks, with some fields of the configuration replaced.
func shards(changes jsonObject, after ...any) jsonObject {
	configuration := jsonObject{"chunk_shape": []int{2, 2}, "codecs": []any{"bytes"}, "index_codecs": []any{"bytes"}}
	for key, value := range changes {
		configuration[key] = value
	}
	return jsonObject{"codecs": append([]any{named("sharding_indexed", configuration)}, after...)}
}

func codecs(all ...any) jsonObject { return jsonObject{"codecs": all} }

// What the specification forbids is damaged. What it allows, but Halorun cannot read, is unsupported.
func TestRefusedArrays(t *testing.T) {
	hugeShards := shards(nil)
	hugeShards["chunk_grid"] = regular(1<<13, 1<<13)

	for name, c := range map[string]struct {
		zarr2       bool
		fields      jsonObject
		unsupported bool
		fact        string
	}{
		"one axis":              {fields: jsonObject{"shape": []int{4}}, unsupported: true, fact: "(4)"},
		"an empty axis":         {fields: jsonObject{"shape": []int{4, 0}}, unsupported: true, fact: "(4, 0)"},
		"a shape of texts":      {fields: jsonObject{"shape": []string{"4"}}},
		"a later version":       {fields: jsonObject{"zarr_format": 4}, unsupported: true, fact: "4"},
		"complex numbers":       {fields: jsonObject{"data_type": "complex64"}, unsupported: true, fact: "complex64"},
		"a fill value of 256":   {fields: jsonObject{"fill_value": 256}, fact: "256"},
		"chunks of one axis":    {fields: jsonObject{"chunk_grid": regular(4)}, fact: "(4)"},
		"another grid":          {fields: jsonObject{"chunk_grid": "rectilinear"}, unsupported: true, fact: "rectilinear"},
		"other keys":            {fields: jsonObject{"chunk_key_encoding": "fanout"}, unsupported: true, fact: "fanout"},
		"another separator":     {fields: jsonObject{"chunk_key_encoding": named("v2", jsonObject{"separator": "~"})}, fact: "~"},
		"a transformer":         {fields: jsonObject{"storage_transformers": []any{"mirror"}}, unsupported: true, fact: "mirror"},
		"an unknown field":      {fields: jsonObject{"offset": 5}, unsupported: true, fact: "offset"},
		"no codec":              {fields: codecs(), fact: "bytes"},
		"another first codec":   {fields: codecs("packbits"), unsupported: true, fact: "packbits"},
		"another compressor":    {fields: codecs("bytes", "bz2"), unsupported: true, fact: "bz2"},
		"two compressors":       {fields: codecs("bytes", "gzip", "zstd"), unsupported: true, fact: "gzip"},
		"another byte order":    {fields: codecs(named("bytes", jsonObject{"endian": "middle"})), fact: "middle"},
		"an axis twice":         {fields: codecs(named("transpose", jsonObject{"order": []int{0, 0}}), "bytes"), fact: "transpose"},
		"compressed shards":     {fields: shards(nil, "gzip"), unsupported: true, fact: "gzip"},
		"nested shards":         {fields: shards(shards(nil)), unsupported: true, fact: "sharding_indexed"},
		"an index in between":   {fields: shards(jsonObject{"index_location": "middle"})},
		"no codec for an index": {fields: shards(jsonObject{"index_codecs": nil})},
		"a compressed index":    {fields: shards(jsonObject{"index_codecs": []any{"bytes", "gzip"}}), unsupported: true, fact: "gzip"},
		"empty inner chunks":    {fields: shards(jsonObject{"chunk_shape": []int{2, 0}}), fact: "(2, 0)"},
		"uneven inner chunks":   {fields: shards(jsonObject{"chunk_shape": []int{2, 3}}), fact: "(2, 3)"},
		"huge shards":           {fields: hugeShards, unsupported: true, fact: "4194304"},

		"records":        {zarr2: true, fields: jsonObject{"dtype": [][]string{{"red", "|u1"}}}, unsupported: true, fact: "red"},
		"a filter":       {zarr2: true, fields: jsonObject{"filters": raw(`[{"id": "delta"}]`)}, unsupported: true, fact: "delta"},
		"LZMA":           {zarr2: true, fields: jsonObject{"compressor": jsonObject{"id": "lzma"}}, unsupported: true, fact: "lzma"},
		"another order":  {zarr2: true, fields: jsonObject{"order": "K"}, fact: "K"},
		"negative sizes": {zarr2: true, fields: jsonObject{"chunks": []int{-4, -4}}, fact: "(-4, -4)"},
	} {
		f, file := newFolder(t), "zarr.json"
		if c.zarr2 {
			file = ".zarray"
			f.putArray2("", []int{4, 4}, c.fields)
		} else {
			f.putArray("", []int{4, 4}, c.fields)
		}

		_, err := f.store("").First()
		if !testfacts.States(err, file, c.fact) {
			t.Errorf("%s: got %v, want an error with %s and %q", name, err, file, c.fact)
		}
		if isUnsupported(err) != c.unsupported {
			t.Errorf("%s: %v counts as unsupported: %t", name, err, !c.unsupported)
		}
	}
}

// The spellings are those of the section "Permitted fill values" of Zarr 3.
func TestMissingChunksHaveTheFillValue(t *testing.T) {
	for _, c := range []struct {
		kind, fill string
		want       []byte
	}{
		{"uint8", `null`, []byte{0}},
		{"bool", `true`, []byte{1}},
		{"int16", `-2`, []byte{0xfe, 0xff}},
		{"uint16", `1e3`, []byte{0xe8, 3}},
		{"uint64", `18446744073709551615`, bytes.Repeat([]byte{0xff}, 8)},
		{"int64", `9007199254740993`, []byte{1, 0, 0, 0, 0, 0, 0x20, 0}},
		{"float16", `1.5`, []byte{0, 0, 0xc0, 0x3f}},
		{"float32", `"NaN"`, []byte{0, 0, 0xc0, 0x7f}},
		{"float32", `"0x3fc00001"`, []byte{1, 0, 0xc0, 0x3f}},
		{"float64", `"-Infinity"`, []byte{0, 0, 0, 0, 0, 0, 0xf0, 0xff}},
	} {
		for _, endian := range []string{"little", "big"} {
			f := newFolder(t)
			f.putArray("", []int{1, 1}, jsonObject{"data_type": c.kind, "fill_value": raw(c.fill)},
				codecs(named("bytes", jsonObject{"endian": endian})))

			if got, err := readPage(t, first(t, f.store("")), 0, 0); err != nil || !bytes.Equal(got, c.want) {
				t.Errorf("%s as %s-endian %s: got %x, %v; want %x", c.fill, endian, c.kind, got, err, c.want)
			}
		}
	}
}

func TestHugeMetadataIsRefusedUnread(t *testing.T) {
	s := Store{Root: io.NewSectionReader(failingReader{errStore}, 0, maxJSON+1)}

	if _, err := s.First(); !isUnsupported(err) {
		t.Errorf("First: got %v, want an unsupported size", err)
	}
	if _, err := s.Contents(); !isUnsupported(err) {
		t.Errorf("Contents: got %v, want an unsupported size", err)
	}
}

// Callers take a PathError to be about the root of the Zarr, and fs.ErrNotExist for a missing Zarr.
func TestErrorsNameTheFileWithinTheZarr(t *testing.T) {
	f := shardedFolder(t)
	m := first(t, f.store(""))

	f.readErrors["c/0/1"] = &fs.PathError{Op: "read", Path: "elsewhere", Err: syscall.EIO}
	_, err := readPage(t, m, 0, 0)
	if !errors.Is(err, syscall.EIO) || errors.As(err, new(*fs.PathError)) || !testfacts.States(err, "c/0/1") {
		t.Errorf("a failed disk: got %v", err)
	}

	f.readErrors["c/0/1"] = fs.ErrNotExist
	_, err = readPage(t, m, 0, 0)
	if errors.Is(err, fs.ErrNotExist) || !testfacts.States(err, "c/0/1") {
		t.Errorf("a file that was deleted after it was opened: got %v", err)
	}
}

func TestPythonsNaNWithoutQuotesIsAccepted(t *testing.T) {
	f := newFolder(t)
	f.putArray("", []int{1, 1}, jsonObject{"data_type": "float32", "fill_value": "NaN"})
	f.files["zarr.json"] = bytes.ReplaceAll(f.files["zarr.json"], []byte(`"NaN"`), []byte("NaN"))

	if got, err := readPage(t, first(t, f.store("")), 0, 0); err != nil || !bytes.Equal(got, []byte{0, 0, 0xc0, 0x7f}) {
		t.Errorf("got %x, %v", got, err)
	}
}
