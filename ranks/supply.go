package ranks

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/kernels"
)

// supply describes how lanes get the rows of a stage's input.
type supply struct {
	have []comm.Placed  // location of all rows
	lend kernels.Reader // reads rows for other ranks
	// turned, unless nil, returns a lane's reader for rows that are rearranged already.
	turned func() kernels.Reader
	// area reads part of the rows, for any rank. It is nil unless the stage rearranges its input.
	area  kernels.AreaReader
	owned []rowSet                      // by rank: the rows that it gets with read
	read  func(lane int) kernels.Reader // nil if this rank owns no rows
	// asks says by rank that it fetches rows only when it needs them. Lending a row may decode a whole row
	// of blocks, which would then fill the lender's memory. It is nil if lending is cheap.
	asks  []bool
	begin func(context.Context, *errgroup.Group) // called first, unless nil
	kind  activity                               // category of the waiting time
	step  string                                 // name of that category for a Probe
}

// chunkBytes is the size of the messages that carry rows to a lane. Very short rows may make
// smaller messages.
const (
	chunkBytes    = 1 << 20
	mostChunkRows = 4096
)

// openReaders starts sending and receiving the rows of a stage's input. It returns a reader for
// each of this rank's lanes.
func (r *Rank) openReaders(ctx context.Context, g *errgroup.Group, st kernels.Stage, plan StagePlan, s supply) []laneReader {
	if s.begin != nil {
		s.begin(ctx, g)
	}
	if st.Rearrange != nil {
		return r.openRearranged(ctx, g, st, plan, s)
	}
	rowBytes := st.In.RowBytes()
	chunkRows := min(max(1, chunkBytes/rowBytes), mostChunkRows, st.In.Height)
	var lent rowBuffers
	lend := func(_ context.Context, q comm.Rect) ([][]byte, error) {
		dst := lent.get(int(q.Y1-q.Y0), rowBytes)
		return dst, s.lend(int(q.Y0), dst)
	}
	self, own := r.world.Rank(), s.owned
	readers := make([]laneReader, r.plan.Lanes)
	for lane := range readers {
		flow := comm.Flow{Have: s.have}
		var mine []kernels.Rows
		for to := range r.world.Size() {
			for _, c := range chunks(st, plan.Runs[to*r.plan.Lanes+lane], own[to], chunkRows) {
				flow.Need = append(flow.Need, comm.Placed{Rank: to, Rect: rect(c, rowBytes)})
				if to == self {
					mine = append(mine, c)
				}
			}
		}
		mover := r.world.NewMover(r.tag(), flow, lend)
		mover.Done, mover.Ask = lent.put, s.asks != nil
		g.Go(func() error { return mover.Serve(ctx) })
		readers[lane] = laneReader{supply: s, own: own[self], sent: fetchChunks(ctx, g, mine, rowBytes, !mover.Ask || !s.asks[self], func(i int, rows [][]byte) error {
			return mover.Fetch(ctx, i, rows)
		})}
		if s.read != nil {
			readers[lane].mine = s.read(lane)
		}
	}
	return readers
}

// laneReader supplies a lane with rows: from its own rank or from messages.
type laneReader struct {
	supply
	own        rowSet
	mine, sent kernels.Reader
	waited     time.Duration // time spent waiting for rows
}

// rows fills dst with the rows from y on.
func (l *laneReader) rows(y int, dst [][]byte) error {
	for len(dst) > 0 {
		began, n, mine := time.Now(), len(dst), false
		if part := l.own.within(kernels.Rows{Lo: y, Hi: y + n}); len(part) > 0 {
			if n, mine = part[0].Lo-y, part[0].Lo == y; mine {
				n = part[0].Len()
			}
		}
		var err error
		if mine {
			err = l.mine(y, dst[:n])
		} else {
			err = l.sent(y, dst[:n])
		}
		if err != nil {
			return err
		}
		// Otherwise the rows are in memory, and reading them is part of computing.
		if !mine || l.kind == read {
			l.waited += time.Since(began)
		}
		y, dst = y+n, dst[n:]
	}
	return nil
}

// chunks returns the input rows of the runs, without the rank's own rows, in pieces of at most n
// rows. Rows that two successive runs share occur once, because the lane's pipeline still has them.
func chunks(s kernels.Stage, runs []kernels.Rows, own rowSet, n int) []kernels.Rows {
	var cs []kernels.Rows
	seen := 0
	for _, run := range runs {
		need := s.InRows(run)
		first := max(need.Lo, seen)
		seen = max(need.Hi, seen)
		cs = append(cs, cut(rowSet{{Lo: first, Hi: max(first, need.Hi)}}.without(own), n)...)
	}
	return cs
}

// fetchChunks gets the chunks for the lane that reads them, one ahead of it or on demand. fetch fills the
// rows of chunk i.
func fetchChunks(ctx context.Context, g *errgroup.Group, cs []kernels.Rows, rowBytes int, ahead bool, fetch func(i int, rows [][]byte) error) kernels.Reader {
	type chunk struct {
		at   kernels.Rows
		rows [][]byte
	}
	ready, free := make(chan chunk), make(chan [][]byte, 2)
	highest := 0
	for _, c := range cs {
		highest = max(highest, c.Len())
	}
	current := chunk{rows: newRows(highest, rowBytes)}
	if ahead {
		free <- newRows(highest, rowBytes)
	}
	var failed error // written before ready is closed
	g.Go(func() error {
		defer close(ready)
		for i, c := range cs {
			var rows [][]byte
			select {
			case rows = <-free:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			if failed = fetch(i, rows[:c.Len()]); failed != nil {
				return failed
			}
			select {
			case ready <- chunk{c, rows}:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		return nil
	})
	return func(y int, dst [][]byte) error {
		for len(dst) > 0 {
			if y >= current.at.Hi || y < current.at.Lo {
				if current.rows != nil {
					free <- current.rows
				}
				var ok bool
				if current, ok = <-ready; !ok {
					// Fetching has ended early. Return its error first, because ctx may not have
					// ended yet. If there is no error, the plan lacks rows, which must not look
					// like success.
					return cmp.Or(failed, context.Cause(ctx), fmt.Errorf("row %d was not sent", y))
				}
				continue
			}
			n := min(len(dst), current.at.Hi-y)
			for i, row := range dst[:n] {
				copy(row, current.rows[y+i-current.at.Lo])
			}
			y, dst = y+n, dst[n:]
		}
		return nil
	}
}

// rowBuffers reuses memory for rows, since allocating memory takes longer than filling it.
type rowBuffers struct {
	mu   sync.Mutex
	free [][]byte
}

// get returns n rows, which are adjacent in memory.
func (b *rowBuffers) get(n, rowBytes int) [][]byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if last := len(b.free) - 1; last >= 0 {
		all := b.free[last]
		b.free = b.free[:last]
		if len(all) >= n*rowBytes {
			return rowsIn(all, n, rowBytes)
		}
	}
	return newRows(n, rowBytes)
}

// put takes back what get has returned.
func (b *rowBuffers) put(rows [][]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free = append(b.free, rows[0][:cap(rows[0])])
}

// newRows returns n rows that are adjacent in memory, so that they can be copied at once.
func newRows(n, rowBytes int) [][]byte { return rowsIn(make([]byte, n*rowBytes), n, rowBytes) }

// rowsIn divides memory into n rows.
func rowsIn(all []byte, n, rowBytes int) [][]byte {
	rows := make([][]byte, n)
	for i := range rows {
		rows[i] = all[i*rowBytes : (i+1)*rowBytes]
	}
	return rows
}

// joinRows returns the memory of rows from rowsIn.
func joinRows(rows [][]byte) []byte { return rows[0][:len(rows)*len(rows[0])] }
