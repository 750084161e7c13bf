// Package shared provides memory that the children of this process can map.
//
// A buffer is an ordinary slice on Go's heap, whose pages are those of one file in memory. So the
// collector decides when it is freed, and counts it like any other. The file has no name, takes no
// room in /dev/shm, and vanishes with the last process that uses it.
package shared

import (
	"cmp"
	"math/bits"
	"os"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"unsafe"

	"halorun/internal/machine"
	"halorun/internal/platform"
)

// File tells a child which file to map. In another container, Path may name another Inode.
type File struct {
	Path  string `json:"path"`
	Inode uint64 `json:"inode"`
}

// Place is a part of a buffer.
type Place struct {
	// Offset and Size are those of the buffer in the File. No other buffer ever gets this Offset.
	Offset int64 `json:"offset"`
	Size   int   `json:"size"`
	At     int   `json:"at"`
	Bytes  int   `json:"bytes"`
}

// Least is the size below which a copy costs less than a mapping.
const Least = 32 << 10

// buffer does not keep its memory alive.
type buffer struct {
	address  uintptr
	isShared bool
	Place
}

var all struct {
	sync.Mutex
	end     int64    // of the file
	buffers []buffer // by address
	unused  sync.Map // a *sync.Pool for each size
}

// file is nil if memory is not shared. Under 'ulimit -v', children have no room for the mappings.
var file = sync.OnceValue(func() *os.File {
	if !platform.SharesMemory || machine.HasAddressLimit() {
		return nil
	}
	f, _ := platform.MemoryFile("shared") // a sandbox may forbid it
	return f
})

// Describe returns the zero value if memory is not shared.
func Describe() File {
	info, err := file().Stat()
	if err != nil {
		return File{}
	}
	alias, _ := platform.Share(file()) // with SharesMemory it cannot fail, and needs no Close
	return File{alias.Path, info.Sys().(*syscall.Stat_t).Ino}
}

// Get returns n bytes with any content, which are shared if that is possible and worthwhile.
func Get(n int) []byte {
	if n < Least {
		return make([]byte, n)
	}
	// Few sizes let images that differ a little use the same pages, which are costly to get.
	step := max(os.Getpagesize(), 1<<(bits.Len(uint(n))-4))
	size := (n + step - 1) / step * step
	if first, ok := poolOf(size).Get().(*byte); ok {
		return unsafe.Slice(first, n)
	}
	return allocate(size)[:n:n]
}

// Put takes back a result of Get that is no longer in use. It returns false for other memory, and
// for less than Least. Calling it is optional.
func Put(b []byte) bool {
	found, ok := locate(b[:cap(b)])
	if ok && found.At == 0 {
		poolOf(found.Size).Put(unsafe.SliceData(b))
	}
	return ok
}

func poolOf(size int) *sync.Pool {
	pool, _ := all.unused.LoadOrStore(size, new(sync.Pool))
	return pool.(*sync.Pool)
}

func allocate(size int) []byte {
	page := os.Getpagesize()
	memory := make([]byte, size+page)
	skip := int(-addressOf(memory) % uintptr(page))
	pages := memory[skip:][:size]

	all.Lock()
	defer all.Unlock()
	b := buffer{address: addressOf(pages), Place: Place{Offset: all.end, Size: size}}
	// This fails without a file, and under 'ulimit -f'.
	if file().Truncate(all.end+int64(size)) == nil && platform.BackWith(pages, file(), b.Offset) == nil {
		b.isShared = true
		all.end += int64(size)
	}
	all.buffers = slices.Insert(all.buffers, indexAfter(b.address), b)

	// Unlike a cleanup, a finalizer runs before the heap uses these addresses again.
	runtime.SetFinalizer(&memory[0], func(first *byte) {
		all.Lock()
		defer all.Unlock()
		i := indexAfter(b.address)
		all.buffers = slices.Delete(all.buffers, i-1, i)
		if b.isShared {
			_ = platform.BackWith(unsafe.Slice(first, skip+size)[skip:], nil, 0) // the file's pages would work, too
			platform.Discard(file(), b.Offset, int64(size))
		}
		runtime.KeepAlive(first)
	})
	return pages
}

// Find returns the place of some bytes, or nil if they are not shared. The caller must keep b alive
// while a child uses the place.
func Find(b []byte) *Place {
	if found, ok := locate(b); ok && found.isShared {
		return &found.Place
	}
	return nil
}

func locate(b []byte) (found buffer, ok bool) {
	all.Lock()
	defer all.Unlock()
	i := indexAfter(addressOf(b))
	if i == 0 || len(b) == 0 {
		return found, false
	}
	found = all.buffers[i-1]
	found.At, found.Bytes = int(addressOf(b)-found.address), len(b)
	return found, found.At+len(b) <= found.Size
}

func addressOf(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }

func indexAfter(address uintptr) int {
	i, _ := slices.BinarySearchFunc(all.buffers, address+1, func(b buffer, a uintptr) int { return cmp.Compare(b.address, a) })
	return i
}

// Joined returns parts as one slice if they follow each other in a shared buffer, and otherwise nil.
func Joined(parts [][]byte) []byte {
	n := 0
	for _, part := range parts {
		if addressOf(part) != addressOf(parts[0])+uintptr(n) {
			return nil
		}
		n += len(part)
	}
	if n == 0 {
		return nil
	}
	if first := Find(parts[0]); first == nil || first.At+n > first.Size {
		return nil
	}
	return unsafe.Slice(&parts[0][0], n)
}
