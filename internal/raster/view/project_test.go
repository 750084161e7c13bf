package view

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
	methods "halorun/kernels/projection"
)

// cube is a source.Layers in memory, whose planes lie along t and then z.
type cube struct {
	source.Arrangement
	in     source.Info
	planes [][]byte
	reads  atomic.Int64 // of planes or layers
	chunks atomic.Int64 // that were decoded
}

// newCube returns a cube whose layers have the given extent along t and z.
func newCube(in source.Info, times, depths, deepT, deepZ int) *cube {
	c := &cube{Arrangement: source.Arrangement{Count: times * depths, Alike: true}, in: in, planes: make([][]byte, times*depths)}
	p := metadata.Planes{T: metadata.Axis{Size: times, Step: 10}, Z: metadata.Axis{Size: depths, Step: 2, Origin: 1}}
	for plane := range c.Count {
		at := metadata.Place{T: plane / depths, Z: plane % depths}
		p.Places = append(p.Places, at)
		if deepT*deepZ > 1 {
			c.Layer = append(c.Layer, at.T/deepT*((depths-1)/deepZ+1)+at.Z/deepZ)
		}
		c.planes[plane] = make([]byte, in.Width*in.Height*in.PixelBytes())
	}
	c.Series = []metadata.Series{{Planes: p}}
	return c
}

func (c *cube) Open(plane int, o source.Request) (source.Source, error) {
	return c.OpenLayer([]int{plane}, o)
}

func (c *cube) OpenLayer(planes []int, o source.Request) (source.Source, error) {
	h := &source.Header{Info: c.in, Stored: samples.Plain(c.in.Channels, 8*c.in.Type.Bytes())}
	h.Stored.Type, o.Nodata = c.in.Type, string(c.in.Nodata)
	grid := chunkrows.Grid{Width: 4, Height: 2}
	h.Deliver = func(*samples.Step) (source.Source, error) {
		return h.Decoder(source.Chunks{Grid: grid}, func(b source.Box) error {
			c.reads.Add(1)
			c.chunks.Add(int64(len(slices.Collect(grid.Parts(b.Rectangle)))))
			for k, rows := range b.Planes {
				for i, row := range rows {
					copy(row, c.planes[planes[k]][((b.Min.Y+i)*c.in.Width+b.Min.X)*b.PixelBytes:])
				}
			}
			return nil
		}), nil
	}
	return h.Open(o)
}

// reduced is the slow way to the result for the valid values of a column, or NaN.
func reduced(method string, all []float64) float64 {
	n, sum, squares := len(all), 0.0, 0.0
	for _, v := range all {
		sum += v
	}
	if method == methods.Count {
		return float64(len(slices.DeleteFunc(all, math.IsNaN)))
	}
	if n == 0 || sum != sum {
		return math.NaN()
	}
	for _, v := range all {
		squares += (v - sum/float64(n)) * (v - sum/float64(n))
	}
	slices.Sort(all)
	mode, counts := all[0], make(map[float64]int)
	for _, v := range all {
		if counts[v]++; counts[v] > counts[mode] {
			mode = v
		}
	}
	percentile := func(q float64) float64 {
		whole, share := math.Modf(q * float64(n-1))
		return all[int(whole)]*(1-share) + all[min(int(whole)+1, n-1)]*share
	}
	return map[string]float64{
		methods.Max: all[n-1], methods.Min: all[0], methods.Mean: sum / float64(n), methods.Median: (all[n/2] + all[(n-1)/2]) / 2,
		methods.Sum: sum, methods.Std: math.Sqrt(squares / float64(n)), methods.Mode: mode,
		"p0": all[0], "p12.5": percentile(0.125), "p75": percentile(0.75), "p100": all[n-1],
	}[method]
}

// For every type, axis and depth of chunks, any area of a projection is what sorting gives, also through a scratch file.
func TestProjectionEqualsSorting(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	tested := []string{"max", "min", "mean", "median", "sum", "std", "count", "mode", "p0", "p12.5", "p75", "p100"}
	for trial := range 40 * len(tested) {
		kind, method, axis := dtype.Type(trial%10), tested[trial/10%len(tested)], []string{"z", "t"}[rng.IntN(2)]
		in := source.Info{Image: metadata.Image{Width: 13, Height: 9, Channels: 2, Type: kind, Nodata: []dtype.Nodata{"", "5"}[trial/10/len(tested)%2]}}
		sizes := map[string][2]int{"z": {1 + rng.IntN(3), 2 + rng.IntN(30)}, "t": {2 + rng.IntN(30), 1 + rng.IntN(3)}}[axis]
		c, spread := newCube(in, sizes[0], sizes[1], 1+rng.IntN(2)*2, 1+rng.IntN(2)*2), 3+rng.IntN(100)
		for _, page := range c.planes {
			for i := range len(page) / kind.Bytes() {
				kind.Set(page, i, float64(4+rng.IntN(spread)))
				if rng.IntN(50) == 0 {
					kind.Set(page, i, math.NaN())
				} else if i%17 == 0 {
					kind.Set(page, i, 5)
				}
			}
		}
		o := source.Request{Project: axis + ":" + method, Limits: source.Limits{Scratch: scratch.InMemory}, Policy: samples.Policy{Depth: samples.KeepDepth}}
		from, err := Project(c, o.Project, "")
		if err != nil {
			t.Fatal(err)
		}
		view := from.(*projected)
		stacks := view.stacks[:1]
		for plane := 1; view.Layer != nil && plane < view.Count && view.Layer[plane] == 0; plane++ {
			stacks = view.stacks[:plane+1]
		}
		s, err := view.reduce(stacks, o)
		if err != nil {
			t.Fatal(err)
		}
		h, p := s.Describe(), s.(*projection)
		read := func(x, y int) (got [][]byte) {
			var dst [][][]byte
			for range stacks {
				got = append(got, make([]byte, (in.Width-x)*(in.Height-y)*h.PixelBytes()))
				dst = append(dst, slices.Collect(slices.Chunk(got[len(got)-1], (in.Width-x)*h.PixelBytes())))
			}
			if err := p.Read(source.BoxAt(x, y, h.PixelBytes(), dst...)); err != nil {
				t.Fatal(err)
			}
			return got
		}
		read(0, 0)
		if runs, reads := len(stacks[0]), int(c.reads.Load()); c.Layer != nil && reads != len(p.runs) || reads > runs {
			t.Fatalf("%d reads for %d pages in %d layers", reads, runs, len(p.runs))
		}
		p.pieces.Width, p.pieces.Height, p.reducer.Gathered = 1+rng.IntN(14), 1+rng.IntN(10), 1+rng.IntN(2*p.reducer.Gathered+1)>>rng.IntN(6)
		x, y := rng.IntN(in.Width), rng.IntN(in.Height)
		width := in.Width - x
		for k, got := range read(x, y) {
			for i := range len(got) / h.Type.Bytes() {
				var all []float64
				for _, plane := range stacks[k] {
					if v := kind.At(c.planes[plane], (y+i/(2*width))*2*in.Width+2*x+i%(2*width)); in.Nodata == "" || v != 5 && v == v {
						all = append(all, v)
					}
				}
				want, v := reduced(method, all), h.Type.At(got, i)
				if nodata, ok := h.Nodata.In(h.Type); ok && want != want {
					want = nodata
				} else if ok && h.Type.Nearest(want) == nodata {
					want = h.Nodata.Other(h.Type)
				}
				if method != methods.Sum {
					want = h.Type.Nearest(want)
				}
				if v != want && (v == v || want == want) && !(method == methods.Std && math.Abs(v-want) < 1e-5) {
					t.Fatalf("%s of %v of %v with nodata %q: %v of %v, want %v", o.Project, all, kind, in.Nodata, v, h.Type, want)
				}
			}
		}
	}
}

func TestTypesOfSums(t *testing.T) {
	for _, c := range []struct {
		from, to dtype.Type
		n        int
	}{
		{dtype.Uint8, dtype.Uint16, 256}, {dtype.Uint8, dtype.Uint32, 257}, {dtype.Int8, dtype.Int32, 256}, {dtype.Uint16, dtype.Uint32, 2},
		{dtype.Uint16, dtype.Uint64, 65537}, {dtype.Int32, dtype.Int64, 2}, {dtype.Int64, dtype.Float64, 2}, {dtype.Float32, dtype.Float32, 2},
	} {
		if got := (methods.Samples{Type: c.from}).After(methods.Sum, c.n).Type; got != c.to {
			t.Errorf("%d samples of %v: %v, want %v", c.n, c.from, got, c.to)
		}
	}
}

// A range keeps the axes that it fills, and its layers are numbered from 0.
func TestRangesOfPages(t *testing.T) {
	c := newCube(source.Info{}, 3, 4, 1, 2)
	for _, want := range []struct {
		first, last int
		fit         bool
		z, t        metadata.Axis
		layers      metadata.Numbers
	}{
		{6, 8, true, metadata.Axis{Size: 3, Step: 2, Origin: 3}, metadata.Axis{Size: 1, Step: 10, Origin: 10}, metadata.Numbers{0, 1, 1}},
		{5, 12, true, metadata.Axis{Size: 4, Step: 2, Origin: 1}, metadata.Axis{Size: 2, Step: 10, Origin: 10}, metadata.Numbers{0, 0, 1, 1, 2, 2, 3, 3}},
		{4, 5, false, metadata.Axis{Size: 2}, metadata.Axis{Size: 1}, nil},
	} {
		from, fit, _ := Pages(c, want.first, want.last, Times{})
		a := from.Arranged()
		if s := a.Series[0]; a.Page(0) != want.first || s.Z != want.z || s.T != want.t || s.Places[0] != (metadata.Place{}) ||
			fit != want.fit || !slices.Equal(a.Layer, want.layers) {
			t.Errorf("%v: %+v", want, a)
		}
	}
}

// The series of a projection are the projections of the series, even if their planes alternate.
func TestSeriesOfProjections(t *testing.T) {
	c := newCube(source.Info{}, 4, 2, 1, 1)
	half := newCube(source.Info{}, 2, 2, 1, 1).Series[0].Planes
	c.Series = []metadata.Series{{Planes: half, Of: metadata.Numbers{0, 2, 4, 6}}, {Planes: half, Of: metadata.Numbers{1, 3, 5, 7}}}
	from, err := Project(c, "t:max", "")
	if err != nil {
		t.Fatal(err)
	}
	second, err := Series(from, 1)
	if err != nil {
		t.Fatal(err)
	}
	stacks, planes := from.(*projected).stacks, second.(*subset).planes
	if len(planes) != 2 || !slices.Equal(slices.Concat(stacks[planes[0]], stacks[planes[1]]), []int{1, 5, 3, 7}) {
		t.Errorf("planes %v of %v", planes, stacks)
	}
	if _, err := Series(c, 2); err == nil {
		t.Error("a series beyond the end was accepted")
	}
}
