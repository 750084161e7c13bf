package grid

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/internal/spill"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Config is what a Grid needs beside its op.
type Config struct {
	Life    context.Context // of the calls
	Call    Call
	Note    func(notice string) // gets those about each block
	Memory  int64               // for blocks and results
	Scratch scratch.Maker
}

// Ledger has checkpoints of results.
type Ledger interface {
	// Record records a result. If it is not costly, the ledger may leave it out.
	Record(batch int, result []byte, costly bool)
	// Forget frees the records of results that are no longer needed.
	Forget(batches kernels.Rows)
}

// Grid computes the blocks of one op for one image, and keeps their results. It has one Run at a time, and is safe
// for concurrent use. Sets of batches are sets of their numbers.
type Grid struct {
	// These may be set before the first Run. OwnNodata has the file's nodata value for each band,
	// which user code gets in missing samples. It may be nil.
	OwnNodata []dtype.Nodata
	Ledger    Ledger

	op      *kernels.Grid
	life    context.Context
	call    Call
	note    func(notice string)
	batches *batches
	store   *store
	packers sync.Pool // of *stitch.Packer

	recording sync.Mutex // guards closed, so that a late call does not use a closed Ledger
	closed    bool

	mu      sync.Mutex    // also guards the Run
	changed chan struct{} // closed by signal; nil if nobody waits
	results map[int]*result
	calling bool // a call of the user's code is running
	cheap   int  // for how many more costly calls all calls still count as cheap
	costly  bool // calls take much longer than storing their blocks would
	run     *Run // nil between runs
}

// result is that of a batch whose call has begun.
type result struct {
	spill.Region
	done bool
	err  error
}

// Beside a call that takes so long for each byte, the scratch file or a checkpoint costs about a tenth.
const (
	costlyPace = 10 * time.Nanosecond
	recordPace = 30 * time.Nanosecond
)

// After a cheap call, so many costly ones may be due to a busy host. Believing them would move blocks to the scratch
// file, and make the host busier.
const chanceCalls = 3

// New returns a Grid without results. It must be closed.
func New(op *kernels.Grid, c Config) *Grid {
	s := &store{most: c.Memory, unit: op.BatchBytes()}
	s.Create, s.Shared = scratch.ForAllocator(c.Scratch), true
	s.adapt(true)
	return &Grid{
		op: op, life: c.Life, call: c.Call, note: c.Note, batches: newBatches(op), store: s, results: make(map[int]*result),
		costly: op.Code.Batch > 0, // otherwise the first call soon shows it
	}
}

// Close frees the results and the scratch file, after the last Run. A call may still be running. g may be nil.
func (g *Grid) Close() {
	if g != nil {
		g.recording.Lock()
		defer g.recording.Unlock()
		g.Keep(nil, false)
		g.store.Close()
		g.closed = true
	}
}

// signal wakes those that wait. g.mu must be held.
func (g *Grid) signal() {
	if g.changed != nil {
		close(g.changed)
		g.changed = nil
	}
}

// wait waits until a condition holds. g.mu must be held, and is held for each test of the condition.
func (g *Grid) wait(ctx context.Context, holds func() bool) error {
	for ctx.Err() == nil && !holds() {
		if g.changed == nil {
			g.changed = make(chan struct{})
		}
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		g.mu.Lock()
	}
	return context.Cause(ctx)
}

// BatchesOf returns the batches of the strips that have any of the rows.
func (g *Grid) BatchesOf(rows []kernels.Rows) rowset.Set {
	var all []kernels.Rows
	for _, run := range rows {
		all = append(all, kernels.Rows{Lo: g.batches.of(g.op.StripAt(run.Lo)).Lo, Hi: g.batches.of(g.op.StripAt(run.Hi - 1)).Hi})
	}
	return rowset.Union(all)
}

// Called returns the strips of which a call has begun, among those with any of the rows. g may be nil.
func (g *Grid) Called(rows rowset.Set) (called rowset.Set) {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	begun := slices.Sorted(maps.Keys(g.results))
	for strip := range g.op.Strips() {
		batches := g.batches.of(strip)
		i, _ := slices.BinarySearch(begun, batches.Lo)
		if i < len(begun) && begun[i] < batches.Hi && len(rows.Within(g.op.Strip(strip))) > 0 {
			called = called.With(g.op.Strip(strip))
		}
	}
	return called
}

// Keep drops all results but the wanted ones, and returns the batches that it kept. They include
// calls that have not ended if begun is set.
func (g *Grid) Keep(wanted rowset.Set, begun bool) rowset.Set {
	g.mu.Lock()
	defer g.mu.Unlock()
	var kept []kernels.Rows
	for batch, r := range g.results {
		one := rowset.One(batch)
		if wanted.Has(one) && (begun || r.done) {
			kept = append(kept, one)
		} else {
			g.drop(batch)
		}
	}
	return rowset.Union(kept)
}

// drop drops a result. g.mu must be held.
func (g *Grid) drop(batch int) {
	if r := g.results[batch]; r != nil {
		g.store.drop(r.Region)
		delete(g.results, batch)
	}
}

// Forget drops results that have served their purpose, and their checkpoints. If the code returns
// labels or rows of a table, no later step has checkpoints. So with a Ledger these results are
// kept, and only move to the scratch file.
func (g *Grid) Forget(batches kernels.Rows) error {
	stay := g.op.GivesBlocks() && g.Ledger != nil
	if !stay && g.Ledger != nil {
		g.Ledger.Forget(batches)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for batch := batches.Lo; batch < batches.Hi; batch++ {
		if !stay {
			g.drop(batch)
		} else if err := g.spill(batch); err != nil {
			return err
		}
	}
	return nil
}

// spill moves a result to the scratch file, if there is one. g.mu must be held. It is released while the file is
// written, since reports of progress must not wait for a disk. Meanwhile the result is like that of a running call.
func (g *Grid) spill(batch int) error {
	r := g.results[batch]
	if r == nil || r.Memory == nil {
		return nil
	}
	b := r.Region
	*r = result{}
	g.mu.Unlock()
	b, err := g.store.spill(b)
	g.mu.Lock()
	g.settle(batch, r, result{Region: b, done: true})
	return err
}

// settle completes the result r of a batch, which may have been dropped since it began. g.mu must be held.
func (g *Grid) settle(batch int, r *result, complete result) {
	*r = complete
	if g.results[batch] != r {
		g.store.drop(r.Region)
	}
	g.signal()
}

// Rest frees the memory after the last Run. A later plan may still ask for the results that are left. g may be nil.
func (g *Grid) Rest() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.store.Shrink()
	for _, batch := range slices.Sorted(maps.Keys(g.results)) {
		if err := g.spill(batch); err != nil {
			return err
		}
	}
	return nil
}

// Idle waits for the end of a call that an earlier Run has begun.
func (g *Grid) Idle(ctx context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.wait(ctx, func() bool { return !g.calling })
}

// Compute computes a batch whose samples another rank has lent. If ctx ends, the call goes on.
func (g *Grid) Compute(ctx context.Context, batch int, samples []byte) error {
	return g.begin(ctx, task{batch, spill.InMemory(g.store.adopt(samples))})
}

// task is a batch and its samples.
type task struct {
	batch int
	spill.Region
}

// begin starts the call of a task, and waits for its end or for that of ctx.
func (g *Grid) begin(ctx context.Context, t task) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := new(result)
	g.drop(t.batch)
	g.results[t.batch], g.calling = r, true
	go func() {
		b, err := g.resultOf(t)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.calling = false
		g.settle(t.batch, r, result{b, true, err})
	}()
	if err := g.wait(ctx, func() bool { return r.done }); err != nil {
		return err
	}
	return r.err
}

// resultOf calls the code, and records and stores the result.
func (g *Grid) resultOf(t task) (spill.Region, error) {
	var result []byte
	began := time.Now()
	err := g.store.use(t.Region, func(samples []byte) (err error) {
		result, err = g.compute(g.batches.blocks(t.batch), samples)
		return err
	})
	g.store.drop(t.Region)
	if err != nil {
		return spill.Region{}, err
	}
	pace := time.Since(began) / time.Duration(max(int(t.Size), len(result)))
	g.judge(pace)
	g.recording.Lock()
	if g.Ledger != nil && !g.closed {
		g.Ledger.Record(t.batch, result, pace > recordPace || g.op.GivesBlocks())
	}
	g.recording.Unlock()
	return g.store.keep(result)
}

// judge decides from a call's time for each byte whether calls count as costly. While they do, the
// store keeps fewer blocks in memory, since the scratch file adds little to their time.
func (g *Grid) judge(pace time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.costly = pace > costlyPace && g.cheap == 0
	g.cheap = max(0, g.cheap-1)
	if pace <= costlyPace {
		g.cheap = chanceCalls
	}
	g.store.adapt(g.costly)
}

// Give calls use with the result of a batch, as soon as its call has ended. Keep or Compute must have named the batch.
func (g *Grid) Give(ctx context.Context, batch int, use func(result []byte) error) error {
	g.mu.Lock()
	r := g.results[batch]
	err := g.wait(ctx, func() bool { return r.done })
	given := *r
	g.mu.Unlock()
	if err == nil {
		err = given.err
	}
	if err != nil {
		return err
	}
	return g.store.use(given.Region, use)
}

// Put adds a result from another rank or from the ledger, and takes over its memory.
func (g *Grid) Put(batch int, b []byte) error {
	stored, err := g.store.keep(g.store.adopt(b))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drop(batch)
	g.results[batch] = &result{Region: stored, done: true}
	g.signal()
	return err
}
