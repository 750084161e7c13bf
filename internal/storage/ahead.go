package storage

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/byterange"
	"halorun/internal/rowbuf"
)

// Ahead is an Object that reads ahead and caches, for many small reads of an object whose requests
// are slow. It requests the ranges of a Prefetch, and otherwise guesses them (guess.go).
//
// After a read has failed, all later reads fail. So Failure reports the error even if a decoder has
// ignored it.
type Ahead struct {
	Object
	life     context.Context
	size     int64
	capacity int64 // bytes that are cached at most
	remote   bool  // requests go to a store: many run at once, and each may be cancelled
	requests sync.WaitGroup
	waited   atomic.Int64 // nanoseconds; see Waited

	mu      sync.Mutex
	extents []*extent // sorted, without overlap
	queue   []*extent // not yet requested
	running int
	budget  int64 // bytes left for extents that are cached
	cached  int   // number of cached extents
	clock   int64 // counts uses of extents
	guesses
	err error
}

// extent is a range of bytes that one request fetches. It stays in memory while a Prefetch or a
// running read holds it, or while it is cached. A cached extent counts against Ahead.budget.
type extent struct {
	byterange.Range
	holds     int   // by a prefetch and by running reads
	cached    bool  // until it is evicted
	lastUse   int64 // when it was last read or made
	begun     bool  // a read has used it
	readToEnd bool  // a read has used its end
	// sequence is the number of bytes that were read in sequence up to its end.
	sequence int64

	cancel func() // nil until it is requested
	done   chan struct{}
	bytes  []byte
	err    error
}

// KeptBytes is the most memory of a Remote object, apart from a prefetch.
const KeptBytes = 16 << 20

const (
	maxCachedExtents     = 8192
	maxHeadRequestBytes  = 512 << 10 // most bytes of a request to another rank
	maxStoreRequestBytes = 8 << 20   // most bytes of a request to a store
	maxStoreRequests     = 32        // that run at once
)

// ReadAhead returns an Ahead for an object that answers one request at a time, until ctx ends. It keeps about
// budget bytes.
func ReadAhead(ctx context.Context, o Object, size, budget int64) *Ahead {
	return &Ahead{Object: o, life: ctx, size: size, capacity: budget, budget: budget, credit: min(size/creditShare, budget)}
}

// Remote returns an Ahead for an object in a store at an address. known has bytes of the same version.
func Remote(o Object, size int64, known ...Piece) *Ahead {
	a := &Ahead{Object: o, life: context.Background(), size: size, capacity: KeptBytes, budget: KeptBytes, remote: true}
	a.credit = size / creditShare / int64(max(1, len(known)*len(known))) // each page of a stack opens it again
	arrived := make(chan struct{})
	close(arrived)
	for _, p := range known {
		// Large pieces are skipped: release would put their shared bytes into the buffer pool.
		if r := (byterange.Range{From: p.At, To: p.At + int64(len(p.Bytes))}); r.Len() > 0 && r.Len() < pooledBytes && a.gapEnd(r.From) >= r.To {
			a.insert(&extent{Range: r, bytes: p.Bytes, done: arrived, cancel: func() {}, begun: true}, true)
		}
	}
	return a
}

// Piece is bytes of an object. They must not be changed.
type Piece struct {
	At    int64
	Bytes []byte
}

// Headers returns the small pieces that a keeps, for the next Remote of the same version.
func (a *Ahead) Headers() (pieces []Piece) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.extents {
		if c.cached && c.Len() < pooledBytes && c.arrived() && c.err == nil {
			pieces = append(pieces, Piece{c.From, c.bytes})
		}
	}
	return pieces
}

// aheadOf returns the Ahead in an object, or nil.
func aheadOf(o Object) *Ahead {
	if inner, ok := unwrap[interface{ ahead() *Ahead }](o); ok {
		return inner.ahead()
	}
	return nil
}

func (a *Ahead) ahead() *Ahead { return a }

// TakesPrefetch reports whether a Prefetch has any effect on an object.
func TakesPrefetch(o Object) bool { return aheadOf(o) != nil }

// IsRemote reports whether each request of an object takes long and is paid for, so that no byte should be
// read twice.
func IsRemote(o Object) bool {
	a := aheadOf(o)
	return a != nil && a.remote
}

// Failure returns the error of the first read that has failed, or nil.
func (a *Ahead) Failure() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.err
}

// Waited returns how long reads have waited for a store since the last call. It is 0 unless the object IsRemote.
func Waited(o Object) time.Duration {
	if !IsRemote(o) {
		return 0
	}
	return time.Duration(aheadOf(o).waited.Swap(0))
}

func (a *Ahead) await(ctx context.Context, c *extent) error {
	if !isPending(c.done) {
		return nil
	}
	defer func(began time.Time) { a.waited.Add(int64(time.Since(began))) }(time.Now())
	select {
	case <-c.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// ReadAt implements Object.
func (a *Ahead) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	if at < 0 {
		return a.Object.ReadAt(ctx, at, bufs...) // for its error
	}
	left := int64(rowbuf.Length(bufs))
	for next, b := 0, []byte(nil); left > 0; {
		c, err := a.beginRead(ctx, at, left)
		if err != nil {
			return done, err
		}
		if err := a.await(ctx, c); err != nil {
			return done, a.endRead(c, nil, err)
		}
		for c.err == nil && left > 0 && at < c.To {
			for ; len(b) == 0; next++ {
				b = bufs[next]
			}
			n := copy(b, c.bytes[at-c.From:])
			b, at, left, done = b[n:], at+int64(n), left-int64(n), done+n
		}
		if err := a.endRead(c, c.err, c.err); err != nil {
			return done, err
		}
	}
	return done, nil
}

// beginRead holds the extent with the first of n bytes that are read.
func (a *Ahead) beginRead(ctx context.Context, at, n int64) (*extent, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case a.err != nil:
		return nil, a.err
	case at >= a.size:
		return nil, io.EOF
	}
	c := a.find(at)
	if c == nil {
		c = a.requestOnMiss(at, n)
	}
	if c.cancel == nil { // a reader waits, so it goes first
		i := slices.Index(a.queue, c)
		copy(a.queue[1:], a.queue[:i])
		a.queue[0] = c
	}
	a.clock++
	first := !c.begun
	c.holds, c.lastUse, c.begun, c.readToEnd = c.holds+1, a.clock, true, c.readToEnd || at+n+mostGap >= c.To
	if first && c.cached {
		a.continueAfter(c)
	}
	a.dispatch()
	return c, nil
}

// endRead ends a read of an extent, remembers its failure, and returns result.
func (a *Ahead) endRead(c *extent, failure, result error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = failure
	}
	a.release(c)
	return result
}

// indexAfter returns the index of the first extent that ends after a byte. a.mu must be held, as for the methods below.
func (a *Ahead) indexAfter(at int64) int {
	return sort.Search(len(a.extents), func(i int) bool { return a.extents[i].To > at })
}

// find returns the extent with a byte, or nil.
func (a *Ahead) find(at int64) *extent {
	if i := a.indexAfter(at); i < len(a.extents) && a.extents[i].From <= at {
		return a.extents[i]
	}
	return nil
}

// gapEnd returns the first byte from at on that lies in an extent, or else the object's size.
func (a *Ahead) gapEnd(at int64) int64 {
	if i := a.indexAfter(at); i < len(a.extents) {
		return max(at, a.extents[i].From)
	}
	return a.size
}

// request queues an extent for as many of n bytes as are missing and fit into a request. The first one must be missing.
func (a *Ahead) request(at, n int64, cache bool) *extent {
	most := int64(maxHeadRequestBytes)
	if a.remote {
		most = maxStoreRequestBytes
	}
	c := &extent{From: at, To: min(at+min(n, most), a.gapEnd(at)), done: make(chan struct{})}
	a.insert(c, cache)
	a.queue = append(a.queue, c)
	return c
}

func (a *Ahead) insert(c *extent, cache bool) {
	c.cached = cache
	if cache {
		for a.budget, a.cached = a.budget-c.Len(), a.cached+1; (a.budget < 0 || a.cached > maxCachedExtents) && a.evict(); {
		}
	}
	a.clock++
	c.lastUse = a.clock
	a.extents = slices.Insert(a.extents, a.indexAfter(c.From), c)
}

// evict gives up the oldest extent that a sequence has passed, or else the oldest of all. It reports whether there was one.
func (a *Ahead) evict() bool {
	spent := func(c *extent) bool { return c.readToEnd && c.sequence > c.Len() }
	var victim *extent
	for _, c := range a.extents {
		if c.cached && (victim == nil || spent(c) && !spent(victim) || spent(c) == spent(victim) && c.lastUse < victim.lastUse) {
			victim = c
		}
	}
	if victim != nil {
		a.budget, a.cached, victim.cached = a.budget+victim.Len(), a.cached-1, false
		victim.holds++
		a.release(victim)
	}
	return victim != nil
}

// release ends one hold of an extent.
func (a *Ahead) release(c *extent) {
	c.holds--
	if c.holds > 0 || c.cached {
		return
	}
	i := a.indexAfter(c.From)
	a.extents = slices.Delete(a.extents, i, i+1)
	switch {
	case c.cancel == nil:
		a.queue = slices.DeleteFunc(a.queue, func(o *extent) bool { return o == c })
	case c.arrived():
		putBuffer(c.bytes)
	default:
		c.cancel()
	}
}

func (c *extent) arrived() bool { return !isPending(c.done) }

// dispatch starts as many requests of the queue as may run.
func (a *Ahead) dispatch() {
	for len(a.queue) > 0 && (a.running == 0 || a.remote && a.running < maxStoreRequests) {
		all, ctx, cancel := a.dequeue(), a.life, func() {}
		if a.remote {
			ctx, cancel = context.WithCancel(ctx)
		}
		for _, c := range all {
			c.cancel = cancel
		}
		a.running++
		a.requests.Go(func() {
			a.fetch(ctx, all)
			cancel()
			a.mu.Lock()
			defer a.mu.Unlock()
			a.running--
			a.dispatch()
		})
	}
}

// dequeue returns the extents for the next request. If requests run one at a time, neighbours share one, and so a round trip.
func (a *Ahead) dequeue() []*extent {
	n := 1
	for !a.remote && n < len(a.queue) && a.queue[n].From == a.queue[n-1].To && a.queue[n].To-a.queue[0].From <= maxHeadRequestBytes {
		n++
	}
	all := a.queue[:n:n]
	a.queue = a.queue[n:]
	return all
}

func (a *Ahead) fetch(ctx context.Context, all []*extent) {
	var bufs [][]byte
	for _, c := range all {
		c.bytes = getBuffer(int(c.Len()))
		bufs = append(bufs, c.bytes)
	}
	_, err := a.Object.ReadAt(ctx, all[0].From, bufs...)
	for _, c := range all {
		c.err = err
		close(c.done)
	}
}

// Close implements Object. It ends all requests.
func (a *Ahead) Close() error {
	a.mu.Lock()
	if a.err == nil {
		a.err = fs.ErrClosed
	}
	for _, c := range a.queue {
		c.cancel, c.err = func() {}, fs.ErrClosed
		close(c.done)
	}
	a.queue = nil
	for _, c := range slices.Backward(slices.Clone(a.extents)) {
		c.cancel()
		c.cached, c.holds = false, c.holds+1
		a.release(c)
	}
	a.mu.Unlock()
	a.requests.Wait()
	return a.Object.Close()
}
