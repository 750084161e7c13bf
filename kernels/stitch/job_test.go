package stitch

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// image has a number for each pixel of its planes.
type image struct {
	width, height int
	pixels        []uint32
}

func newImage(width, height int) image { return newVolume(width, height, 1) }

func newVolume(width, height, planes int) image {
	return image{width, height, make([]uint32, width*height*planes)}
}

func (p image) planes() int { return len(p.pixels) / (p.width * p.height) }

func (p image) empty() image { return newVolume(p.width, p.height, p.planes()) }

func (p image) index(z, y, x int) int { return (z*p.height+y)*p.width + x }

func (p image) fill(b box, v uint32) { p.fillAll(cuboid{b, 0, 1}, v) }

func (p image) fillAll(c cuboid, v uint32) {
	p.each(c, func(i, _ int) { p.pixels[i] = v })
}

// each passes the index of each pixel in a cuboid to do, and the sum of its distances from the cuboid's centre.
func (p image) each(c cuboid, do func(i, distance int)) {
	from := func(i, lo, hi int) int { return max(i-(lo+hi)/2, (lo+hi)/2-i) }
	in := c.intersect(cuboid{box{0, 0, p.width, p.height}, 0, p.planes()})
	for z := in.front; z < in.back; z++ {
		for y := in.face.top; y < in.face.bottom; y++ {
			for x := in.face.left; x < in.face.right; x++ {
				do(p.index(z, y, x), from(z, c.front, c.back)+from(y, c.face.top, c.face.bottom)+from(x, c.face.left, c.face.right))
			}
		}
	}
}

func (p image) grid(block, halo int) Grid {
	return Grid{Width: p.width, Height: p.height, BlockWidth: min(block, p.width), BlockHeight: min(block, p.height), Halo: halo}
}

// cubes is grid for a volume.
func (p image) cubes(block, halo, blockZ, haloZ int) Grid {
	g := p.grid(block, halo)
	g.Planes, g.BlockPlanes, g.HaloZ = p.planes(), min(blockZ, p.planes()), haloZ
	return g
}

// block returns a block with its halo, as the function gets it.
func (p image) block(g Grid, number int) image {
	reflect := func(i, n int) int {
		period := max(1, 2*(n-1))
		i = (i%period + period) % period
		return min(i, period-i)
	}
	c := g.padded(number)
	b := image{c.face.width(), c.face.height(), make([]uint32, 0, c.rows()*c.face.width())}
	for i := range c.rows() {
		z, y := c.at(i)
		row := p.pixels[p.index(reflect(z, p.planes()), reflect(y, p.height), 0):]
		for x := c.face.left; x < c.face.right; x++ {
			b.pixels = append(b.pixels, row[reflect(x, p.width)])
		}
	}
	return b
}

// numbered returns the objects in the order of their first pixels.
func (p image) numbered() image {
	out, labels := p.empty(), map[uint32]uint32{0: 0}
	for i, v := range p.pixels {
		if _, ok := labels[v]; !ok {
			labels[v] = uint32(len(labels))
		}
		out.pixels[i] = labels[v]
	}
	return out
}

// components numbers the connected pixels of equal value. Neighbours differ in at most so many coordinates.
func (p image) components(axes int) image {
	out, count := p.empty(), uint32(0)
	var todo []int
	for first, v := range p.pixels {
		if v == 0 || out.pixels[first] != 0 {
			continue
		}
		count++
		out.pixels[first] = count
		for todo = append(todo, first); len(todo) > 0; {
			last := len(todo) - 1
			x, y, z := todo[last]%p.width, todo[last]/p.width%p.height, todo[last]/p.width/p.height
			todo = todo[:last]
			p.each(cuboid{box{x - 1, y - 1, x + 2, y + 2}, z - 1, z + 2}, func(i, distance int) {
				if distance <= axes && p.pixels[i] == v && out.pixels[i] == 0 {
					out.pixels[i], todo = count, append(todo, i)
				}
			})
		}
	}
	return out
}

// function returns the numbers of a block, or no pixels if the block is skipped.
type function func(block image, number int) image

// team is one of some ranks whose messages have no buffer.
type team struct {
	ctx  context.Context
	rank int
	pipe [][]chan []byte // by sender and receiver
}

func (t team) Place() (rank, ranks int) { return t.rank, len(t.pipe) }

func (t team) Send(to int, b []byte) error {
	select {
	case t.pipe[t.rank][to] <- slices.Clone(b):
		return nil
	case <-t.ctx.Done():
		return t.ctx.Err()
	}
}

func (t team) Receive(from, limit int) ([]byte, error) {
	select {
	case b := <-t.pipe[from][t.rank]:
		if len(b) > limit {
			return nil, errors.New("too long")
		}
		return b, nil
	case <-t.ctx.Done():
		return nil, t.ctx.Err()
	}
}

func (t team) Sum(v []int64) error {
	if t.rank > 0 {
		err := t.Send(0, rowbuf.Bytes(v))
		sums, failed := t.Receive(0, 8*len(v))
		copy(v, dtype.View[int64](sums))
		return errors.Join(err, failed)
	}
	var err error
	for from := 1; from < len(t.pipe) && err == nil; from++ {
		var b []byte
		b, err = t.Receive(from, 8*len(v))
		for i, n := range dtype.View[int64](b) {
			v[i] += n
		}
	}
	for to := 1; to < len(t.pipe) && err == nil; to++ {
		err = t.Send(to, rowbuf.Bytes(v))
	}
	return err
}

type scratchFile struct{ *os.File }

func (f scratchFile) Close() { f.File.Close() }

func scratchIn(t testing.TB) func() (label.File, error) {
	return func() (label.File, error) {
		f, err := os.CreateTemp(t.TempDir(), "")
		return scratchFile{f}, err
	}
}

// job joins the labels of a function with random ranks, threads and memory.
func job(t testing.TB, r *rand.Rand, in image, g Grid, f function) (image, Counts) {
	t.Helper()
	ranks := 1 + r.IntN(4)
	rows, owners := make([][]label.Rows, ranks), make([]int, g.deep()*g.down())
	for s := range owners {
		owners[s] = r.IntN(ranks)
		core := g.firstCore(s)
		first := g.Layout().Number(core.at(0))
		rows[owners[s]] = append(rows[owners[s]], label.Rows{Lo: first, Hi: first + core.rows()})
	}
	all, pipe := make([]*Labels, ranks), make([][]chan []byte, ranks)
	for rank := range all {
		all[rank] = New(g, rows[rank], []int64{0, 2000, 1 << 30, 1 << 30}[r.IntN(4)], scratchIn(t))
		defer all[rank].Close()
		for range ranks {
			pipe[rank] = append(pipe[rank], make(chan []byte))
		}
	}
	var p Packer
	for number := range g.across() * len(owners) {
		if b := f(in.block(g, number), number); b.pixels != nil {
			if err := all[owners[number/g.across()]].Put(number, p.Pack(nil, g, number, b.pixels)); err != nil {
				t.Fatal(err)
			}
		}
	}
	group, ctx := errgroup.WithContext(t.Context())
	for rank, l := range all {
		threads := 1 + r.IntN(3)
		group.Go(func() error { return l.Resolve(ctx, threads, team{ctx, rank, pipe}) })
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	out := in.empty()
	for rank, l := range all {
		for _, run := range rows[rank] {
			for number := run.Lo; number < run.Hi; number++ {
				z, y := g.Layout().At(number)
				readRow(t, l, number, out.pixels[out.index(z, y, 0):][:g.Width])
			}
		}
	}
	for _, l := range all {
		if l.Count() != slices.Max(out.pixels) || l.Counts() != all[0].Counts() {
			t.Fatalf("%+v: a rank counts %d of %d objects, and %v instead of %v", g, l.Count(), slices.Max(out.pixels), l.Counts(), all[0].Counts())
		}
	}
	if !slices.Equal(out.pixels, out.numbered().pixels) {
		t.Fatalf("%+v: the labels are not in the order of first pixels", g)
	}
	return out, all[0].Counts()
}

// readRow checks that Spans has the runs of Row.
func readRow(t testing.TB, l *Labels, y int, row []uint32) {
	spans, err := l.Spans(y, nil)
	if err = errors.Join(err, l.Row(y, rowbuf.Bytes(row))); err != nil {
		t.Fatal(err)
	}
	var want []label.Span
	for x, v := range row {
		if v != 0 && (x == 0 || row[x-1] != v) {
			want = append(want, label.Span{Lo: uint32(x), Label: v})
		}
		if v != 0 {
			want[len(want)-1].Hi = uint32(x + 1)
		}
	}
	if !slices.Equal(spans, want) {
		t.Fatalf("row %d has the spans %v, want %v", y, spans, want)
	}
}
