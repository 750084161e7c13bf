package comm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"golang.org/x/sync/errgroup"
)

// Rect is a rectangle of an image: rows Y0 to Y1−1, and bytes X0 to X1−1 of each row.
type Rect struct{ Y0, Y1, X0, X1 int64 }

func (r Rect) String() string {
	return fmt.Sprintf("rows %d–%d, bytes %d–%d", r.Y0, r.Y1, r.X0, r.X1)
}

// Empty reports whether r has no bytes.
func (r Rect) Empty() bool { return r.Y0 >= r.Y1 || r.X0 >= r.X1 }

// Intersect returns the rectangle that both r and s contain.
func (r Rect) Intersect(s Rect) Rect {
	return Rect{max(r.Y0, s.Y0), min(r.Y1, s.Y1), max(r.X0, s.X0), min(r.X1, s.X1)}
}

func (r Rect) bytes() int64 {
	if r.Empty() {
		return 0
	}
	return (r.Y1 - r.Y0) * (r.X1 - r.X0)
}

// Placed is a rectangle and the rank that has or needs it.
type Placed struct {
	Rank int
	Rect Rect
}

// Flow lists the rectangles that ranks have and those that they need. It must be the same on every
// rank. The rectangles in Have must not overlap. The rectangles that a rank needs are listed in the
// order in which it fetches them.
type Flow struct{ Have, Need []Placed }

// Mover moves rows according to a Flow. Scatter, halo and gather are such movements.
//
// Each rank calls Serve, and at the same time Fetch for each rectangle it needs. A piece is the
// intersection of one Have rectangle and one Need rectangle. It is sent as one message, directly
// from the rows that lend returns to the rows given to Fetch. Sender and receiver compute the same
// pieces in the same order from the Flow, so no requests are sent.
type Mover struct {
	world *World
	tag   Tag
	lend  func(context.Context, Rect) ([][]byte, error)

	// Ask makes every piece wait until its receiver asks for it. So no piece is on its way to a
	// receiver that may never take it. It must be the same on all ranks, and set before Serve and
	// Fetch.
	Ask bool

	// Done, if set, is called with the rows of each lend when they are no longer in use, except
	// after an error. It must be set before Serve and Fetch.
	Done func(rows [][]byte)

	all, mine index    // the rectangles of all ranks, and of this rank
	need      [][]Rect // by rank
	fetched   int      // number of this rank's rectangles that were fetched
}

// NewMover prepares a movement. Nothing else may use the tag at the same time.
//
// lend returns the rows of a rectangle that this rank has, one slice for each row. It may block
// until they exist. One goroutine for each receiver calls it. The returned rows are in use until
// the next call for the same receiver, or until Serve returns (or Fetch, for this rank's own
// needs).
func (w *World) NewMover(tag Tag, f Flow, lend func(context.Context, Rect) ([][]byte, error)) *Mover {
	checkTag(tag)
	m := &Mover{world: w, tag: tag, lend: lend, need: make([][]Rect, w.Size())}
	m.all = newIndex(f.Have, func(Placed) bool { return true })
	m.mine = newIndex(f.Have, func(p Placed) bool { return p.Rank == w.Rank() })
	for _, p := range f.Need {
		m.need[p.Rank] = append(m.need[p.Rank], p.Rect)
	}
	return m
}

// Serve sends all pieces that other ranks need from this rank. It returns when all are sent, or at
// the first error. Each piece waits for its receiver like a Send. Give ctx a deadline if a receiver
// may take longer than Config.CallTimeout between two calls of Fetch.
func (m *Mover) Serve(ctx context.Context) error {
	g, serving := errgroup.WithContext(ctx)
	for i := 1; i < m.world.Size(); i++ {
		to := (m.world.Rank() + i) % m.world.Size()
		g.Go(func() error {
			err := m.serve(serving, to)
			if errors.Is(err, context.Canceled) && withdrawn(ctx) {
				return ErrWithdrawn // the first error may become the cause for the other receivers
			}
			return err
		})
	}
	return g.Wait()
}

func (m *Mover) serve(ctx context.Context, to int) error {
	for _, need := range m.need[to] {
		for p := range m.mine.pieces(need) {
			rows, err := m.lend(ctx, p.Rect)
			if err == nil {
				err = checkRows(rows, p.Rect)
			}
			if err == nil {
				// Long pieces get no lead: it would usually be early, and have to be copied.
				err = m.world.sendPiece(ctx, to, m.tag, rows, m.Ask || p.Rect.bytes() > int64(m.world.cfg.EagerLimit), nil)
			}
			if err != nil {
				return fmt.Errorf("serve %v: %w", p.Rect, err)
			}
			m.done(rows)
		}
	}
	return nil
}

// Fetch writes rectangle i of those that this rank needs to dst, one slice for each row. The calls
// must be made in the order i = 0, 1, 2, …
func (m *Mover) Fetch(ctx context.Context, i int, dst [][]byte) error {
	needs := m.need[m.world.Rank()]
	if i != m.fetched || i >= len(needs) {
		return fmt.Errorf("fetch %d of %d rectangles, after %d", i, len(needs), m.fetched)
	}
	m.fetched++
	if err := m.fetch(ctx, needs[i], dst); err != nil {
		return fmt.Errorf("fetch %v: %w", needs[i], err)
	}
	return nil
}

func (m *Mover) fetch(ctx context.Context, need Rect, dst [][]byte) error {
	if need.Empty() {
		return nil
	}
	if err := checkRows(dst, need); err != nil {
		return err
	}
	if err := m.covered(need); err != nil {
		return err
	}
	ctx, cancel := m.world.withDeadline(ctx)
	defer cancel()
	for p := range m.all.pieces(need) {
		rows := make([][]byte, p.Rect.Y1-p.Rect.Y0)
		for y := range rows {
			rows[y] = dst[p.Rect.Y0-need.Y0+int64(y)][p.Rect.X0-need.X0 : p.Rect.X1-need.X0]
		}
		if err := m.fetchPiece(ctx, p, rows); err != nil {
			return fmt.Errorf("%v: %w", p.Rect, err)
		}
	}
	return nil
}

func (m *Mover) fetchPiece(ctx context.Context, p Placed, rows [][]byte) error {
	if p.Rank != m.world.Rank() {
		return m.world.recvWhole(ctx, p.Rank, m.tag, rows)
	}
	own, err := m.lend(ctx, p.Rect)
	if err == nil {
		err = checkRows(own, p.Rect)
	}
	if err != nil {
		return err
	}
	for y, row := range rows {
		copy(row, own[y])
	}
	m.done(own)
	return nil
}

func (m *Mover) done(rows [][]byte) {
	if m.Done != nil {
		m.Done(rows)
	}
}

// covered returns an error if a part of need is missing, or is on several ranks.
func (m *Mover) covered(need Rect) error {
	var bytes int64
	for p := range m.all.pieces(need) {
		bytes += p.Rect.bytes()
	}
	if bytes != need.bytes() {
		return fmt.Errorf("ranks have %d of its %d bytes; each byte must be on exactly one rank", bytes, need.bytes())
	}
	return nil
}

// checkRows returns an error if rows do not have the shape of r.
func checkRows(rows [][]byte, r Rect) error {
	if int64(len(rows)) != r.Y1-r.Y0 {
		return fmt.Errorf("%d rows for %v", len(rows), r)
	}
	for y, row := range rows {
		if int64(len(row)) != r.X1-r.X0 {
			return fmt.Errorf("row %d has %d bytes for %v", r.Y0+int64(y), len(row), r)
		}
	}
	return nil
}

// index finds rectangles that touch given rows by binary search.
type index struct {
	rects []Placed // sorted by Y0, then X0
	reach []int64  // reach[i] is the largest Y1 of rects[:i+1]
}

func newIndex(have []Placed, keep func(Placed) bool) index {
	var x index
	for _, p := range have {
		if !p.Rect.Empty() && keep(p) {
			x.rects = append(x.rects, p)
		}
	}
	slices.SortFunc(x.rects, func(a, b Placed) int {
		return cmp.Or(cmp.Compare(a.Rect.Y0, b.Rect.Y0), cmp.Compare(a.Rect.X0, b.Rect.X0))
	})
	x.reach = make([]int64, len(x.rects))
	reach := int64(0)
	for i, p := range x.rects {
		reach = max(reach, p.Rect.Y1)
		x.reach[i] = reach
	}
	return x
}

// pieces yields the parts of need from top to bottom, with their ranks.
func (x index) pieces(need Rect) iter.Seq[Placed] {
	return func(yield func(Placed) bool) {
		first, _ := slices.BinarySearch(x.reach, need.Y0+1)
		for _, p := range x.rects[first:] {
			if p.Rect.Y0 >= need.Y1 {
				return
			}
			part := p.Rect.Intersect(need)
			if !part.Empty() && !yield(Placed{p.Rank, part}) {
				return
			}
		}
	}
}
