package zarr

import "sync"

// cache keeps decoded bytes. Its zero value is empty. When it is full, it drops arbitrary entries: planes are read
// one after the other, so the entry that was used longest ago is the next one needed.
type cache[K comparable] struct {
	mu      sync.Mutex
	entries map[K]*cached
	bytes   int
}

type cached struct {
	bytes []byte
	uses  int // that are left
}

// entryBytes is about what an entry takes besides its bytes.
const entryBytes = 256

// get returns nil for a missing entry. The caller must not change the bytes.
func (c *cache[K]) get(key K) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[key]
	if e == nil {
		return nil
	}
	e.uses--
	if e.uses == 0 {
		c.drop(key)
	}
	return e.bytes
}

func (c *cache[K]) has(key K) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[key] != nil
}

// put keeps b for that many calls of get. limit is the most bytes of all entries.
func (c *cache[K]) put(key K, b []byte, uses, limit int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop(key)
	for other := range c.entries {
		if c.bytes+cap(b)+entryBytes <= limit {
			break
		}
		c.drop(other)
	}
	if c.entries == nil {
		c.entries = make(map[K]*cached)
	}
	c.entries[key], c.bytes = &cached{b, uses}, c.bytes+cap(b)+entryBytes
}

func (c *cache[K]) drop(key K) {
	if e := c.entries[key]; e != nil {
		c.bytes -= cap(e.bytes) + entryBytes
		delete(c.entries, key)
	}
}
