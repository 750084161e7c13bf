package remote

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// idleSpools is how many closed objects keep their spool, so that opening one again does not download it again.
const idleSpools = 8

// spool is the copy of an object whose server has no ranges or no versions, or one that Spool has made.
type spool struct {
	info  storage.Info
	file  *scratch.File
	users int
}

// spools are those of a process, with the one that was released last at the end.
type spools struct {
	mu  sync.Mutex
	all []*spool
}

// find returns the newest spool of an object, or nil. The caller releases it.
func (s *spools) find(name string) *spool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range slices.Backward(s.all) {
		if p.info.Name == name {
			p.users++
			return p
		}
	}
	return nil
}

func (s *spools) add(p *spool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = append(s.all, p)
}

func (s *spools) release(p *spool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.users--
	s.all = append(slices.DeleteFunc(s.all, func(q *spool) bool { return q == p }), p)
	idle := 0
	for i := len(s.all) - 1; i >= 0; i-- {
		if s.all[i].users > 0 {
			continue
		}
		idle++
		if idle > idleSpools {
			s.all[i].file.Close()
			s.all = slices.Delete(s.all, i, i+1)
		}
	}
}

// Spooled returns the scratch file with all bytes of an object, or nil if the object has no spool. The file is open
// as long as the object. Each rank would download such an object again, so the launcher passes it on. s may be nil.
func (s *Store) Spooled(o storage.Object) *os.File {
	if s == nil {
		return nil
	}
	info, err := o.Stat(context.Background()) // o may be wrapped
	if err != nil || info.Tag == "" {
		return nil
	}
	p := s.spools.find(info.Name)
	if p == nil {
		return nil
	}
	defer s.spools.release(p)
	if p.info.Tag != info.Tag {
		return nil
	}
	return p.file.Descriptor()
}

// download copies a whole object to a new spool. The caller releases it.
func (s *Store) download(body io.Reader, info storage.Info) (*spool, error) {
	file, err := scratch.New(scratch.In(s.scratch))
	if err != nil {
		return nil, err
	}
	if info.Size < 0 && s.many.Load() {
		body = &unsized{Reader: body, name: info.Name, until: time.Now().Add(s.client.Patience.Total)}
	}
	info, err = measure(body, info, func(body io.Reader) (int64, error) {
		return io.CopyBuffer(io.NewOffsetWriter(file, 0), body, make([]byte, 256<<10))
	})
	if err != nil {
		file.Close()
		return nil, err
	}
	p := &spool{info: info, file: file, users: 1}
	s.spools.add(p)
	return p, nil
}

// unsized is the answer without a size for one of many images. It may be the endless stream of a
// camera.
type unsized struct {
	io.Reader
	name  string
	until time.Time
	bytes int64
}

func (u *unsized) Read(b []byte) (int, error) {
	const most = 4 << 30
	if u.bytes > most || time.Now().After(u.until) {
		return 0, fmt.Errorf("%s: the answer has no size, and does not end; if it is a large image, give it a job of its own", u.name)
	}
	n, err := u.Reader.Read(b)
	u.bytes += int64(n)
	return n, err
}

// keepWhole stores an answer that has all of an object that is being opened. An empty object, or a
// small one that is not on the web, stays in memory. Any other object gets a spool.
func (o *object) keepWhole(body io.Reader, info storage.Info) (err error) {
	if info.Size == 0 || info.Size > 0 && info.Size <= firstBytes && !storage.IsWeb(info.Name) {
		o.first = make([]byte, info.Size)
		o.info, err = measure(body, info, func(body io.Reader) (int64, error) {
			n, err := io.ReadFull(body, o.first)
			return int64(n), err
		})
	} else if o.spool, err = o.store.download(body, info); err == nil {
		o.info = o.spool.info
	}
	return err
}

// spooled returns the copy of the object's version, which it downloads if there is none.
func (o *object) spooled(ctx context.Context) (*scratch.File, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, &fs.PathError{Op: "read", Path: o.info.Name, Err: fs.ErrClosed}
	}
	if o.spool == nil {
		o.spool = o.store.spools.find(o.info.Name)
	}
	if o.spool == nil {
		err := o.getWhole(ctx, func(body io.Reader, info storage.Info) (err error) {
			o.spool, err = o.store.download(body, info)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	if o.spool.info.Tag != o.info.Tag || o.spool.info.Size != o.info.Size {
		return nil, o.changed()
	}
	return o.spool.file, nil
}

// Spool downloads an object that Open has returned into a scratch file, which then serves its reads. It is for files
// that would otherwise be read several times, which needed reports. It ignores objects of other stores. See Spooled.
func (s *Store) Spool(ctx context.Context, o storage.Object, needed func(storage.File) bool) error {
	c, ok := o.(cached)
	if !ok || !needed(storage.File{Context: ctx, Object: o}) || s.Spooled(o) != nil {
		return nil
	}
	var all storage.Prefetch
	all.Add(c, 0, c.plain.info.Size)
	all.Stream()
	p, err := s.download(io.NewSectionReader(storage.File{Context: ctx, Object: c}, 0, c.plain.info.Size), c.plain.info)
	if err != nil {
		return err
	}
	c.plain.mu.Lock()
	defer c.plain.mu.Unlock()
	if c.plain.spool == nil {
		c.plain.spool = p
	} else { // the server has turned out to have no ranges
		s.spools.release(p)
	}
	return nil
}
