package distance

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"sort"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/span"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// blockRows is the height of a block. Its two edges take as much memory as 64 rows of targets.
const blockRows = 64

// The directions in which a pixel looks for targets.
const (
	up = iota
	down
)

// Plane holds the rows of one rank. Call Put for each of them, then Resolve, then Row. All methods
// but Resolve and Close are safe for concurrent use.
type Plane struct {
	Rule
	height  int
	runs    []stretch
	store   spill.Allocator
	rows    spill.Region
	parts   []stretch // of runs; Resolve sets them
	readers *sync.Pool
}

// stretch is adjacent local rows.
type stretch struct {
	span.Span
	first int // the number of its first row among the local ones
	// edges has for each direction the edge of the outside, and then one after each block, from that
	// side on. All but the first know only the stretch's own targets.
	edges [2]spill.Region
}

func (s *stretch) blocks() int { return (s.Hi - s.Lo + blockRows - 1) / blockRows }

// inOrder returns the position of an element among n, counted from the side of a direction.
func inOrder(direction, i, n int) int {
	if direction == down {
		return n - 1 - i
	}
	return i
}

// edge has for each column the row of the nearest target in one direction, and its label.
type edge struct {
	bytes  []byte // of both
	labels []uint64
	rows   []int32
}

// nowhere is the row of a missing target in each direction. It lies farther than any row.
var nowhere = [2]int32{math.MinInt32, math.MaxInt32}

func (r Rule) edgeBytes() int {
	if r.Labels {
		return 64 * r.words() * (8 + 4)
	}
	return 64 * r.words() * 4
}

func (r Rule) edgeIn(b []byte) edge {
	labels := len(b) - 64*r.words()*4
	return edge{b, dtype.View[uint64](b[:labels]), dtype.View[int32](b[labels:])}
}

func (r Rule) emptyEdge(direction int) edge {
	e := r.edgeIn(make([]byte, r.edgeBytes()))
	for x := range e.rows {
		e.rows[x] = nowhere[direction]
	}
	return e
}

// take copies a column from another edge.
func (e *edge) take(x int, from *edge) {
	e.rows[x] = from.rows[x]
	if len(e.labels) > 0 {
		e.labels[x] = from.labels[x]
	}
}

// Bytes returns the memory that a Plane of a whole image needs without a scratch file.
func (r Rule) Bytes(height int) int64 {
	return int64(height)*int64(r.LocalBytes()) + 2*int64(height/blockRows+2)*int64(r.edgeBytes())
}

// LaneBytes returns the memory that a thread needs in addition to Bytes.
func (r Rule) LaneBytes() int64 {
	return int64(blockRows*(r.LocalBytes()+r.MarkBytes()) + 6*r.edgeBytes() + 40*r.Width)
}

// NewPlane returns an empty Plane for some rows of an image, which must be sorted and have gaps
// between them. What exceeds the memory goes to a scratch file, unless scratch is nil.
func NewPlane(r Rule, height int, rows []span.Span, memory int64, scratch func() (spill.File, error)) (*Plane, error) {
	if most := math.MaxInt32 / 2; height > most {
		return nil, fmt.Errorf("distance: the image has %d rows, and the limit is %d; transpose it first", height, most)
	}
	p, count := &Plane{Rule: r, height: height}, 0
	for _, run := range rows {
		p.runs = append(p.runs, stretch{Span: run, first: count})
		count += run.Hi - run.Lo
	}

	p.store.Limit, p.store.Create = memory, scratch
	var err error
	p.rows, err = p.store.Allocate(int64(count) * int64(r.LocalBytes()))
	return p, err
}

func stretchOf(all []stretch, y int) *stretch {
	return &all[sort.Search(len(all), func(i int) bool { return all[i].Hi > y })]
}

// offset returns where a row lies in p.rows.
func (p *Plane) offset(y int) int64 {
	s := stretchOf(p.runs, y)
	return int64(s.first+y-s.Lo) * int64(p.LocalBytes())
}

// Put stores row y, as Marker.Local has written it.
func (p *Plane) Put(y int, row []byte) error { return p.rows.Write(p.offset(y), row[:p.LocalBytes()]) }

// Local writes row y to dst, in the form that Put accepts.
func (p *Plane) Local(y int, dst []byte) error {
	row, err := p.rows.Read(p.offset(y), p.LocalBytes(), new([]byte))
	copy(dst, row)
	return err
}

// Neighbours is how a Plane reaches the other ranks; see kernels.Team.
type Neighbours interface {
	label.Post
	SwapBorders(border func(y int) ([]byte, error), absorb func(y int, b []byte) error) error
}

// Resolve finds the edges of all blocks together with the other ranks, in some goroutines. It starts
// from the rows, so it can be repeated after a failure. others is nil if this rank has all rows.
func (p *Plane) Resolve(ctx context.Context, threads int, others Neighbours) error {
	p.readers = &sync.Pool{New: func() any { return newReader(p) }}
	if err := p.cut(threads); err != nil {
		return err
	}

	g, sweeping := errgroup.WithContext(ctx)
	g.SetLimit(threads)
	for i := range p.parts {
		for direction := range nowhere {
			g.Go(func() error { return p.sweep(sweeping, &p.parts[i], direction) })
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}

	owners, err := ownersAround(others)
	for direction := 0; direction < len(nowhere) && err == nil; direction++ {
		err = p.passOn(direction, others, owners)
	}
	return err
}

// cut divides the local rows, so that each thread can get an equal share of the sweeps.
func (p *Plane) cut(threads int) (err error) {
	p.parts = nil
	p.store.Rewind(p.rows, 0)
	blocks := int(p.rows.Size/int64(p.LocalBytes())) / blockRows
	share := blockRows * (blocks/threads + 1)
	for _, run := range p.runs {
		for y := run.Lo; y < run.Hi; y += share {
			s := stretch{Lo: y, Hi: min(y+share, run.Hi)}
			for direction := range s.edges {
				if s.edges[direction], err = p.store.Allocate(int64(s.blocks()+1) * int64(p.edgeBytes())); err != nil {
					return err
				}
			}
			p.parts = append(p.parts, s)
		}
	}
	return nil
}

// sweep writes the edges of a stretch for a direction, except that of the outside.
func (p *Plane) sweep(ctx context.Context, s *stretch, direction int) error {
	r := p.readers.Get().(*reader)
	defer p.readers.Put(r)
	e := p.emptyEdge(direction)
	for passed := range s.blocks() {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := r.loadRows(s, inOrder(direction, passed, s.blocks())); err != nil {
			return err
		}

		from := [2]int{up: r.block.Hi - 1, down: r.block.Lo}[direction]
		for i := range p.words() {
			r.search(&e, direction, from, i, math.MaxUint64)
		}
		if err := s.edges[direction].Write(int64(passed+1)*int64(len(e.bytes)), e.bytes); err != nil {
			return err
		}
	}
	return nil
}

// readEdge reads the edge after so many blocks of a stretch, with the targets of the outside.
func (p *Plane) readEdge(dst *edge, s *stretch, direction, passed int, buffer *[]byte) error {
	size := len(dst.bytes)
	b, err := s.edges[direction].Read(int64(passed)*int64(size), size, buffer)
	if err != nil {
		return err
	}
	copy(dst.bytes, b)

	if b, err = s.edges[direction].Read(0, size, buffer); err != nil {
		return err
	}
	outside := p.edgeIn(b)
	for x, row := range dst.rows {
		if row == nowhere[direction] {
			dst.take(x, &outside)
		}
	}
	return nil
}

// ownersAround returns the rank of each row that another rank has next to a local one.
func ownersAround(others Neighbours) (owners map[int]int, _ error) {
	if others == nil {
		return nil, nil
	}
	self, _ := others.Place()
	owners = map[int]int{}
	tell := func(int) ([]byte, error) { return binary.LittleEndian.AppendUint32(nil, uint32(self)), nil }
	return owners, others.SwapBorders(tell, func(y int, b []byte) error {
		owners[y] = int(binary.LittleEndian.Uint32(b))
		return nil
	})
}

// passOn gives each stretch of the image the edge of its outside, from the side of a direction on.
func (p *Plane) passOn(direction int, others Neighbours, owners map[int]int) (err error) {
	var buffer []byte
	carried := p.emptyEdge(direction)
	for i := range p.parts {
		s := &p.parts[inOrder(direction, i, len(p.parts))]
		beside := [2]int{up: s.Lo - 1, down: s.Hi}

		outside := carried.bytes
		if rank, isForeign := owners[beside[direction]]; isForeign {
			if outside, err = others.Receive(rank, len(outside)); err != nil {
				return err
			}
			if len(outside) != len(carried.bytes) {
				return fmt.Errorf("rank %d sent %d bytes of the nearest objects, want %d", rank, len(outside), len(carried.bytes))
			}
		}
		if err := s.edges[direction].Write(0, outside); err != nil {
			return err
		}

		if err := p.readEdge(&carried, s, direction, s.blocks(), &buffer); err != nil {
			return err
		}
		if rank, isForeign := owners[beside[1-direction]]; isForeign {
			if err := others.Send(rank, carried.bytes); err != nil {
				return err
			}
		}
	}
	return nil
}

// Row writes row y of the result.
func (p *Plane) Row(y int, dst []byte) error {
	r := p.readers.Get().(*reader)
	defer p.readers.Put(r)
	return r.row(y, dst)
}

// Bytes returns the memory that the rows occupy.
func (p *Plane) Bytes() int64 { return p.store.Bytes() }

// Close releases the scratch file.
func (p *Plane) Close() { p.store.Close() }
