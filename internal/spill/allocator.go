package spill

import (
	"io/fs"
	"math/bits"
	"slices"
	"sync"

	"halorun/internal/machine"
	"halorun/internal/shared"
)

// Allocator hands out regions: in memory up to a limit, and then in a scratch file, which it creates
// when it first needs one. It is safe for concurrent use.
type Allocator struct {
	Limit  int64                // bytes of memory; after the first use, only SetLimit may change it
	Create func() (File, error) // nil keeps all regions in memory
	// Leftovers passes memory from Shrink on to other allocators. It may be nil.
	Leftovers *sync.Pool
	Shared    bool // the memory comes from package shared, and returns there

	mu   sync.Mutex
	used int64 // bytes of memory, without spare
	// spare has the memory of freed regions, the oldest first. It is used again, since fresh pages cost
	// more than a copy, and garbage would double the heap.
	spare      [][]byte
	spareBytes int64

	file   File
	end    int64             // of the file
	holes  map[int64][]int64 // the offsets of freed regions, by their padded sizes
	inFile int               // regions
	closed bool
}

// Allocate returns a new region. Its content is undefined, but memory is zero unless Free, Leftovers or Shared is used.
func (a *Allocator) Allocate(size int64) (Region, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.Create == nil || size == 0 || a.used+size <= a.Limit {
		return InMemory(a.buffer(int(size))), nil
	}
	return a.allocateInFile(size)
}

// Keep returns a region with a copy of b.
func (a *Allocator) Keep(b []byte) (Region, error) {
	r, err := a.Allocate(int64(len(b)))
	if err != nil {
		return r, err
	}
	return r, r.Write(0, b)
}

// Buffer returns memory, even beyond the limit. Free takes it back as a region InMemory.
func (a *Allocator) Buffer(n int) []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.buffer(n)
}

func (a *Allocator) buffer(n int) (b []byte) {
	defer func() { a.used += int64(cap(b)) }()
	for i, spare := range slices.Backward(a.spare) {
		isAffordable := cap(spare) == n || a.used+int64(cap(spare)) <= a.Limit
		if n <= cap(spare) && cap(spare) <= n+n/2 && isAffordable {
			return a.takeSpare(i)[:n]
		}
	}

	a.trim(a.Limit - int64(n))
	if a.Leftovers != nil {
		if left, ok := a.Leftovers.Get().(*[]byte); ok && cap(*left) == n {
			return (*left)[:n]
		} else if ok {
			a.Leftovers.Put(left)
		}
	}
	if a.Shared {
		return shared.Get(n)
	}
	return machine.Large(n)
}

func (a *Allocator) takeSpare(i int) []byte {
	b := a.spare[i]
	a.spare = slices.Delete(a.spare, i, i+1)
	a.spareBytes -= int64(cap(b))
	return b
}

// trim drops spare memory until all memory is within a limit.
func (a *Allocator) trim(limit int64) {
	const mostSpares = 256 // keeps the search short
	for len(a.spare) > mostSpares || (len(a.spare) > 0 && a.used+a.spareBytes > limit) {
		if b := a.takeSpare(0); a.Shared {
			shared.Put(b)
		}
	}
}

// InFile returns a new region in the scratch file, even if memory is left. Create must not be nil.
func (a *Allocator) InFile(size int64) (Region, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.allocateInFile(size)
}

func (a *Allocator) allocateInFile(size int64) (Region, error) {
	if a.file == nil && a.closed {
		return Region{}, fs.ErrClosed
	}
	if a.file == nil {
		file, err := a.Create()
		if err != nil {
			return Region{}, err
		}
		a.file = file
	}

	r, n := Region{File: a.file, At: a.end, Size: size}, padded(size)
	if holes := a.holes[n]; len(holes) > 0 {
		r.At, a.holes[n] = holes[len(holes)-1], holes[:len(holes)-1]
	} else {
		a.end += n
	}
	a.inFile++
	return r, nil
}

// padded adds at most an eighth to a size, so that regions of similar sizes can take each other's place.
func padded(size int64) int64 {
	step := int64(1) << max(0, bits.Len64(uint64(size))-4)
	return (size + step - 1) / step * step
}

// Free takes a region back for later ones. It may be the zero value.
func (a *Allocator) Free(r Region) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.File != nil {
		if a.holes == nil {
			a.holes = make(map[int64][]int64)
		}
		a.holes[padded(r.Size)] = append(a.holes[padded(r.Size)], r.At)
		a.inFile--
		return
	}

	if n := int64(cap(r.Memory)); n > 0 {
		a.used -= n
		a.spare, a.spareBytes = append(a.spare, r.Memory), a.spareBytes+n
		a.trim(a.Limit + 2*n) // callers of Buffer take a few beyond the limit, again and again
	}
	if a.closed {
		a.trim(0)
	}
}

// Release empties a region, so that its memory no longer counts. Unlike after Free, the bytes that
// were read from it stay valid, and its place in the file stays taken.
func (a *Allocator) Release(r *Region) {
	a.Count(-int64(cap(r.Memory)))
	*r = Region{}
}

// Count lets n bytes of the caller's own memory count towards the limit.
func (a *Allocator) Count(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used += n
}

// Rewind releases all regions but the first, which may be empty. own is as for Count.
func (a *Allocator) Rewind(first Region, own int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.used = own + int64(cap(first.Memory))
	a.end, a.holes, a.inFile = 0, nil, 0
	if first.File != nil {
		a.end, a.inFile = padded(first.Size), 1
	}
}

// SetLimit changes Limit.
func (a *Allocator) SetLimit(limit int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if limit < a.Limit {
		a.trim(limit)
	}
	a.Limit = limit
}

// Fits reports whether n more bytes can be in memory.
func (a *Allocator) Fits(n int64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.used+n <= a.Limit
}

// Bytes returns the memory in use.
func (a *Allocator) Bytes() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.used
}

// Shrink gives up the spare memory, and the scratch file if no region is in it.
func (a *Allocator) Shrink() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.Leftovers != nil && len(a.spare) > 0 {
		a.Leftovers.Put(new(slices.MaxFunc(a.spare, func(b, c []byte) int { return cap(b) - cap(c) })))
	}
	a.trim(0)

	if a.file != nil && a.inFile == 0 && !a.closed {
		a.file.Close()
		a.file, a.end, a.holes = nil, 0, nil
	}
}

// Close deletes the scratch file. Only the regions in memory stay valid.
func (a *Allocator) Close() {
	a.Shrink()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.file != nil && !a.closed {
		a.file.Close()
	}
	a.closed = true
	a.trim(0)
}
