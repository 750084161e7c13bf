package objects

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/scratch"
	"halorun/internal/testsample"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// scene is a labelled picture with the rows of its INPUT.
type scene struct {
	kernels.Decision
	Layout
	count  uint32
	spans  [][]kernels.Span
	pixels [][]byte
}

func (s *scene) Count() uint32 { return s.count }

func (s *scene) Spans(y int, dst []kernels.Span) ([]kernels.Span, error) {
	return append(dst, s.spans[y]...), nil
}

// newScene draws objects in columns of the given width. One of them ends at each row with the chance 1/height.
func newScene(rng *rand.Rand, l Layout, width, height int) *scene {
	s := &scene{Layout: l}
	labels := make([]uint32, l.Width/width)
	for range l.Height {
		var spans []kernels.Span
		for i := range labels {
			if labels[i] == 0 || i > 0 && rng.IntN(height) == 0 { // the first object stays open
				s.count++
				labels[i] = s.count
			}
			lo := rng.IntN(width)
			spans = append(spans, kernels.Span{Lo: uint32(i*width + lo), Hi: uint32(i*width + lo + 1 + rng.IntN(width-lo)), Label: labels[i]})
		}
		row := make([]byte, l.Width*l.Bands*l.Type.Bytes())
		for i := range row {
			row[i] = byte(rng.Uint32())
		}
		for i := range l.Width * l.Bands {
			if rng.IntN(8) == 0 {
				l.Type.Set(row, i, []float64{3, 0, 1.5, math.NaN()}[rng.IntN(4)])
			}
		}
		s.spans, s.pixels = append(s.spans, spans), append(s.pixels, row)
	}
	return s
}

// write measures each row on the lane that laneOf chooses. Each lane is a process.
func (s *scene) write(t testing.TB, to io.Writer, n int, laneOf func(y int) int) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	lanes, sources := make([]*Lane, n), make([]Source, n)
	for i := range lanes {
		pages := s.NewPages(int64(i)<<20, scratch.InMemory)
		defer pages.Close()
		lanes[i] = pages.NewLane()
	}
	for y, row := range s.pixels {
		must(lanes[laneOf(y)].Row(s, y, row))
	}
	for i, l := range lanes {
		must(l.Finish())
		sources[i] = l.pages.Source()
	}
	must(s.Write(to, s.count, sources...))
}

// reference returns the fields of an object, from its pixels one by one. Empty fields are NaN.
func (s *scene) reference(label uint32) []float64 {
	values := make([][]float64, 2+s.Bands)
	missing, some := s.Nodata.In(s.Type)
	for y, spans := range s.spans {
		for _, span := range spans {
			for x := int(span.Lo); span.Label == label && x < int(span.Hi); x++ {
				values[0], values[1] = append(values[0], float64(x)), append(values[1], float64(y))
				for b := range s.Bands {
					if v := s.Type.At(s.pixels[y], x*s.Bands+b); !math.IsNaN(v) && (!some || v != missing) {
						values[2+b] = append(values[2+b], v)
					}
				}
			}
		}
	}
	x, y := statistics(values[0]), statistics(values[1])
	fields := []float64{float64(label), float64(len(values[0])), x[1], y[1], x[2] - x[1] + 1, y[2] - y[1] + 1, x[0], y[0]}
	for _, v := range values[2:] {
		fields = append(fields, statistics(v)...)
	}
	return fields
}

func statistics(all []float64) []float64 {
	if len(all) == 0 {
		return []float64{math.NaN(), math.NaN(), math.NaN()}
	}
	sum, least, most := new(big.Float).SetPrec(2200), all[0], all[0]
	for _, v := range all {
		least, most = min(least, v), max(most, v)
		if !math.IsInf(v, 0) {
			sum.Add(sum, big.NewFloat(v))
		}
	}
	mean, _ := sum.Quo(sum, big.NewFloat(float64(len(all)))).Float64()
	if math.IsInf(least, 0) || math.IsInf(most, 0) {
		mean = least + most
	}
	return []float64{mean, least, most}
}

// The table has the plain statistics of each object, and the same bytes for any division of the rows.
func TestLaws(t *testing.T) {
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	for typ := dtype.Uint8; typ <= dtype.Float64; typ++ {
		l := Layout{Width: 60, Height: 40, Bands: rng.IntN(4), Type: typ, Nodata: []dtype.Nodata{"", "3"}[rng.IntN(2)]}
		if typ == dtype.Uint16 {
			l.Bands = 200 // for several pages
		}
		s := newScene(rng, l, 4, 5)
		var want bytes.Buffer
		s.write(t, &want, 1, func(int) int { return 0 })
		lines := strings.Split(strings.TrimSuffix(want.String(), "\n"), "\n")[1:]
		if len(lines) != int(s.count) {
			t.Fatalf("%+v: %d lines for %d objects", l, len(lines), s.count)
		}
		for i := 0; i < len(lines); i += 1 + l.Bands/10 {
			fields := strings.Split(lines[i], ",")
			for k, v := range s.reference(uint32(i + 1)) {
				got, err := strconv.ParseFloat(fields[k], 64)
				tolerance := 1e-14 * math.Abs(v)
				if typ.Bytes() == 8 && !typ.IsFloat() && k >= 8 {
					tolerance = 4096 // the reference rounds each sample
				}
				if len(fields) != len(l.Columns()) || math.IsNaN(v) != (fields[k] == "") || strings.Contains(fields[k], "e") || err == nil && math.Abs(got-v) > tolerance {
					t.Fatalf("%+v: %s of %s is not %v", l, l.Columns()[k], lines[i], v)
				}
			}
		}
		for _, laneOf := range []func(int) int{func(y int) int { return y / 14 }, func(y int) int { return y % 3 }, func(int) int { return rng.IntN(3) }} {
			var got bytes.Buffer
			s.write(t, &got, 3, laneOf)
			if !bytes.Equal(got.Bytes(), want.Bytes()) {
				t.Errorf("%+v: three lanes give another table", l)
			}
		}
	}
}

func TestSumsAreExact(t *testing.T) {
	for want, samples := range map[string][]float64{
		",0.25,-100000000000000000000,100000000000000000000": {1e20, 1, -1e20, 0},
		",0.1,0.1,0.1": {0.1, 0.1, 0.1},
		",inf,1,inf":   {1, math.Inf(1)},
		",,-inf,inf":   {math.Inf(-1), math.Inf(1)},
	} {
		bands := new(pool).get(1, 1).bands
		pixels, _ := binary.Append(nil, binary.LittleEndian, samples)
		floats[float64](math.NaN())(bands, pixels)
		if got := string(bands[0].appendFields(nil, dtype.Float64)); got != want {
			t.Errorf("%v: %s", samples, got)
		}
	}
}

// The sum of these columns needs more than 64 bits.
func TestHugeObject(t *testing.T) {
	s := &scene{Layout: Layout{Width: 1 << 31, Height: 64}, count: 1, pixels: make([][]byte, 64)}
	for range s.Height {
		s.spans = append(s.spans, []kernels.Span{{Hi: 1 << 31, Label: 1}})
	}
	var got strings.Builder
	s.write(t, &got, 2, func(y int) int { return y % 2 })
	if got.String() != "label,area,x,y,width,height,centroid_x,centroid_y\n1,137438953472,0,0,2147483648,64,1073741823.5,31.5\n" {
		t.Error(got.String())
	}
}

func FuzzPiece(f *testing.F) {
	f.Add([]byte("1,1\n2,1\n"))
	f.Add(new(pool).get(2, 1).appendPart([]byte("1,1\n")))
	f.Fuzz(func(t *testing.T, piece []byte) {
		l := Layout{Bands: 1, Type: dtype.Float32}
		_ = l.Write(io.Discard, 2, Source{map[uint32]int{0: 1}, func([]byte, uint32) ([]byte, error) { return piece, nil }})
	})
}

func BenchmarkTable(b *testing.B) {
	s := newScene(rand.New(rand.NewPCG(1, 1)), Layout{Width: 4096, Height: 1024, Bands: 1}, 4, 2)
	for b.Loop() {
		s.write(b, io.Discard, 1, func(int) int { return 0 })
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(s.count), "ns/object")
}
