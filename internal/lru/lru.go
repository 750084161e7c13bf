// Package lru has a cache with a limit of bytes, which drops the least recently used values.
package lru

import (
	"context"
	"sync"
)

// Cache is safe for concurrent use. The zero value is empty.
type Cache[K comparable, V any] struct {
	mu      sync.Mutex
	loading map[K]*entry[V]
	values  List[K, V]
}

type entry[V any] struct {
	value  V
	bytes  int64
	loaded bool
	done   chan struct{} // closed when loading has ended
}

// Get returns the value of a key. If it is missing, one caller loads the value and its size while
// the others wait. If that caller fails, the next one tries, because the first may only have been
// cancelled. A new value displaces old ones until the cache has at most limit bytes, or only the
// new value.
func (c *Cache[K, V]) Get(ctx context.Context, key K, limit int64, load func() (V, int64, error)) (none V, _ error) {
	for ctx.Err() == nil {
		c.mu.Lock()
		if value, found := c.values.Use(key); found {
			c.mu.Unlock()
			return value, nil
		}
		e := c.loading[key]
		if e == nil {
			if c.loading == nil {
				c.loading = make(map[K]*entry[V])
			}
			e = &entry[V]{done: make(chan struct{})}
			c.loading[key] = e
			c.mu.Unlock()
			return c.fill(key, e, limit, load)
		}
		c.mu.Unlock()
		select {
		case <-e.done:
			if e.loaded { // the value is valid even if it was dropped since
				return e.value, nil
			}
		case <-ctx.Done():
		}
	}
	return none, context.Cause(ctx)
}

// fill loads a new entry. It wakes the waiting callers even if load panics.
func (c *Cache[K, V]) fill(key K, e *entry[V], limit int64, load func() (V, int64, error)) (_ V, err error) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		defer close(e.done)
		delete(c.loading, key)
		if !e.loaded {
			return
		}
		c.values.Add(key, e.value, e.bytes)
		for c.values.Bytes() > limit && c.values.Len() > 1 {
			oldest, _ := c.values.Oldest()
			c.values.Remove(oldest)
		}
	}()
	e.value, e.bytes, err = load()
	e.loaded = err == nil
	return e.value, err
}

// Delete drops the value of a key, unless it is still being loaded.
func (c *Cache[K, V]) Delete(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.values.Remove(key)
}

// DeleteFunc drops the loaded values whose keys match.
func (c *Cache[K, V]) DeleteFunc(matches func(K) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.values.places {
		if matches(key) {
			c.values.Remove(key)
		}
	}
}

// Memo returns the result of a pure function for a key, and calls it only if the cache lacks that. The
// function also returns the size of its result, which callers share and must not change.
func (c *Cache[K, V]) Memo(key K, compute func() (V, int64, error)) (V, error) {
	const limit = 16 << 20
	return c.Get(context.Background(), key, limit, compute)
}
