package remote

import (
	"context"
	"io"
	"io/fs"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// private is the Target of a draft that this process keeps until it sends it with one request.
type private struct {
	store           *Store
	name, draftName string
	mediaType       string

	mu     sync.RWMutex
	buffer buffer
	filled int64 // the bytes in the buffer, which has no gaps
	size   int64 // zeros follow up to here, as in a file
	ended  bool
	tag    string // after Commit
}

func (s *Store) createPrivate(name string, o storage.Options) (storage.Target, error) {
	if o.Size > mostInOnePut {
		return nil, tooLargeForPut(name)
	}
	d := draft{kind: privateDraft, name: name, id: newID()}
	p := &private{store: s, name: name, draftName: d.String(), mediaType: o.Type, buffer: buffer{store: s}, size: o.Size}
	s.own(p)
	return p, nil
}

func (p *private) Draft() string { return p.draftName }

func (p *private) serve(context.Context, question) (answer, error) { return answer{}, noDraft(p.name) }

// do calls use with the draft locked, unless the draft or ctx has ended.
func (p *private) do(ctx context.Context, use func() error) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case p.ended:
		return noDraft(p.name)
	}
	return use()
}

var zeros [32 << 10]byte

func (p *private) fill(to int64) error {
	for p.filled < to {
		n := min(to-p.filled, int64(len(zeros)))
		if err := p.buffer.write(p.filled, zeros[:n]); err != nil {
			return err
		}
		p.filled += n
	}
	return nil
}

func (p *private) Commit(ctx context.Context, _ bool) error {
	if TagOf(p) != "" {
		return context.Cause(ctx)
	}
	return p.do(ctx, func() (err error) {
		if err = p.fill(p.size); err == nil {
			p.tag, err = p.store.put(ctx, whole{name: p.name, size: p.size, content: p.buffer.content(0, p.size), mediaType: p.mediaType}, Condition{})
		}
		if err == nil {
			p.end()
		}
		return err
	})
}

func (p *private) Abort(context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end()
}

func (p *private) end() {
	p.ended = true
	p.buffer.free()
	p.store.disown(p)
}

// privateFile is the Writer and the Object of a private draft.
type privateFile struct{ *private }

func (f privateFile) Share() bool                    { return false }
func (f privateFile) Close() error                   { return nil }
func (f privateFile) Sync(ctx context.Context) error { return context.Cause(ctx) }

// Stat gives no Tag, which would stand for content that may still change.
func (f privateFile) Stat(ctx context.Context) (info storage.Info, err error) {
	err = f.do(ctx, func() error {
		info = storage.Info{Name: f.name, Size: f.size}
		return nil
	})
	return info, err
}

func (f privateFile) Reset(ctx context.Context) error {
	return f.do(ctx, func() error {
		f.buffer.free()
		f.filled, f.size = 0, 0
		return nil
	})
}

func (f privateFile) WriteAt(ctx context.Context, at int64, bufs ...[]byte) error {
	return f.do(ctx, func() error {
		switch n := int64(rowbuf.Length(bufs)); {
		case at < 0:
			return &fs.PathError{Op: "write", Path: f.name, Err: fs.ErrInvalid}
		case at > mostInOnePut-n:
			return tooLargeForPut(f.name)
		case n == 0:
			return nil
		}
		if err := f.fill(at); err != nil {
			return err
		}
		for _, b := range bufs {
			if err := f.buffer.write(at, b); err != nil {
				return err
			}
			at += int64(len(b))
			f.filled, f.size = max(f.filled, at), max(f.size, at)
		}
		return nil
	})
}

func (f privateFile) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	err = f.do(ctx, func() error {
		if at < 0 {
			return &fs.PathError{Op: "read", Path: f.name, Err: fs.ErrInvalid}
		}
		if err := f.fill(f.size); err != nil {
			return err
		}
		for _, b := range bufs {
			n := min(int64(len(b)), max(f.size-at, 0))
			if err := f.buffer.read(at, b[:n]); err != nil {
				return err
			}
			at, done = at+n, done+int(n)
			if n < int64(len(b)) {
				return io.EOF
			}
		}
		return nil
	})
	return done, err
}
