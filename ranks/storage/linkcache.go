package storage

import (
	"container/list"
	"context"
	"errors"
	"io/fs"
	"sync"
)

// Expected is an object that a Linker should open in the background, if it is at an address.
type Expected struct {
	Name string
	// Most is more bytes than the object should have. If it is set, one request fetches all of them.
	Most int64
	Room int64 // for all expected objects, in bytes; 0 for the usual
	Now  bool  // it is linked next, so it needs no room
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
	expectedBytes = 32 << 20
	usedBytes     = 16 << 20 // of objects that stay open after their use
	openBytes     = 64 << 10 // about what an object takes that was not loaded
	leastBytes    = 16 << 10 // counted for each object, which limits their number
	mostOpening   = 64       // requests at a time
	// mostOvertaken is how many objects may be linked while an expected one is not. Then it gives up its room.
	mostOvertaken = 4096
)

// linkCache opens the files of one picture. It opens those at addresses ahead, and keeps the latest, also the
// missing ones, since readers return to metadata, shards and sources.
type linkCache struct {
	store Opener

	mu             sync.Mutex
	entries        map[string]*linkEntry
	expected, used linkQueue
	links          int64 // calls of open
	usual          int64 // bytes of the latest objects that were loaded
	turns          chan struct{}
	closed         bool
}

// linkQueue has entries, the oldest first.
type linkQueue struct {
	list.List
	bytes int64
}

type linkEntry struct {
	name   string
	queue  *linkQueue // nil once the entry has left the cache
	place  *list.Element
	bytes  int64
	since  int64 // linkCache.links when it was expected
	users  int   // including the goroutine that opens it
	cancel context.CancelFunc

	urgent chan struct{} // closed when it is linked
	ready  chan struct{} // closed when the fields below are set
	object Object
	err    error
}

// move puts an entry at the end of a queue, or takes it out of the cache for nil. c.mu must be held, as for start,
// release and trim.
func (c *linkCache) move(e *linkEntry, to *linkQueue) {
	if e.queue != nil {
		e.queue.Remove(e.place)
		e.queue.bytes -= e.bytes
	}
	if e.queue = to; to != nil {
		e.place, to.bytes = to.PushBack(e), to.bytes+e.bytes
		return
	}
	delete(c.entries, e.name)
	c.release(e)
}

func (c *linkCache) release(e *linkEntry) {
	if e.users--; e.users == 0 && e.object != nil {
		_ = e.object.Close() // nothing was written
	}
}

func (c *linkCache) trim() {
	for c.used.bytes > usedBytes && c.used.Len() > 1 {
		c.move(c.used.Front().Value.(*linkEntry), nil)
	}
}

// start opens an object in the background. The request outlives ctx, since other readers may wait for it.
func (c *linkCache) start(ctx context.Context, want Expected, bytes int64) *linkEntry {
	if c.entries == nil {
		c.entries, c.turns = map[string]*linkEntry{}, make(chan struct{}, mostOpening)
	}
	e := &linkEntry{name: want.Name, bytes: bytes, since: c.links, users: 2, urgent: make(chan struct{}), ready: make(chan struct{})}
	ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	c.entries[e.name] = e
	c.move(e, &c.expected)
	go func() {
		defer e.cancel()
		select {
		case c.turns <- struct{}{}:
			defer func() { <-c.turns }()
		case <-e.urgent:
		}
		o, err := Load(ctx, c.store, e.name, want.Most)
		c.finish(ctx, e, want, o, err)
	}()
	return e
}

func (c *linkCache) finish(ctx context.Context, e *linkEntry, want Expected, o Object, err error) {
	bytes := int64(leastBytes)
	if err == nil {
		info, _ := o.Stat(ctx) // of an open object at an address
		bytes = max(bytes, min(info.Size, max(want.Most, openBytes)))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.err = err; err == nil {
		e.object = o
	}
	if want.Most > 0 {
		c.usual = max(bytes, c.usual-c.usual/8)
	}
	if e.queue != nil {
		e.queue.bytes += bytes - e.bytes
	}
	e.bytes = bytes
	close(e.ready)
	c.release(e)
	c.trim()
}

func (c *linkCache) expect(ctx context.Context, want Expected) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.entries[want.Name] != nil {
		return !c.closed
	}
	bytes, room := int64(openBytes), int64(expectedBytes)
	if want.Most > 0 {
		bytes = want.Most
	}
	if want.Most > 0 && c.usual > 0 {
		bytes = min(bytes, c.usual)
	}
	if want.Room > 0 {
		room = min(room, want.Room)
	}
	for !want.Now && c.expected.Len() > 0 && c.expected.bytes+bytes > room {
		oldest := c.expected.Front().Value.(*linkEntry)
		if c.links-oldest.since <= mostOvertaken {
			return false
		}
		c.move(oldest, &c.used)
	}
	c.start(ctx, want, max(bytes, leastBytes))
	return true
}

func (c *linkCache) open(ctx context.Context, name string) (Object, error) {
	c.mu.Lock()
	if !IsAddress(name) || c.closed {
		c.mu.Unlock()
		return c.store.Open(ctx, name)
	}
	e := c.entries[name]
	if e == nil {
		e = c.start(ctx, Expected{Name: name}, openBytes)
	}
	if e.queue == &c.expected {
		close(e.urgent)
	}
	c.links, e.users = c.links+1, e.users+1
	c.move(e, &c.used)
	c.trim()
	c.mu.Unlock()
	var err error
	select {
	case <-e.ready:
		err = e.err
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	done := sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if e.queue != nil && e.err != nil && !errors.Is(e.err, fs.ErrNotExist) { // a later reader tries again
			c.move(e, nil)
		}
		c.release(e)
	})
	if err != nil {
		done()
		return nil, err
	}
	return sharedObject{e.object, done}, nil
}

type sharedObject struct {
	Object
	done func()
}

func (s sharedObject) Close() error {
	s.done()
	return nil
}

// close ends all requests. An object is closed when its last user has closed it.
func (c *linkCache) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	for _, e := range c.entries {
		e.cancel()
		c.move(e, nil)
	}
}
