package tiles

import (
	"container/list"
	"context"
	"image"
	"sync"
)

// key names a chunk by its top left pixel.
type key struct {
	level *level
	at    image.Point
}

// cache keeps the chunks that were used last.
type cache struct {
	mu      sync.Mutex
	room    int64 // bytes that are free
	chunks  map[key]*list.Element
	order   list.List             // of *chunk; the latest comes first
	pending map[key]chan struct{} // closed when the chunk is computed, or has failed
}

type chunk struct {
	key
	rows [][]byte
}

func (c *chunk) bytes() int64 {
	const sliceBytes = 24
	return int64(len(c.rows)) * int64(len(c.rows[0])+sliceBytes)
}

func newCache(bytes int64) *cache {
	return &cache{room: bytes, chunks: make(map[key]*list.Element), pending: make(map[key]chan struct{})}
}

// get returns rows that must not be modified. One caller computes them while the others wait. If it
// fails, the next one tries, because the first may only have been cancelled.
func (c *cache) get(ctx context.Context, k key, compute func() ([][]byte, error)) ([][]byte, error) {
	for ctx.Err() == nil {
		c.mu.Lock()
		if e := c.chunks[k]; e != nil {
			c.order.MoveToFront(e)
			c.mu.Unlock()
			return e.Value.(*chunk).rows, nil
		}
		done, waits := c.pending[k]
		if !waits {
			c.pending[k] = make(chan struct{})
			c.mu.Unlock()
			return c.fill(k, compute)
		}
		c.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return nil, context.Cause(ctx)
}

func (c *cache) fill(k key, compute func() ([][]byte, error)) ([][]byte, error) {
	rows, err := compute()
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.pending[k])
	delete(c.pending, k)
	if err != nil {
		return nil, err
	}
	one := &chunk{k, rows}
	c.chunks[k], c.room = c.order.PushFront(one), c.room-one.bytes()
	for c.room < 0 {
		c.remove(c.order.Back())
	}
	return rows, nil
}

func (c *cache) remove(e *list.Element) {
	one := c.order.Remove(e).(*chunk)
	delete(c.chunks, one.key)
	c.room += one.bytes()
}

// forget removes the chunks of a level.
func (c *cache) forget(l *level) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, e := range c.chunks {
		if k.level == l {
			c.remove(e)
		}
	}
}
