package view

import (
	"sync"

	"halorun/internal/lru"
	"halorun/internal/raster/source"
)

// recent keeps the sources open that were used last. It is safe for concurrent use.
type recent struct {
	open func(number int) (source.Source, error)
	keep int // the most sources that stay open while nobody uses them

	mu   sync.Mutex
	all  map[int]*kept
	idle lru.List[int, source.Source] // those without users
}

type kept struct {
	open  func() (source.Source, error)
	users int
}

func newRecent(keep int, open func(number int) (source.Source, error)) *recent {
	return &recent{open: open, keep: keep, all: map[int]*kept{}}
}

// borrow returns a source, and the function to call after its use.
func (r *recent) borrow(number int) (_ source.Source, done func(), _ error) {
	r.mu.Lock()
	k := r.all[number]
	if k == nil {
		k = &kept{open: sync.OnceValues(func() (_ source.Source, err error) {
			defer source.Recover(&err)
			return r.open(number)
		})}
		r.all[number] = k
	}
	r.idle.Remove(number)
	k.users++
	r.mu.Unlock()
	s, err := k.open()
	done = func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		k.users--
		if k.users == 0 && err != nil { // the next user tries again
			delete(r.all, number)
		} else if k.users == 0 {
			r.idle.Add(number, s, 0)
			r.trim()
		}
	}
	if err != nil {
		done()
	}
	return s, done, err
}

// has reports whether a source is open, or being opened.
func (r *recent) has(number int) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[number] != nil
}

// trim closes the oldest unused sources. r.mu must be held.
func (r *recent) trim() {
	for r.idle.Len() > r.keep {
		number, s := r.idle.Oldest()
		r.idle.Remove(number)
		s.Close()
		delete(r.all, number)
	}
}

// close closes each source as soon as nobody uses it.
func (r *recent) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.keep = 0
	r.trim()
}
