// Package store has a list for the working data of operations that need a whole image, such as
// labelling. It may be larger than memory.
package store

import (
	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
)

// An Array caches so many pages of so many elements.
const cachedPages, pageLength = 256, 1024

// Array is a growing list in the regions of Store, for one goroutine whose accesses lie near to recent ones. T has no pointers.
type Array[T any] struct {
	Store *spill.Allocator
	// Err is the first error of the scratch file. After it, At returns the zero value.
	Err error

	length int
	pages  []page[T]
	cache  [cachedPages]slot
	loads  int
}

type page[T any] struct {
	spill.Region
	elements []T // nil unless it is cached
}

type slot struct {
	page   int
	buffer []byte
}

// Len returns the number of elements.
func (a *Array[T]) Len() int { return a.length }

// Append adds an element.
func (a *Array[T]) Append(v T) {
	if a.length%pageLength == 0 && a.Err == nil {
		var r spill.Region
		r, a.Err = a.Store.Keep(rowbuf.Bytes(make([]T, pageLength)))
		a.pages = append(a.pages, page[T]{Region: r})
	}
	a.length++
	a.Set(a.length-1, v)
}

// At returns element i.
func (a *Array[T]) At(i int) (v T) {
	if elements := a.load(i / pageLength); a.Err == nil {
		v = elements[i%pageLength]
	}
	return v
}

// Set changes element i.
func (a *Array[T]) Set(i int, v T) {
	if elements := a.load(i / pageLength); a.Err == nil {
		elements[i%pageLength] = v
	}
}

// load returns the elements of a page. A page that is not cached replaces the oldest one.
func (a *Array[T]) load(number int) []T {
	if a.Err != nil {
		return nil
	}
	p, s := &a.pages[number], &a.cache[a.loads%cachedPages]
	if p.elements != nil {
		return p.elements
	}
	if a.loads >= cachedPages {
		old := &a.pages[s.page]
		a.Err, old.elements = old.Write(0, rowbuf.Bytes(old.elements)), nil
	}
	if a.Err == nil {
		var b []byte
		b, a.Err = p.All(&s.buffer)
		p.elements, s.page, a.loads = dtype.View[T](b), number, a.loads+1
	}
	return p.elements
}

// Release gives the array's memory back to the store.
func (a *Array[T]) Release() {
	for i := range a.pages {
		a.Store.Release(&a.pages[i].Region)
	}
}
