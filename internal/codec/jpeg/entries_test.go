package jpeg

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	stdjpeg "image/jpeg"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"halorun/internal/byterange"
	"halorun/internal/rowbuf"
	"halorun/internal/testutil/testsample"
)

// synthetic returns a baseline file with random blocks: any components, sampling, codes and restart interval.
func synthetic(rng *rand.Rand) []byte {
	file := []byte{0xff, markerSOI}
	segment := func(marker byte, body ...byte) {
		file = append(binary.BigEndian.AppendUint16(append(file, 0xff, marker), uint16(len(body)+2)), body...)
	}
	segment(markerDQT, append([]byte{0}, bytes.Repeat([]byte{3}, 64)...)...)

	// Shuffled symbols stand for optimised tables.
	var codes [4]map[uint8]string
	for i, spec := range []huffmanSpec{standardDCLuma, standardDCChroma, standardACLuma, standardACChroma} {
		symbols := spec.symbols[:spec.size()]
		rng.Shuffle(rng.IntN(2)*len(symbols), func(a, b int) { symbols[a], symbols[b] = symbols[b], symbols[a] })
		segment(markerDHT, slices.Concat([]byte{byte(i/2<<4 | i%2)}, spec.counts[:], symbols)...)
		codes[i] = make(map[uint8]string)
		for length, code := 1, 0; length <= 16; length, code = length+1, 2*code {
			for range spec.counts[length-1] {
				codes[i][symbols[len(codes[i])]] = fmt.Sprintf("%0*b", length, code)
				code++
			}
		}
	}

	samplings := [][]byte{
		{0x11}, {0x11, 0x11, 0x11}, {0x21, 0x11, 0x11}, {0x12, 0x11, 0x11}, {0x22, 0x11, 0x11}, {0x41, 0x11, 0x11},
		{0x22, 0x21, 0x12}, {0x31, 0x11, 0x11}, {0x11, 0x11, 0x11, 0x11}, {0x22, 0x11, 0x11, 0x22},
	}
	sampling := samplings[rng.IntN(len(samplings))]
	width, height, restart := 1+rng.IntN(700), 1+rng.IntN(300), max(0, rng.IntN(120)-60)
	header, scan := []byte{8, byte(height >> 8), byte(height), byte(width >> 8), byte(width), byte(len(sampling))}, []byte{byte(len(sampling))}
	var tableOfBlock []int
	for i, factors := range sampling {
		table := min(i, rng.IntN(2))
		header, scan = append(header, byte(i), factors, 0), append(scan, byte(i), byte(0x11*table))
		tableOfBlock = append(tableOfBlock, slices.Repeat([]int{table}, int(factors>>4*(factors&15)))...)
	}
	f, _ := readFrame(markerSOF0, header)
	if restart%3 == 1 {
		restart = f.mcusX // so the last interval is whole
	}
	segment(markerSOF0, header...)
	segment(markerDRI, 0, byte(restart))
	segment(markerSOS, append(scan, 0, 63, 0)...)

	var bits []byte
	flush := func(marker byte) {
		for bits = append(bits, "1111111"...); len(bits) >= 8; bits = bits[8:] {
			v, _ := strconv.ParseUint(string(bits[:8]), 2, 8)
			file = append(file, bytes.ReplaceAll([]byte{byte(v)}, []byte{0xff}, []byte{0xff, 0})...)
		}
		file, bits = append(file, 0xff, marker), nil
	}
	period, detail := 1<<rng.IntN(16), 1+rng.IntN(4)*7 // 1 is flat
	for mcu := range f.mcusX * f.mcusY {
		if restart > 0 && mcu > 0 && mcu%restart == 0 {
			flush(markerRST0 + byte(mcu/restart-1)&7)
		}
		content := rand.New(rand.NewPCG(uint64(mcu%period), uint64(width)))
		put := func(table, symbol int) {
			bits = append(bits, codes[table][uint8(symbol)]...)
			for range symbol & 15 {
				bits = append(bits, "01"[content.IntN(2)])
			}
		}
		for _, table := range tableOfBlock {
			put(table, content.IntN(min(detail, 5)))
			for range content.IntN(detail) {
				put(2+table, content.IntN(2)<<4|(1+content.IntN(6)))
			}
			put(2+table, 0)
		}
	}
	flush(markerEOI)
	return file
}

// variants returns the files of cjpeg, which has the codings that synthetic lacks.
func variants(t testing.TB) (files [][]byte) {
	names, _ := filepath.Glob("../../../testdata/variants/*.jpg")
	for _, name := range names {
		file, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	if len(files) == 0 {
		t.Fatal("testdata/variants has no JPEG")
	}
	return files
}

func spoiled(rng *rand.Rand, file []byte) []byte {
	at := len(file) - 1 - rng.IntN(len(file)*9/10)
	switch rng.IntN(4) {
	case 0:
		return file[:at]
	case 1:
		return slices.Delete(file, at, min(len(file), at+1+rng.IntN(900)))
	}
	junk := []string{"\x55", "\xff\xff\xff\x00", "\xff\x00\xff\x00\xff\x00\xff\x00", "\xff\xd3", "\xff\xd9", "\xff\x01"}
	return slices.Insert(file, at, []byte(junk[rng.IntN(len(junk))])...)
}

// tableOf returns the table that processes find for some cut points.
func tableOf(t testing.TB, open func() *Image, cuts []int64) Entries {
	var sent []byte
	for i := range len(cuts) - 1 {
		guess, err := open().Guess(byterange.Range{From: cuts[i], To: cuts[i+1]})
		if err != nil {
			t.Fatal(err)
		}
		sent = guess.Append(sent)
	}
	table, err := open().Join(ParseEntries(sent))
	if err != nil {
		t.Fatal(err)
	}
	return ParseEntries(table.Append(nil))[0]
}

// checkParallel compares one stream with processes that each read a part.
func checkParallel(t testing.TB, file []byte, rng *rand.Rand) {
	shrink, strict, areas := 1<<max(0, rng.IntN(7)-3), rng.IntN(4) == 0, rng.IntN(2) == 0
	open := func() *Image {
		m, err := Parse(bytes.NewReader(file), int64(len(file)))
		if err != nil || m.Width*m.Height > 1<<20 || !m.HasEntries() || (strict && m.Tolerate(Undamaged) != nil) {
			return nil
		}
		areas = m.Shrink(shrink) == nil && areas && m.InAreas()
		return m
	}
	whole := open()
	if whole == nil {
		return
	}
	want := rowbuf.New(whole.Height, whole.Width*whole.Channels)
	wantErr := whole.ReadRows(0, want)

	data := whole.Data()
	cuts := []int64{data.From, data.To}
	for range rng.IntN(9) {
		cuts = append(cuts, data.From+rng.Int64N(max(0, data.Len())+1))
	}
	slices.Sort(cuts)
	table := tableOf(t, open, cuts)

	var worst Damage
	var firstErr error
	for y := 0; y < whole.Height && firstErr == nil; {
		m, x, width := open(), 0, whole.Width
		m.Use(table)
		if areas {
			x = rng.IntN(width)
			width = 1 + rng.IntN(width-x)
		}
		got := rowbuf.New(min(1+rng.IntN(60), m.Height-y), width*m.Channels)
		if areas {
			firstErr = m.ReadArea(x, y, got)
		} else {
			firstErr = m.ReadRows(y, got)
		}
		for _, row := range got {
			if firstErr == nil && !bytes.HasPrefix(want[y][x*m.Channels:], row) {
				t.Fatalf("row %d differs from column %d on; areas %t, 1/%d, cuts %v", y, x, areas, shrink, cuts)
			}
			y++
		}
		worst = max(worst, m.Damage())
	}
	if fmt.Sprint(firstErr) != fmt.Sprint(wantErr) || worst != whole.Damage() {
		t.Fatalf("the verdict is %v, %v instead of %v, %v; areas %t", worst, firstErr, whole.Damage(), wantErr, areas)
	}
}

func TestParallelEqualsSequential(t *testing.T) {
	t.Parallel()
	const allRounds = 200
	rounds, rng := testsample.Rounds(t, allRounds)
	if testsample.Quick() { // other runs with -short are emulated, or race
		rounds = allRounds
	}
	files := variants(t)
	for range rounds {
		files = append(files, synthetic(rng))
	}
	for _, file := range files {
		for range 3 {
			checkParallel(t, file, rng)
			if len(file) > 9 {
				file = spoiled(rng, file)
			}
		}
	}
}

func FuzzParallelEqualsSequential(f *testing.F) {
	for seed := range uint64(8) {
		f.Add(synthetic(rand.New(rand.NewPCG(seed, 0))), seed)
	}
	for seed, file := range variants(f) {
		f.Add(file, uint64(seed))
	}
	f.Fuzz(func(t *testing.T, file []byte, seed uint64) { checkParallel(t, file, rand.New(rand.NewPCG(seed, 0))) })
}

type countedFile struct {
	io.ReaderAt
	bytes int
}

func (c *countedFile) ReadAt(b []byte, at int64) (int, error) {
	c.bytes += len(b)
	return c.ReaderAt.ReadAt(b, at)
}

// In an ordinary file all guesses meet, so nobody reads more than a share.
func TestGuessesMeet(t *testing.T) {
	noise := image.NewRGBA(image.Rect(0, 0, 500, 3000))
	rand.NewChaCha8([32]byte{}).Read(noise.Pix)
	var file bytes.Buffer
	if err := stdjpeg.Encode(&file, noise, nil); err != nil {
		t.Fatal(err)
	}
	size, read := int64(file.Len()), &countedFile{ReaderAt: bytes.NewReader(file.Bytes())}
	open := func() *Image {
		m, _ := Parse(read, size)
		read.bytes = 0
		return m
	}

	table := tableOf(t, open, []int64{open().Data().From, size / 4, size / 2, size * 3 / 4, size})
	if read.bytes > 0 {
		t.Errorf("Join has read %d bytes", read.bytes)
	}
	m := open()
	m.Use(table)
	if err := m.ReadRows(2900, rowbuf.New(100, 3*m.Width)); err != nil || read.bytes > file.Len()/8 {
		t.Errorf("the last rows take %d of %d bytes: %v", read.bytes, size, err)
	}
}
