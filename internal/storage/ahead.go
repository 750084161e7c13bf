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
)

// Ahead is an Object for many small reads of another one, whose requests take long. It requests ranges before they
// are read: those of a Prefetch, and otherwise those that it guesses.
//
// A failed read is final, and fails all later ones. So Failure finds it even if a decoder has forgiven it.
type Ahead struct {
	Object
	life     context.Context
	size     int64
	capacity int64 // bytes that are kept at most
	remote   bool  // requests go to a store: many run at once, and each may be cancelled
	requests sync.WaitGroup
	waited   atomic.Int64 // nanoseconds; see Waited

	mu      sync.Mutex
	chunks  []*chunk // sorted, without overlap
	queue   []*chunk // not yet requested
	running int
	budget  int64 // bytes left for chunks that are kept
	kept    int   // their number
	clock   int64 // counts uses of chunks
	guesses
	err error
}

// chunk is a range of bytes that one request fetches; it is unrelated to the chunks of an image. It
// stays in memory while it is held or kept. A Prefetch or a running read holds it. A kept chunk is
// cached: it counts against Ahead.budget until it is evicted.
type chunk struct {
	byterange.Range
	holds  int   // by a prefetch and by running reads
	kept   bool  // until its room is needed
	used   int64 // when it was last read or made
	begun  bool  // a read has used it
	passed bool  // a read has used its end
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
	mostChunks    = 8192      // that are kept
	headRequest   = 512 << 10 // most bytes of a request to another rank
	storeRequest  = 8 << 20   // most bytes of a request to a store
	storeRequests = 32        // that run at once
)

// ReadAhead returns an Ahead for an object that answers one request at a time, until ctx ends. It keeps about
// budget bytes.
func ReadAhead(ctx context.Context, o Object, size, budget int64) *Ahead {
	return &Ahead{Object: o, life: ctx, size: size, capacity: budget, budget: budget}
}

// Remote returns an Ahead for an object in a store at an address. known has bytes of the same version.
func Remote(o Object, size int64, known ...Piece) *Ahead {
	a := &Ahead{Object: o, life: context.Background(), size: size, capacity: KeptBytes, budget: KeptBytes, remote: true}
	a.credit = size / creditShare / int64(max(1, len(known)*len(known))) // each page of a stack opens it again
	arrived := make(chan struct{})
	close(arrived)
	for _, p := range known {
		// A large piece would be recycled.
		if r := (byterange.Range{From: p.At, To: p.At + int64(len(p.Bytes))}); r.Len() > 0 && r.Len() < pooledBytes && a.free(r.From) >= r.To {
			a.insert(&chunk{Range: r, bytes: p.Bytes, done: arrived, cancel: func() {}, begun: true}, true)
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
	for _, c := range a.chunks {
		if c.kept && c.Len() < pooledBytes && c.arrived() && c.err == nil {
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

func (a *Ahead) await(ctx context.Context, c *chunk) error {
	if !isOpen(c.done) {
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
	var left int64
	for _, b := range bufs {
		left += int64(len(b))
	}
	for next, b := 0, []byte(nil); left > 0; {
		c, err := a.use(ctx, at, left)
		if err != nil {
			return done, err
		}
		if err := a.await(ctx, c); err != nil {
			return done, a.leave(c, nil, err)
		}
		for c.err == nil && left > 0 && at < c.To {
			for ; len(b) == 0; next++ {
				b = bufs[next]
			}
			n := copy(b, c.bytes[at-c.From:])
			b, at, left, done = b[n:], at+int64(n), left-int64(n), done+n
		}
		if err := a.leave(c, c.err, c.err); err != nil {
			return done, err
		}
	}
	return done, nil
}

// use holds the chunk with the first of n bytes that are read.
func (a *Ahead) use(ctx context.Context, at, n int64) (*chunk, error) {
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
		c = a.miss(at, n)
	}
	if c.cancel == nil { // a reader waits, so it goes first
		i := slices.Index(a.queue, c)
		copy(a.queue[1:], a.queue[:i])
		a.queue[0] = c
	}
	a.clock++
	first := !c.begun
	c.holds, c.used, c.begun, c.passed = c.holds+1, a.clock, true, c.passed || at+n+mostGap >= c.To
	if first && c.kept {
		a.continueAfter(c)
	}
	a.dispatch()
	return c, nil
}

// leave ends a read of a chunk, remembers its failure, and returns result.
func (a *Ahead) leave(c *chunk, failure, result error) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.err == nil {
		a.err = failure
	}
	a.release(c)
	return result
}

// after returns the index of the first chunk that ends after a byte. a.mu must be held, as for the methods below.
func (a *Ahead) after(at int64) int {
	return sort.Search(len(a.chunks), func(i int) bool { return a.chunks[i].To > at })
}

// find returns the chunk with a byte, or nil.
func (a *Ahead) find(at int64) *chunk {
	if i := a.after(at); i < len(a.chunks) && a.chunks[i].From <= at {
		return a.chunks[i]
	}
	return nil
}

// free returns the first byte from at on that lies in a chunk, or else the object's size.
func (a *Ahead) free(at int64) int64 {
	if i := a.after(at); i < len(a.chunks) {
		return max(at, a.chunks[i].From)
	}
	return a.size
}

// request queues a chunk for as many of n bytes as are missing and fit into a request. The first one must be missing.
func (a *Ahead) request(at, n int64, keep bool) *chunk {
	most := int64(headRequest)
	if a.remote {
		most = storeRequest
	}
	c := &chunk{Range: byterange.Range{From: at, To: min(at+min(n, most), a.free(at))}, done: make(chan struct{})}
	a.insert(c, keep)
	a.queue = append(a.queue, c)
	return c
}

func (a *Ahead) insert(c *chunk, keep bool) {
	c.kept = keep
	if keep {
		for a.budget, a.kept = a.budget-c.Len(), a.kept+1; (a.budget < 0 || a.kept > mostChunks) && a.evict(); {
		}
	}
	a.clock++
	c.used = a.clock
	a.chunks = slices.Insert(a.chunks, a.after(c.From), c)
}

// evict gives up the oldest chunk that a sequence has passed, or else the oldest of all. It reports whether there was one.
func (a *Ahead) evict() bool {
	spent := func(c *chunk) bool { return c.passed && c.sequence > c.Len() }
	var worst *chunk
	for _, c := range a.chunks {
		if c.kept && (worst == nil || spent(c) && !spent(worst) || spent(c) == spent(worst) && c.used < worst.used) {
			worst = c
		}
	}
	if worst != nil {
		a.budget, a.kept, worst.kept = a.budget+worst.Len(), a.kept-1, false
		worst.holds++
		a.release(worst)
	}
	return worst != nil
}

// release ends one hold of a chunk.
func (a *Ahead) release(c *chunk) {
	c.holds--
	if c.holds > 0 || c.kept {
		return
	}
	i := a.after(c.From)
	a.chunks = slices.Delete(a.chunks, i, i+1)
	switch {
	case c.cancel == nil:
		a.queue = slices.DeleteFunc(a.queue, func(o *chunk) bool { return o == c })
	case c.arrived():
		recycle(c.bytes)
	default:
		c.cancel()
	}
}

func (c *chunk) arrived() bool { return !isOpen(c.done) }

// dispatch starts as many requests of the queue as may run.
func (a *Ahead) dispatch() {
	for len(a.queue) > 0 && (a.running == 0 || a.remote && a.running < storeRequests) {
		c, ctx := a.queue[0], a.life
		a.queue, a.running, c.cancel = a.queue[1:], a.running+1, func() {}
		if a.remote {
			ctx, c.cancel = context.WithCancel(ctx)
		}
		a.requests.Go(func() {
			c.bytes = buffer(int(c.Len()))
			_, c.err = a.Object.ReadAt(ctx, c.From, c.bytes)
			close(c.done)
			a.mu.Lock()
			defer a.mu.Unlock()
			c.cancel()
			a.running--
			a.dispatch()
		})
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
	for _, c := range slices.Backward(slices.Clone(a.chunks)) {
		c.cancel()
		c.kept, c.holds = false, c.holds+1
		a.release(c)
	}
	a.mu.Unlock()
	a.requests.Wait()
	return a.Object.Close()
}
