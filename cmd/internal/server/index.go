package server

import (
	"log/slog"
	"os"
	"sort"
	"strings"
	"sync"
	"time"

	"halorun/ranks/find/index"
)

// Index is an index of images that is opened again when its file is replaced.
type Index struct {
	path string
	log  *slog.Logger

	opening sync.Mutex  // guards seen and retry
	seen    os.FileInfo // at the last attempt to open the file
	retry   time.Time   // zero unless that attempt has failed

	mu      sync.RWMutex // held while current is used
	current *index.Index
}

// indexRetry is the pause before a refused file is tried again. The reason may pass, like a lack of
// permission.
const indexRetry = time.Minute

// OpenIndex opens the index at path. log gets what happens to later versions of the file.
func OpenIndex(path string, log *slog.Logger) (*Index, error) {
	x := &Index{path: path, log: log}
	x.seen, _ = os.Stat(path) // open reports the error
	if err := x.open(); err != nil {
		return nil, err
	}
	return x, nil
}

// Close closes the file.
func (x *Index) Close() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.current.Close()
}

func (x *Index) open() error {
	next, err := index.Open(x.path)
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.current != nil {
		x.current.Close()
	}
	x.current = next
	return nil
}

// refresh opens the file if it has changed. The former index stays while the file is missing or wrong.
func (x *Index) refresh() {
	x.opening.Lock()
	defer x.opening.Unlock()
	st, err := os.Stat(x.path)
	if err != nil {
		return
	}
	same := os.SameFile(st, x.seen) && fileTag(st) == fileTag(x.seen)
	if same && (x.retry.IsZero() || time.Now().Before(x.retry)) {
		return
	}
	x.seen, x.retry = st, time.Time{}
	if err := x.open(); err != nil {
		x.retry = time.Now().Add(indexRetry)
		x.log.Warn("--index was replaced, but the former index stays in use", "error", err)
	}
}

// use returns the latest index, which stays open until release is called. The caller must not wait
// for a client or a rank meanwhile.
func (x *Index) use() (current *index.Index, release func()) {
	x.refresh()
	x.mu.RLock()
	return x.current, x.mu.RUnlock
}

// pathOf returns the path of the image with the given name, if the index has one.
func (x *Index) pathOf(name string) (path string, ok bool) {
	current, release := x.use()
	defer release()
	n, ok := sort.Find(current.Len(), func(n int) int { return strings.Compare(name, current.Name(n)) })
	if !ok {
		return "", false
	}
	return current.Path(n), true
}

func (x *Index) samples() index.Samples {
	current, release := x.use()
	defer release()
	return current.Samples
}
