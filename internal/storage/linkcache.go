package storage

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"halorun/internal/lru"
)

// Expected is an object that a Linker should open in the background, if it is at an address.
type Expected struct {
	Name string
	// Most is more bytes than the object should have. If it is set, one request fetches all of them.
	Most int64
	Raw  int64 // its bytes without compression, if Most is set
}

// Loader is an Opener that can fetch a whole object with one request.
type Loader interface {
	// Load is Open for an object that is read whole, unless it has more than most bytes.
	Load(ctx context.Context, name string, most int64) (Object, error)
}

// Load uses a Loader if s is one, and most is set.
func Load(ctx context.Context, s Opener, name string, most int64) (Object, error) {
	if l, ok := s.(Loader); ok && most > 0 {
		return l.Load(ctx, name, most)
	}
	return s.Open(ctx, name)
}

const (
	entryOverhead = 8 << 10 // counted for each object, which limits their number
	mostOpening   = 64      // requests at a time
	mostExpected  = 8192    // objects of one Prefetch
	// Until its size is known, an object counts for at least this share of its raw bytes. So the first large chunks
	// after many empty ones take at most so many times the planned memory.
	leastShare = 8
)

// linkCache opens the files of one image. An object at an address is shared while a reader or a
// Prefetch holds it. Unless it was loaded whole, it then stays cached, up to KeptBytes in all,
// since readers return to metadata, shards and sources. That an object is missing is cached, too.
type linkCache struct {
	store Opener
	name  string // of the root
	root  Object

	mu         sync.Mutex
	entries    map[string]*linkEntry
	idle       lru.List[string, *linkEntry] // the entries without holders
	recentSize int64                        // bytes of the largest of the latest objects that were loaded
	openSlots  chan struct{}
	closed     bool
}

type linkEntry struct {
	Expected
	holders int
	dropped bool // from entries
	cancel  context.CancelFunc

	skipQueue func()        // lets it pass the other requests
	ready     chan struct{} // closed when the fields below are set
	object    Object
	err       error
}

// hold returns the entry of an object, which is opened in the background. The request outlives ctx, since other
// readers may wait for it. c.mu must be held, as for release and drop.
func (c *linkCache) hold(ctx context.Context, want Expected) *linkEntry {
	e := c.entries[want.Name]
	if e != nil {
		e.holders++
		c.idle.Remove(e.Name)
		return e
	}
	if c.entries == nil {
		c.entries, c.openSlots = map[string]*linkEntry{}, make(chan struct{}, mostOpening)
	}
	urgent := make(chan struct{})
	e = &linkEntry{Expected: want, holders: 1, skipQueue: sync.OnceFunc(func() { close(urgent) }), ready: make(chan struct{})}
	ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.entries[e.Name] = e
	go func() {
		defer e.cancel()
		select {
		case c.openSlots <- struct{}{}:
			defer func() { <-c.openSlots }()
		case <-urgent:
		case <-ctx.Done():
		}
		c.fetch(ctx, e)
	}()
	return e
}

func (c *linkCache) fetch(ctx context.Context, e *linkEntry) {
	var o Object
	var info Info
	err := ctx.Err()
	if err == nil {
		o, err = Load(ctx, c.store, e.Name, e.Most)
	}
	if err == nil {
		info, _ = o.Stat(ctx) // of an open object at an address
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.err = err
	if err == nil {
		e.object = o
	}
	if e.Most > 0 && err == nil {
		c.recentSize = max(info.Size, c.recentSize-c.recentSize/16)
	}
	close(e.ready)
	if e.holders == 0 && e.dropped {
		c.drop(e)
	}
}

func (c *linkCache) release(e *linkEntry) {
	e.holders--
	failed := e.err != nil && !errors.Is(e.err, fs.ErrNotExist) || Failure(e.object) != nil // a later reader tries again
	switch {
	case failed, e.holders == 0 && (e.Most > 0 || e.dropped):
		c.drop(e)
	case e.holders == 0:
		c.idle.Add(e.Name, e, entryOverhead+cachedBytes(e.object))
		for c.idle.Bytes() > KeptBytes {
			_, oldest := c.idle.Oldest()
			c.drop(oldest)
		}
	}
}

// drop takes an entry out of the cache, and closes it unless it is held.
func (c *linkCache) drop(e *linkEntry) {
	if !e.dropped {
		delete(c.entries, e.Name)
		c.idle.Remove(e.Name)
	}
	e.dropped = true
	if e.holders > 0 {
		return
	}
	e.cancel()
	if e.object != nil {
		_ = e.object.Close() // nothing was written
		e.object = nil
	}
}

// cachedBytes returns the memory of an object that is not being read.
func cachedBytes(o Object) int64 {
	a := aheadOf(o)
	if a == nil {
		return 0
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.capacity - a.budget
}

func (c *linkCache) releaser(e *linkEntry) func() {
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.release(e)
	})
}

func (c *linkCache) expect(ctx context.Context, want Expected, v *Prefetch) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || want.Name == c.name || v != nil && len(v.awaited) >= mostExpected {
		return
	}
	e := c.hold(ctx, want)
	if v == nil {
		c.release(e)
		return
	}
	bytes := want.Raw
	if c.recentSize > 0 {
		bytes = max(min(bytes, c.recentSize), bytes/leastShare)
	}
	if e.holders > 1 { // its memory is counted
		bytes = 0
	}
	v.bytes, v.awaited = v.bytes+max(bytes, entryOverhead), append(v.awaited, e.ready)
	v.AtEnd(c.releaser(e))
}

func (c *linkCache) open(ctx context.Context, name string) (Object, error) {
	if !IsAddress(name) {
		return c.store.Open(ctx, name)
	} else if name == c.name {
		return Lend(c.root), nil
	}
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, fs.ErrClosed
	}
	e := c.hold(ctx, Expected{Name: name})
	c.mu.Unlock()
	done := c.releaser(e)
	e.skipQueue()
	select {
	case <-e.ready:
	case <-ctx.Done():
		done()
		return nil, context.Cause(ctx)
	}
	if e.err != nil {
		done()
		return nil, e.err
	}
	return borrowed{e.object, done}, nil
}

// close ends all requests. An object is closed when its last holder has released it.
func (c *linkCache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, e := range c.entries {
		e.cancel()
		c.drop(e)
	}
}
