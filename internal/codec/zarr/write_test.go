package zarr

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

func randomOutput(r *rand.Rand) Output {
	o := Output{Size: pyramid.Size{Width: 1 + r.IntN(40), Height: 1 + r.IntN(40)}, Block: oneOf(r, 8, 16), Zarr2: r.IntN(2) == 0, Level: 1}
	o.Samples = pyramid.Samples{Type: oneOf(r, dtype.All()...), Channels: 1 + r.IntN(3), Nodata: oneOf[dtype.Nodata](r, "", "7")}
	o.Compression = oneOf(r, "none", "blosc", "zstd", "gzip")
	if o.Zarr2 && r.IntN(4) == 0 {
		o.Compression = "zlib"
	}
	return o
}

// randomPixels returns a plane whose lower part is constant, so that some chunks are left out or repeated.
func randomPixels(r *rand.Rand, s pyramid.Samples, size pyramid.Size) []byte {
	count := size.Width * size.Height * s.Channels
	pixels := bytes.Repeat(s.Type.Sample(oneOf(r, 0.0, 7, 9)), count)
	for i := range r.IntN(count + 1) {
		s.Type.Set(pixels, i, float64(r.IntN(1<<min(20, 7*s.Type.Bytes()))))
	}
	return pixels
}

// writeSlab stores the planes of the slab that b names.
func writeSlab(t *testing.T, f *folder, w *Writer, names pyramid.Files, b pyramid.Chunk, planes ...[]byte) {
	t.Helper()
	l, pixel := w.Layout(), w.PixelBytes()
	for at := range indexes([]int{l.ChunkRows(b.Level), l.Across(b.Level)}) {
		b.Row, b.Column = at[0], at[1]
		down, across := l.Rows(b.Level, b.Row), l.Columns(b.Level, b.Column)
		var rows [][]byte
		for _, plane := range planes {
			for y := down.Lo; y < down.Hi; y++ {
				rows = append(rows, plane[(y*l.Levels[b.Level].Width+across.Lo)*pixel:][:across.Len()*pixel])
			}
		}

		sizes := make([]uint32, l.Pieces)
		pieces, err := w.Encode(nil, sizes, b, rows)
		if err != nil {
			t.Fatal(err)
		}
		for piece, size := range sizes {
			if size > 0 {
				f.files[names.Name(b, piece)] = pieces[:size]
			}
			pieces = pieces[size:]
		}
	}
}

func writeMetadata(t *testing.T, f *folder, w pyramid.Files) {
	t.Helper()
	entries, err := w.Metadata(f.read)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		f.files[e.Name] = e.Content
	}
}

func TestWrittenImagesAreReadBack(t *testing.T) {
	rounds, r := testsample.Rounds(t, 80)
	for range rounds {
		o, f := randomOutput(r), newFolder(t)
		o.Axes.X, o.Axes.Y = metadata.Axis{Step: 0.25, Origin: 3, Unit: "µm"}, metadata.Axis{Step: 2, Origin: -8, Unit: "nm"}
		w := NewWriter(o)

		var levels [][]byte
		for level, size := range w.Layout().Levels {
			levels = append(levels, randomPixels(r, o.Samples, size))
			writeSlab(t, f, w, w, pyramid.Chunk{Level: level}, levels[level])
		}
		writeMetadata(t, f, w)

		m := first(t, f.store(""))
		if len(m.Levels) != len(levels) || m.Type != o.Type || m.Nodata != o.Nodata {
			t.Fatalf("%+v: got %d levels of %s with nodata %q", o, len(m.Levels), m.Type, m.Nodata)
		}
		if a := m.Metadata(0, 0).Axes; a.X != o.Axes.X || a.Y != o.Axes.Y {
			t.Fatalf("%+v: got the axes %+v and %+v", o, a.X, a.Y)
		}
		for level, want := range levels {
			if got, err := readPage(t, m, level, 0); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%+v: level %d differs: %v", o, level, err)
			}
		}
	}
}

// stackOf returns a stack with one series, whose planes are all written by w.
func stackOf(w *Writer, depth, times int) Stack {
	planes := metadata.Planes{Z: metadata.Axis{Size: depth}, T: metadata.Axis{Size: times}, Places: Places(depth, times)}
	return Stack{
		Series: []metadata.Series{{Planes: planes}},
		Writer: func(int) *Writer { return w },
		Meta:   func(int) (metadata.Metadata, error) { return metadata.Metadata{}, nil },
	}
}

func TestWrittenStacksAreReadBack(t *testing.T) {
	rounds, r := testsample.Rounds(t, 50)
	for range rounds {
		o, f := randomOutput(r), newFolder(t)
		depth, times := 1+r.IntN(5), 1+r.IntN(2)
		o.BlockZ, o.Z.Size, o.Labels = oneOf(r, 0, 2, 4), depth, r.IntN(2) == 0
		w := NewWriter(o)
		stack, err := NewStackWriter(stackOf(w, depth, times), depth*times)
		if err != nil {
			t.Fatal(err)
		}

		// A volume is written at once, and other stacks plane by plane.
		l := w.Layout()
		pages := make([][][]byte, len(l.Levels))
		for plane := 0; plane < depth*times; plane += l.Depth(0) {
			for level, size := range l.Levels {
				for slab := range l.Slabs(level) {
					var planes [][]byte
					for range l.Slab(level, slab).Len() {
						planes = append(planes, randomPixels(r, o.Samples, size))
					}
					writeSlab(t, f, w, stack, pyramid.Chunk{Plane: plane, Level: level, Slab: slab}, planes...)
					pages[level] = append(pages[level], planes...)
				}
			}
		}
		writeMetadata(t, f, stack)

		m := first(t, f.store(""))
		if planes, err := m.Planes(); err != nil || !slices.Equal(planes.Places, Places(depth, times)) {
			t.Fatalf("%+v: got the places %v, %v; want %d planes at %d times", o, planes.Places, err, depth, times)
		}
		for level := range pages {
			if got := m.At(level).Pages(); got != len(pages[level]) {
				t.Fatalf("%+v: level %d has %d pages, want %d", o, level, got, len(pages[level]))
			}
			for page, want := range pages[level] {
				if got, err := readPage(t, m.At(level), level, page); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("%+v: page %d of level %d differs: %v", o, page, level, err)
				}
			}
		}
	}
}

// JSON has no numbers for these values, so both versions of Zarr spell them out.
func TestFillValuesThatAreNotFinite(t *testing.T) {
	for want, value := range map[string]float64{`"NaN"`: math.NaN(), `"Infinity"`: math.Inf(1), `"-Infinity"`: math.Inf(-1)} {
		for file, zarr2 := range map[string]bool{"0/zarr.json": false, "0/.zarray": true} {
			o, f := onePixel(), newFolder(t)
			o.Type, o.Nodata, o.Zarr2 = dtype.Float32, dtype.NodataOf(value), zarr2
			writeMetadata(t, f, NewWriter(o))

			var array object
			if err := json.Unmarshal(f.files[file], &array); err != nil || string(array["fill_value"]) != want {
				t.Errorf("%s has the fill value %s, %v; want %s", file, array["fill_value"], err, want)
			}
			if got := first(t, f.store("")).Nodata; got != o.Nodata {
				t.Errorf("%s: got the nodata %q, want %q", file, got, o.Nodata)
			}
		}
	}
}

func TestEncodeRefusesALevelThatGzipLacks(t *testing.T) {
	o := onePixel()
	o.Compression, o.Level = "gzip", 11

	if _, err := NewWriter(o).Encode(nil, make([]uint32, 1), pyramid.Chunk{}, [][]byte{{1, 2}}); err == nil {
		t.Error("got no error")
	}
}

func TestAWrittenMaskHidesPixels(t *testing.T) {
	o, f := onePixel(), newFolder(t)
	o.Width, o.Type, o.Channels, o.Alpha, o.Mask = 2, dtype.Uint8, 2, true, true
	w := NewWriter(o)
	want := []byte{5, 255, 6, 0}
	writeSlab(t, f, w, w, pyramid.Chunk{}, want)
	writeMetadata(t, f, w)

	m := first(t, f.store(""))
	if !m.Masked || len(m.Metadata(0, 0).Axes.Channels) != 1 {
		t.Fatal("the mask counts as a channel")
	}

	l := samples.Plain(1, 8)
	l.Masked, l.Planar = true, true
	step, err := samples.New(l, samples.Options{Policy: samples.Policy{Missing: samples.HeedAll, Alpha: samples.KeepAlpha}})
	if err != nil {
		t.Fatal(err)
	}
	p := m.Plane(0, 0)
	p.Deliver(step, 0)

	if got, err := readBox(p, 0, 0, 2, 1); err != nil || !bytes.Equal(got[0], want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
