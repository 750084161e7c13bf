package tiff

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image/png"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// small returns an image of 4×4 grey pixels in one strip, which the tests below damage.
func small() *testImage {
	p := &testImage{width: 4, height: 4, samples: 1, bits: 8, photometric: 1}
	p.sample = func(x, y, s int) uint64 { return uint64(16*y + x) }
	return p
}

// changed returns the file of small with some entries replaced or added.
func changed(fields ...field) []byte {
	p := small()
	b := p.file()
	at := int(binary.LittleEndian.Uint32(b[4:]))
	d, err := (&file{src: bytes.NewReader(b), size: int64(len(b)), order: p.order}).directoryAt(uint64(at))
	if err != nil {
		panic(err)
	}
	var all []field
	for tag, e := range d.entries {
		vs, err := d.wholes(e, 1<<10)
		if err != nil {
			panic(err)
		}
		all = append(all, field{tag, e.kind, vs})
	}
	for _, f := range fields {
		i := 0
		for i < len(all) && all[i].tag != f.tag {
			i++
		}
		if i == len(all) {
			all = append(all, f)
		}
		all[i] = f
	}
	return p.directory(b[:at:at], all, 4, 0)
}

// set returns an entry with a single value.
func set(tag uint16, v uint64) field { return field{tag, typeLong, []uint64{v}} }

// sharing returns an image of n strips of one pixel each. All strips share the same bytes.
func sharing(n int, compression uint64, strip []byte) []byte {
	p := small()
	b := append(p.file()[:8:8], strip...)
	at, size := make([]uint64, n), make([]uint64, n)
	for i := range at {
		at[i], size[i] = 8, uint64(len(strip))
	}
	return p.directory(b, []field{set(tagWidth, 1), set(tagHeight, uint64(n)), set(tagBits, 8), set(tagCompression, compression), set(tagPhotometric, 1),
		{tagStripOffsets, typeLong, at}, set(tagRowsPerStrip, 1), {tagStripByteCounts, typeLong, size}}, 4, 0)
}

// chain returns a file of n linked directories. The last one links to the directory with index
// back, or to none if back is negative.
func chain(n, back int) []byte {
	p := small()
	b := p.file()
	le := binary.LittleEndian
	at := int(le.Uint32(b[4:]))
	directory := bytes.Clone(b[at:])
	places := []int{at}
	for range n - 1 {
		le.PutUint32(b[len(b)-4:], uint32(len(b)))
		places = append(places, len(b))
		b = append(b, directory...)
	}
	if back >= 0 {
		le.PutUint32(b[len(b)-4:], uint32(places[back]))
	}
	return b
}

// entryOf returns the file of small with one entry overwritten.
func entryOf(tag, kind uint16, count, value uint32) []byte {
	b := small().file()
	le := binary.LittleEndian
	for e := b[le.Uint32(b[4:])+2:]; ; e = e[12:] {
		if le.Uint16(e) == tag {
			le.PutUint16(e[2:], kind)
			le.PutUint32(e[4:], count)
			le.PutUint32(e[8:], value)
			return b
		}
	}
}

func bigHeader(count uint64) []byte {
	b := []byte("II+\x00\x08\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00")
	return append(binary.LittleEndian.AppendUint64(b, count), make([]byte, 100)...)
}

// read parses a file and reads its image.
func read(b []byte, o Options) error {
	m, err := parse(b, o)
	if err != nil {
		return err
	}
	if m.Width < 1 || m.Height < 1 || m.Channels != 1 && m.Channels != 3 || m.Orientation < 1 || m.Orientation > 8 {
		panic(fmt.Sprintf("%+v passed", m))
	}
	m.Place()
	if m.Memory() < 0 {
		panic("negative memory")
	}
	row, step := rowsOf(m, 1), blockRows(m)
	for y := 0; y < m.Height; y += step {
		if err := m.ReadRows(y, row); err != nil {
			return err
		}
	}
	return nil
}

// blockRows returns how many rows are decoded when one is read.
func blockRows(m *Image) int {
	_, height := m.Block()
	return max(1, height)
}

// jpegStrip returns a TIFF of 9×6 pixels in one JPEG strip, which change may modify.
func jpegStrip(t testing.TB, change func(b []byte) []byte) []byte {
	p := &testImage{width: 9, height: 6, samples: 3, bits: 8, photometric: colourYCbCr, compression: compressJPEG}
	p.sample = func(x, y, s int) uint64 { return uint64(x*9+y*5+s*40) & 255 }
	p.jpeg = func(rows [][]byte) []byte { return change(cjpeg(t, rows)) }
	return p.file()
}

func TestRefusals(t *testing.T) {
	tests := map[string]struct {
		content []byte
		facts   string
	}{
		"empty":             {nil, errShort.Error()},
		"header only":       {[]byte("II*\x00"), errShort.Error()},
		"other":             {[]byte("GIF89a......"), `"GIF8"`},
		"version":           {[]byte("II\x2c\x00\x08\x00\x00\x00"), "44"},
		"big, cut":          {[]byte("II+\x00\x08\x00\x00\x00\x10\x00"), errShort.Error()},
		"big, offsets":      {[]byte("II+\x00\x10\x00\x00\x00\x10\x00\x00\x00\x00\x00\x00\x00"), "16"},
		"big, 2^32":         {bigHeader(1 << 32), "4294967296"},
		"big, 2^64":         {bigHeader(1<<64 - 1), "18446744073709551615"},
		"big, long":         {bigHeader(1000), errShort.Error()},
		"no directory":      {[]byte("II*\x00\x00\x00\x00\x00"), ""},
		"far":               {[]byte("II*\x00\xff\xff\xff\xff"), "4294967295 8"},
		"huge directory":    {[]byte("II*\x00\x08\x00\x00\x00\xff\xff"), errShort.Error()},
		"loop of two":       {chain(2, 0), errLoop.Error()},
		"loop of 100":       {chain(100, 50), errLoop.Error()},
		"pages":             {chain(3, -1), "3 option page 1"},
		"very many pages":   {chain(2000, -1), "option page"},
		"count":             {entryOf(tagStripOffsets, 4, 1<<32-1, 0), "273 4294967295"},
		"no values":         {entryOf(tagWidth, 4, 0, 4), "256 0"},
		"kind":              {entryOf(tagWidth, 12, 1, 4), "256 12"},
		"no kind":           {entryOf(tagWidth, 1<<16-1, 1, 4), "256 65535"},
		"table of text":     {entryOf(tagStripOffsets, 2, 1, 8), "273 2"},
		"list far":          {entryOf(tagBits, 3, 3, 1<<32-1), errShort.Error()},
		"no offsets":        {entryOf(tagStripOffsets, 4, 1, 8)[:8], errShort.Error()},
		"bits differ":       {changed(set(tagSamples, 3), field{tagBits, typeShort, []uint64{8, 8, 16}}), ""},
		"tiles of nothing":  {changed(set(tagTileWidth, 4)), "4×0"},
		"overlap":           {sharing(2000, 32773, append(bytes.Repeat([]byte{0x80}, 1<<20), 0, 7)), ""},
		"5 samples":         {changed(set(tagSamples, 5)), "5 option bands"},
		"2 samples":         {changed(set(tagSamples, 2), set(tagExtraSamples, 0)), "2 option bands"},
		"no samples":        {changed(set(tagSamples, 0)), "0"},
		"many samples":      {changed(set(tagSamples, 1<<32-1)), "65536"},
		"2^31":              {changed(set(tagWidth, 1<<31), set(tagHeight, 1<<31)), "2147483647"},
		"large":             {changed(set(tagWidth, 1<<31-1), set(tagHeight, 1<<31-1)), "126"},
		"thin":              {changed(set(tagWidth, 1), set(tagHeight, 1<<31-1)), "126"},
		"wide samples":      {changed(set(tagSamples, 4000), set(tagWidth, 1<<31-1)), "126"},
		"old jpeg":          {changed(set(tagCompression, 6)), "tables"},
		"lossless old jpeg": {changed(set(tagCompression, 6), set(tagJPEGProcess, 14)), "lossless tiff2rgba"},
		"fax":               {changed(set(tagCompression, 4)), "1 8"},
		"wide fax":          {changed(set(tagCompression, 4), set(tagBits, 1), set(tagWidth, 1<<21), set(tagHeight, 1)), "2097152 1048576"},
		"logluv of 24 bits": {changed(set(tagCompression, compressLogLuv24)), "LogLuv 24 tiff2rgba"},
		"logluv of grey":    {changed(set(tagCompression, compressLogLuv)), "LogLuv tiff2rgba"},
		"logluv, cut":       {changed(set(tagCompression, compressLogLuv), set(tagPhotometric, colourLogL), set(tagStripByteCounts, 3)), errShort.Error()},
		"unknown":           {changed(set(tagCompression, 12345)), "12345"},
		"float":             {changed(set(tagSampleFormat, 3), set(tagBits, 32)), "option scale"},
		"odd float":         {changed(set(tagSampleFormat, 3), set(tagBits, 24)), "24"},
		"signed":            {changed(set(tagSampleFormat, 2)), "option scale"},
		"32 bits":           {changed(set(tagBits, 32)), "32 option scale"},
		"complex":           {changed(set(tagSampleFormat, 5)), "5"},
		"24 bits":           {changed(set(tagBits, 24)), "24 1 16 32 gdal_translate"},
		"packed predictor":  {changed(set(tagBits, 12), set(tagPredictor, 2), set(tagCompression, 5)), "2 12"},
		"packed palette":    {changed(set(tagBits, 12), set(tagPhotometric, 3)), "12 gdal_translate"},
		"no bits":           {changed(set(tagBits, 0)), "0"},
		"lab":               {changed(set(tagSamples, 3), set(tagPhotometric, 10)), "10 RGB tiff2rgba option bands"},
		"ycbcr":             {changed(set(tagSamples, 3), set(tagPhotometric, 6), field{tagYCbCrSubsampling, typeShort, []uint64{3, 1}}), "tiff2rgba"},
		"inks":              {changed(set(tagSamples, 5), set(tagPhotometric, 5), set(tagInkSet, 2)), "5 8"},
		"rgb of one":        {changed(set(tagPhotometric, 2)), "1 2"},
		"predictor":         {changed(set(tagPredictor, 9), set(tagCompression, 5)), "9"},
		"float predictor":   {changed(set(tagPredictor, 3), set(tagCompression, 5)), "3 8"},
		"no width":          {changed(set(tagWidth, 0)), "0×4"},
		"no height":         {changed(set(tagHeight, 0)), "4×0"},
		"huge tiles":        {changed(set(tagTileOffsets, 8), set(tagTileByteCounts, 16), set(tagTileWidth, 1<<31), set(tagTileHeight, 1<<31)), ""},
		"huge packed tiles": {changed(set(tagCompression, 50000), set(tagTileOffsets, 8), set(tagTileByteCounts, 16), set(tagTileWidth, 1<<31), set(tagTileHeight, 1<<31)), ""},
		"small tiles":       {changed(set(tagTileOffsets, 8), set(tagTileByteCounts, 16), set(tagTileWidth, 1), set(tagTileHeight, 1)), "1 16"},
		"strips of nothing": {changed(set(tagRowsPerStrip, 0)), "4×0"},
		"strips":            {changed(set(tagRowsPerStrip, 1)), "1 4"},
		"packed strips":     {changed(set(tagRowsPerStrip, 1), set(tagCompression, 5)), "1 4"},
		"strip far":         {changed(set(tagStripOffsets, 1<<20)), "0 1 126"},
		"strip out":         {changed(set(tagStripOffsets, 1<<32-1)), errShort.Error()},
		"sparse":            {changed(set(tagStripOffsets, 0), set(tagCompression, 5)), "0 1"},
		"bad lzw":           {changed(set(tagCompression, 5)), "0"},
		"bad deflate":       {changed(set(tagCompression, 8)), "0"},
		"bad zstd":          {changed(set(tagCompression, 50000)), "0"},
		"bad jpeg":          {changed(set(tagCompression, 7)), "0"},
		"jpeg, cut":         {jpegStrip(t, func(b []byte) []byte { return b[:len(b)/2] }), errShort.Error()},
		"jpeg, larger":      {jpegStrip(t, func(b []byte) []byte { b[bytes.Index(b, []byte("\xff\xc0"))+8]++; return b }), "10×6 3 9×6"},
		"jpeg, lossless":    {jpegStrip(t, func(b []byte) []byte { b[bytes.Index(b, []byte("\xff\xc0"))+1] = 0xc3; return b }), "SOF3"},
		"no packbits":       {changed(set(tagCompression, 32773), set(tagStripByteCounts, 1)), errShort.Error()},
		"no palette":        {changed(set(tagPhotometric, 3)), "0"},
		"small palette":     {changed(set(tagPhotometric, 3), set(tagColorMap, 7)), "1"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			err := read(test.content, Options{})
			if !testfacts.States(err, strings.Fields(test.facts)...) {
				t.Errorf("%v, not with %s", err, test.facts)
			}
		})
	}
	if err := read(changed(), Options{}); err != nil {
		t.Errorf("the picture that was changed: %v", err)
	}
	for _, o := range []Options{{Page: -1}, {Page: 2}} {
		if err := read(changed(), o); err == nil {
			t.Errorf("%+v: no error", o)
		}
	}
	if !errors.Is(read(nil, Options{}), io.ErrUnexpectedEOF) {
		t.Error("an early end is not io.ErrUnexpectedEOF")
	}
}

// TestPages counts pages and chooses them.
func TestPages(t *testing.T) {
	for _, n := range []int{1, 2, 3, 50, 1500} {
		b := chain(n, -1)
		if got, err := Pages(bytes.NewReader(b), int64(len(b))); err != nil || got != n {
			t.Errorf("%d pages, not %d; %v", got, n, err)
		}
		for _, page := range []int{1, n/2 + 1, n} {
			if err := read(b, Options{Page: page}); err != nil {
				t.Errorf("page %d of %d: %v", page, n, err)
			}
		}
		if err := read(b, Options{Page: n + 1}); !testfacts.States(err, fmt.Sprint(n+1), fmt.Sprint(n)) || strings.Contains(err.Error(), "damaged") {
			t.Error(err)
		}
	}
	if _, err := Pages(bytes.NewReader(chain(70, 35)), 1<<20); !errors.Is(err, errLoop) {
		t.Error(err)
	}
	// Reduced versions and masks are not pages.
	b := chain(4, -1)
	le := binary.LittleEndian
	at := int(le.Uint32(b[4:]))
	size := 2 + 12*int(le.Uint16(b[at:])) + 4
	for i, kind := range []uint32{0, 1, 4, 5} {
		e := b[at+i*size+2:]
		le.PutUint16(e, tagNewSubfileType) // in place of the width
		le.PutUint32(e[8:], kind)
	}
	if n, err := Pages(bytes.NewReader(b), int64(len(b))); n != 1 || err != nil {
		t.Error(n, err)
	}
}

// deflatedZeros returns compressed zeros. It compresses only one MiB of them and repeats the
// result.
func deflatedZeros(t *testing.T, mebibytes int) []byte {
	var block bytes.Buffer
	w, err := flate.NewWriter(&block, flate.BestSpeed)
	if err == nil {
		_, err = w.Write(make([]byte, 1<<20))
	}
	if err = errors.Join(err, w.Flush()); err != nil {
		t.Fatal(err)
	}
	stream := append([]byte{0x78, 1}, bytes.Repeat(block.Bytes(), mebibytes)...)
	return binary.BigEndian.AppendUint32(append(stream, 1, 0, 0, 0xff, 0xff), uint32(mebibytes<<20%65521)<<16|1)
}

// The time and memory that a file takes grow with its size. Neither the size in its header nor
// repeated references to the same bytes matter.
func TestCostOfHostileFiles(t *testing.T) {
	const many = 1 << 20
	empty := append([]byte{0x78, 1}, bytes.Repeat([]byte{0, 0, 0, 0xff, 0xff}, many/5)...) // empty stored blocks
	empty = append(empty, 1, 1, 0, 0xfe, 0xff, 7)
	bomb := deflatedZeros(t, 40)
	oneStrip := func(compression int, strip []byte, width, height uint64, more ...field) []byte {
		p := small()
		b := append(p.file()[:8:8], strip...)
		return p.directory(b, append([]field{set(tagWidth, width), set(tagHeight, height), set(tagBits, 8), set(tagCompression, uint64(compression)),
			set(tagPhotometric, 1), set(tagStripOffsets, 8), set(tagStripByteCounts, uint64(len(strip)))}, more...), 4, 0)
	}
	entries := append([]byte("II*\x00\x08\x00\x00\x00\xff\xff"), make([]byte, 12*65535+4)...)
	for i := range 65535 {
		binary.LittleEndian.PutUint16(entries[10+12*i:], uint16(i))
	}
	steps := make([]byte, 6*many) // directories without entries
	copy(steps, "II*\x00\x08\x00\x00\x00")
	for at := 8; at+12 <= len(steps); at += 6 {
		binary.LittleEndian.PutUint32(steps[at+2:], uint32(at+6))
	}
	overlapping := make([]byte, 8*many) // overlapping directories of one entry
	copy(overlapping, "II*\x00\x08\x00\x00\x00")
	for at := 8; at+24 <= len(overlapping); at += 8 {
		binary.LittleEndian.PutUint16(overlapping[at:], 0)
		binary.LittleEndian.PutUint32(overlapping[at+2:], uint32(at+8))
	}
	files := map[string][]byte{
		"a huge strip":                changed(set(tagWidth, 1<<10), set(tagHeight, 1<<10), set(tagRowsPerStrip, 1<<32-1), set(tagCompression, 5)),
		"one PackBits strip":          sharing(2000, 32773, append(bytes.Repeat([]byte{0x80}, many), 0, 7)),
		"one deflate strip":           sharing(2000, 8, empty),
		"one LZW strip":               sharing(2000, 5, append(bytes.Repeat([]byte{0x80, 0x40, 0x20, 0x10, 8, 4, 2, 1, 0}, many/9), 0)),
		"many deflate strips":         sharing(20000, 8, []byte{0x78, 1, 1, 1, 0, 0xfe, 0xff, 7}),
		"a million strips":            sharing(many, 1, make([]byte, 2*many)),
		"a deflate bomb in a strip":   oneStrip(8, bomb, 16<<20, 1),
		"a deflate bomb, short strip": oneStrip(8, bomb, 4, 4),
		"a deflate bomb in rows":      oneStrip(8, bomb, 4<<10, 10<<10),
		"a deflate bomb in a tile":    oneStrip(8, bomb, 16, 16, set(tagTileWidth, 4<<10), set(tagTileHeight, 10<<10), set(tagTileOffsets, 8), set(tagTileByteCounts, uint64(len(bomb)))),
		"empty deflate, rows":         oneStrip(8, empty, 4<<10, 10<<10),
		"empty PackBits, rows":        oneStrip(32773, bytes.Repeat([]byte{0x80}, 4*many), 4<<10, 20<<10),
		"empty LZW, rows":             oneStrip(5, bytes.Repeat([]byte{0x80, 0x40, 0x20, 0x10, 8, 4, 2, 1, 0}, many/2), 4<<10, 10<<10),
		"a zstd window":               oneStrip(50000, append([]byte("\x28\xb5\x2f\xfd\x00\xb8"), make([]byte, many)...), 4<<10, 10<<10),
		"a zstd content size":         oneStrip(50000, append([]byte("\x28\xb5\x2f\xfd\xe0\x00\x00\x00\x00\x01\x00\x00\x00"), make([]byte, many)...), 4<<10, 1<<10),
		"65535 entries":               entries,
		"a million directories":       steps,
		"directories in each other":   overlapping,
		"zeros":                       append([]byte("II*\x00\x08\x00\x00\x00"), make([]byte, 4*many)...),
		"a wide zstd row":             oneStrip(50000, make([]byte, many), 1<<31-1, 1),
		"many wide tiles":             oneStrip(50000, make([]byte, many), 1<<24, 1<<8, set(tagTileWidth, 16), set(tagTileHeight, 1<<30), set(tagTileOffsets, 8), set(tagTileByteCounts, many)),
	}
	for name, content := range files {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			start := testsample.ProcessorTime(t)
			err := func() error {
				m, err := parse(content, Options{})
				if err != nil {
					Pages(bytes.NewReader(content), int64(len(content)))
					return err
				}
				row := make([][]byte, 1)
				row[0] = make([]byte, min(m.Width*m.Channels, 64<<20))
				for y := 0; y < min(m.Height, 3000); y += blockRows(m) {
					if err := m.ReadRows(y, row); err != nil {
						return err
					}
				}
				return nil
			}()
			took := testsample.ProcessorTime(t) - start
			runtime.ReadMemStats(&after)
			if spent := after.TotalAlloc - before.TotalAlloc; spent > 64<<20 {
				t.Errorf("%d bytes of file took %d MiB of memory: %v", len(content), spent>>20, err)
			}
			t.Logf("%v, %d KiB: %v", took.Round(time.Millisecond), (after.TotalAlloc-before.TotalAlloc)>>10, err)
			if took > 10*time.Second { // about 1 s on an idle machine
				t.Errorf("%d bytes of file took %v", len(content), took)
			}
		})
	}
}

// A file truncated anywhere is refused, unless all its rows come before the cut.
func TestCutAnywhere(t *testing.T) {
	t.Parallel()
	for _, compression := range []int{1, 5, 8, 32773, 50000} {
		p := &testImage{width: 23, height: 17, samples: 3, bits: 8, photometric: 2, rows: 5, compression: compression}
		p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) }
		// Our own files begin with the directory.
		o := Output{Width: 23, Height: 17, Channels: 3, Compression: map[int]Compression{1: None, 5: LZW, 8: Deflate, 32773: PackBits, 50000: Zstd}[compression]}
		ours, err := encode(o, p.pixels(p.eight))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range [][]byte{p.file(), ours} {
			for n := range b {
				m, err := parse(b[:n], Options{})
				if err != nil {
					continue
				}
				got, err := readWhole(m)
				if err == nil {
					if err = equalRows(got, p.pixels(p.eight)); err != nil {
						t.Errorf("compression %d: the first %d of %d bytes: %v", compression, n, len(b), err)
					}
				}
			}
		}
	}
}

// The fixtures of package raster are read with the same samples as by OpenCV 4.6. Images that
// must be turned are tested there.
func TestFixtures(t *testing.T) {
	var all []struct {
		Image    string `json:"picture"`
		Expected string
	}
	if err := json.Unmarshal(readFile(t, "../../raster/testdata/manifest.json"), &all); err != nil {
		t.Fatal(err)
	}
	seen := 0
	for _, f := range all {
		needsOptions := strings.HasPrefix(f.Image, "rgba") || strings.HasPrefix(f.Image, "rgb16") // package raster gives them
		if !strings.HasSuffix(f.Image, ".tif") || needsOptions {
			continue
		}
		m, got := readPath(t, filepath.Join("../../raster/testdata/pictures", f.Image), Options{})
		if m.Orientation > 1 {
			continue
		}
		seen++
		r, err := os.Open(filepath.Join("../../raster/testdata/expected", f.Expected))
		if err != nil {
			t.Fatal(err)
		}
		img, err := png.Decode(r)
		r.Close()
		if err != nil {
			t.Fatal(err)
		}
		for y := range got {
			for x := range m.Width {
				r, g, b, _ := img.At(x, y).RGBA()
				want := []byte{byte(r >> 8), byte(g >> 8), byte(b >> 8)}
				have := got[y][x*m.Channels : (x+1)*m.Channels]
				if m.Channels == 1 {
					have = []byte{have[0], have[0], have[0]}
				}
				if !bytes.Equal(have, want) {
					t.Fatalf("%s: %v at %d, %d, not %v", f.Image, have, x, y, want)
				}
			}
		}
	}
	if seen < 20 {
		t.Errorf("only %d pictures were compared", seen)
	}
}

// Any input leads to an error or to an image, in limited memory.
func FuzzRead(f *testing.F) {
	for _, file := range threeSlices() {
		f.Add(file, 2, 0, 0.)
	}
	for _, c := range unreadCases() {
		f.Add(c.file, c.o.Page, 0, 0.)
		f.Add(c.file, c.o.Page|1<<11, 0, 0.)
	}
	for _, p := range kinds() {
		p.width, p.height = 17, 9
		f.Add(p.file(), 0, 0, 0.)
		p.compression, p.tileW, p.tileH, p.order, p.big = 5, 16, 16, binary.BigEndian, true
		f.Add(p.file(), 0, 0, 0.)
		p.compression, p.tileW, p.predictor = 8, 0, 2
		f.Add(p.file(), 1, 1, 255.)
		p.compression = 50000
		f.Add(p.file(), 1, 2, 255.)
		for choices := range 16 { // of depth, alpha and nodata
			f.Add(p.file(), choices<<8, 0, 0.)
		}
	}
	for _, compression := range []uint64{compressNone, compressLZW} {
		f.Add(changed(set(tagCompression, compression), set(tagPhotometric, colourYCbCr), set(tagSamples, 3), set(tagHeight, 2)), 0, 0, 0.)
		f.Add(changed(set(tagCompression, compression), set(tagPhotometric, colourCIELab), set(tagSamples, 3), set(tagHeight, 1)), 0, 0, 0.)
	}
	for _, compression := range []uint64{compressFaxRuns, compressFax3, compressFax4, compressFaxWords} {
		f.Add(changed(set(tagCompression, compression), set(tagBits, 1), set(tagFaxOptions, 1)), 0, 0, 0.)
	}
	f.Add(oldImage(f, 16, [2]int{2, 2}), 0, 0, 0.)
	plain, packed := writeFile(f, "small.tif", changed()), filepath.Join(f.TempDir(), "packed.tif")
	tool(f, "tiffcp", "-c", "lzma", plain, packed)
	f.Add(readFile(f, packed), 0, 0, 0.)
	for _, kind := range []string{"Byte", "UInt16", "Float32"} {
		gdalTranslate(f, "-ot", kind, "-co", "COMPRESS=LERC", plain, packed)
		f.Add(readFile(f, packed), 0, 1, 255.)
	}
	f.Add(chain(3, 1), 1, 0, 0.)
	o := Output{Width: 9, Height: 7, Channels: 3, Compression: PackBits, Meta: someMetadata()}
	b, err := encode(o, noisyRows(9, 7, 3))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(b, 0, 0, 0.)
	f.Add(lay(o, noisyRows(9, 7, 3)), 0, 0, 0.)
	f.Add(jpegStrip(f, func(b []byte) []byte { return b }), 0, 0, 0.)
	f.Fuzz(func(t *testing.T, b []byte, page, band int, scale float64) {
		o := samples.Options{Depth: []string{"", samples.Keep, samples.Sixteen, samples.Float}[page>>8&3], Alpha: []string{"", samples.Keep}[page>>10&1], Policy: samples.Policy{Palette: samples.KeepIndexes}}
		if page>>11&1 > 0 {
			o.Nodata = samples.File
		}
		if band > 0 {
			o.Bands = []int{band}
		}
		if scale > 0 {
			o.Scale = &samples.Scale{Min: 0, Max: scale}
		}
		m, err := parse(b, Options{Page: page & 255}, o)
		if err != nil {
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("%q", err)
			}
			return
		}
		if m.Width < 1 || m.Height < 1 || m.Channels < 1 || m.Memory() < 0 {
			t.Fatalf("%+v passed", m)
		}
		if int64(m.Width)*int64(m.Height) > 4<<20/int64(m.Channels) {
			return
		}
		got, err := readWhole(m)
		if err != nil {
			return
		}
		row := rowsOf(m, 1)
		if err := m.ReadRows(m.Height/2, row); err != nil || !bytes.Equal(row[0], got[m.Height/2]) {
			t.Fatalf("the middle row differs if it is read alone: %v", err)
		}
		// The metadata survives writing and reading.
		o2 := Output{Width: 1, Height: 1, Channels: 1, Meta: m.Meta}
		again, err := parse(lay(o2, [][]byte{{1}}), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(again.Meta.ICC, m.Meta.ICC) || !bytes.Equal(again.Meta.EXIF, m.Meta.EXIF) || !bytes.Equal(again.Meta.XMP, m.Meta.XMP) {
			t.Fatalf("%+v, not %+v", again.Meta, m.Meta)
		}
	})
}
