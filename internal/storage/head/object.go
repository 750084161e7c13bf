package head

import (
	"context"
	"io"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Object is a file of the server. It holds no resource, so it may be kept and used after Close.
type Object struct {
	Info  storage.Info
	Start []byte // the first bytes, which need no request
	store *Store
}

// OpenKnown opens a file without a request. Its reads fail if it has another ModTime, unless that of info is 0.
func (s *Store) OpenKnown(info storage.Info) *Object { return &Object{Info: info, store: s} }

// Open implements storage.Store.
func (s *Store) Open(ctx context.Context, name string) (storage.Object, error) {
	all, err := s.OpenAll(ctx, nil, Wanted{Name: name})
	if err != nil {
		return nil, err
	}
	if all[0].Err != nil {
		return nil, all[0].Err
	}
	return &all[0].Object, nil
}

// Wanted is a file for OpenAll.
type Wanted struct {
	Name string
	Copy *storage.Identity // of the client's own file with that name, or nil
}

// Opened is a result of OpenAll.
type Opened struct {
	Object
	Same bool // Wanted.Copy matches the server's file, so Start is empty
	Err  *Error
}

// OpenAll opens the first file, and prefetches as many of the others as take less time than a round
// trip. A small file arrives whole. key is the key with which storage.Identify has computed each
// Wanted.Copy.
func (s *Store) OpenAll(ctx context.Context, key []byte, files ...Wanted) (opened []Opened, err error) {
	q := question{Key: key}
	for _, f := range files {
		q.Files = append(q.Files, wanted{[]byte(f.Name), f.Copy})
	}
	err = s.exchange(ctx, func() error {
		all, err := s.ask(ctx, q.request(verbOpen))
		if err != nil {
			return err
		}
		var starts [][]byte
		for i, r := range all {
			if i >= len(files) || r.Bytes < 0 || r.Bytes > min(r.Size, WholeBytes) {
				return errAnswer
			}
			starts = append(starts, make([]byte, r.Bytes))
			opened = append(opened, Opened{Object{r.info(files[i].Name), starts[i], s}, r.Same, r.Error})
		}
		return s.receive(ctx, starts...)
	})
	return opened, err
}

// Stat implements storage.Object.
func (o *Object) Stat(ctx context.Context) (storage.Info, error) { return o.Info, context.Cause(ctx) }

// ReadAt implements storage.Object.
func (o *Object) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (done int, err error) {
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	if at < 0 {
		return 0, io.EOF
	}
	bufs, beyond := cut(bufs, int(max(0, o.Info.Size-at)))
	start := o.Start[min(at, int64(len(o.Start))):]
	known, bufs := cut(bufs, len(start))
	for _, b := range known {
		done += copy(b, start[done:])
	}
	if n := rowbuf.Length(bufs); n > 0 {
		s := o.store
		r := request{verb: verbRead, name: o.Info.Name, modTime: o.Info.ModTime, at: at + int64(done), size: int64(n)}
		err = s.exchange(ctx, func() error {
			if err := s.conn.Send(ctx, r.header()); err != nil {
				return err
			}
			return s.receive(ctx, bufs...)
		})
		if err != nil {
			return done, err
		}
		done += n
	}
	if len(beyond) > 0 {
		return done, io.EOF
	}
	return done, nil
}

// Close implements storage.Object.
func (o *Object) Close() error { return nil }
