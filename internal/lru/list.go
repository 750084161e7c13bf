package lru

import "container/list"

// List is a map that knows in which order its keys were used. Its owner locks it, and decides what
// to drop. The zero value is empty.
type List[K comparable, V any] struct {
	places map[K]*list.Element
	order  list.List // of items, the oldest first
	bytes  int64
}

type item[K, V any] struct {
	key   K
	value V
	bytes int64
}

// Len returns the number of values.
func (l *List[K, V]) Len() int { return len(l.places) }

// Bytes returns the size of all values.
func (l *List[K, V]) Bytes() int64 { return l.bytes }

// Has reports whether a key is in the list. That does not count as a use.
func (l *List[K, V]) Has(key K) bool { return l.places[key] != nil }

// Add adds the latest value. Its key must not be in the list.
func (l *List[K, V]) Add(key K, value V, bytes int64) {
	if l.places == nil {
		l.places = make(map[K]*list.Element)
	}
	l.places[key] = l.order.PushBack(item[K, V]{key, value, bytes})
	l.bytes += bytes
}

// Use returns the value of a key, and makes it the latest.
func (l *List[K, V]) Use(key K) (none V, found bool) {
	place := l.places[key]
	if place == nil {
		return none, false
	}
	l.order.MoveToBack(place)
	return place.Value.(item[K, V]).value, true
}

// Oldest returns the least recently used key and its value. The list must not be empty.
func (l *List[K, V]) Oldest() (K, V) {
	oldest := l.order.Front().Value.(item[K, V])
	return oldest.key, oldest.value
}

// Remove drops a key if it is in the list.
func (l *List[K, V]) Remove(key K) {
	if place := l.places[key]; place != nil {
		l.bytes -= l.order.Remove(place).(item[K, V]).bytes
		delete(l.places, key)
	}
}
