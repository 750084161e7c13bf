package originals

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"os"
	"path/filepath"
	"slices"

	"github.com/zeebo/xxh3"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage/local"
)

// History knows the paths of results, also after another program has rewritten them. The zero value knows none.
//
// Its Folder has up to 256 lists, among which a result's folder chooses. Jobs append entries of 16 bytes: a key and
// a number. A result has four, whose keys count from the checksum of its path: when the file was created, when it
// was written, its bytes, and its pixels. Release 0.4.0 has only the first. Errors are ignored, since they cost
// only a backup.
type History struct {
	Folder string
	// Older is asked about paths without all entries, for the jobs of earlier releases and of other machines. It may be nil.
	Older func(path string) files.Stamp

	folders map[string]folder
	known   map[byte]map[uint64]int64 // by list
	added   map[byte][]byte
}

const entryBytes = 16

// folder tells a folder from an earlier one of its name, so that swapped folders know no results.
type folder struct {
	sum uint64 // of its path and its time of birth
	// Without that time, the entries for pixels are masked with its inode. Some file systems change inodes,
	// so the other entries must not depend on it.
	mask int64
}

func (h *History) keyOf(path string) (list byte, key uint64, mask int64) {
	if h.folders == nil {
		h.folders, h.known, h.added = make(map[string]folder), make(map[byte]map[uint64]int64), make(map[byte][]byte)
	}
	dir, name := filepath.Split(path)
	f, ok := h.folders[dir]
	if !ok {
		resolved, _ := files.Target(dir + ".") // it exists
		born := platform.BirthTime(resolved).UnixNano()
		f.sum = xxh3.HashString(fmt.Sprint(resolved, born))
		if st, err := os.Stat(resolved); err == nil && born == 0 {
			f.mask = int64(local.VersionOf(st).Inode)
		}
		h.folders[dir] = f
	}
	return byte(f.sum), xxh3.HashStringSeed(name, f.sum), f.mask
}

func (h *History) pathOf(list byte) string { return fmt.Sprintf("%s/%02x", h.Folder, list) }

// read returns the latest number of each key.
func (h *History) read(list byte) map[uint64]int64 {
	const mostBytes = 64 << 20 // older entries are forgotten
	b, _ := os.ReadFile(h.pathOf(list))
	whole, numbers := len(b)-len(b)%entryBytes, make(map[uint64]int64)
	for entry := range slices.Chunk(b[max(0, whole-mostBytes):whole], entryBytes) {
		numbers[binary.BigEndian.Uint64(entry)] = int64(binary.BigEndian.Uint64(entry[8:]))
	}
	return numbers
}

func appendPair(b []byte, first uint64, second int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, first), uint64(second))
}

// find returns the latest result with this path, or zero.
func (h *History) find(path string) (r Result) {
	list, key, mask := h.keyOf(path)
	if h.known[list] == nil && h.Folder != "" {
		h.known[list] = h.read(list)
	}
	numbers := h.known[list]
	if created, isKnown := numbers[key]; isKnown {
		r.Stamp = files.Stamp{Created: max(1, created), Written: numbers[key+1], Size: numbers[key+2]}
	}
	if r.Size == 0 && h.Older != nil {
		if older := h.Older(path); older.Size > 0 || r.Created == 0 {
			r.Stamp = older
		}
	}
	if masked, ok := numbers[key+3]; ok {
		pixels := masked ^ mask
		r.Pixels = Pixels{Width: int(pixels >> 32), Height: int(uint32(pixels))}
	}
	return r
}

func (h *History) add(path string, r Result) {
	if h.Folder == "" {
		return
	}
	list, key, mask := h.keyOf(path)
	pixels := int64(r.Pixels.Width)<<32 | int64(r.Pixels.Height)
	for i, number := range []int64{r.Created, r.Written, r.Size, pixels ^ mask} {
		h.added[list] = appendPair(h.added[list], key+uint64(i), number)
	}
}

// save drops a list's outdated entries whenever its size passes a power of two.
func (h *History) save() {
	const leastCompacted = 64 << 10
	for list, entries := range h.added {
		_ = os.MkdirAll(h.Folder, 0o700)
		f, err := os.OpenFile(h.pathOf(list), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		if err != nil {
			return
		}
		if size, _ := f.Seek(0, io.SeekEnd); size%entryBytes != 0 { // the disk was full
			_ = f.Truncate(size - size%entryBytes)
		}
		n, _ := f.Write(entries)
		size, _ := f.Seek(0, io.SeekCurrent)
		_ = f.Close() // a lost entry only keeps a backup

		if size >= leastCompacted && bits.Len(uint(size)) > bits.Len(uint(size)-uint(n)) && size > int64(n) {
			entries = nil
			for key, number := range h.read(list) {
				entries = appendPair(entries, key, number)
			}
			_ = files.Write(h.pathOf(list), entries, 0o600)
		}
	}
}
