package label

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// flood labels an image pixel by pixel.
func flood(r Rule, rows [][]byte) (labels [][]uint32, count uint32) {
	height, width := len(rows), len(rows[0])
	labels, seen := slices.Collect(slices.Chunk(make([]uint32, width*height), width)), make([]bool, width*height)
	var objects [][]int
	for first := range seen {
		if seen[first] || rows[first/width][first%width] == 0 {
			continue
		}
		object := []int{first}
		seen[first] = true
		for i := 0; i < len(object); i++ {
			y0, x0 := object[i]/width, object[i]%width
			for y := max(0, y0-1); y < min(height, y0+2); y++ {
				for x := max(0, x0-1); x < min(width, x0+2); x++ {
					if v := rows[y][x]; !seen[y*width+x] && v != 0 && (r.Diagonal || x == x0 || y == y0) && (!r.ByValue || v == rows[y0][x0]) {
						seen[y*width+x], object = true, append(object, y*width+x)
					}
				}
			}
		}
		objects = append(objects, object)
	}
	isOuter := func(at int) bool { return at%width == 0 || at%width == width-1 || at < width || at/width == height-1 }
	for _, object := range keptOf(r, objects, isOuter) {
		count++
		for _, at := range object {
			labels[at/width][at%width] = count
		}
	}
	return labels, count
}

// keptOf applies a rule to objects, which begin with their first pixel.
func keptOf(r Rule, objects [][]int, isOuter func(at int) bool) [][]int {
	objects = slices.DeleteFunc(objects, func(object []int) bool {
		n := uint64(len(object))
		return n < r.MinArea || (r.MaxArea > 0 && n > r.MaxArea) || (r.DropsEdge && slices.ContainsFunc(object, isOuter))
	})
	if r.Largest > 0 {
		slices.SortStableFunc(objects, func(a, b []int) int { return len(b) - len(a) })
		objects = objects[:min(len(objects), r.Largest)]
		slices.SortFunc(objects, func(a, b []int) int { return a[0] - b[0] })
	}
	return objects
}

func image(width, height int, pixel func(x, y int) bool) [][]byte {
	rows := slices.Collect(slices.Chunk(make([]byte, width*height), width))
	for y, row := range rows {
		for x := range row {
			if pixel(x, y) {
				row[x] = 1
			}
		}
	}
	return rows
}

// spiral returns one line that winds to the centre of a square.
func spiral(side int) [][]byte {
	return image(side, side, func(x, y int) bool {
		ring := min(x, y, side-1-x, side-1-y)
		return (ring%2 == 0) != (x == ring && y == ring+1)
	})
}

// network connects ranks that are goroutines. Sending waits for the receiver, so that a deadlock shows.
type network struct {
	links           [][]chan []byte
	broken          chan struct{}
	breaksAt        int64 // the number of the message that fails, from 1
	messages, bytes atomic.Int64
}

type seat struct {
	*network
	rank int
}

var errBroken = errors.New("broken")

func (s seat) Place() (int, int) { return s.rank, len(s.links) }

func (s seat) Send(to int, b []byte) error {
	s.bytes.Add(int64(len(b)))
	if s.messages.Add(1) == s.breaksAt {
		close(s.broken)
	}
	select {
	case s.links[s.rank][to] <- slices.Clone(b):
		return nil
	case <-s.broken:
		return errBroken
	}
}

func (s seat) Receive(from, limit int) ([]byte, error) {
	select {
	case b := <-s.links[from][s.rank]:
		if len(b) > limit {
			panic(fmt.Sprintf("%d bytes exceed the limit of %d", len(b), limit))
		}
		return b, nil
	case <-s.broken:
		return nil, errBroken
	}
}

type resolver interface {
	Resolve(ctx context.Context, threads int, post Post) error
}

func resolve[T resolver](t testing.TB, all []T, threads int, breaksAt int64) (*network, []error) {
	n, errs := &network{broken: make(chan struct{}), breaksAt: breaksAt}, make([]error, len(all))
	for range all {
		var links []chan []byte
		for range all {
			links = append(links, make(chan []byte))
		}
		n.links = append(n.links, links)
	}
	var wg sync.WaitGroup
	for rank, l := range all {
		wg.Go(func() { errs[rank] = l.Resolve(t.Context(), threads, seat{n, rank}) })
	}
	wg.Wait()
	return n, errs
}

type scratchFile struct{ *os.File }

func (f scratchFile) Close() { _ = f.File.Close() }

func scratchIn(dir string) func() (File, error) {
	return func() (File, error) {
		f, err := os.CreateTemp(dir, "")
		return scratchFile{f}, err
	}
}

func runsOfRanks(owners []int, ranks int) [][]Rows {
	runs := make([][]Rows, ranks)
	for y, rank := range owners {
		if y > 0 && owners[y-1] == rank {
			runs[rank][len(runs[rank])-1].Hi++
		} else {
			runs[rank] = append(runs[rank], Rows{Lo: y, Hi: y + 1})
		}
	}
	return runs
}

// deal returns the Labels of each rank, with their rows. Rank owners[y] gets row y.
func deal(t testing.TB, r Rule, rows [][]byte, owners []int, ranks int, memory int64, scratch func() (File, error)) (all []*Labels) {
	width, runs := len(rows[0]), runsOfRanks(owners, ranks)
	for rank := range ranks {
		l, err := New(r, width, len(rows), runs[rank], memory, scratch)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, l)
	}
	marker, marks := NewMarker(r, width, Samples{Bands: 1}), make([]byte, 3*width)[:r.MarkBytes(width)]
	for y, rank := range slices.Backward(owners) {
		marker.Mark(marks, rows[y], rows[max(0, y-1)])
		put := slices.Clone(marks)
		clear(marks)
		if err := errors.Join(all[rank].Put(y, put), all[rank].Local(y, marks)); err != nil || !slices.Equal(put, marks) {
			t.Fatalf("row %d: %v, marks %x, want %x", y, err, marks, put)
		}
	}
	return all
}

func check(t *testing.T, name string, r Rule, rows [][]byte, owners []int, all []*Labels) {
	t.Helper()
	want, count := flood(r, rows)
	row := make([]uint32, len(rows[0]))
	for y, rank := range owners {
		if err := all[rank].Row(y, rowbuf.Bytes(row)); err != nil || !slices.Equal(row, want[y]) {
			t.Fatalf("%s, %+v, row %d: %v\n%v, want\n%v", name, r, y, err, row, want[y])
		}
	}
	for rank, l := range all {
		l.Close()
		if l.Count() != count {
			t.Fatalf("%s, %+v: rank %d counts %d objects, want %d", name, r, rank, l.Count(), count)
		}
	}
}

// The labels are those of a flood fill for any ranks, threads and memory, also after a Resolve that has failed.
func TestEqualsFlood(t *testing.T) {
	defer func(was uint64) { mostIndexedArea = was }(mostIndexedArea)
	mostIndexedArea = 4
	dir := t.TempDir()
	for seed := range uint64(600) {
		rng := rand.New(rand.NewPCG(seed, 1))
		r := Rule{Diagonal: rng.IntN(2) == 0, ByValue: rng.IntN(2) == 0, MinArea: uint64(rng.IntN(2) * rng.IntN(9)), MaxArea: uint64(rng.IntN(2) * rng.IntN(60))}
		r.DropsEdge, r.Largest = rng.IntN(3) == 0, rng.IntN(2)*rng.IntN(9)
		width, height := []int{1, 2, 7, 9, 63, 64, 65, 128, 131}[rng.IntN(9)], 1+rng.IntN(40)
		density, values := rng.Float64()*1.1, 1+rng.IntN(3)
		rows := image(width, height, func(int, int) bool { return rng.Float64() < density })
		for _, row := range rows {
			for x := range row {
				row[x] <<= 7 * rng.IntN(values) % 8
			}
		}
		if seed%20 == 0 {
			rows = spiral(height)
		}
		ranks, tile, owners := 1+rng.IntN(5), 1+rng.IntN(12), make([]int, len(rows))
		for y := range owners {
			owners[y] = owners[max(0, y-1)]
			if y%tile == 0 {
				owners[y] = rng.IntN(ranks)
			}
		}
		var scratch func() (File, error)
		memory := int64(rng.IntN(2000))
		if seed%5 == 0 {
			scratch = scratchIn(dir)
		}
		all := deal(t, r, rows, owners, ranks, memory, scratch)
		resolve(t, all, 1+rng.IntN(3), int64(1+rng.IntN(20)))
		if _, errs := resolve(t, all, 1+rng.IntN(3), 0); errors.Join(errs...) != nil {
			t.Fatal(seed, errs)
		}
		for _, l := range all {
			if most := max(memory, int64(len(l.runs))*rowEntryBytes); scratch != nil && l.Bytes() > most {
				t.Errorf("seed %d: %d bytes in memory, want at most %d", seed, l.Bytes(), most)
			}
		}
		check(t, fmt.Sprint("seed ", seed), r, rows, owners, all)
	}
}

// A rank sends two messages and gets two, whose size depends on the width alone.
func TestOnlyBordersTravel(t *testing.T) {
	const side, ranks = 401, 5
	for name, rows := range map[string][][]byte{
		"spiral":       spiral(side),
		"comb":         image(side, side, func(x, y int) bool { return x%2 == 0 || y == side-1 }),
		"snake":        image(side, side, func(x, y int) bool { return x%2 == 0 || y == x/2%2*(side-1) }),
		"checkerboard": image(side, side, func(x, y int) bool { return (x+y)%2 == 0 }),
	} {
		owners := make([]int, side)
		for y := range owners {
			owners[y] = y * ranks / side
		}
		all := deal(t, Rule{}, rows, owners, ranks, 0, nil)
		n, errs := resolve(t, all, 1, 0)
		if errors.Join(errs...) != nil || n.messages.Load() != 4*(ranks-1) || n.bytes.Load() > 21*side*(ranks-1) {
			t.Errorf("%s: %v, %d messages with %d bytes", name, errs, n.messages.Load(), n.bytes.Load())
		}
		check(t, name, Rule{}, rows, owners, all)
		if name != "checkerboard" && all[0].Count() != 1 {
			t.Errorf("%s has %d objects", name, all[0].Count())
		}
	}
}

func TestErrors(t *testing.T) {
	rows, owners := image(5, 4, func(x, y int) bool { return (x+y)%2 == 0 }), []int{0, 0, 1, 1}
	mostObjects = 9
	_, errs := resolve(t, deal(t, Rule{}, rows, owners, 2, 0, nil), 1, 0)
	mostObjects = math.MaxUint32
	if !errors.Is(errs[0], ErrTooMany) || !errors.Is(errs[1], ErrTooMany) {
		t.Errorf("10 objects: %v", errs)
	}
	if err := deal(t, Rule{}, rows, owners, 2, 0, nil)[0].Resolve(t.Context(), 1, nil); err == nil {
		t.Error("half of the rows: no error")
	}
	l := deal(t, Rule{}, rows, make([]int, 4), 1, 0, scratchIn(t.TempDir()))[0]
	l.Close()
	if row := make([]byte, 20); l.Put(0, row) == nil || l.Local(0, row) == nil || l.Resolve(t.Context(), 1, nil) == nil || l.Row(0, row) == nil {
		t.Error("a closed scratch file: no error")
	}
}

// Pixels of any type have the marks of bytes that are equal, or 0, where the pixels are.
func TestMarksOfAllTypes(t *testing.T) {
	const width = 150
	rng, r := rand.New(rand.NewPCG(1, 2)), Rule{Diagonal: true, ByValue: true}
	for i := range 10 * 12 {
		s := Samples{Type: dtype.Type(i % 10), Bands: 1 + i/10%3, Alpha: i/30%2 == 1, Nodata: []dtype.Nodata{"", "7"}[i/60]}
		least, most := s.Type.Range()
		values := []float64{0, 0, 0, 7, max(least, -0x1p40), min(most, 0x1p40), min(most, 0x1p40) - 1}
		if s.Type.IsFloat() {
			values = append(values, math.Copysign(0, -1), math.NaN(), -math.NaN())
		}
		classes, all := map[string]byte{fmt.Sprint(make([]float64, s.Bands)): 0}, s.Bands+i/30%2
		var typed, plain [2][]byte
		for y := range typed {
			typed[y], plain[y] = make([]byte, width*all*s.Type.Bytes()), make([]byte, width)
			for x := range width {
				pixel := make([]float64, all)
				for b := range pixel {
					s.Type.Set(typed[y], x*all+b, values[rng.IntN(len(values))])
					if v := s.Type.At(typed[y], x*all+b); v != 0 && (b == s.Bands || s.Nodata == "" || v != 7 && v == v) {
						pixel[b] = v
					}
				}
				if s.Alpha && pixel[s.Bands] == 0 {
					clear(pixel)
				}
				key := fmt.Sprint(pixel[:s.Bands])
				if _, ok := classes[key]; !ok {
					classes[key] = byte(len(classes))
				}
				plain[y][x] = classes[key]
			}
		}
		got, want := make([]byte, r.MarkBytes(width)), make([]byte, r.MarkBytes(width))
		NewMarker(r, width, s).Mark(got, typed[1], typed[0])
		NewMarker(r, width, Samples{Bands: 1}).Mark(want, plain[1], plain[0])
		if !slices.Equal(got, want) {
			t.Errorf("%+v:\n%x, want\n%x", s, got, want)
		}
	}
}

func BenchmarkLabels(b *testing.B) {
	const side = 2048
	rng := rand.New(rand.NewPCG(3, 4))
	for name, rows := range map[string][][]byte{
		"discs": image(side, side, func(x, y int) bool { return (x%15-7)*(x%15-7)+(y%15-7)*(y%15-7) < 10+(x/15*7+y/15*13)%30 }),
		"noise": image(side, side, func(int, int) bool { return rng.IntN(2) == 0 }),
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(side * side)
			for row := make([]byte, 4*side); b.Loop(); {
				l := deal(b, Rule{Diagonal: true}, rows, make([]int, side), 1, 0, nil)[0]
				err := l.Resolve(b.Context(), 1, nil)
				for y := 0; y < side && err == nil; y++ {
					err = l.Row(y, row)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
