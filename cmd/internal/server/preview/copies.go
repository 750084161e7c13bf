package preview

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"
)

// Config says how Copies uses the disk. Path and Bytes are required.
type Config struct {
	Path  func() string // returns a new path for files that are deleted soon
	Bytes int64         // that all copies may occupy, if they are not in use
	Idle  time.Duration // for which an unused copy stays
}

// Copies has the images that people look at.
type Copies struct {
	Config
	ctx  context.Context // ends with Close
	stop context.CancelFunc
	turn chan struct{} // held by the view that is computed: it uses all processors

	mu    sync.Mutex
	byKey map[Key]*prepared
}

// Key identifies a copy.
type Key struct {
	Upload string
	Read   string // the options for reading it
}

// prepared is a copy, or will be one.
type prepared struct {
	*Image
	ready  chan struct{} // closed when Image or err is set
	err    error
	cancel context.CancelFunc
	users  int
	used   time.Time // latest end of a use
	gone   bool      // nobody finds it any more
}

// New returns Copies without images.
func New(c Config) *Copies {
	copies := &Copies{Config: c, turn: make(chan struct{}, 1), byKey: make(map[Key]*prepared)}
	copies.ctx, copies.stop = context.WithCancel(context.Background())
	return copies
}

// Decode writes the first copy of an image to a path.
type Decode func(ctx context.Context, path string) (Copy, error)

// Open returns an image until release is called. All requests for the copy wait together, and
// it is finished even if ctx ends before.
func (c *Copies) Open(ctx context.Context, key Key, decode Decode) (p *Image, release func(), err error) {
	c.mu.Lock()
	one := c.byKey[key]
	if one == nil {
		one = &prepared{ready: make(chan struct{}), users: 1} // prepare is a user
		c.byKey[key] = one
		var preparing context.Context
		preparing, one.cancel = context.WithCancel(c.ctx)
		go c.prepare(preparing, key, one, decode)
	}
	one.users++
	c.mu.Unlock()
	release = sync.OnceFunc(func() { c.release(key, one) })
	select {
	case <-one.ready:
		err = one.err
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		release()
		return nil, nil, err
	}
	return one.Image, release, nil
}

func (c *Copies) prepare(ctx context.Context, key Key, one *prepared, decode Decode) {
	path := c.Path()
	defer os.Remove(path) // if anything fails
	first, err := decode(ctx, path)
	if err == nil {
		one.Image, err = open(ctx, path, first, threads())
	}
	one.err = err
	if err != nil {
		c.forget(func(k Key) bool { return k == key && c.byKey[k] == one }) // the next request tries again
	}
	close(one.ready)
	c.release(key, one)
}

// release ends a use of a copy.
func (c *Copies) release(key Key, one *prepared) {
	c.mu.Lock()
	defer c.mu.Unlock()
	one.users--
	one.used = time.Now()
	if one.users > 0 {
		return
	}
	if one.gone {
		one.end()
		return
	}
	c.shrink()
	time.AfterFunc(c.Idle, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if one.users == 0 && time.Since(one.used) >= c.Idle {
			c.remove(key, one)
		}
	})
}

// shrink removes the copies that nobody has used for the longest time, until the others fit.
func (c *Copies) shrink() {
	var unused []Key
	total := int64(0)
	for key, one := range c.byKey {
		if one.users == 0 {
			unused = append(unused, key)
			total += one.bytes()
		}
	}
	slices.SortFunc(unused, func(a, b Key) int { return c.byKey[a].used.Compare(c.byKey[b].used) })
	for _, key := range unused {
		if total <= c.Bytes {
			return
		}
		total -= c.byKey[key].bytes()
		c.remove(key, c.byKey[key])
	}
}

// remove makes a copy disappear when its last use ends.
func (c *Copies) remove(key Key, one *prepared) {
	if one.gone {
		return
	}
	one.gone = true
	delete(c.byKey, key)
	one.cancel()
	if one.users == 0 {
		one.end()
	}
}

// end frees the disk.
func (p *prepared) end() {
	if p.Image != nil {
		_ = p.close() // nothing is lost
	}
}

func (c *Copies) forget(which func(Key) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, one := range c.byKey {
		if which(key) {
			c.remove(key, one)
		}
	}
}

// Forget deletes the copies of an upload.
func (c *Copies) Forget(upload string) {
	c.forget(func(k Key) bool { return k.Upload == upload })
}

// Close deletes all copies.
func (c *Copies) Close() {
	c.stop()
	c.forget(func(Key) bool { return true })
}

// Compute computes a view of an image and encodes it, one at a time.
func (c *Copies) Compute(ctx context.Context, p *Image, v View) (part *Part, err error) {
	err = c.inTurn(ctx, func() error {
		part, err = p.Part(ctx, v)
		if err == nil {
			part.File, part.Type, err = part.encoded()
		}
		return err
	})
	return part, err
}

// inTurn calls f when nothing else is computed.
func (c *Copies) inTurn(ctx context.Context, f func() error) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
