package cascade

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"iter"
	"maps"
	"slices"
	"sync"

	"halorun/internal/scratch"
)

// Pages yields the content of an item in parts. Each is valid until the next, and an error is the last value.
type Pages = iter.Seq2[[]byte, error]

// pageBytes is the usual size of a page. A page has whole rows or whole chunks.
const pageBytes = 1 << 20

// Saved is an item in a checkpoint.
type Saved interface {
	Pages() Pages
	Remove()
}

// ErrGone means that an item is not kept any more.
var ErrGone = errors.New("a part of the pyramid was not kept")

// Items keeps items, each in one place: in memory, in a scratch file, or in a checkpoint. It is safe for
// concurrent use.
type Items struct {
	spill *scratch.Spill

	mu       sync.Mutex
	all      map[Key]*item
	unsaved  map[Key]*item // some of all
	pages    int           // how many were ever put in the spill buffer
	obsolete []Saved       // dropped; Save removes them after saving what was made from them
}

type item struct {
	mu    sync.Mutex // held while it is read, saved or dropped
	pages []int      // in the spill buffer
	saved Saved      // replaces pages
}

// Keys returns the keys of all items, in no order.
func (s *Items) Keys() []Key {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.all))
}

func (s *Items) find(k Key) *item {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.all[k]
}

// Put keeps a copy of an item.
func (s *Items) Put(k Key, pages Pages) error {
	it := new(item)
	for page, err := range pages {
		if err == nil {
			err = s.grow(it, page)
		}
		if err != nil {
			s.free(it)
			return err
		}
	}
	s.add(k, it)
	return nil
}

// Fill keeps what fill writes, which must not be empty, as an item.
func (s *Items) Fill(k Key, fill func(io.Writer) error) error {
	return s.Put(k, func(yield func([]byte, error) bool) {
		w := writers.Get().(*bufio.Writer)
		defer writers.Put(w)
		w.Reset(pageWriter(yield))
		if err := cmp.Or(fill(w), w.Flush()); err != nil && !errors.Is(err, errEnough) {
			yield(nil, err)
		}
	})
}

var writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 64<<10) }}

// pageWriter yields what is written.
type pageWriter func([]byte, error) bool

var errEnough = errors.New("no more pages are wanted")

func (yield pageWriter) Write(b []byte) (int, error) {
	if !yield(b, nil) {
		return 0, errEnough
	}
	return len(b), nil
}

// Adopt keeps an item of a checkpoint.
func (s *Items) Adopt(k Key, saved Saved) { s.add(k, &item{saved: saved}) }

// grow appends a page to an item that has not appeared yet.
func (s *Items) grow(it *item, page []byte) error {
	s.mu.Lock()
	s.pages++
	it.pages = append(it.pages, s.pages)
	s.mu.Unlock()
	return s.spill.Put(it.pages[len(it.pages)-1], page)
}

// add makes a complete item visible under its key. If the key is taken, it frees the new item.
func (s *Items) add(k Key, it *item) {
	s.mu.Lock()
	if s.all[k] == nil {
		if it.saved == nil {
			s.unsaved[k] = it
		}
		s.all[k], it = it, nil
	}
	s.mu.Unlock()
	s.free(it)
}

// Drop forgets an item, if it is there.
func (s *Items) Drop(k Key) {
	s.mu.Lock()
	it := s.all[k]
	delete(s.all, k)
	delete(s.unsaved, k)
	s.mu.Unlock()
	s.free(it)
}

func (s *Items) free(it *item) {
	if it == nil {
		return
	}
	it.mu.Lock()
	defer it.mu.Unlock()
	s.unspill(it)
	if it.saved != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.obsolete, it.saved = append(s.obsolete, it.saved), nil
	}
}

func (s *Items) unspill(it *item) {
	for _, page := range it.pages {
		s.spill.Drop(page)
	}
	it.pages = nil
}

// Pages yields an item.
func (s *Items) Pages(k Key) Pages {
	return func(yield func([]byte, error) bool) {
		it := s.find(k)
		if it == nil {
			it = new(item)
		}
		it.mu.Lock()
		defer it.mu.Unlock()
		s.read(it)(yield)
	}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

func (s *Items) read(it *item) Pages {
	if it.saved != nil {
		return it.saved.Pages()
	}
	return func(yield func([]byte, error) bool) {
		if len(it.pages) == 0 {
			yield(nil, ErrGone)
		}
		b := buffers.Get().(*[]byte)
		defer buffers.Put(b)
		for _, page := range it.pages {
			content, err := s.spill.View(b, page) // it.mu keeps the page from being dropped
			if !yield(content, err) || err != nil {
				return
			}
		}
	}
}

// SaveChunks moves the encoded chunks to a checkpoint.
func (s *Items) SaveChunks(write func(Key, Pages) (Saved, error)) (err error) {
	for k, it := range s.toSave() {
		if err == nil && !k.IsFragment() {
			_, err = s.save(k, it, write)
		}
	}
	return err
}

func (s *Items) toSave() map[Key]*item {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.unsaved)
}

// Save moves all items to a checkpoint, and removes those from it that were dropped. After an error, the
// other items stay where they are.
func (s *Items) Save(write func(Key, Pages) (Saved, error)) error {
	s.mu.Lock()
	obsolete := s.obsolete
	s.obsolete = nil
	s.mu.Unlock()
	// If a fragment is used up meanwhile, what was made from it must be saved instead.
	for again := true; again; {
		again = false
		for k, it := range s.toSave() {
			saved, err := s.save(k, it, write)
			again = again || !saved
			if err != nil {
				return err
			}
		}
	}
	for _, saved := range obsolete {
		saved.Remove()
	}
	return nil
}

// save reports false for an item that has been dropped.
func (s *Items) save(k Key, it *item, write func(Key, Pages) (Saved, error)) (bool, error) {
	it.mu.Lock()
	defer it.mu.Unlock()
	if len(it.pages) == 0 {
		return it.saved != nil, nil
	}
	saved, err := write(k, s.read(it))
	if err != nil {
		return false, err
	}
	s.unspill(it)
	s.mu.Lock()
	defer s.mu.Unlock()
	it.saved = saved
	if s.unsaved[k] == it {
		delete(s.unsaved, k)
	}
	return true, nil
}
