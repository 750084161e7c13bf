// Package shared provides memory that the children of this process can map.
//
// Buffers are cut from a few mappings of one file in memory. Each has one owner, from Get to Put,
// and is then used again. So the file grows with the memory in use, not with the number of buffers.
// It has no name, takes no room in /dev/shm, and vanishes with the last process that uses it.
package shared

import (
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"halorun/internal/byterange"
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
	// Offset and Size are those of a mapping of the File, which lasts as long as this process.
	Offset int64 `json:"offset"`
	Size   int   `json:"size"`
	At     int   `json:"at"`
	Bytes  int   `json:"bytes"`
}

// Least is the size below which a copy costs less than a mapping.
const Least = 32 << 10

// keepTime is the longest time before free pages return to the system. Fresh pages cost
// more than a copy.
const keepTime = time.Second

type mapping struct {
	offset int64
	bytes  []byte
	free   byterange.Set // within bytes
}

var all struct {
	sync.Mutex
	end      int64 // of the file
	mappings []*mapping
	discard  *time.Timer // nil unless it is pending
}

// file is nil if memory is not shared. Under 'ulimit -v', children have no room for the mappings.
var file = sync.OnceValue(func() *os.File {
	if machine.HasAddressLimit() {
		return nil
	}
	return platform.AnonymousFile("shared")
})

// Describe returns the zero value if memory is not shared.
func Describe() File {
	info, err := file().Stat()
	if err != nil {
		return File{}
	}
	alias, _ := platform.Share(file()) // for an AnonymousFile it cannot fail, and needs no Close
	return File{alias.Path, info.Sys().(*syscall.Stat_t).Ino}
}

// Get returns n bytes with any content, which are shared if that is possible and worthwhile. The
// caller must Put them.
func Get(n int) []byte {
	all.Lock()
	defer all.Unlock()
	for i := 0; n >= Least && (i < len(all.mappings) || grow(inPages(n))); i++ {
		m := all.mappings[i]
		if k := slices.IndexFunc(m.free, func(r byterange.Range) bool { return r.Len() >= int64(n) }); k >= 0 {
			b := m.free[k].In(m.bytes)[:n:n]
			m.free[k].From += inPages(n) // a range that is now empty merges with the buffer in Put
			return b
		}
	}
	return make([]byte, n)
}

func inPages(n int) int64 {
	page := os.Getpagesize()
	return int64((n + page - 1) / page * page)
}

// grow at least doubles the file, whose pages cost nothing until they are used. It fails without a
// file, and under 'ulimit -f'.
func grow(size int64) bool {
	size = max(size, all.end, 32<<20)
	if file().Truncate(all.end+size) != nil {
		return false
	}
	b, err := unix.Mmap(int(file().Fd()), all.end, int(size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	all.mappings = append(all.mappings, &mapping{all.end, b, byterange.Set{{To: size}}})
	all.end += size
	return true
}

// Put takes back a result of Get, with its whole capacity. It returns false for memory that is not shared.
func Put(b []byte) bool {
	all.Lock()
	defer all.Unlock()
	m, at := locate(b[:cap(b)])
	if m == nil {
		return false
	}
	m.free = m.free.With(byterange.Range{From: int64(at), To: int64(at) + inPages(cap(b))})
	if all.discard == nil {
		all.discard = time.AfterFunc(keepTime, discardFree)
	}
	return true
}

func discardFree() {
	all.Lock()
	defer all.Unlock()
	all.discard = nil
	for _, m := range all.mappings {
		for _, r := range m.free {
			platform.Discard(file(), m.offset+r.From, r.Len())
		}
	}
}

// Find returns the place of some bytes, or nil if they are not shared.
func Find(b []byte) *Place {
	all.Lock()
	defer all.Unlock()
	if m, at := locate(b); m != nil {
		return &Place{m.offset, len(m.bytes), at, len(b)}
	}
	return nil
}

func locate(b []byte) (_ *mapping, at int) {
	for _, m := range all.mappings {
		if at := addressOf(b) - addressOf(m.bytes); at < uintptr(len(m.bytes)) && len(b) > 0 {
			return m, int(at)
		}
	}
	return nil, 0
}

func addressOf(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }

// Joined returns parts as one slice if they follow each other in shared memory, and otherwise nil.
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
