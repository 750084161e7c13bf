package originals

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zeebo/xxh3"

	"halorun/internal/files"
)

// History knows the paths of results, also after another program has rewritten them. The zero value knows none.
//
// Its Folder has up to 256 lists, among which a path's folder chooses. Jobs append 16 bytes for each new path: its
// checksum, and when the job began. Errors are ignored, since they cost only a backup.
type History struct {
	Folder string
	Begun  time.Time // this job
	// Older is asked about other paths, for the jobs of earlier releases and of other machines. It may be nil.
	Older func(path string) (since time.Time)

	known map[byte]map[uint64]int64
	added map[byte][]uint64
}

const (
	entryBytes = 16
	listBytes  = 64 << 20 // a longer list loses its older half
)

func keyOf(path string) (list byte, sum uint64) {
	folder, _ := filepath.Split(path)
	return byte(xxh3.HashString(folder)), xxh3.HashString(path)
}

func (h *History) pathOf(list byte) string { return fmt.Sprintf("%s/%02x", h.Folder, list) }

func (h *History) read(list byte) []byte {
	b, _ := os.ReadFile(h.pathOf(list))
	if whole := len(b) - len(b)%entryBytes; whole < len(b) || whole > listBytes {
		b = b[max(0, whole-listBytes/2):whole]
		_ = files.Write(h.pathOf(list), b, 0o600)
	}
	return b
}

// since returns from when on a path has been that of a result, or zero.
func (h *History) since(path string) time.Time {
	list, sum := keyOf(path)
	if h.known == nil {
		h.known = make(map[byte]map[uint64]int64)
	}
	if h.known[list] == nil && h.Folder != "" {
		h.known[list] = make(map[uint64]int64)
		for entry := range slices.Chunk(h.read(list), entryBytes) {
			h.known[list][binary.BigEndian.Uint64(entry)] = int64(binary.BigEndian.Uint64(entry[8:]))
		}
	}
	if begun, ok := h.known[list][sum]; ok {
		return time.Unix(0, begun)
	} else if h.Older != nil {
		return h.Older(path)
	}
	return time.Time{}
}

func (h *History) add(path string) {
	if h.Folder != "" {
		if h.added == nil {
			h.added = make(map[byte][]uint64)
		}
		list, sum := keyOf(path)
		h.added[list] = append(h.added[list], sum)
	}
}

func (h *History) save() {
	for list, sums := range h.added {
		slices.Sort(sums)
		sums = slices.Compact(sums)
		isListed := make([]bool, len(sums))
		for entry := range slices.Chunk(h.read(list), entryBytes) {
			if i, found := slices.BinarySearch(sums, binary.BigEndian.Uint64(entry)); found {
				isListed[i] = true
			}
		}
		var entries []byte
		for i, sum := range sums {
			if !isListed[i] {
				entries = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(entries, sum), uint64(h.Begun.UnixNano()))
			}
		}

		_ = os.MkdirAll(h.Folder, 0o700)
		if f, err := os.OpenFile(h.pathOf(list), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600); err == nil {
			_, _ = f.Write(entries)
			f.Close()
		}
	}
}
