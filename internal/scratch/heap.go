package scratch

import (
	"math/bits"

	"halorun/internal/spill"
)

// Heap is a scratch file whose parts are used again, for data that passes through it. The file is created
// when it is first needed. Alloc and Free must not run at the same time.
type Heap struct {
	Make Maker
	*File
	end  int64
	free [64][]int64 // offsets, by the logarithm of their size
}

func class(n int64) int { return bits.Len64(uint64(max(n, 1) - 1)) }

// Alloc returns the offset of room for n bytes.
func (h *Heap) Alloc(n int64) (at int64, err error) {
	if free := h.free[class(n)]; len(free) > 0 {
		h.free[class(n)] = free[:len(free)-1]
		return free[len(free)-1], nil
	}
	if h.File == nil {
		h.File, err = New(h.Make)
	}
	at = h.end
	h.end += 1 << class(n) // what is never written takes no space
	return at, err
}

// Region allocates n bytes, and returns them as a region.
func (h *Heap) Region(n int64) (spill.Region, error) {
	at, err := h.Alloc(n)
	return spill.Region{File: h.File, At: at, Size: n}, err
}

// Free releases the room that Alloc(n) returned.
func (h *Heap) Free(at, n int64) { h.free[class(n)] = append(h.free[class(n)], at) }
