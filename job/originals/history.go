package originals

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// History knows the paths of results, also after another program has rewritten them. The zero value knows none.
//
// Its Folder has up to 256 lists, among which a result's folder chooses. Jobs append 16 bytes for each result: the
// checksum of its path, and when the file was created. Errors are ignored, since they cost only a backup.
type History struct {
	Folder string
	// Older is asked about other paths, for the jobs of earlier releases and of other machines. It may be nil.
	Older func(path string) (since time.Time)

	folders map[string]uint64         // their checksums
	known   map[byte]map[uint64]int64 // by list
	added   map[byte][]byte
}

const entryBytes = 16

// keyOf tells a folder from an earlier one of its name, so that swapped folders know no results.
func (h *History) keyOf(path string) (list byte, sum uint64) {
	if h.folders == nil {
		h.folders, h.known, h.added = make(map[string]uint64), make(map[byte]map[uint64]int64), make(map[byte][]byte)
	}
	folder, name := filepath.Split(path)
	if h.folders[folder] == 0 {
		resolved, _ := files.Target(folder + ".") // it exists
		h.folders[folder] = xxh3.HashString(fmt.Sprint(resolved, platform.BirthTime(resolved).UnixNano()))
	}
	return byte(h.folders[folder]), xxh3.HashStringSeed(name, h.folders[folder])
}

func (h *History) pathOf(list byte) string { return fmt.Sprintf("%s/%02x", h.Folder, list) }

// read returns the latest entry of each path.
func (h *History) read(list byte) map[uint64]int64 {
	const mostBytes = 64 << 20 // older entries are forgotten
	b, _ := os.ReadFile(h.pathOf(list))
	whole, created := len(b)-len(b)%entryBytes, make(map[uint64]int64)
	for entry := range slices.Chunk(b[max(0, whole-mostBytes):whole], entryBytes) {
		created[binary.BigEndian.Uint64(entry)] = int64(binary.BigEndian.Uint64(entry[8:]))
	}
	return created
}

func appendPair(b []byte, first uint64, second int64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, first), uint64(second))
}

// since returns when the latest result with this path was created, or zero.
func (h *History) since(path string) time.Time {
	list, sum := h.keyOf(path)
	if h.known[list] == nil && h.Folder != "" {
		h.known[list] = h.read(list)
	}
	if created, ok := h.known[list][sum]; ok {
		return time.Unix(0, created)
	} else if h.Older != nil {
		return h.Older(path)
	}
	return time.Time{}
}

func (h *History) add(path string, created int64) {
	if h.Folder != "" {
		list, sum := h.keyOf(path)
		h.added[list] = appendPair(h.added[list], sum, created)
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
			for sum, created := range h.read(list) {
				entries = appendPair(entries, sum, created)
			}
			_ = files.Write(h.pathOf(list), entries, 0o600)
		}
	}
}
