package tiff

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/samples"
)

// parse parses a file in memory. Without further options, it becomes grey or RGB of 8 bits.
func parse(b []byte, o Options, want ...samples.Options) (*Image, error) {
	return parseFrom(bytes.NewReader(b), int64(len(b)), o, want...)
}

func parseFrom(src io.ReaderAt, size int64, o Options, want ...samples.Options) (*Image, error) {
	m, err := Parse(src, size, o)
	if err != nil {
		return nil, err
	}
	step, err := samples.New(m.Stored, append(want, samples.Options{Policy: samples.Policy{Depth: samples.GreyOrRGB}})[0])
	if err != nil {
		return nil, err
	}
	m.Notices = append(m.Notices, step.Notices...)
	return m, m.Deliver(step)
}

// rowsOf returns n empty rows.
func rowsOf(m *Image, n int) [][]byte {
	rows := make([][]byte, n)
	for y := range rows {
		rows[y] = make([]byte, m.Width*m.Channels)
	}
	return rows
}

// readWhole reads all rows at once.
func readWhole(m *Image) ([][]byte, error) {
	rows := rowsOf(m, m.Height)
	return rows, m.ReadRows(0, rows)
}

func equalRows(a, b [][]byte) error {
	if len(a) != len(b) {
		return fmt.Errorf("%d rows, not %d", len(a), len(b))
	}
	for y := range a {
		if !bytes.Equal(a[y], b[y]) {
			for x := range a[y] {
				if len(a[y]) != len(b[y]) || a[y][x] != b[y][x] {
					return fmt.Errorf("row %d of %d and %d bytes differs at %d: % x, not % x", y, len(a[y]), len(b[y]), x, a[y][x:min(x+8, len(a[y]))], b[y][x:min(x+8, len(b[y]))])
				}
			}
		}
	}
	return nil
}

// hash returns a sample of a test image. The image has smooth and noisy parts, and neighbouring
// samples differ.
func hash(x, y, s, bits int) uint64 {
	v := uint64(x*3+y*5+s*40) * 0x0101010101010101
	if (x/7+y/5)%3 == 0 {
		v = uint64(x+1) * 0x9e3779b97f4a7c15 * uint64(y*4+s+3)
		v ^= v >> 29
	}
	return v >> (64 - bits)
}

// drawImage draws an image of any kind that needs neither bands nor a scale.
func drawImage(t *rapid.T) *testImage {
	p := &testImage{
		width: rapid.IntRange(1, 70).Draw(t, "width"), height: rapid.IntRange(1, 50).Draw(t, "height"),
		bits:        rapid.SampledFrom([]int{1, 2, 4, 8, 8, 8, 16, 16, 3, 6, 10, 11, 12, 14}).Draw(t, "bits"),
		compression: rapid.SampledFrom([]int{1, 5, 8, 32946, 32773, 50000}).Draw(t, "compression"),
		planar:      rapid.Bool().Draw(t, "planar"), big: rapid.Bool().Draw(t, "big"), reversed: rapid.IntRange(0, 5).Draw(t, "reversed") == 0,
		shuffle: rapid.IntRange(0, 3).Draw(t, "shuffle") == 0,
		order:   rapid.SampledFrom([]binary.ByteOrder{binary.LittleEndian, binary.BigEndian}).Draw(t, "order"),
	}
	p.photometric = rapid.SampledFrom([]int{0, 1, 2, 2, 3, 5}).Draw(t, "photometric")
	switch p.photometric {
	case colourRGB:
		p.samples = rapid.IntRange(3, 4).Draw(t, "samples")
		if p.samples == 4 {
			p.extra = rapid.SampledFrom([][]uint16{nil, {0}, {1}, {2}}).Draw(t, "extra")
		}
	case colourMap:
		p.samples, p.bits = 1, min(p.bits, 8)
		for i := range 3 << p.bits {
			p.palette = append(p.palette, uint16(hash(i, i/5, 1, 16))|256)
		}
	case colourInks:
		p.samples, p.bits = 4, 8
	default:
		if p.samples = rapid.IntRange(1, 2).Draw(t, "samples"); p.samples == 2 {
			p.extra = rapid.SampledFrom([][]uint16{{1}, {2}}).Draw(t, "extra")
		}
	}
	if rapid.Bool().Draw(t, "tiled") {
		p.tileW, p.tileH = rapid.IntRange(1, 5).Draw(t, "tileW")*16, rapid.IntRange(1, 3).Draw(t, "tileH")*16
	} else {
		p.rows = rapid.IntRange(1, 60).Draw(t, "rows")
	}
	if (p.compression == 5 || p.compression == 8 || p.compression == 50000) && p.bits%8 == 0 && rapid.Bool().Draw(t, "predicted") {
		p.predictor = 2
	}
	p.sample = func(x, y, s int) uint64 { return hash(x, y, s, p.bits) }
	return p
}

// Images of every kind are read correctly: at once, in random regions, and as a stream.
func TestReadsEveryKind(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawImage(t)
		want, file := p.pixels(p.eight), p.file()
		for _, mode := range []mode{modeWhole, modeRows} {
			m, err := parse(file, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if m.Width != p.width || m.Height != p.height || m.Depth != p.bits || m.Big != p.big {
				t.Fatalf("%+v", m)
			}
			if m.mode == modeWhole {
				m.mode = mode // also test the way in which large blocks are decoded
			}
			got, err := readWhole(m)
			if err == nil {
				err = equalRows(got, want)
			}
			if err != nil {
				t.Fatalf("whole: %v", err)
			}
			for range 8 {
				x, y := rapid.IntRange(0, m.Width-1).Draw(t, "x"), rapid.IntRange(0, m.Height-1).Draw(t, "y")
				n := rapid.IntRange(1, m.Width-x).Draw(t, "width") * m.Channels
				var rows, area [][]byte
				for _, row := range want[y:rapid.IntRange(y+1, m.Height).Draw(t, "end")] {
					rows, area = append(rows, make([]byte, n)), append(area, row[x*m.Channels:][:n])
				}
				if err = m.ReadArea(x, y, rows); err == nil {
					err = equalRows(rows, area)
				}
				if err != nil {
					t.Fatalf("area at %d,%d: %v", x, y, err)
				}
			}
			if m.ReadRows(m.Height, rowsOf(m, 1)) == nil {
				t.Fatal("a row below the picture was read")
			}
			checkPlace(t, m, file, want)
		}
	})
}

// checkPlace checks that Place locates the rows, if they are stored uncompressed.
func checkPlace(t *rapid.T, m *Image, b []byte, want [][]byte) {
	n, offset, ok := m.Place()
	if !ok {
		return
	}
	for y, w := range want {
		if !bytes.Equal(b[offset(y):][:n], w) {
			t.Fatalf("row %d is not at byte %d", y, offset(y))
		}
	}
}

func TestPlace(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*testImage)
		want   bool
	}{
		"strips":        {func(p *testImage) {}, true},
		"shuffled":      {func(p *testImage) { p.shuffle = true }, true},
		"big":           {func(p *testImage) { p.big, p.order = true, binary.BigEndian }, true},
		"one wide tile": {func(p *testImage) { p.width, p.tileW, p.tileH = 32, 32, 16 }, true},
		"tiles":         {func(p *testImage) { p.tileW, p.tileH = 16, 16 }, false},
		"planes":        {func(p *testImage) { p.planar = true }, false},
		"compressed":    {func(p *testImage) { p.compression = 8 }, false},
		"reversed":      {func(p *testImage) { p.reversed = true }, false},
		"alpha":         {func(p *testImage) { p.samples = 4 }, false},
	} {
		p := &testImage{width: 33, height: 21, samples: 3, bits: 8, photometric: 2, rows: 4}
		test.change(p)
		p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) }
		m, err := parse(p.file(), Options{})
		if err != nil {
			t.Fatal(name, err)
		}
		if _, _, ok := m.Place(); ok != test.want {
			t.Errorf("%s: %v", name, ok)
		}
	}
}

// Several goroutines read different rows at the same time.
func TestConcurrentReads(t *testing.T) {
	t.Parallel()
	p := &testImage{width: 200, height: 300, samples: 3, bits: 8, photometric: 2, tileW: 64, tileH: 32, compression: 8, predictor: 2}
	p.sample = func(x, y, s int) uint64 { return hash(x, y, s, 8) }
	want, file := p.pixels(p.eight), p.file()
	for _, mode := range []mode{modeWhole, modeRows} {
		m, err := parse(file, Options{})
		if err != nil {
			t.Fatal(err)
		}
		m.mode = mode
		var all sync.WaitGroup
		for g := range 8 {
			all.Go(func() {
				for y := g; y < p.height; y += 8 {
					rows := rowsOf(m, min(1+g*7, p.height-y))
					if err := m.ReadRows(y, rows); err != nil {
						t.Error(err)
						return
					}
					if err := equalRows(rows, want[y:y+len(rows)]); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		all.Wait()
	}
}

// countingReader counts the reads of a given size.
type countingReader struct {
	*bytes.Reader
	size, n int
}

func (r *countingReader) ReadAt(b []byte, at int64) (int, error) {
	if len(b) == r.size {
		r.n++
	}
	return r.Reader.ReadAt(b, at)
}

// countBlocks counts how many blocks are decoded. All blocks have the same compressed size.
func countBlocks(p *testImage, read func(m *Image) error) (int, error) {
	p.compression = compressPackBits
	file := p.file()
	m, err := parse(file, Options{})
	if err != nil {
		return 0, err
	}
	_, size, err := m.blocks.place(0)
	if err != nil {
		return 0, err
	}
	r := &countingReader{bytes.NewReader(file), int(size), 0}
	m.file.src = r
	err = read(m)
	return r.n, err
}

// Only the tiles under an area are read, and Decoded counts their pixels.
func TestTilesUnderArea(t *testing.T) {
	p := &testImage{width: 1000, height: 256, samples: 3, bits: 8, photometric: 2, tileW: 64, tileH: 64}
	p.sample = func(x, y, s int) uint64 { return 0 }
	var pixels int64
	n, err := countBlocks(p, func(m *Image) error {
		defer func() { pixels = m.Decoded() }()
		return m.ReadArea(127, 63, [][]byte{make([]byte, 3*66), make([]byte, 3*66)})
	})
	if err != nil || n != 6 || pixels != 6*64*64 {
		t.Errorf("%d tiles of %d pixels were decoded, not 6; %v", n, pixels, err)
	}
}

// scaled computes Options.Scale as documented.
func scaled(v float64, s samples.Scale) byte {
	v = math.Floor((v-s.Min)*255/(s.Max-s.Min) + 0.5)
	switch {
	case !(v > 0):
		return 0
	case v > 255:
		return 255
	}
	return byte(v)
}

// Options.Bands and Options.Scale work with samples of any type.
func TestBandsAndScale(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		kind := rapid.SampledFrom([][2]int{{1, 8}, {1, 16}, {1, 32}, {1, 64}, {2, 8}, {2, 16}, {2, 32}, {2, 64}, {3, 32}, {3, 64}, {1, 4}}).Draw(t, "kind")
		p := &testImage{
			width: 19, height: 11, format: kind[0], bits: kind[1], samples: rapid.IntRange(1, 7).Draw(t, "samples"), photometric: blackIsZero,
			planar: rapid.Bool().Draw(t, "planar"), rows: 4, compression: rapid.SampledFrom([]int{1, 5, 8}).Draw(t, "compression"),
			order: rapid.SampledFrom([]binary.ByteOrder{binary.LittleEndian, binary.BigEndian}).Draw(t, "order"),
		}
		if p.compression != 1 && p.bits >= 8 {
			p.predictor = rapid.IntRange(1, 2).Draw(t, "predictor")
			if p.format == 3 {
				p.predictor = rapid.IntRange(1, 3).Draw(t, "predictor")
			}
		}
		number := func(x, y, s int) float64 {
			if x == 3 && y == 2 {
				return math.NaN()
			}
			v := float64(x*5 - y*7 + s)
			if p.format == 1 {
				v = math.Abs(v)
			}
			if p.format == 3 {
				v *= 1.37
			}
			if p.bits == 4 {
				v = math.Mod(v, 16)
			}
			if p.bits == 32 && p.format == 3 {
				v = float64(float32(v))
			}
			return v
		}
		p.sample = func(x, y, s int) uint64 {
			v := number(x, y, s)
			switch {
			case p.format == 3 && p.bits == 32:
				return uint64(math.Float32bits(float32(v)))
			case p.format == 3:
				return math.Float64bits(v)
			case v != v:
				return 0
			}
			return uint64(int64(v))
		}
		o := samples.Options{Scale: &samples.Scale{Min: rapid.Float64Range(-30, 10).Draw(t, "min"), Max: rapid.Float64Range(11, 90).Draw(t, "max")}}
		for range rapid.SampledFrom([]int{1, 3}).Draw(t, "channels") {
			o.Bands = append(o.Bands, rapid.IntRange(1, p.samples).Draw(t, "band"))
		}
		m, err := parse(p.file(), Options{}, o)
		if err != nil {
			t.Fatal(err)
		}
		got, err := readWhole(m)
		if err != nil {
			t.Fatal(err)
		}
		for y := range got {
			for x := range p.width {
				for c, b := range o.Bands {
					v := number(x, y, b-1)
					if v != v && p.format != 3 {
						v = 0
					}
					if want := scaled(v, *o.Scale); got[y][x*len(o.Bands)+c] != want {
						t.Fatalf("%v at %d, %d became %d, not %d", v, x, y, got[y][x*len(o.Bands)+c], want)
					}
				}
			}
		}
	})
}
