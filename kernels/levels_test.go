package kernels

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
	"halorun/kernels/simd/simdtest"
)

// histogramOf returns what a tally has counted.
func histogramOf(t *tally) *histogram {
	h, _ := (&levelsDecision{levels: levels{pixel: Pixel{Type: t.sample}, extremes: t.extremes}, tallies: [][]*tally{{t}}}).histogram(Alone{}, 0)
	return h
}

// TestTally counts rows of all lengths and types, and finds their extremes. With -short it draws a fifth.
func TestTally(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	memory := simdtest.Fenced(t, 4*150, false)
	step := 1
	if testing.Short() {
		step = 5
	}
	for _, n := range testsample.Places(t, 150, step) {
		p := Pixel{Type: dtype.Type(n % 4), Nodata: [...]dtype.Nodata{"", "0", "255"}[n%3]}
		var want *histogram
		op := levels{Op: identity, pixel: p, bands: 1, mapping: func(h *histogram) pointwise { want = h; return identity }}
		row := simdtest.Fill(rng, memory[len(memory)-(n+2)*p.Type.Bytes():])
		p.Type.Set(row, 0, 100)
		p.Type.Set(row, 1, math.Inf(1))
		op.Reference(typedImage{Shape{n + 2, 1, p.Type.Bytes()}, p, [][]byte{row}}.planes())
		for _, extremes := range []bool{false, true} {
			counted, split := newTally(p, extremes), p.Type.Bytes() // the second part widens the bins
			counted.add(row[:split])
			if counted.words != nil {
				counted.room = int64(rng.IntN(300)) // sometimes less than necessary
			}
			counted.add(row[split:])
			got := histogramOf(counted)
			if fmt.Sprint(got.within(0)) != fmt.Sprint(want.within(0)) || !extremes && !slices.Equal(got.counts, want.counts) {
				t.Fatalf("%v, only extremes %v: wrong counts of %x", p, extremes, row)
			}
		}
	}
}

// TestTallyIsWide checks that counts may exceed the range of a counter of words.
func TestTallyIsWide(t *testing.T) {
	tally := newTally(Pixel{}, false)
	row := make([]byte, 1<<10)
	tally.add(row[:0])
	tally.words[0], tally.room = wordsRoom, 0 // as after many such rows
	tally.add(row)
	if got, want := histogramOf(tally).counts[0], int64(2*wordsRoom+len(row)); got != want {
		t.Errorf("counted %d, want %d", got, want)
	}
}

// adders are Peers in goroutines that only add.
type adders struct {
	Alone
	send, receive chan []int64
}

func (a adders) Sum(v []int64) error {
	a.send <- slices.Clone(v)
	for i, n := range <-a.receive {
		v[i] += n
	}
	return nil
}

// TestFloatLevelsOfRanks checks that ranks with different ranges of samples, or none, agree with one rank.
func TestFloatLevelsOfRanks(t *testing.T) {
	nan, inf := math.NaN(), math.Inf(1)
	for _, values := range [][2][4]float64{
		{{1000, 1000.001, 1000.002, 1000.5}, {1000.25, 1000.003, nan, -inf}},
		{{1e-30, 2e-30, 3e-30, 0}, {-3e38, 5, 7, 3e38}},
		{{nan, nan, inf, nan}, {-4, -3, -2, -1}},
		{{nan, nan, nan, nan}, {nan, nan, nan, inf}},
	} {
		in := typedImage{Shape: Shape{4, 2, 4}, Pixel: Pixel{Type: dtype.Float32}}
		in.rows = makeRows(in.Shape)
		for i := range 8 {
			in.Type.Set(in.rows[i/4], i%4, values[i/4][i%4])
		}
		for _, op := range []string{"otsu", "equalize", "autocontrast", "autocontrast:cutoff=20"} {
			stages, _ := in.stages(t, op)
			got := typedImage{in.Shape, in.Pixel, makeRows(in.Shape)}
			links := [2]chan []int64{make(chan []int64, 1), make(chan []int64, 1)}
			var group errgroup.Group
			for y := range 2 {
				d, _ := stages[0].Global().Decide(in.Shape, []Rows{{y, y + 1}}, Room{})
				group.Go(func() error {
					return errors.Join(d.Put(y, in.rows[y]), d.Resolve(adders{send: links[y], receive: links[1-y]}), d.Row(y, got.rows[y]))
				})
			}
			if err := errors.Join(group.Wait(), got.within(stages[0].Global().Reference(in.planes()), 0)); err != nil {
				t.Errorf("%s of %v: %v", op, values, err)
			}
		}
	}
}

// TestLevelsWithNodata checks that missing samples do not count, stay missing, and that no others become so.
func TestLevelsWithNodata(t *testing.T) {
	for _, c := range []struct {
		op       string
		pixel    Pixel
		in, want []float64
	}{
		{"autocontrast", Pixel{Nodata: "0"}, []float64{0, 100, 110, 151}, []float64{0, 1, 50, 255}},
		{"autocontrast", Pixel{Type: dtype.Int16, Nodata: "-9999"}, []float64{-9999, -10, 0, 30}, []float64{-9999, 0, 8192, 32767}},
		{"equalize", Pixel{Type: dtype.Uint16, Nodata: "65535"}, []float64{65535, 1, 2, 3}, []float64{65535, 0, 32768, 65534}},
		{"otsu", Pixel{Type: dtype.Float32, Nodata: "-9999"}, []float64{-9999, math.NaN(), 5, 6}, []float64{-9999, -9999, 0, 1}},
	} {
		const width = 64
		in, want := typedImage{Shape: Shape{width, 1, c.pixel.Type.Bytes()}, Pixel: c.pixel}, newPlanes(1, 1, width)
		in.rows = makeRows(in.Shape)
		for x := range width {
			in.Type.Set(in.rows[0], x, c.in[x%4])
			want[0].Set(0, x, c.want[x%4])
		}
		stages, err := in.stages(t, c.op)
		if err == nil {
			err = errors.Join(in.through(t, 1, stages...).within(want, 0), in.checkSteps(t, stages))
		}
		if err != nil {
			t.Errorf("%s on %v: %v", c.op, c.pixel, err)
		}
	}
}

// TestLevelsInParallel puts rows from several goroutines, into memory or a file, and checks that
// the results are mapped through the table.
func TestLevelsInParallel(t *testing.T) {
	s := Shape{Width: 100, Height: 64, Channels: 1}
	for where, room := range map[string]Room{"memory": {}, "file": scratchRoom(t, 6399)} {
		var got []int64
		table := byFunction(dtype.Uint8, "", func(v float64) float64 { return float64(int(v) ^ 0x55) })
		d, err := newLevels(nil, func(h *histogram) pointwise { got = h.counts; return table }).Decide(s, []Rows{{0, 64}}, room)
		if err != nil {
			t.Fatal(err)
		}
		var group errgroup.Group
		for i := range 8 {
			group.Go(func() error {
				for y := i; y < s.Height; y += 8 {
					if err := d.Put(y, bytes.Repeat([]byte{byte(y)}, s.Width)); err != nil {
						return err
					}
				}
				return nil
			})
		}
		if err := group.Wait(); err != nil {
			t.Fatal(err)
		}
		if err := d.Resolve(Alone{}); err != nil {
			t.Fatal(err)
		}
		for v, n := range got {
			if want := int64(s.Width); v < s.Height && n != want || v >= s.Height && n != 0 {
				t.Errorf("%s: %d samples of %d", where, n, v)
			}
		}
		local, final := make([]byte, s.Width), make([]byte, s.Width)
		for y := range s.Height {
			if err := errors.Join(d.Local(y, local), d.Row(y, final)); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(local, bytes.Repeat([]byte{byte(y)}, s.Width)) || !bytes.Equal(final, bytes.Repeat([]byte{byte(y) ^ 0x55}, s.Width)) {
				t.Errorf("%s: row %d: %d, then %d", where, y, local[0], final[0])
			}
		}
		d.Close()
	}
}

// TestOtsu checks that the first threshold with the greatest variance between the classes is
// chosen.
func TestOtsu(t *testing.T) {
	for _, c := range []struct {
		levels []int
		want   float64
	}{
		{[]int{7}, 0},        // there is only one class
		{[]int{10, 200}, 10}, // all thresholds from 10 to 199 are equally good
		{[]int{0, 255}, 0},
		{[]int{20, 20, 21, 21, 90, 91, 91}, 21},
		{[]int{0, 1, 2, 3}, 1},
	} {
		h := newHistogram(dtype.Uint8, 0, 255)
		for _, v := range c.levels {
			h.counts[v] += 1000
		}
		if got := otsu(h); got != c.want {
			t.Errorf("%v: %v, want %v", c.levels, got, c.want)
		}
	}
}

// TestWithin checks how many samples may lie beyond the limits.
func TestWithin(t *testing.T) {
	h := newHistogram(dtype.Uint8, 0, 255)
	for v := 10; v < 110; v++ {
		h.counts[v] = 7
	}
	for _, c := range []struct {
		cutoff          float64
		lowest, highest float64
	}{
		{0, 10, 109}, {0.9, 10, 109}, {1, 11, 108}, {10.5, 20, 99}, {49, 59, 60}, {49.9, 59, 60},
	} {
		if lowest, highest := h.within(c.cutoff); lowest != c.lowest || highest != c.highest {
			t.Errorf("cutoff %v: %v and %v, want %v and %v", c.cutoff, lowest, highest, c.lowest, c.highest)
		}
	}
}
