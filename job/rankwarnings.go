package job

import (
	"regexp"
	"sync"
)

// libraryWarning matches the warnings of Python, without their folder, which may differ by host. It
// also matches those that PyTorch and the libraries of Hugging Face log.
var libraryWarning = regexp.MustCompile(`[^/]*:\d+: \w*Warning: .*|\w+\.cpp:\d+\] Warning: .*|^\[transformers\] .*|^Warning: .*HF Hub.*`)

// restOfWarning matches indented and empty lines, and the table that transformers prints about weights.
var restOfWarning = regexp.MustCompile(`^([ -]|Notes:|$)| \| `)

// mostWarningBytes limits the memory of rankWarnings. Further warnings are always printed.
const mostWarningBytes = 1 << 20

// rankWarnings finds the warnings that several ranks print, since each imports the same libraries.
type rankWarnings struct {
	mu      sync.Mutex
	first   map[string]int // the rank that printed a line first
	bytes   int            // of the keys of first
	current map[int]string // by rank: the warning that the next line may continue
}

// repeats reports whether a line of stderr belongs to a warning that another rank has printed.
func (w *rankWarnings) repeats(rank int, line string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.first == nil {
		w.first, w.current = map[string]int{}, map[int]string{}
	}

	key := libraryWarning.FindString(line)
	if w.current[rank] != "" && restOfWarning.MatchString(line) {
		key = w.current[rank] + line
	} else {
		w.current[rank] = key
	}

	first, known := w.first[key]
	if !known && key != "" && w.bytes < mostWarningBytes {
		w.first[key] = rank
		w.bytes += len(key)
	}
	return known && first != rank
}
