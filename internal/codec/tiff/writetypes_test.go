package tiff

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"unicode/utf16"

	grid "halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// byGDAL returns the samples that GDAL reads, interleaved.
func byGDAL(t *testing.T, path string, options ...string) []byte {
	raw := filepath.Join(t.TempDir(), "samples")
	gdalTranslate(t, append(append([]string{"-of", "ENVI", "-co", "INTERLEAVE=BIP"}, options...), path, raw)...)
	return readFile(t, raw)
}

func encodedFile(t *testing.T, o Output, rows [][]byte) string {
	b, err := encode(o, rows)
	if err != nil {
		t.Fatal(err)
	}
	return writeFile(t, "a.tif", b)
}

func TestGDALReadsTypesAndPredictors(t *testing.T) {
	t.Parallel()
	for _, o := range []Output{
		{Type: dtype.Uint16, Channels: 4, Alpha: true, Compression: LZW}, {Type: dtype.Int16, Channels: 7, Compression: Deflate},
		{Type: dtype.Float32, Channels: 3, Compression: Deflate}, {Type: dtype.Float32, Channels: 1, Compression: Zstd, Predictor: 2},
		{Type: dtype.Float64, Channels: 2, Compression: LZW},
	} {
		o.Width, o.Height = 37, 5
		rows := noisyRows(o.Width, o.Height, o.pixelBytes())
		if !bytes.Equal(byGDAL(t, encodedFile(t, o, rows)), bytes.Join(rows, nil)) {
			t.Errorf("%+v: other samples", o)
		}
	}
}

// Only pixels that lack all bands are masked, in every strip.
func TestGDALReadsMask(t *testing.T) {
	t.Parallel()
	o := Output{Width: 20_001, Height: 9, Channels: 2, Type: dtype.Int16, Compression: Deflate, Masked: "-1"}
	var rows [][]byte
	var want []byte
	for y := range o.Height {
		row := bytes.Repeat([]byte{255}, 4*o.Width)
		for x := range o.Width {
			want = append(want, 0)
			if (x+y)%3 > 0 {
				row[4*x+(x+y)%3], want[len(want)-1] = 7, 255
			}
		}
		rows = append(rows, row)
	}
	path := encodedFile(t, o, rows)
	if !bytes.Equal(byGDAL(t, path, "-b", "mask"), want) || !bytes.Equal(byGDAL(t, path), bytes.Join(rows, nil)) {
		t.Error("another mask, or other samples")
	}
}

func TestGDALReadsPalette(t *testing.T) {
	t.Parallel()
	o := Output{Width: 2, Height: 1, Channels: 1, Compression: LZW, Palette: metadata.Palette{{R: 257}, {G: 2 * 257, B: 65535}}}
	if got := byGDAL(t, encodedFile(t, o, [][]byte{{1, 0}}), "-expand", "rgb"); !bytes.Equal(got, []byte{0, 2, 255, 1, 0, 0}) {
		t.Errorf("colours %v", got)
	}
}

// stacked returns the first directory of a stack of pages in strips, and its path.
func stacked(t *testing.T, f Framer, pages []Output, rows ...[][]byte) (*directory, string) {
	var writers []*Strips
	var body []byte
	sizes := make([][]uint32, len(pages))
	for i, o := range pages {
		s, err := NewStrips(o)
		for row := 0; err == nil && row < s.layout.ChunkRows(0); row++ {
			span := s.layout.Rows(0, row)
			sizes[i] = append(sizes[i], 0)
			body, err = s.Encode(body, sizes[i][row:], grid.Chunk{Row: row}, rows[i][span.Lo:span.Hi])
		}
		if err != nil {
			t.Fatal(err)
		}
		writers, f.Stored = append(writers, s), append(f.Stored, i+1)
	}
	f.Count, f.Page = len(pages), func(i int) PageWriter { return writers[i] }
	f.Meta = func(i int) (metadata.Metadata, error) { return pages[i].Meta, nil }
	frame, err := f.Frame(func(i int) [][]uint32 { return sizes[i : i+1] })
	b, path := slices.Concat(frame.Header, body, frame.Trailer), filepath.Join(t.TempDir(), "stack.tif")
	if err = cmp.Or(err, os.WriteFile(path, b, 0o644)); err != nil {
		t.Fatal(err)
	}
	return readStackSource(io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))).first, path
}

// Pages may differ in everything, and keep their samples and metadata.
func TestStack(t *testing.T) {
	t.Parallel()
	var s Framer
	var all [][][]byte
	var want [][]byte
	pages := []Output{
		{Width: 3, Height: 5, Channels: 3, Meta: someMetadata()}, {Width: 100_001, Height: 7, Channels: 1, Type: dtype.Uint16, Compression: LZW, Masked: "0"},
		{Width: 3, Height: 1, Channels: 1},
	}
	for _, o := range pages {
		rows := noisyRows(o.Width, o.Height, o.pixelBytes())
		all, want = append(all, rows), append(want, bytes.Join(rows, nil))
	}
	for _, s.Big = range []bool{false, true} {
		d, path := stacked(t, s, pages, all...)
		if m, err := Parse(d.src, d.size, Options{Page: 1}); err != nil || d.big != s.Big || !bytes.Equal(m.Meta.EXIF, someMetadata().EXIF) {
			t.Errorf("big %v: %v, or other EXIF", s.Big, err)
		}
		for page, directory := range []int{1, 2, 4} {
			if !bytes.Equal(byGDAL(t, fmt.Sprintf("GTIFF_DIR:%d:%s", directory, path)), want[page]) {
				t.Errorf("big %v: page %d has other samples", s.Big, page+1)
			}
		}
	}
}

// ImageJ's labels stay, and its ranges only if the values do.
func TestStackKeepsLabels(t *testing.T) {
	const description = "ImageJ=1\nimages=2\nchannels=2\n"
	var labels []byte
	for _, c := range utf16.Encode([]rune("DAPIGFP")) {
		labels = binary.LittleEndian.AppendUint16(labels, c)
	}
	source := &node{tags: []metadata.Tag{
		{Number: tagDescription, Type: typeASCII, Count: uint64(len(description)), Data: []byte(description)},
		{Number: tagImageJ, Type: typeByte, Count: 42, Data: append([]byte("JIJIgnar\x01\x00\x00\x00lbal\x02\x00\x00\x00........"), labels...)},
	}}
	source.put(tagImageJCounts, typeLong, 20, 8, 8, 6)
	b := source.file(false)
	page, rows := Output{Width: 1, Height: 1, Channels: 1, Meta: metadata.Metadata{Texts: []metadata.Text{{Keyword: metadata.Comment, Text: "ImageJ=1\n"}}}}, [][]byte{{0}}
	d, _ := stacked(t, Framer{Source: io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b))), Changes: metadata.Changes{Revalued: true}}, []Output{page, page}, rows, rows)
	got, err := d.bytes(d.entries[tagImageJ], 100)
	if want := append([]byte("JIJIlbal\x02\x00\x00\x00"), labels...); !bytes.Equal(got, want) || string(d.text(tagDescription, 100)) != description {
		t.Errorf("%q, %q, %v", got, d.text(tagDescription, 100), err)
	}
}

func TestPredictorNeedsFloats(t *testing.T) {
	if err := (Output{Width: 1, Height: 1, Channels: 1, Type: dtype.Uint16, Compression: LZW, Predictor: 3}).Check(); !testfacts.States(err, "uint16") {
		t.Error(err)
	}
}
