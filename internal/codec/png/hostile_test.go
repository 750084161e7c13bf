package png

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"halorun/internal/samples"
	"halorun/internal/scratch/scratchtest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// small is an image of 4×3 grey pixels, in parts.
var small = struct {
	kind kind
	raw  []byte
}{kind{grey, 8, false}, []byte("\x00abcd\x01\x01\x01\x01\x01\x02\x01\x02\x03\x04")}

// fileOf returns a PNG with the given header and chunks. Each chunk is a type and its data.
func fileOf(header []byte, chunks ...string) []byte {
	b := appendChunk([]byte(signature), "IHDR", header)
	for i := 0; i < len(chunks); i += 2 {
		b = appendChunk(b, chunks[i], []byte(chunks[i+1]))
	}
	return b
}

// change returns b with one byte changed. If at is negative, it counts from the end.
func change(b []byte, at int) []byte {
	b = bytes.Clone(b)
	if at < 0 {
		at += len(b)
	}
	b[at] ^= 0x40
	return b
}

func TestBadFiles(t *testing.T) {
	h := small.kind.header(4, 3)
	data := string(deflated(small.raw))
	good := fileOf(h, "IDAT", data, "IEND", "")
	coloured := kind{palette, 8, false}.header(4, 3)
	header := func(at int, v byte) []byte {
		b := bytes.Clone(h)
		b[at] = v
		return fileOf(b, "IDAT", data, "IEND", "")
	}
	tests := map[string]struct {
		file  []byte
		facts string
	}{
		"empty":                {nil, ""},
		"another format":       {[]byte("GIF89a......"), ""},
		"signature":            {[]byte(signature), errShort.Error()},
		"chunk's head cut":     {good[:12], errShort.Error()},
		"header cut":           {good[:30], errShort.Error()},
		"picture data cut":     {good[:50], errShort.Error()},
		"no IEND":              {fileOf(h, "IDAT", data), errShort.Error()},
		"IEND cut":             {good[:len(good)-1], errShort.Error()},
		"no IHDR":              {fileOf(nil)[:8], errShort.Error()},
		"another chunk first":  {appendChunk([]byte(signature), "IDAT"), "IHDR"},
		"short IHDR":           {fileOf(h[:12], "IDAT", data, "IEND", ""), "IHDR"},
		"two IHDR":             {fileOf(h, "IHDR", string(h), "IDAT", data, "IEND", ""), "IHDR"},
		"IHDR's sum":           {change(good, 29), "IHDR 8"},
		"IDAT's sum":           {change(good, 33+8+len(data)), "IDAT 33"},
		"IDAT's data":          {change(good, 33+8+len(data)-1), errSum.Error()},
		"IEND's sum":           {change(good, -1), "IEND"},
		"no width":             {header(3, 0), "0×3"},
		"too high":             {header(4, 0x80), "4×2147483651"},
		"too large":            {header(0, 1), fmt.Sprint("16777220×3 ", len(data))},
		"depth":                {header(8, 7), "7 0"},
		"colour":               {header(9, 5), "8 5"},
		"colour and depth":     {fileOf(kind{rgb, 4, false}.header(4, 3), "IDAT", data, "IEND", ""), "4 2"},
		"compression":          {header(10, 1), "1"},
		"filter method":        {header(11, 64), "64"},
		"interlace":            {header(12, 2), "2"},
		"no data":              {fileOf(h, "IEND", ""), ""},
		"empty data":           {fileOf(h, "IDAT", "", "IEND", ""), "4×3 0"},
		"no zlib":              {fileOf(h, "IDAT", "no zlib stream", "IEND", ""), "zlib"},
		"one byte of zlib":     {fileOf(h, "IDAT", "\x78", "IEND", ""), errRows.Error()},
		"dictionary":           {fileOf(h, "IDAT", "\x78\xbb"+data[2:], "IEND", ""), ""},
		"deflate":              {fileOf(h, "IDAT", "\x78\x9c\xff\xff", "IEND", ""), ""},
		"deflate cut":          {fileOf(h, "IDAT", data[:9], "IEND", ""), errRows.Error()},
		"a row short":          {fileOf(h, "IDAT", string(deflated(small.raw[:10])), "IEND", ""), errRows.Error()},
		"a byte short":         {fileOf(h, "IDAT", string(deflated(small.raw[:14])), "IEND", ""), errRows.Error()},
		"no sum":               {fileOf(h, "IDAT", data[:len(data)-4], "IEND", ""), ""},
		"sum":                  {fileOf(h, "IDAT", string(change([]byte(data), -1)), "IEND", ""), errSum.Error()},
		"filter":               {fileOf(h, "IDAT", string(deflated([]byte("\x05abcd\x00abcd\x00abcd"))), "IEND", ""), "5"},
		"data apart":           {fileOf(h, "IDAT", data[:9], "tEXt", "", "IDAT", data[9:], "IEND", ""), errRows.Error()},
		"no palette":           {fileOf(coloured, "IDAT", data, "IEND", ""), ""},
		"empty palette":        {fileOf(coloured, "PLTE", "", "IDAT", data, "IEND", ""), "0"},
		"palette of bytes":     {fileOf(coloured, "PLTE", "abcd", "IDAT", data, "IEND", ""), "4"},
		"large palette":        {fileOf(coloured, "PLTE", strings.Repeat("abc", 257), "IDAT", data, "IEND", ""), "771"},
		"two palettes":         {fileOf(coloured, "PLTE", "abc", "PLTE", "abc", "IDAT", data, "IEND", ""), "PLTE"},
		"late palette":         {fileOf(coloured, "IDAT", data, "PLTE", "abc", "IEND", ""), "PLTE"},
		"palette's sum":        {change(fileOf(coloured, "PLTE", "abc", "IDAT", data, "IEND", ""), 44), "PLTE"},
		"unknown":              {fileOf(h, "CgBI", "", "IDAT", data, "IEND", ""), "CgBI 33"},
		"no kind":              {fileOf(h, "\x00\x00\x00\x00", "", "IDAT", data, "IEND", ""), `33 "\x00\x00\x00\x00"`},
		"long chunk":           {append(fileOf(h), "\xff\xff\xff\xfftEXt"...), "tEXt 33 4294967295 2147483647"},
		"long chunk, possibly": {append(fileOf(h), "\x7f\xff\xff\xfftEXt"...), errShort.Error()},
	}
	for name, test := range tests {
		for _, some := range []int{1, 3} {
			_, _, err := decode(test.file, some)
			if !testfacts.States(err, strings.Fields(test.facts)...) {
				t.Errorf("%s: %v, not with %s", name, err, test.facts)
			}
		}
	}
	if _, got := mustDecode(t, good); string(got) != "abcd\x01\x02\x03\x04\x02\x04\x06\x08" {
		t.Errorf("the file that was changed: %q", got)
	}
}

// TestTolerated reads files with harmless faults that libpng tolerates, too.
func TestTolerated(t *testing.T) {
	h := small.kind.header(4, 3)
	data := string(deflated(small.raw))
	_, want := mustDecode(t, fileOf(h, "IDAT", data, "IEND", ""))
	for name, file := range map[string][]byte{
		"more rows":          fileOf(h, "IDAT", string(deflated(append(slices.Clone(small.raw), make([]byte, 5000)...))), "IEND", ""),
		"junk after zlib":    fileOf(h, "IDAT", data+"junk", "IEND", ""),
		"junk in a chunk":    fileOf(h, "IDAT", data, "IDAT", "junk", "IEND", ""),
		"data apart":         fileOf(h, "IDAT", data, "tEXt", "a\x00b", "IDAT", "junk", "IEND", ""),
		"empty chunks":       fileOf(h, "IDAT", "", "IDAT", data[:1], "IDAT", "", "IDAT", data[1:], "IDAT", "", "IEND", ""),
		"text's sum":         change(fileOf(h, "tEXt", "a\x00b", "IDAT", data, "IEND", ""), 33+8),
		"profile's sum":      change(fileOf(h, "iCCP", "a\x00\x00b", "IDAT", data, "IEND", ""), 33+8),
		"data in IEND":       fileOf(h, "IDAT", data, "IEND", "data"),
		"junk after IEND":    append(fileOf(h, "IDAT", data, "IEND", ""), "junk"...),
		"palette for grey":   fileOf(h, "PLTE", "abcd", "IDAT", data, "IEND", ""),
		"unknown, ancillary": fileOf(h, "abCd", "efg", "IDAT", data, "IEND", ""),
	} {
		if _, got, err := decode(file, 2); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	coloured := kind{palette, 8, false}.header(4, 3)
	_, got := mustDecode(t, fileOf(coloured, "PLTE", "012345", "IDAT", string(deflated([]byte("\x00\x00\x01\x02\x03\x02\x00\x00\x00\x00\x02\x00\x00\x00\x00"))), "IEND", ""))
	if want := strings.Repeat("012345\x00\x00\x00\x00\x00\x00", 3); string(got) != want {
		t.Errorf("indices beyond the palette: %q", got)
	}
	// Further image data is ignored, but the checksum of its chunk must be correct.
	if _, _, err := decode(change(fileOf(h, "IDAT", data, "IDAT", "junk", "IEND", ""), -17), 3); !testfacts.States(err, "IDAT") {
		t.Error(err)
	}
}

// TestBadMetadata checks that damaged and oversized metadata is dropped with a notice.
func TestBadMetadata(t *testing.T) {
	h := small.kind.header(4, 3)
	data := string(deflated(small.raw))
	icc := string(someMeta(3).ICC)
	long := make([]byte, maxProfile+1)
	copy(long, icc)
	binary.BigEndian.PutUint32(long, uint32(len(long)))
	xmp := xmpKeyword + "\x00"
	for name, test := range map[string]struct {
		file    []byte
		dropped string
	}{
		"profile":           {fileOf(h, "iCCP", "name\x00\x00junk"), "ICC"},
		"profile, cut":      {fileOf(h, "iCCP", "name\x00\x00"+string(deflated([]byte(icc[:199])))), "ICC"},
		"profile, more":     {fileOf(h, "iCCP", "name\x00\x00"+string(deflated([]byte(icc+"x")))), "ICC"},
		"profile, unnamed":  {fileOf(h, "iCCP", "\x00\x00"+string(deflated([]byte(icc)))), "ICC"},
		"profile, method":   {fileOf(h, "iCCP", "name\x00\x01"+string(deflated([]byte(icc)))), "ICC"},
		"profile, no name":  {fileOf(h, "iCCP", ""), "ICC"},
		"profile, bomb":     {fileOf(h, "iCCP", "name\x00\x00"+string(deflated(long))), "ICC"},
		"profile, zeros":    {fileOf(h, "iCCP", "name\x00\x00"+string(deflated(make([]byte, 1<<20)))), "ICC"},
		"exif":              {fileOf(h, "eXIf", "MM*\x00"), "EXIF"},
		"exif, long":        {fileOf(h, "eXIf", "MM\x00*"+string(make([]byte, maxEXIF))), "EXIF"},
		"resolution":        {fileOf(h, "pHYs", "\x00\x00\x00\x01\x00\x00\x00\x01\x02"), "resolution"},
		"resolution 0":      {fileOf(h, "pHYs", "\x00\x00\x00\x01\x00\x00\x00\x00\x01"), "resolution"},
		"resolution, short": {fileOf(h, "pHYs", ""), "resolution"},
		"xmp, short":        {fileOf(h, "iTXt", xmp), "XMP"},
		"xmp, no text":      {fileOf(h, "iTXt", xmp+"\x00\x00\x00"), "XMP"},
		"xmp, method":       {fileOf(h, "iTXt", xmp+"\x01\x01\x00\x00text"), "XMP"},
		"xmp, junk":         {fileOf(h, "iTXt", xmp+"\x01\x00\x00\x00junk"), "XMP"},
		"xmp, long":         {fileOf(h, "iTXt", xmp+"\x00\x00\x00\x00"+string(make([]byte, maxXMP))), "XMP"},
		"xmp, bomb":         {fileOf(h, "iTXt", xmp+"\x01\x00\x00\x00"+string(deflated(make([]byte, maxXMP+1)))), "XMP"},
		"another text":      {fileOf(h, "iTXt", "Comment\x00junk"), "text"},
		"xmp, compressed":   {fileOf(h, "iTXt", xmp+"\x01\x00en\x00\x00"+string(deflated([]byte("text")))), ""},
		"two exif":          {fileOf(h, "eXIf", "Exif\x00\x00MM\x00*", "eXIf", "junk"), ""},
	} {
		m, err := parse(append(test.file, dataChunks([]byte(data), 0)...))
		if err != nil || !testfacts.StateEach(m.Notices.Lines(), strings.Fields(test.dropped)...) {
			t.Errorf("%s: %v, %q, not of %s", name, err, m.Notices, test.dropped)
			continue
		}
		kept := m.Meta.ICC != nil || m.Meta.EXIF != nil || m.Meta.XMP != nil || m.Meta.Resolution != nil
		if want := test.dropped == ""; kept != want {
			t.Errorf("%s: metadata %v", name, kept)
		}
	}
}

// TestOrientation reads EXIF data before and after the image data, with valid and invalid
// orientations.
func TestOrientation(t *testing.T) {
	h := small.kind.header(4, 3)
	data := string(deflated(small.raw))
	exif := string(someMeta(3).EXIF) // 6
	for _, c := range []struct {
		exif string
		want int
	}{
		{exif, 6}, {exif[:8], 1}, {exif[:12], 1}, {strings.Replace(exif, "\x06", "\x09", 1), 1}, {strings.Replace(exif, "\x06", "\x00", 1), 1},
		{"II*\x00\x08\x00\x00\x00\x02\x00\x00\x01\x03\x00\x01\x00\x00\x00\x07\x00\x00\x00\x12\x01\x03\x00\x01\x00\x00\x00\x03\x00\x00\x00", 3},
		{"II*\x00\xff\xff\xff\xff\x02\x00", 1}, {"II*\x00", 1},
	} {
		for _, file := range [][]byte{fileOf(h, "eXIf", c.exif, "IDAT", data, "IEND", ""), fileOf(h, "IDAT", data, "eXIf", c.exif, "IEND", "")} {
			if m, err := parse(file); err != nil || m.Orientation != c.want {
				t.Errorf("%q: %v, not %d", c.exif, err, c.want)
			}
		}
	}
}

// spent returns how many bytes f allocates.
func spent(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// TestBombs reads small images with huge or very many chunks, which must take little memory.
func TestBombs(t *testing.T) {
	testsample.AnyProcessor(t)
	h := small.kind.header(4, 3)
	data := string(deflated(small.raw))
	begin, end := fileOf(h), dataChunks([]byte(data), 0)
	many := func(chunk []byte) []byte { return slices.Concat(begin, bytes.Repeat(chunk, 1<<19), end) }
	long := someMeta(3).ICC
	binary.BigEndian.PutUint32(long, maxProfile)
	profile := append([]byte("n\x00\x00"), deflatedZeros(long, 16)...)
	bomb := appendChunk(nil, "iTXt", append([]byte(xmpKeyword+"\x00\x01\x00\x00\x00"), deflatedZeros(nil, 16)...))
	for name, file := range map[string][]byte{
		"tiny chunks":         many(appendChunk(nil, "teXt")),
		"empty picture data":  many(appendChunk(nil, "IDAT")),
		"text bombs":          slices.Concat(begin, bytes.Repeat(bomb, 200), end),
		"profiles":            slices.Concat(begin, bytes.Repeat(appendChunk(nil, "iCCP", profile), 200), end),
		"damaged profiles":    slices.Concat(begin, bytes.Repeat(change(appendChunk(nil, "iCCP", profile), -1), 200), end),
		"data after the rows": fileOf(h, "IDAT", string(deflatedZeros(small.raw, 64)), "IEND", ""),
		"long text":           fileOf(h, "zTXt", string(make([]byte, 32<<20)), "IDAT", data, "IEND", ""),
	} {
		n := spent(func() {
			if _, _, err := decode(file, 3); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
		if n > 40<<20 {
			t.Errorf("%s: %d MiB of memory", name, n>>20)
		}
	}
	// A truncated image takes memory only for the data that the file has.
	truncated := deflatedZeros(nil, 64)
	file := fileOf(kind{rgb, 16, false}.header(1<<20, 10), "IDAT", string(truncated[:20000]), "IEND", "")
	if n := spent(func() {
		if _, _, err := decode(file, 1); err == nil {
			t.Error("a truncated picture was accepted")
		}
	}); n > 64<<20 {
		t.Errorf("a truncated picture: %d MiB of memory", n>>20)
	}
}

// failing is a file with an unreadable disk block at byte from.
type failing struct {
	*bytes.Reader
	from int64
}

func (f failing) ReadAt(p []byte, at int64) (int, error) {
	if at+int64(len(p)) > f.from {
		return 0, &fs.PathError{Op: "read", Path: "picture", Err: errors.New("input/output error")}
	}
	return f.Reader.ReadAt(p, at)
}

// TestReadErrors checks that errors of reading are returned unchanged and are not reported as
// damage. A file that was truncated is damaged.
func TestReadErrors(t *testing.T) {
	file := random(rand.New(rand.NewPCG(1, 2)), kind{rgb, 8, false}, 300, 300).file(5000)
	for from := int64(0); from < int64(len(file)); from += 1999 {
		m, err := parseFrom(failing{bytes.NewReader(file), from}, int64(len(file)))
		if err == nil {
			err = m.ReadRows(299, makeRows(300, 1, 3))
		}
		var path *fs.PathError
		if !errors.As(err, &path) {
			t.Errorf("from byte %d on: %v", from, err)
		}
	}
	m, err := parse(file)
	if err != nil {
		t.Fatal(err)
	}
	m.src = failing{bytes.NewReader(file), int64(len(file) / 2)}
	if err := m.ReadRows(299, makeRows(300, 1, 3)); err == nil || errors.As(err, new(Damage)) {
		t.Error(err)
	}
	m.src = bytes.NewReader(file[:len(file)/2])
	if err := m.ReadRows(299, makeRows(300, 1, 3)); err != errShort {
		t.Error(err)
	}
}

// repair corrects the checksums of the chunks, so that decoders read further.
func repair(b []byte) {
	for b = b[min(8, len(b)):]; len(b) >= 12; {
		n := binary.BigEndian.Uint32(b)
		if int64(n) > int64(len(b)-12) {
			return
		}
		binary.BigEndian.PutUint32(b[8+n:], crc32.ChecksumIEEE(b[4:8+n]))
		b = b[12+n:]
	}
}

// check decodes a file, which may be damaged, and limits the memory for that.
func check(t *testing.T, file []byte) {
	m, err := parse(file)
	if err != nil || int64(m.Width)*int64(m.Height) > 1<<20 {
		return
	}
	n := spent(func() { _, _, err = decode(file, 5) })
	if most := uint64(48<<20 + 4*len(file)); n > most {
		t.Errorf("%d bytes took %d MiB of memory", len(file), n>>20)
	}
	if err != nil {
		if !errors.As(err, new(Damage)) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q", err)
		}
		return
	}
	if _, err := NewEncoder(Options{Width: m.Width, Height: m.Height, Channels: m.Channels, Meta: m.Meta}); err != nil {
		t.Error(err)
	}
}

// TestFlippedBytes checks that random changes lead to an error or to some image.
// The test is not parallel, because spent counts the memory of the whole process.
func TestFlippedBytes(t *testing.T) {
	testsample.AnyProcessor(t)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, k := range allKinds() {
		file := random(rng, k, 23, 17).file(100)
		for range 60 {
			b := bytes.Clone(file)
			for range 1 + rng.IntN(3) {
				b[rng.IntN(len(b))] = byte(rng.Uint32())
			}
			repair(b)
			check(t, b)
			check(t, file[:rng.IntN(len(file))])
		}
	}
}

func FuzzDecode(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, k := range allKinds() {
		f.Add(random(rng, k, 9, 7).file(20))
	}
	f.Add(encode(f, Options{Width: 20, Height: 10, Channels: 3, Meta: someMeta(3)}, photo(20, 10, 3)))
	f.Add(fileOf(small.kind.header(4, 3), "iTXt", xmpKeyword+"\x00\x01\x00\x00\x00"+string(deflated([]byte("text"))),
		"IDAT", string(deflated(small.raw)), "IEND", ""))
	files := scratchtest.New(f)
	f.Fuzz(func(t *testing.T, file []byte) {
		repair(file)
		check(t, file)
		for _, o := range []samples.Options{{Depth: samples.Keep, Alpha: samples.Keep, Policy: samples.Policy{Palette: samples.KeepIndexes}}, {Depth: samples.Float, Nodata: "1"}} {
			if m, err := parse(file, o); err == nil && m.Width*m.Height < 1<<18 {
				_, _ = readIn(m, 1<<30, files) // it must not panic
			}
		}
		m, err := parse(file)
		if err != nil || !m.interlaced || m.Memory() > 16<<20 {
			return
		}
		_, want, err := decode(file, m.Height)
		if got, errIn := readIn(m, 0, files); fmt.Sprint(err) != fmt.Sprint(errIn) || !bytes.Equal(got, want) {
			t.Errorf("%v, but with a scratch file %v", err, errIn)
		}
	})
}

// FuzzInflate compares the decompressed image data with compress/zlib.
func FuzzInflate(f *testing.F) {
	rng := rand.New(rand.NewPCG(3, 4))
	f.Add(deflated(small.raw))
	f.Add(deflated(random(rng, kind{rgb, 8, false}, 50, 50).raw))
	f.Fuzz(func(t *testing.T, data []byte) {
		want, wantErr := []byte(nil), error(nil)
		if z, err := zlib.NewReader(bytes.NewReader(data)); err != nil {
			wantErr = err
		} else {
			want, wantErr = io.ReadAll(io.LimitReader(z, 1<<20))
		}
		if wantErr != nil || len(want) < 2 || len(want) > 1<<16 || want[0] != filterNone {
			return
		}
		file := fileOf(small.kind.header(len(want)-1, 1), "IDAT", string(data), "IEND", "")
		if _, got, err := decode(file, 1); err != nil || !bytes.Equal(got, want[1:]) {
			t.Errorf("%d bytes differ: %v", len(want), err)
		}
	})
}
