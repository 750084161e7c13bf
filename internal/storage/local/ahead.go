package local

import (
	"os"
	"sync"

	"halorun/internal/platform"
)

// The kernel reads ahead only of reads in order. A few rows of each tile, or rows from the bottom up, would each be a request
// to the disk or the server. So a stretch of a file that is read out of order is requested whole. It waits in the page cache.
const (
	stretchBytes = 2 << 20
	leastAdvice  = 128 << 10 // to which the kernel may cut a request
	wholeStretch = -1
)

// stretches follows the small reads of a file. The zero value is ready.
type stretches struct {
	mu   sync.Mutex
	ends map[int64]int64 // by stretch: of its latest read, or wholeStretch
}

// isScattered notes a read, and reports whether it is the first one that is out of order in its stretch.
func (s *stretches) isScattered(at int64, n int) bool {
	const mostKnown = 4096
	if n >= stretchBytes/4 {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ends == nil || len(s.ends) > mostKnown {
		s.ends = make(map[int64]int64)
	}

	stretch := at / stretchBytes
	end, known := s.ends[stretch]
	if end == wholeStretch {
		return false
	}
	isHeader := stretch == 0 // looking at a file must stay cheap
	if known && at != end && !isHeader {
		s.ends[stretch] = wholeStretch
		return true
	}
	s.ends[stretch] = at + int64(n)
	return false
}

// requestStretch asks for the stretch around a byte. Ever shorter parts follow, for what the kernel has cut off.
func requestStretch(f *os.File, at int64) {
	from := at - at%stretchBytes
	platform.ReadAhead(f, from, stretchBytes)
	for n := int64(stretchBytes / 2); n >= leastAdvice; n /= 2 {
		for part := from + n; part < from+stretchBytes; part += 2 * n {
			platform.ReadAhead(f, part, n)
		}
	}
}
