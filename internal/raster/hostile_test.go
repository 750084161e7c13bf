package raster

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// readBytes reads a complete image from a file with the given content. It also checks that
// Describe agrees with Open.
func readBytes(t testing.TB, content []byte, l Options) (*pixels, error) {
	t.Helper()
	f, err := platform.MemoryFile("picture")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(content); err != nil {
		t.Fatal(err)
	}
	file := local.Read(context.Background(), f)
	d, err := Describe(file, "picture")
	if err != nil {
		checkInputError(t, err)
	} else if _, err := json.Marshal(d); err != nil {
		t.Errorf("description %+v: %v", d, err)
	}
	r, err := Open(file, "picture", l)
	if err == nil {
		defer r.Close()
		in := r.Info()
		if in.Width < 1 || in.Height < 1 || int64(in.Width)*int64(in.Height) > l.MaxPixels || in.Channels > MaxBands+1 ||
			l.GreyOrRGB && (in.PixelBytes()-1)&^2 != map[bool]int{true: 1}[in.Alpha] {
			t.Errorf("a picture of %d×%d×%d passed", in.Width, in.Height, in.PixelBytes())
		}
		p := newPixels(in.Width, in.Height, in.PixelBytes())
		if err = r.ReadRows(0, p.rows(0, p.height)); err == nil {
			first := l.Page == 0 && l.Level == 0 && l.Geometry == nil && l.Shrink == 0
			if first && (d == nil || d.Format != in.Format || d.Width != in.Width || d.Height != in.Height) {
				t.Errorf("a %s of %d×%d is described as %+v", in.Format, in.Width, in.Height, d)
			}
			return p, nil
		}
	}
	checkInputError(t, err)
	return nil, err
}

func checkInputError(t testing.TB, err error) {
	t.Helper()
	var input *InputError
	if !errors.As(err, &input) || !strings.HasPrefix(err.Error(), "picture: ") || strings.Contains(err.Error(), "\n") {
		t.Errorf("error %q", err)
	}
}

var roomy = Options{Request: Request{MaxPixels: 1 << 36}}

// strict refuses what is damaged.
var strict = Options{Request: Request{MaxPixels: 1 << 36, Strict: true}}

func fixtureBytes(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", "pictures", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// pngOf returns a PNG with the given header and data, and correct checksums.
func pngOf(width, height uint32, depth, colour byte, data []byte) []byte {
	var b bytes.Buffer
	b.WriteString("\x89PNG\r\n\x1a\n")
	head := binary.BigEndian.AppendUint32(nil, width)
	head = append(binary.BigEndian.AppendUint32(head, height), depth, colour, 0, 0, 0)
	b.Write(appendChunk(nil, "IHDR", head))
	b.Write(appendChunk(nil, "IDAT", data))
	b.Write(appendChunk(nil, "IEND", nil))
	return b.Bytes()
}

// appendChunk appends a PNG chunk.
func appendChunk(dst []byte, kind string, data []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(data)))
	at := len(dst)
	dst = append(append(dst, kind...), data...)
	return binary.BigEndian.AppendUint32(dst, crc32.ChecksumIEEE(dst[at:]))
}

// tag is an entry of a TIFF directory with a single 32-bit value.
type tag struct {
	id    uint16
	value uint32
}

// tiffOf returns a TIFF of 4×4 grey pixels with some tags changed or added.
func tiffOf(changes ...tag) []byte {
	tags := []tag{{tagWidth, 4}, {tagHeight, 4}, {tagBits, 8}, {tagCompression, 1}, {tagPhotometric, 1}, {tagStripOffsets, 512},
		{tagSamples, 1}, {tagRowsPerStrip, 4}, {tagStripByteCounts, 16}}
	for _, c := range changes {
		i := 0
		for i < len(tags) && tags[i].id != c.id {
			i++
		}
		if i == len(tags) {
			tags = append(tags, c)
		}
		tags[i] = c
	}
	le := binary.LittleEndian
	b := le.AppendUint32([]byte("II*\x00"), 8)
	b = le.AppendUint16(b, uint16(len(tags)))
	for _, t := range tags {
		b = le.AppendUint16(b, t.id)
		b = le.AppendUint16(b, 4)
		b = le.AppendUint32(b, 1)
		b = le.AppendUint32(b, t.value)
	}
	b = append(b, make([]byte, 512-len(b))...)
	return append(b, "the sixteen bytes"[:16]...)
}

// tiffEntry returns the TIFF of tiffOf with one entry of another type or count.
func tiffEntry(id, kind uint16, count, value uint32) []byte {
	b := tiffOf()
	le := binary.LittleEndian
	for e := b[10:]; ; e = e[12:] {
		if le.Uint16(e) == id {
			le.PutUint16(e[2:], kind)
			le.PutUint32(e[4:], count)
			le.PutUint32(e[8:], value)
			return b
		}
	}
}

func jpegOf(t testing.TB, change func(frame []byte)) []byte {
	b := bytes.Clone(fixtureBytes(t, "444.jpg"))
	change(b[bytes.Index(b, []byte{0xff, 0xc0}):])
	return b
}

func TestBadInput(t *testing.T) {
	tests := map[string]struct {
		content []byte
		facts   string // that the error states
	}{
		"empty":             {nil, ""},
		"one byte":          {[]byte("P"), `option geometry "P"`},
		"unknown":           {[]byte("GIMP xcf....."), `"GIMP xcf" PNG JPEG TIFF`},
		"gif":               {[]byte("GIF89a......"), "short"},
		"gif, no frame":     {[]byte("GIF89a\x01\x00\x01\x00\x00\x00\x00;"), "frame"},
		"gif, huge":         {[]byte("GIF89a\xff\xff\xff\xff\x00\x00\x00,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02\x01\x01\x00;"), "65535×65535"},
		"bmp, 3 bits":       {append([]byte("BM\x00\x00\x00\x00\x00\x00\x00\x00\x36\x00\x00\x00\x28\x00\x00\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x00\x03\x00"), make([]byte, 60)...), "3 bits"},
		"pfm, no factor":    {[]byte("Pf 1 1 zero\n...."), `"zero`},
		"newlines":          {[]byte("\n\n\n\n"), `"\n\n\n\n"`},
		"bigtiff":           {[]byte("II+\x00\x08\x00\x00\x00"), ""},
		"pam":               {[]byte("P7\nWIDTH 1\n"), "ENDHDR"},
		"zeros":             {make([]byte, 5000), `"\x00\x00\x00\x00\x00\x00\x00\x00"`},
		"png only":          {[]byte("\x89PNG\r\n\x1a\n"), ""},
		"png, huge":         {pngOf(1<<31-1, 1<<31-1, 8, 2, nil), "2147483647×2147483647 0"},
		"png, wider":        {pngOf(1<<32-1, 1<<32-1, 8, 2, nil), "4294967295×4294967295"},
		"png, no pixels":    {pngOf(0, 7, 8, 2, nil), "0×7"},
		"png, bomb":         {pngOf(60000, 60000, 8, 2, nil), "60000×60000 0"},
		"png, depth":        {pngOf(2, 2, 7, 2, nil), ""},
		"png, colour":       {pngOf(2, 2, 8, 9, nil), ""},
		"png, no data":      {pngOf(2, 2, 8, 2, nil), "2×2 0"},
		"png, bad zlib":     {pngOf(2, 2, 8, 2, []byte("not zlib at all")), ""},
		"jpeg only":         {[]byte("\xff\xd8"), ""},
		"jpeg, no marker":   {[]byte("\xff\xd8abcd"), ""},
		"jpeg, short":       {[]byte("\xff\xd8\xff\xe0\x00\x01"), ""},
		"jpeg, lossless":    {jpegOf(t, func(f []byte) { f[1] = 0xc3 }), "SOF3 baseline progressive"},
		"jpeg, hierarchy":   {jpegOf(t, func(f []byte) { f[1] = 0xcd }), "SOF13"},
		"jpeg, 12 bits":     {jpegOf(t, func(f []byte) { f[4] = 12 }), "12 8"},
		"jpeg, no height":   {jpegOf(t, func(f []byte) { f[5], f[6] = 0, 0 }), "47×0"},
		"jpeg, bomb":        {jpegOf(t, func(f []byte) { copy(f[5:], "\xff\xff\xff\xff") }), ""},
		"jpeg, other rows":  {jpegOf(t, func(f []byte) { f[6] = 255 }), ""},
		"jpeg, components":  {jpegOf(t, func(f []byte) { f[9] = 2 }), "15 2"},
		"jpeg, sampling":    {jpegOf(t, func(f []byte) { f[11] = 0x33 }), "11 10"},
		"pnm, no size":      {[]byte("P6\n"), ""},
		"pnm, letters":      {[]byte("P6\nab cd\n255\n"), "'a'"},
		"pnm, mixed":        {[]byte("P6\n1x 2\n255\n"), "'x'"},
		"pnm, negative":     {[]byte("P6\n-1 2\n255\n"), "'-'"},
		"pnm, maxval 0":     {[]byte("P5\n1 1\n0\n."), "0"},
		"pnm, maxval":       {[]byte("P5\n1 1\n65536\n.."), "65536"},
		"pnm, huge":         {[]byte("P6\n2147483647 2147483647\n255\n"), ""},
		"pnm, huge bits":    {[]byte("P4\n2147483647 2147483647\n"), ""},
		"pnm, overflow":     {[]byte("P6\n99999999999999999999 1\n255\n"), ""},
		"pnm, no pixels":    {[]byte("P6\n0 5\n255\n"), "0×5"},
		"pnm, one short":    {[]byte("P5\n3 2\n255\n12345"), "3×2 3"},
		"pnm, bare text":    {[]byte("P2\n3 2\n255\n1 2 3 4 5 "), ""},
		"pnm, huge text":    {[]byte("P2\n100000 100000\n255\n1 2 3 4 5 "), "31"},
		"pnm, bad text":     {[]byte("P1\n3 1\n1 0 x"), "'x'"},
		"pnm, comments":     {append([]byte("P6\n"), bytes.Repeat([]byte("#\n"), 1<<20)...), ""},
		"tiff only":         {[]byte("II*\x00"), ""},
		"tiff, far":         {[]byte("II*\x00\xff\xff\xff\xff"), "4294967295 8"},
		"tiff, short table": {tiffOf()[:100], ""},
		"tiff, huge table":  {[]byte("II*\x00\x08\x00\x00\x00\xff\xff"), ""},
		"tiff, count":       {tiffEntry(tagStripOffsets, 4, 1<<32-1, 0), "273 4294967295"},
		"tiff, many":        {tiffEntry(tagStripOffsets, 4, 2, 512), "2 1"},
		"tiff, none":        {tiffEntry(tagWidth, 4, 0, 4), "256 0"},
		"tiff, kind":        {tiffEntry(tagWidth, 12, 1, 4), "256 12"},
		"tiff, no kind":     {tiffEntry(tagWidth, 1<<16-1, 1, 4), "256 65535"},
		"tiff, list far":    {tiffEntry(tagBits, 3, 3, 1<<32-1), ""},
		"tiff, bits differ": {tiffEntry(tagBits, 3, 3, 8), ""},
		"tiff, 5 samples":   {tiffOf(tag{tagSamples, 5}), "528"},
		"tiff, 2^31":        {tiffOf(tag{tagWidth, 1 << 31}, tag{tagHeight, 1 << 31}), "2147483647"},
		"tiff, thin":        {tiffOf(tag{tagWidth, 1}, tag{tagHeight, 1<<32 - 1}), "2147483647"},
		"tiff, old jpeg":    {tiffOf(tag{tagCompression, 6}), "tables"},
		"tiff, samples":     {tiffOf(tag{tagSamples, 3}), "528"},
		"tiff, float":       {tiffOf(tag{tagSampleFormat, 3}), "8 16 32 64"},
		"tiff, jpeg":        {tiffOf(tag{tagCompression, 7}), "0"},
		"tiff, planes":      {tiffOf(tag{tagPlanar, 2}, tag{tagSamples, 3}, tag{tagPhotometric, 2}), "1 3"},
		"tiff, cmyk":        {tiffOf(tag{tagSamples, 4}, tag{tagPhotometric, 5}), "0 1 528"},
		"tiff, 24 bits":     {tiffOf(tag{tagBits, 24}), "24"},
		"tiff, predictor":   {tiffOf(tag{tagPredictor, 3}, tag{tagCompression, 5}), "3 8"},
		"tiff, no width":    {tiffOf(tag{tagWidth, 0}), "0×4"},
		"tiff, huge":        {tiffOf(tag{tagWidth, 1<<32 - 1}, tag{tagHeight, 1<<32 - 1}), "2147483647"},
		"tiff, huge tiles":  {tiffOf(tag{tagTileOffsets, 512}, tag{tagTileWidth, 1<<32 - 1}, tag{tagTileHeight, 1<<32 - 1}), "528"},
		"tiff, small tiles": {tiffOf(tag{tagTileOffsets, 512}, tag{tagTileWidth, 1}, tag{tagTileHeight, 1}), "1 16"},
		"tiff, no tiles":    {tiffOf(tag{tagTileOffsets, 512}, tag{tagTileWidth, 4}), "4×0"},
		"tiff, rows":        {tiffOf(tag{tagRowsPerStrip, 0}), "4×0"},
		"tiff, strips":      {tiffOf(tag{tagRowsPerStrip, 1}), "1 4"},
		"tiff, strip far":   {tiffOf(tag{tagStripOffsets, 513}), "0 1 528"},
		"tiff, strip out":   {tiffOf(tag{tagStripOffsets, 1<<32 - 1}), "0 1"},
		"tiff, bad lzw":     {tiffOf(tag{tagCompression, 5}), "0"},
		"tiff, bad deflate": {tiffOf(tag{tagCompression, 8}), "0"},
		"tiff, no packbits": {tiffOf(tag{tagCompression, 32773}, tag{tagStripByteCounts, 1}), ""},
		"tiff, no palette":  {tiffOf(tag{tagPhotometric, 3}), "0"},
		"tiff, small map":   {tiffOf(tag{tagPhotometric, 3}, tag{tagColorMap, 7}), "1"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			if _, err := readBytes(t, test.content, strict); !testfacts.States(err, strings.Fields(test.facts)...) {
				t.Errorf("%v, not with %s", err, test.facts)
			}
		})
	}
	if _, err := readBytes(t, tiffOf(), roomy); err != nil {
		t.Errorf("the TIFF that was changed: %v", err)
	}
}

func TestFolderAndMissingFile(t *testing.T) {
	f, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := Open(local.Read(context.Background(), f), "name", roomy); !testfacts.States(err, "name") {
		t.Error(err)
	}
	_, err = os.Open(filepath.Join(t.TempDir(), "absent.png"))
	if err = (&InputError{Name: "absent.png", Err: err}); !testfacts.States(err, "absent.png") || !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

func TestLimits(t *testing.T) {
	b := fixtureBytes(t, "rgb8.png") // 23×17
	if _, err := readBytes(t, b, Options{Request: Request{MaxPixels: 23 * 17}}); err != nil {
		t.Error(err)
	}
	if _, err := readBytes(t, b, Options{Request: Request{MaxPixels: 23*17 - 1}}); !testfacts.States(err, "23×17", "option max-pixels", "390") {
		t.Error(err)
	}
	if _, err := readBytes(t, fixtureBytes(t, "rgb8-interlaced.png"), Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: 1000}}}); !testfacts.States(err, "1000") {
		t.Error(err)
	}
	// Formats that are read row by row are not limited.
	for _, name := range []string{"p6.ppm", "rgb8.png"} {
		if _, err := readBytes(t, fixtureBytes(t, name), Options{Request: Request{MaxPixels: 1 << 30, Limits: source.Limits{Memory: 1}}}); err != nil {
			t.Error(name, err)
		}
	}
}

// A truncated file is refused, unless the whole image comes before the cut.
func TestTruncatedInput(t *testing.T) {
	t.Parallel()
	for _, f := range fixtures(t) {
		b := fixtureBytes(t, f.Image)
		whole, err := readBytes(t, b, roomy)
		if err != nil {
			t.Fatal(f.Image, err)
		}
		for i := range 12 {
			n := len(b) * i / 12
			p, err := readBytes(t, b[:n], strict)
			if err != nil {
				continue
			}
			if n < len(b)/2 || !bytes.Equal(p.data, whole.data) {
				t.Errorf("%s: the first %d of %d bytes are accepted as a picture", f.Image, n, len(b))
			}
		}
	}
}

func TestTrailingBytesAreIgnored(t *testing.T) {
	for _, f := range fixtures(t) {
		b := fixtureBytes(t, f.Image)
		whole, err := readBytes(t, b, roomy)
		if err != nil {
			t.Fatal(f.Image, err)
		}
		if p, err := readBytes(t, append(b, "\x00garbage\xff"...), roomy); err != nil || !bytes.Equal(p.data, whole.data) {
			t.Errorf("%s: %v", f.Image, err)
		}
	}
}

// Random changes lead to an error or to some image, never to a panic.
func TestFlippedBytes(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, f := range fixtures(t) {
		b := fixtureBytes(t, f.Image)
		for range 15 {
			c := bytes.Clone(b)
			for range 1 + random.IntN(3) {
				c[random.IntN(min(len(c), 300))] = byte(random.Uint32())
			}
			repairPNG(c)
			readBytes(t, c, Options{Request: Request{MaxPixels: 1 << 16}})
		}
	}
}

// repairPNG corrects the checksums of the chunks, so that decoders read further.
func repairPNG(b []byte) {
	if !hasPrefix(b, "\x89PNG\r\n\x1a\n") {
		return
	}
	for b = b[8:]; len(b) >= 12; {
		n := binary.BigEndian.Uint32(b)
		if int64(n) > int64(len(b)-12) {
			return
		}
		binary.BigEndian.PutUint32(b[8+n:], crc32.ChecksumIEEE(b[4:8+n]))
		b = b[12+n:]
	}
}

// If a direct file is truncated while it is read, the error is an InputError.
func TestFileShrinks(t *testing.T) {
	for name, keep := range map[string]int{"p6.ppm": 100, "rgb-strips.tif": 300} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, fixtureBytes(t, name), 0o666); err != nil {
			t.Fatal(err)
		}
		r := openFile(t, path)
		if !r.Direct() {
			t.Fatalf("%s is not direct", name)
		}
		if err := os.Truncate(path, int64(keep)); err != nil {
			t.Fatal(err)
		}
		p := newPixels(r.Info().Width, r.Info().Height, r.Info().Channels)
		for _, rows := range [][][]byte{p.rows(0, p.height), {make([]byte, len(p.row(0))), p.row(1), p.row(2), p.row(3), p.row(8)}} {
			err := r.ReadRows(p.height-len(rows), rows)
			if input := new(InputError); !errors.As(err, &input) || input.Name != name {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, fixture := range fixtures(f) {
		f.Add(fixtureBytes(f, fixture.Image))
	}
	f.Add(tiffOf())
	f.Add([]byte("P6 1 1 255 rgb"))
	f.Add(arrayOf(">f2", "(2, 1, 5)", make([]byte, 20)))
	for _, format := range []string{"pam", "npy"} {
		f.Add(write(f, draw(5, 4, 3, 1), format, false, func() int { return 2 }))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		repairPNG(content)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		readBytes(t, content, Options{Request: Request{MaxPixels: 1 << 16, GreyOrRGB: true}})
		runtime.ReadMemStats(&after)
		// Each LZW strip needs tables of 25 KB, and takes at least 8 bytes of the file.
		if spent, most := after.TotalAlloc-before.TotalAlloc, uint64(64<<20+4096*len(content)); spent > most {
			t.Errorf("%d bytes took %d MiB of memory", len(content), spent>>20)
		}
		readBytes(t, content, Options{Request: Request{MaxPixels: 1 << 12, Depth: DepthKeep, Nodata: NodataFile, Alpha: AlphaKeep, Policy: samples.Policy{Palette: samples.KeepIndexes}}})
		readBytes(t, content, Options{Request: Request{MaxPixels: 1 << 12, Depth: DepthFloat, Nodata: "1", Bands: []int{1, 1}}})
	})
}
