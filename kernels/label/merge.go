package label

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
)

// Post carries messages between the ranks of a job, in the order in which they are sent.
type Post interface {
	// Place returns the number of this rank, from 0, and the number of ranks.
	Place() (rank, ranks int)
	Send(to int, b []byte) error
	// Receive returns the next message of a rank, which may have limit bytes.
	Receive(from, limit int) ([]byte, error)
}

// ErrTooMany is the error for more objects than uint32 can number.
var ErrTooMany = errors.New("too many objects for labels of 32 bits")

// mostObjects is a variable for tests.
var mostObjects uint64 = math.MaxUint32

// summary is what other bands need to know about a band. Its nodes are the open objects.
type summary struct {
	closed      uint64   // the number of closed objects that are kept
	areas       []uint64 // of each node
	gaps        []uint32 // closed objects that begin just before each node, and after the last one
	top, bottom border   // empty at the edge of the image
}

// border is the first or last row of a band.
type border struct {
	marks []byte   // empty without runs
	nodes []uint32 // of each run
}

func (s summary) appendTo(b []byte) []byte {
	b = append(b, rowbuf.Bytes([]uint64{s.closed, uint64(len(s.areas)), uint64(len(s.top.nodes)), uint64(len(s.bottom.nodes))})...)
	for _, part := range [][]byte{rowbuf.Bytes(s.areas), s.top.marks, s.bottom.marks, rowbuf.Bytes(s.gaps), rowbuf.Bytes(s.top.nodes), rowbuf.Bytes(s.bottom.nodes)} {
		b = append(b, part...)
	}
	return b
}

// summaryOf is the inverse of appendTo. Its result points into b.
func (l layout) summaryOf(b []byte) (s summary) {
	next := func(n uint64) (part []byte) {
		part, b = b[:n], b[n:]
		return part
	}
	head := dtype.View[uint64](next(4 * 8))
	nodes, top, bottom, marks := head[1], head[2], head[3], uint64(l.rowBytes())
	s.closed, s.areas = head[0], dtype.View[uint64](next(8*nodes))
	s.top.marks, s.bottom.marks = next(min(top, 1)*marks), next(min(bottom, 1)*marks)
	s.gaps = dtype.View[uint32](next(4 * (nodes + 1)))
	s.top.nodes, s.bottom.nodes = dtype.View[uint32](next(4*top)), dtype.View[uint32](next(4*bottom))
	return s
}

// mostSummary returns the size of the largest summary.
func (l layout) mostSummary() int { return 4*8 + 4 + 2*(l.rowBytes()+(8+4+4)*l.mostRuns()) }

// runsOf returns the runs of a border with their nodes, in the memory of dst.
func (l layout) runsOf(dst []Span, b border) []Span {
	dst = l.appendRuns(dst[:0], b.marks, len(b.nodes))
	for i, node := range b.nodes {
		dst[i].Label = node
	}
	return dst
}

// exchange gets the answers to all summaries, and the count. A rank sends rank 0 the rows of its bands and
// then their summaries. It receives the count and then the answers.
func (l *Labels) exchange(ctx context.Context, post Post) error {
	m := merger{ctx: ctx, of: l, sweep: l.newSweep(), post: post, ranks: 1}
	var rank int
	if post != nil {
		rank, m.ranks = post.Place()
	}
	var rows []uint64
	for _, b := range l.bands {
		rows = append(rows, uint64(b.Lo), uint64(b.Hi))
	}
	if rank == 0 {
		return m.merge(rows)
	}
	if err := post.Send(0, rowbuf.Bytes(rows)); err != nil {
		return err
	}
	for _, b := range l.bands {
		sum, err := b.summary.All(&m.buffer)
		if err == nil {
			err = post.Send(0, sum)
		}
		if err != nil {
			return err
		}
	}
	count, err := post.Receive(0, 8)
	if err == nil {
		err = l.setCount(binary.LittleEndian.Uint64(count))
	}
	for i := 0; i < len(l.bands) && err == nil; i++ {
		var answer []byte
		if answer, err = post.Receive(0, int(l.bands[i].summary.Size)); err == nil {
			err = l.bands[i].take(answer)
		}
	}
	return err
}

func (l *Labels) setCount(n uint64) error {
	l.count = uint32(n)
	return checkCount(n)
}

func checkCount(n uint64) error {
	if n > mostObjects {
		return fmt.Errorf("components: %w: %d; drop small ones with min-area, or crop the image", ErrTooMany, n)
	}
	return nil
}

// merger finds the objects that span several bands, on rank 0. It sweeps the bands of all ranks as
// a worker sweeps rows: a band takes the place of a row, and its open objects take the place of
// runs. The merger has only one summary in memory at a time.
type merger struct {
	worker
	post   Post
	ranks  int
	layers []layer
	closed uint64 // in all summaries
}

// layer is what rank 0 remembers of one band of any rank between the sweeps.
type layer struct {
	Rows
	rank, band int          // the band's owner, and its index in that rank's Labels.bands
	nodes      int          // the number of its open objects
	kept       spill.Region // a record for each node, and the gaps
}

// merge joins the summaries of all bands and answers them. It runs on rank 0, whose own bands have
// the given rows.
func (m *merger) merge(rows []uint64) error {
	if err := m.list(rows); err != nil {
		return err
	}
	if err := m.join(); err != nil {
		return err
	}
	s, most := &m.sweep, 0
	for _, y := range slices.Backward(m.layers) {
		records, err := y.kept.Read(0, 4*y.nodes, &m.records)
		if err != nil {
			return err
		}
		s.gather(dtype.View[uint32](records))
		if err := y.kept.Write(0, records); err != nil {
			return err
		}
		most = max(most, y.nodes)
	}
	s.gather(nil)
	count := m.closed + s.closed
	for rank := 1; rank < m.ranks; rank++ {
		if err := m.post.Send(rank, rowbuf.Bytes([]uint64{count})); err != nil {
			return err
		}
	}
	if err := m.of.setCount(count); err != nil {
		return err
	}
	s.beginNumbers(most, 0, nil)
	for _, y := range m.layers {
		if err := m.answer(y); err != nil {
			return err
		}
	}
	return nil
}

// list collects the bands of all ranks.
func (m *merger) list(rows []uint64) error {
	for rank := range m.ranks {
		if rank > 0 {
			b, err := m.post.Receive(rank, 2*8*m.of.height)
			if err != nil {
				return err
			}
			rows = dtype.View[uint64](b)
		}
		for i := range len(rows) / 2 {
			m.layers = append(m.layers, layer{Lo: int(rows[2*i]), Hi: int(rows[2*i+1]), rank: rank, band: i})
		}
	}
	slices.SortFunc(m.layers, func(a, b layer) int { return cmp.Compare(a.Lo, b.Lo) })
	next := 0
	for _, y := range append(m.layers, layer{Lo: m.of.height}) {
		if y.Lo != next {
			return fmt.Errorf("components: row %d is not on exactly one rank", min(next, y.Lo))
		}
		next = y.Hi
	}
	return nil
}

// join receives the summaries from top to bottom, and applies the first sweep.
func (m *merger) join() error {
	l, s := m.of, &m.sweep
	var above spill.Region
	for i := range m.layers {
		y := &m.layers[i]
		var b []byte
		err := context.Cause(m.ctx)
		if err == nil && y.rank == 0 {
			b, err = l.bands[y.band].summary.All(&m.buffer)
		} else if err == nil {
			b, err = m.post.Receive(y.rank, l.mostSummary())
		}
		if err != nil {
			return err
		}
		sum := l.summaryOf(b)
		y.nodes, m.closed = len(sum.areas), m.closed+sum.closed
		copy(s.begin(y.nodes), sum.areas)
		m.runs = l.runsOf(m.runs, sum.top)
		s.connect(m.above, m.runs, sum.top.marks)
		m.above = l.runsOf(m.above, sum.bottom)
		if y.kept, err = l.store.Allocate(4 * int64(2*y.nodes+1)); err != nil {
			return err
		}
		if err := cmp.Or(above.Write(0, rowbuf.Bytes(s.join())), y.kept.Write(4*int64(y.nodes), rowbuf.Bytes(sum.gaps))); err != nil {
			return err
		}
		above = y.kept
	}
	s.begin(0)
	return above.Write(0, rowbuf.Bytes(s.join()))
}

// answer applies the third sweep to a layer, and passes the labels to its band.
func (m *merger) answer(y layer) error {
	b, err := y.kept.All(&m.records)
	if err != nil {
		return err
	}
	s, all := &m.sweep, dtype.View[uint32](b)
	records, gaps := all[:y.nodes], all[y.nodes:]
	m.buffer = binary.LittleEndian.AppendUint32(m.buffer[:0], s.count)
	s.number(records, gaps)
	s.count += gaps[y.nodes]
	m.buffer = append(m.buffer, rowbuf.Bytes(records)...)
	if y.rank > 0 {
		return m.post.Send(y.rank, m.buffer)
	}
	return m.of.bands[y.band].take(m.buffer)
}
