package objects

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/scratch"
	"halorun/internal/table"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/slabs"
)

// scene is a labelled image with the rows of its INPUT.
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
			if !l.Connected && s.count > 50 && rng.IntN(height) == 0 {
				labels[i] = 1 + rng.Uint32N(s.count)
			} else if labels[i] == 0 || i > 0 && rng.IntN(height) == 0 { // the first object stays open
				s.count++
				labels[i] = s.count
			}
			lo := rng.IntN(width)
			spans = append(spans, kernels.Span{Lo: uint32(i*width + lo), Hi: uint32(i*width + lo + 1 + rng.IntN(width-lo)), Label: labels[i]})
		}
		row := make([]byte, l.Width*s.samples()*l.Type.Bytes())
		for i := range row {
			row[i] = byte(rng.Uint32())
		}
		for i := range l.Width * s.samples() {
			if rng.IntN(8) == 0 {
				l.Type.Set(row, i, []float64{3, 0, 1.5, math.NaN()}[rng.IntN(4)])
			}
		}
		s.spans, s.pixels = append(s.spans, spans), append(s.pixels, row)
	}
	return s
}

// number returns what stands for a label in the table.
func (s *scene) number(label uint32) float64 {
	if s.Labels.Bands == 0 {
		return float64(label)
	}
	if s.Labels.Type.IsFloat() || s.Labels.Type.IsSigned() {
		return 100003*float64(label) - 500000
	}
	return 100003 * float64(label)
}

// withLabels returns a row whose partner has the numbers of its objects, and nodata or 0 between them.
func (s *scene) withLabels(y int) (row []byte) {
	t := s.Labels.Type
	numbers, size := make([]byte, s.Width*t.Bytes()), len(s.pixels[y])/s.Width
	for x := range s.Width {
		t.Set(numbers, x, float64(x%2*7))
	}
	for _, span := range s.spans[y] {
		for x := span.Lo; x < span.Hi; x++ {
			t.Set(numbers, int(x), s.number(span.Label))
		}
	}
	for x := range s.Width {
		row = append(append(row, s.pixels[y][x*size:][:size]...), numbers[x*t.Bytes():][:t.Bytes()]...)
	}
	return row
}

// samples returns how many a pixel has.
func (s *scene) samples() int {
	if s.Alpha {
		return s.Bands + 1
	}
	return s.Bands
}

// write measures each row on the thread that threadOf chooses. Each thread is a process.
func (s *scene) write(t testing.TB, to io.Writer, n int, threadOf func(y int) int) {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	threads := make([]*Thread, n)
	for i := range threads {
		pages := s.NewPages(int64(i)<<20, scratch.InMemory)
		defer pages.Close()
		threads[i] = pages.NewThread()
	}
	for y, row := range s.pixels {
		if l := threads[threadOf(y)]; s.Labels.Bands == 0 {
			must(l.Row(s, y, row))
		} else {
			must(l.Row(nil, y, s.withLabels(y)))
			subtotal := (kernels.Rows{Lo: y, Hi: y + 1})
			if n > 1 { // for many runs
				must(l.EndSubtotal(subtotal))
				b, err := l.pages.Subtotal(subtotal)
				must(err)
				l.pages.DropSubtotal(subtotal)
				must(threads[y%2].pages.AddSubtotal(subtotal, append(b, 0, 0)))
			}
		}
	}
	for _, l := range threads {
		must(l.Finish())
	}
	sources, err := threads[0].pages.Sources()
	must(err)
	for _, l := range threads[1:] {
		var sent []run
		must(l.pages.Send(l.pages.appender(&sent)))
		for _, r := range sent {
			sources = append(sources, l.pages.source(r, false))
		}
	}
	err = s.Write(to, sources...)
	must(err)
}

// reference returns the fields of an object, from its pixels one by one. Empty fields are NaN.
func (s *scene) reference(label uint32) []float64 {
	values := make([][]float64, 2+s.Bands)
	missing, some := s.Nodata.In(s.Type)
	for y, spans := range s.spans {
		for _, span := range spans {
			for x := int(span.Lo); span.Label == label && x < int(span.Hi); x++ {
				values[0], values[1] = append(values[0], float64(x)), append(values[1], float64(y))
				if s.Alpha && s.Type.At(s.pixels[y], x*s.samples()+s.Bands) == 0 {
					continue
				}
				for b := range s.Bands {
					if v := s.Type.At(s.pixels[y], x*s.samples()+b); !math.IsNaN(v) && (!some || v != missing) {
						values[2+b] = append(values[2+b], v)
					}
				}
			}
		}
	}
	x, y := statistics(values[0]), statistics(values[1])
	fields := []float64{s.number(label), float64(len(values[0])), x[1], y[1], x[2] - x[1] + 1, y[2] - y[1] + 1, x[0], y[0]}
	for _, v := range values[2:] {
		fields = append(fields, statistics(v)...)
	}
	for i := 0; s.Sums && i < s.Bands; i++ {
		fields = append(fields, sums(values[2+i])...)
	}
	for i := 0; s.has(Median) && i < s.Bands; i++ {
		v, median := slices.Sorted(slices.Values(values[2+i])), math.NaN()
		if len(v) > 0 {
			median = v[(len(v)-1)/2]/2 + v[len(v)/2]/2
		}
		fields = append(fields, median)
	}
	return fields
}

// sums returns the count, the sum and the standard deviation of finite numbers.
func sums(all []float64) []float64 {
	if len(all) == 0 {
		return []float64{0, 0, math.NaN()}
	}
	sum, squares, n := new(big.Float).SetPrec(2200), new(big.Float).SetPrec(2200), big.NewFloat(float64(len(all)))
	for _, v := range all {
		sum.Add(sum, big.NewFloat(v))
	}
	mean := new(big.Float).Quo(sum, n)
	for _, v := range all {
		d := new(big.Float).Sub(big.NewFloat(v), mean)
		squares.Add(squares, d.Mul(d, d))
	}
	total, _ := sum.Float64()
	std, _ := new(big.Float).SetPrec(64).Sqrt(squares.Quo(squares, n)).Float64()
	return []float64{float64(len(all)), total, std}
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
	for i := range 3 * int(dtype.Float64+1) {
		typ := dtype.Type(i / 3)
		l := Layout{Width: 60, Height: 40, Bands: rng.IntN(4), Type: typ, Nodata: []dtype.Nodata{"", "3"}[rng.IntN(2)]}
		if l.Connected = i%3 == 0; !l.Connected {
			numbers := []dtype.Type{dtype.Uint32, dtype.Int32, dtype.Uint64, dtype.Int64, dtype.Float64}[rng.IntN(5)]
			l.Labels = kernels.Partner{Pixel: kernels.Pixel{Type: numbers, Nodata: "7"}, Bands: 1}
			if i%3 == 2 {
				l.Extras = Median | Shape
			}
			l.Sums, l.Alpha = true, rng.IntN(2) == 0
		}
		if typ == dtype.Uint16 && l.Connected {
			l.Bands = 400 // for several runs
		} else if typ == dtype.Uint16 {
			l.Height, l.Width, l.Bands = 3*mostRuns, 28, 10
		}
		s := newScene(rng, l, 4, 5)
		var want bytes.Buffer
		s.write(t, &want, 1, func(int) int { return 0 })
		lines := strings.Split(strings.TrimSuffix(want.String(), "\n"), "\n")[1:]
		lines = slices.DeleteFunc(lines, func(line string) bool { return !l.Connected && line[0] == '!' }) // about zone 0
		if len(lines) != int(s.count) {
			t.Fatalf("%+v: %d lines for %d objects", l, len(lines), s.count)
		}
		for i := 0; i < len(lines); i += 1 + len(lines)/12 + l.Bands {
			fields := strings.Split(lines[i], ",")
			for k, v := range s.reference(uint32(i + 1)) {
				got, err := strconv.ParseFloat(fields[k], 64)
				tolerance := 1e-14 * math.Abs(v)
				if typ.Bytes() == 8 && !typ.IsFloat() && k >= 8 {
					tolerance += 4096 * float64(l.Height) // the reference rounds each sample
				}
				if len(fields) != len(l.Columns()) || math.IsNaN(v) != (fields[k] == "") || strings.Contains(fields[k], "e") || err == nil && math.Abs(got-v) > tolerance {
					t.Fatalf("%+v: %s of %s is not %v", l, l.Columns()[k].Name, lines[i], v)
				}
			}
		}
		s.Frame = new(table.Frame)
		want.Reset()
		s.write(t, &want, 1, func(int) int { return 0 })
		for _, threadOf := range []func(int) int{func(y int) int { return y * 3 / l.Height }, func(y int) int { return y % 3 }, func(int) int { return rng.IntN(3) }} {
			var got bytes.Buffer
			s.write(t, &got, 3, threadOf)
			if !bytes.Equal(got.Bytes(), want.Bytes()) {
				t.Errorf("%+v: three lanes give another table", l)
			}
		}
	}
}

// Physical positions along z are those on INPUT at its full size, in the unit of its pixels.
func TestPhysicalColumnsOfAVolume(t *testing.T) {
	m := metadata.Metadata{Microscopic: true, Resolution: &metadata.Resolution{X: 20000, Y: 20000, Unit: metadata.Centimetre}}
	for _, c := range []struct {
		z            metadata.Axis
		scale, shift float64
		want         string // z, depth, centroid_z, and these in physical units
	}{
		{metadata.Axis{Step: 2, Unit: "µm"}, 1, 0, ",1,2,1.5,3,1"},
		{metadata.Axis{Step: 2000, Unit: "nm"}, 0.5, 4, ",1,2,1.5,9,0.5"},
		{metadata.Axis{Step: 4, Unit: "µm", Downsample: 2}, 1, 0, ",1,2,1.5,7,2"},
		{metadata.Axis{Step: 2}, 1, 0, ",1,2,1.5"},
	} {
		s := &scene{Layout: Layout{Width: 1, Height: 1, Slabs: slabs.Layout{Depth: 3, Height: 1, Thick: 3, Step: 1}}, pixels: make([][]byte, 3)}
		s.spans = [][]kernels.Span{nil, {{Hi: 1, Label: 1}}, {{Hi: 1, Label: 1}}}
		s.Locate(m.Written(1), metadata.Identity, metadata.Placement{})
		s.LocateZ(m.Written(1), c.z, c.scale, c.shift)
		var lines bytes.Buffer
		s.write(t, &lines, 2, func(number int) int { return number % 2 })
		if !strings.HasSuffix(lines.String(), ",0.5"+c.want+"\n") {
			t.Errorf("%+v: %s", c, &lines)
		}
	}
}

func TestSumsAreExact(t *testing.T) {
	for want, samples := range map[string]any{
		",0.25,-100000000000000000000,100000000000000000000,4,1,70710678118654755000": []float64{1e20, 1, -1e20, 0},
		",0.1,0.1,0.1,3,0.30000000000000004,0":                                        []float64{0.1, 0.1, 0.1},
		",1000000000000.5,1000000000000,1000000000001,2,2000000000001,0.5":            []float64{1e12, 1e12 + 1},
		",inf,1,inf,2,inf,": []float64{1, math.Inf(1)},
		",,-inf,inf,2,,":    []float64{math.Inf(-1), math.Inf(1)},
		",,,,0,0,":          []float64{math.NaN()},
		",18446744073709552000,18446744073709551613,18446744073709551615,2,36893488147419103228,1": []uint64{1<<64 - 1, 1<<64 - 3},
	} {
		l := Layout{Bands: 1, Type: dtype.Uint64, Sums: true}
		if _, ok := samples.([]float64); ok {
			l.Type = dtype.Float64
		}
		o := l.newObject()
		o.reset(0)
		pixels, _ := binary.Append(nil, binary.LittleEndian, samples)
		l.adder()(o, pixels)
		if got := string(o.appendSums(o.appendMean(nil, 0, l.Type, false), 0, &l, new(calculator))); got != want {
			t.Errorf("%v: %s", samples, got)
		}
	}
}

func TestNumbersAreVarints(t *testing.T) {
	var all []uint64
	var want []byte
	for shift := range 64 {
		for _, v := range []int64{1<<shift - 1, 1 << shift, -1 << shift, -1<<shift - 1, 0x5a3c96e1d2b4870f >> shift} {
			all, want = append(all, uint64(v)), binary.AppendVarint(want, v)
		}
	}
	n := numbers{rest: appendAll(nil, all...)}
	if !bytes.Equal(n.rest, want) {
		t.Fatalf("%x instead of %x", n.rest, want)
	}
	for _, v := range all {
		got := n.next()
		if got != v || n.short {
			t.Fatalf("%d became %d", v, got)
		}
	}
}

func TestBandNames(t *testing.T) {
	l := Layout{Bands: 8, Names: []string{"CD8", "", "2", "dapi", "DAPI", "dapi_4", "a\nb "}}
	if got := strings.Join(l.BandNames(), "|"); got != "CD8|2|2_3|dapi_4_4|DAPI_5|dapi_4_6|a b|8" {
		t.Error(got)
	}
}

// The sum of these columns needs more than 64 bits.
func TestHugeObject(t *testing.T) {
	s := &scene{Layout: Layout{Width: 1 << 31, Height: 64, Connected: true}, count: 1, pixels: make([][]byte, 64)}
	for range s.Height {
		s.spans = append(s.spans, []kernels.Span{{Hi: 1 << 31, Label: 1}})
	}
	var got strings.Builder
	s.write(t, &got, 2, func(y int) int { return y % 2 })
	if file, _ := table.CSV([]byte(got.String())); file != "label,area,x,y,width,height,centroid_x,centroid_y\n1,137438953472,0,0,2147483648,64,1073741823.5,31.5\n" {
		t.Error(got.String())
	}
}

func FuzzPiece(f *testing.F) {
	l := Layout{Bands: 1, Type: dtype.Float32, Sums: true}
	var w runWriter
	_, _ = w.add(record{1, true, []byte("1,1\n")}), w.add(record{2, false, l.newObject().appendPart(nil, false)})
	f.Add(w.piece)
	f.Fuzz(func(t *testing.T, piece []byte) {
		_ = l.Write(io.Discard, func([]byte) (first []byte, _ error) {
			first, piece = piece, nil
			return first, nil
		})
	})
}

func BenchmarkTable(b *testing.B) {
	s := newScene(rand.New(rand.NewPCG(1, 1)), Layout{Width: 4096, Height: 1024, Bands: 1, Connected: true}, 4, 2)
	for b.Loop() {
		s.write(b, io.Discard, 1, func(int) int { return 0 })
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(s.count), "ns/object")
}
