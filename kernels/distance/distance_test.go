package distance

import (
	"bytes"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/internal/span"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
	"halorun/kernels/slabs"
)

// scene is a volume of one band, whose voxels have whole sides.
type scene struct {
	Rule
	sides         [3]int
	most          int // the greatest distance; -1 is no limit
	depth, height int
	values        []float64
	targets       []voxel
}

type voxel struct {
	x, y, z int
	value   float64
}

func (s scene) isMissing(v float64) bool { return s.Nodata != "" && v == nodata }

const nodata = 7

// unit makes the sides inexact as floats.
const unit = 0.1

func drawScene(rng *rand.Rand, depth int) scene {
	s := scene{depth: depth, height: []int{1, 2, 9, 64, 65, 140}[rng.IntN(6)], most: -1}
	s.Width = min([]int{1, 3, 8, 63, 64, 70, 200}[rng.IntN(7)], 5000/s.height)
	if depth > 1 {
		s.height = 1 + rng.IntN(12)
	}
	s.Samples = label.Samples{Type: dtype.All()[rng.IntN(len(dtype.All()))], Bands: 1}
	if rng.IntN(3) == 0 {
		s.Nodata = dtype.NodataOf(nodata)
	}
	s.Labels = rng.IntN(2) == 0
	s.Inside = !s.Labels && rng.IntN(2) == 0
	s.sides = [][3]int{{1, 1, 1}, {1, 1, 1}, {3, 5, 4}, {2, 1, 7}}[rng.IntN(4)]
	most := math.Inf(1)
	if rng.IntN(2) == 0 {
		s.most = rng.IntN(30)
		most = float64(s.most) * unit
	}
	s.Metric = NewMetric([3]float64{float64(s.sides[0]) * unit, float64(s.sides[1]) * unit, float64(s.sides[2]) * unit}, most, s.Labels)

	density := []float64{0, 0.0005, 0.005, 0.05, 0.5, 0.99, 1}[rng.IntN(7)]
	s.values = make([]float64, depth*s.height*s.Width)
	for i := range s.values {
		if rng.Float64() < density {
			s.values[i] = s.Type.Nearest([]float64{1, 2, 100, nodata, -3, -2}[rng.IntN(6)])
		}
		if v := s.values[i]; (v != 0 && !s.isMissing(v)) != s.Inside {
			s.targets = append(s.targets, voxel{i % s.Width, i / s.Width % s.height, i / s.Width / s.height, v})
		}
	}
	return s
}

func (s scene) row(z, y int) []byte {
	row := make([]byte, s.Width*s.Type.Bytes())
	for x := range s.Width {
		s.Type.Set(row, x, s.values[(z*s.height+y)*s.Width+x])
	}
	return row
}

// want returns a voxel of the result, by trying all targets.
func (s scene) want(z, y, x int) float64 {
	least, nearest := math.MaxInt, 0.0
	for _, to := range s.targets {
		dx, dy, dz := (to.x-x)*s.sides[0], (to.y-y)*s.sides[1], (to.z-z)*s.sides[2]
		if square := dx*dx + dy*dy + dz*dz; square < least || (square == least && to.value < nearest) {
			least, nearest = square, to.value
		}
	}

	own := s.values[(z*s.height+y)*s.Width+x]
	has := !s.isMissing(own) && least < math.MaxInt && (s.most < 0 || least <= s.most*s.most)
	switch {
	case s.Labels && has:
		return nearest
	case s.Labels:
		return own
	case has:
		return float64(float32(unit * math.Sqrt(float64(least))))
	}
	return math.NaN()
}

func (s scene) check(t *testing.T, seed uint64, z, y int, row []byte) {
	t.Helper()
	kind := dtype.Float32
	if s.Labels {
		kind = s.Type
	}
	for x := range s.Width {
		got, want := kind.At(row, x), s.want(z, y, x)
		if got != want && !(math.IsNaN(got) && math.IsNaN(want)) {
			t.Fatalf("seed %d, %+v: plane %d, row %d, column %d has %v, want %v", seed, s.Rule, z, y, x, got, want)
		}
	}
}

// rank implements Neighbours with channels that hold nothing, so that a wrong order of messages hangs.
type rank struct {
	self   int
	owners []int // of each row
	wires  [][]chan []byte
}

func (r rank) Place() (int, int) { return r.self, len(r.wires) }

func (r rank) Send(to int, b []byte) error {
	r.wires[r.self][to] <- bytes.Clone(b)
	return nil
}

func (r rank) Receive(from, _ int) ([]byte, error) { return <-r.wires[from][r.self], nil }

func (r rank) SwapBorders(border func(int) ([]byte, error), absorb func(int, []byte) error) (err error) {
	for y := 1; y < len(r.owners) && err == nil; y++ {
		switch above, below := r.owners[y-1], r.owners[y]; {
		case above == below:
		case above == r.self:
			b, _ := border(y - 1)
			_ = r.Send(below, b)
			err = absorb(y, <-r.wires[below][above])
		case below == r.self:
			err = absorb(y-1, <-r.wires[above][below])
			b, _ := border(y)
			_ = r.Send(above, b)
		}
	}
	return err
}

func (r rank) runs() (runs []span.Span) {
	for y, owner := range r.owners {
		if owner == r.self && y > 0 && r.owners[y-1] == owner {
			runs[len(runs)-1].Hi++
		} else if owner == r.self {
			runs = append(runs, span.Span{Lo: y, Hi: y + 1})
		}
	}
	return runs
}

type scratchFile struct{ *os.File }

func (f scratchFile) Close() { f.File.Close() }

func scratchFiles(t *testing.T) func() (spill.File, error) {
	dir := t.TempDir()
	return func() (spill.File, error) {
		f, err := os.CreateTemp(dir, "")
		return scratchFile{f}, err
	}
}

// drawWorld shares some rows among ranks.
func drawWorld(rng *rand.Rand, ranks, rows int) rank {
	world := rank{wires: make([][]chan []byte, ranks)}
	for from := range ranks {
		for range ranks {
			world.wires[from] = append(world.wires[from], make(chan []byte))
		}
	}
	for longest := 1 + rng.IntN(rows); len(world.owners) < rows; {
		world.owners = append(world.owners, slices.Repeat([]int{rng.IntN(ranks)}, 1+rng.IntN(longest))...)
	}
	world.owners = world.owners[:rows]
	return world
}

// Each pixel has the nearest of all targets, for any ranks, threads, memory and order of rows.
func TestPlaneEqualsSearch(t *testing.T) {
	scratch := scratchFiles(t)
	for seed := range uint64(150) {
		rng := rand.New(rand.NewPCG(seed, 1))
		s, ranks, threads := drawScene(rng, 1), 1+rng.IntN(4), 1+rng.IntN(3)
		world := drawWorld(rng, ranks, s.height)

		var planes []*Plane
		for world.self = range ranks {
			p, err := NewPlane(s.Rule, s.height, world.runs(), int64(rng.IntN(3)*rng.IntN(20000)), scratch)
			if err != nil {
				t.Fatal(err)
			}
			planes = append(planes, p)
		}
		row, marker := make([]byte, s.Width*s.PixelBytes()), NewMarker(s.Rule)
		for y, owner := range world.owners {
			marker.Local(row, s.row(0, y))
			if err := planes[owner].Put(y, row); err != nil {
				t.Fatal(err)
			}
		}

		for range 1 + rng.IntN(2) { // a failure repeats it
			var g errgroup.Group
			for self, p := range planes {
				g.Go(func() error { return p.Resolve(context.Background(), threads, rank{self, world.owners, world.wires}) })
			}
			if err := g.Wait(); err != nil {
				t.Fatal(err)
			}
		}

		order := rng.Perm(s.height)
		slices.Sort(order[:rng.IntN(2)*s.height])
		for _, y := range order {
			if err := planes[world.owners[y]].Row(y, row); err != nil {
				t.Fatal(err)
			}
			s.check(t, seed, 0, y, row)
		}
		for _, p := range planes {
			p.Close()
		}
	}
}

// windowOf is the Source for a scene. It fails the test for a plane outside the window, and counts the rows that are read.
type windowOf struct {
	scene
	t      *testing.T
	planes span.Span
	reads  *int
}

func (w windowOf) Samples(z, y int) []byte {
	if *w.reads++; z < w.planes.Lo || z >= w.planes.Hi {
		w.t.Fatalf("plane %d is outside the window %v", z, w.planes)
	}
	return w.row(z, y)
}

func (w windowOf) Marks(z, y int) []byte {
	marks := make([]byte, w.MarkBytes())
	NewMarker(w.Rule).Mark(marks, w.Samples(z, y))
	return marks
}

// Each voxel has the nearest of all targets, although it sees only the planes within reach, in any order.
func TestVolumeEqualsSearch(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 2))
		s := drawScene(rng, 2+rng.IntN(9))
		volume, reach, order := NewVolume(s.Rule, s.height), s.Reach(2, s.depth), rng.Perm(s.depth)
		slices.Sort(order[:rng.IntN(2)*s.depth])
		for _, z := range order {
			window := windowOf{s, t, span.Span{Lo: max(0, z-reach), Hi: min(s.depth, z+1+reach)}, new(int)}
			top := rng.IntN(s.height)
			rows := rowbuf.New(1+rng.IntN(s.height-top), s.Width*s.PixelBytes())
			volume.Apply(rows, window, window.planes, z, top)
			for y, row := range rows {
				s.check(t, seed, z, top+y, row)
			}
		}
	}
}

// The rows that are read grow with the planes, and not with their square.
func TestVolumeIsLinear(t *testing.T) {
	s := scene{depth: 400, height: 1, values: make([]float64, 400*8)}
	s.Rule = Rule{Samples: label.Samples{Bands: 1}, Metric: NewMetric([3]float64{1, 1, 1}, math.Inf(1), false), Width: 8}
	s.values[200*8] = 1
	window, volume := windowOf{s, t, span.Span{Hi: s.depth}, new(int)}, NewVolume(s.Rule, 1)
	for z := range s.depth {
		volume.Apply(rowbuf.New(1, 4*s.Width), window, window.planes, z, 0)
	}
	if *window.reads > 5*s.depth {
		t.Errorf("%d rows were read for %d planes", *window.reads, s.depth)
	}
}

// Each voxel has the nearest of all targets, for any layout, ranks and memory.
func TestSolidEqualsSearch(t *testing.T) {
	scratch := scratchFiles(t)
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 3))
		s, ranks := drawScene(rng, 2+rng.IntN(5)), 1+rng.IntN(4)
		layout := slabs.Layout{Depth: s.depth, Height: s.height, Thick: s.depth, Step: 1 + rng.IntN(s.height)}
		world, results := drawWorld(rng, ranks, layout.Len()), rowbuf.New(layout.Len(), s.Width*s.PixelBytes())
		var g errgroup.Group
		for self := range ranks {
			own := rank{self, world.owners, world.wires}
			solid, err := NewSolid(s.Rule, layout, own.runs(), int64(rng.IntN(3)*rng.IntN(20000)), scratch)
			g.Go(func() error {
				defer solid.Close()
				eachRow := func(do func(number int) error) {
					for number, owner := range own.owners {
						if owner == self {
							err = errors.Join(err, do(number))
						}
					}
				}
				eachRow(func(number int) error {
					NewMarker(s.Rule).Local(results[number], s.row(layout.At(number)))
					return solid.Put(number, results[number])
				})
				err = errors.Join(err, solid.Resolve(1+self, own))
				eachRow(func(number int) error { return solid.Row(number, results[number]) })
				return err
			})
		}
		if err := g.Wait(); err != nil {
			t.Fatal(err)
		}
		for number, row := range results {
			z, y := layout.At(number)
			s.check(t, seed, z, y, row)
		}
	}
}

// Steps along x and y weigh the same beside any distance of planes, so their ties stay ties.
func TestTiesSurviveOddSides(t *testing.T) {
	for _, depth := range []float64{math.Pi, math.Sqrt2, 1 / math.E, float64(float32(2.7))} {
		w := NewMetric([3]float64{0.7, 0.7, depth}, 100, true).Weights
		for dz := range 20 {
			along := w[2] * float64(dz*dz)
			if slanted, straight := along+16*w[1]+9*w[0], along+25*w[0]; slanted != straight {
				t.Errorf("planes %v apart, %d of them: the squares are %v and %v, want the same", depth, dz, slanted, straight)
			}
		}
	}
}
