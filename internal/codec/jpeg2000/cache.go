package jpeg2000

import (
	"container/list"
	"sync"
)

// cache keeps the values that were used last, within a limit of bytes, and always the very last one. It is safe for
// concurrent use.
type cache[Key comparable, Value any] struct {
	mu      sync.Mutex
	entries map[Key]*list.Element
	recent  list.List
	bytes   int64
}

type cached[Key comparable, Value any] struct {
	key   Key
	once  sync.Once
	value Value
	bytes int64
	err   error
}

// get returns the value of a key. If several goroutines miss it, one calls load. Errors are not kept.
func (c *cache[Key, Value]) get(key Key, limit int64, load func() (Value, int64, error)) (Value, error) {
	c.mu.Lock()
	element := c.entries[key]
	if element == nil {
		if c.entries == nil {
			c.entries = map[Key]*list.Element{}
		}
		element = c.recent.PushFront(&cached[Key, Value]{key: key})
		c.entries[key] = element
	}
	c.recent.MoveToFront(element)
	c.mu.Unlock()

	e := element.Value.(*cached[Key, Value])
	e.once.Do(func() {
		var bytes int64
		e.value, bytes, e.err = load()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.entries[key] != element {
			return
		}
		e.bytes, c.bytes = bytes, c.bytes+bytes
		if e.err != nil {
			c.remove(element)
		}
		for c.bytes > limit && c.recent.Len() > 1 {
			c.remove(c.recent.Back())
		}
	})
	return e.value, e.err
}

func (c *cache[Key, Value]) remove(element *list.Element) {
	e := c.recent.Remove(element).(*cached[Key, Value])
	delete(c.entries, e.key)
	c.bytes -= e.bytes
}

func (c *cache[Key, Value]) forget(key Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	element := c.entries[key]
	if element != nil {
		c.remove(element)
	}
}
