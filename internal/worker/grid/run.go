package grid

import (
	"context"
	"slices"

	"halorun/internal/rowset"
	"halorun/internal/spill"
	"halorun/kernels"
)

// Run computes some strips from top to bottom. It needs three goroutines: one calls Load, one calls Work, and one takes
// the results (join.go). Any others may call Lend.
type Run struct {
	*Grid
	known rowset.Set // batches whose results will come without a call

	// Grid.mu guards these.
	unread   []*strip
	open     []*strip // that are loaded, until their results are taken
	waiting  []task
	hungry   int // goroutines that wait for a task
	released int // earlier batches are no longer needed

	spare []byte // of the goroutine that takes results
}

// strip is one in a Run.
type strip struct {
	kernels.Rows
	number  int
	batches kernels.Rows
	slots   []slot // nil before it is loaded
	next    int    // the first batch that may lack its result
	wanted  int    // rows that the Run takes
	last    int    // the row after them
	taken   int    // how many of the wanted rows have been taken
}

// Start returns the Run for sorted rows of the result. It must be ended.
func (g *Grid) Start(rows []kernels.Rows, known rowset.Set) *Run {
	r := &Run{Grid: g, known: known}
	for _, run := range rows {
		for number := g.op.StripAt(run.Lo); number <= g.op.StripAt(run.Hi-1); number++ {
			if n := len(r.unread); n == 0 || r.unread[n-1].number != number {
				batches := g.batches.of(number)
				r.unread = append(r.unread, &strip{Rows: g.op.Strip(number), number: number, batches: batches, next: batches.Lo})
			}
			s := r.unread[len(r.unread)-1]
			s.wanted, s.last = s.wanted+s.Intersect(run).Len(), s.Intersect(run).Hi
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.run = r
	return r
}

// End frees the samples that are left, after all goroutines of the Run have returned.
func (r *Run) End() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.discard(r.waiting)
	r.run = nil
}

func (r *Run) discard(tasks []task) {
	for _, t := range tasks {
		r.store.drop(t.Region)
	}
}

// Reads reports whether a Run needs the input of some rows within a strip.
func (g *Grid) Reads(rows kernels.Rows, known rowset.Set) bool {
	batches := g.batches.of(g.op.StripAt(rows.Lo))
	return batches.Len() > 0 && !known.Has(batches)
}

// Load cuts the strips into blocks. Of an image it reads all that kernels.Grid.InRows names for a strip, once. If
// mayJump is set, it leaves out the strips for which Reads is false.
func (r *Run) Load(ctx context.Context, in Source, mayJump bool) error {
	source, err := newCutter(r.op, r.store, in)
	if err != nil {
		return err
	}
	defer source.close()
	for {
		r.mu.Lock()
		err := r.wait(ctx, r.mayLoad)
		unread := r.unread
		r.mu.Unlock()
		if err != nil || len(unread) == 0 {
			return err
		}
		s := unread[0]
		s.slots = r.batches.slots(s.number)
		var tasks []task
		if !mayJump || r.Reads(s.Rows, r.known) {
			tasks, err = r.load(ctx, source, s)
		}
		if err != nil {
			r.discard(tasks)
			return err
		}
		r.mu.Lock()
		r.unread, r.open, r.waiting = unread[1:], append(r.open, s), append(r.waiting, tasks...)
		r.signal()
		r.mu.Unlock()
	}
}

// mayLoad reports whether Load should go on. Load reads one strip ahead, so that calls go on while
// files are read and written, unless that takes a scratch file for cheap calls. It reads further
// ahead while more goroutines wait for tasks than are queued, and the first strip lacks results.
func (r *Run) mayLoad() bool {
	if len(r.unread) == 0 || len(r.open) == 0 {
		return true
	}
	fits := r.store.Fits(int64(r.unread[0].batches.Len()+1) * int64(r.store.unit))
	switch {
	case !fits && r.store.lacksFile.Load():
		return false
	case len(r.open) == 1 && (r.costly || fits):
		return true
	}
	return r.hungry > len(r.waiting) && !r.complete(r.open[0])
}

// load returns the tasks of a strip, also after an error.
func (r *Run) load(ctx context.Context, source *cutter, s *strip) (tasks []task, err error) {
	all := r.batches.in(s.number)
	regions := make([]spill.Region, len(all))
	for i, blocks := range all {
		batch := s.batches.Lo + i
		if r.known.Has(rowset.One(batch)) {
			continue
		}
		if regions[i], err = r.store.alloc(len(blocks) * r.op.Pixels(blocks[0]) * r.op.In.Channels); err != nil {
			return tasks, err
		}
		tasks = append(tasks, task{batch, regions[i]})
	}
	block, to := r.op.BlocksIn(s.Rows).Lo, make([]target, r.op.Across())
	for row := range slices.Chunk(s.slots, len(to)) {
		clear(to)
		for i, at := range row {
			if at.batch >= 0 {
				to[i] = target{regions[at.batch], at.index * r.op.Pixels(block+i) * r.op.In.Channels}
			}
		}
		if err := source.cut(ctx, block/len(to), to); err != nil {
			return tasks, err
		}
		block += len(to)
	}
	return tasks, nil
}

// complete reports whether all calls of a strip have ended, or one has failed. r.mu must be held.
func (r *Run) complete(s *strip) bool {
	for ; s.next < s.batches.Hi; s.next++ {
		if result := r.results[s.next]; result == nil || !result.done || result.err != nil {
			return result != nil && result.done
		}
	}
	return true
}

// take returns the next task, as soon as may allows it. ok is false if all have been taken.
func (r *Run) take(ctx context.Context, may func() bool) (t task, ok bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hungry++
	r.signal() // for mayLoad
	err = r.wait(ctx, func() bool { return len(r.waiting) > 0 && may() || len(r.waiting)+len(r.unread) == 0 })
	r.hungry--
	if err != nil || len(r.waiting) == 0 {
		return t, false, err
	}
	t, r.waiting = r.waiting[0], r.waiting[1:]
	return t, true, nil
}

// Work computes batches until all have been taken.
func (r *Run) Work(ctx context.Context) error {
	if err := r.Idle(ctx); err != nil {
		return err
	}
	for {
		t, ok, err := r.take(ctx, func() bool { return true })
		if !ok {
			return err
		}
		if err := r.begin(ctx, t); err != nil {
			return err
		}
	}
}

// Lend calls send with the next batch and its samples, whose result the caller must Put. It waits
// while may is false, and asks again after each call. ok is false if all batches have been taken.
func (r *Run) Lend(ctx context.Context, may func() bool, send func(batch int, samples []byte) error) (batch int, ok bool, err error) {
	t, ok, err := r.take(ctx, may)
	if !ok {
		return 0, false, err
	}
	defer r.store.drop(t.Region)
	return t.batch, true, r.store.use(t.Region, func(samples []byte) error { return send(t.batch, samples) })
}

// Released returns the first batch whose result may still be needed.
func (r *Run) Released() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.released
}
