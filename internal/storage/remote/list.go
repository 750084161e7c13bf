package remote

import (
	"context"
	"iter"
	"strings"
	"sync"
	"time"

	"halorun/internal/storage"
)

// List implements storage.Store. A folder is sorted as if its name ended with a slash, so that no entry has to wait
// for a later page. A missing folder is empty.
func (s *Store) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return func(yield func(storage.Entry, error) bool) {
		prefix := storage.Join(folder, "")
		s.list(ctx, prefix, len(prefix), yield)
	}
}

// list yields names without their first skip bytes, and reports whether its caller wants more.
func (s *Store) list(ctx context.Context, prefix string, skip int, yield func(storage.Entry, error) bool) bool {
	for info, err := range s.Scan(ctx, prefix, true) {
		if err != nil {
			yield(storage.Entry{}, err)
			return false
		}
		more := true
		if info.Name == prefix+"/" { // a folder without a name, to which storage.Join cannot lead
			more = s.list(ctx, info.Name, skip, yield)
		} else if info.Name != prefix {
			name, isFolder := strings.CutSuffix(info.Name[skip:], "/")
			more = yield(storage.Entry{Name: name, Folder: isFolder}, nil)
		}
		if !more {
			return false
		}
	}
	return true
}

// Find implements storage.Finder, in the order of Scan. On the web its error is errors.ErrUnsupported.
func (s *Store) Find(ctx context.Context, folder string, takes func(name string, folder bool) bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for info, err := range s.Scan(ctx, folder, false) {
			if (err != nil || isTaken(strings.TrimPrefix(info.Name, folder), takes)) && !yield(info, err) {
				return
			}
		}
	}
}

func isTaken(key string, takes func(string, bool) bool) bool {
	for {
		name, rest, isFolder := strings.Cut(key, "/")
		if name == "" && !isFolder || name != "" && !takes(name, isFolder) {
			return false
		}
		key = rest
		if !isFolder {
			return true
		}
	}
}

// Scan yields the objects under a prefix, without the empty objects by which other programs mark
// folders.
func (s *Store) Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	if s.launcher != nil {
		return s.scanPages(ctx, page{Prefix: prefix, Shallow: shallow})
	}
	return func(yield func(storage.Info, error) bool) {
		service, err := s.service(ctx, prefix)
		if err != nil {
			yield(storage.Info{}, err)
			return
		}
		for info, err := range service.List(ctx, prefix, shallow) {
			isMarker := info.Tag != "" && info.Size == 0 && (strings.HasSuffix(info.Name, "/") || strings.HasSuffix(info.Name, "_$folder$"))
			if !isMarker && !yield(info, err) {
				return
			}
		}
	}
}

// service is for the launcher alone.
func (s *Store) service(ctx context.Context, name string) (Service, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return s.services(ctx, name)
}

const (
	infosInPage = 1000
	cursorLife  = time.Minute // without a question; its rank may have died
)

// page says which part of a listing a rank wants.
type page struct {
	Prefix  string
	Shallow bool
	Cursor  uint64
	After   string // the last name that the rank has, in case the cursor has expired
}

func (s *Store) scanPages(ctx context.Context, first page) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for p := first; ; {
			a, err := s.call(ctx, question{Verb: askList, Page: p})
			if err != nil {
				yield(storage.Info{}, err)
				return
			}
			p.Cursor = a.Cursor
			for _, info := range a.Infos {
				p.After = info.Name
				if !yield(info, nil) {
					if p.Cursor != 0 {
						_, _ = s.call(ctx, question{Verb: askEndList, Page: p}) // otherwise the cursor expires
					}
					return
				}
			}
			if p.Cursor == 0 {
				return
			}
		}
	}
}

// cursor is a listing that a rank has begun.
type cursor struct {
	next   func() (storage.Info, error, bool)
	stop   func()
	cancel func()
	expiry *time.Timer
}

// close does nothing if c is nil.
func (c *cursor) close() {
	if c != nil {
		c.cancel()
		c.stop()
	}
}

// cursors are those that wait for their ranks.
type cursors struct {
	mu   sync.Mutex
	last uint64
	all  map[uint64]*cursor
}

func (cs *cursors) keep(c *cursor) uint64 {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.last++
	if cs.all == nil {
		cs.all = make(map[uint64]*cursor)
	}
	id := cs.last
	cs.all[id], c.expiry = c, time.AfterFunc(cursorLife, func() { cs.take(id).close() })
	return id
}

// take removes and returns a cursor, or nil for an unknown ID.
func (cs *cursors) take(id uint64) *cursor {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c := cs.all[id]
	delete(cs.all, id)
	if c != nil {
		c.expiry.Stop()
	}
	return c
}

func (s *Store) nextPage(ctx context.Context, p page) (a answer, err error) {
	c, skipping := s.cursors.take(p.Cursor), false
	if c == nil {
		life, cancel := context.WithCancel(context.WithoutCancel(ctx))
		c, skipping = &cursor{cancel: cancel}, true
		c.next, c.stop = iter.Pull2(s.Scan(life, p.Prefix, p.Shallow))
	}
	defer context.AfterFunc(ctx, c.cancel)()
	for len(a.Infos) < infosInPage {
		info, err, more := c.next()
		if !more || err != nil {
			c.close()
			return a, err
		}
		if !skipping || info.Name > p.After {
			a.Infos = append(a.Infos, info)
		}
	}
	a.Cursor = s.cursors.keep(c)
	return a, nil
}
