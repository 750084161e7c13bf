package head

import (
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Store is the client. It is safe for concurrent use, and has one request under way at a time. After an error of the
// connection, all calls return that error.
type Store struct {
	refusing
	conn Conn

	mu  sync.Mutex // held from a request to the end of its answer
	err error
}

var _ storage.Store = new(Store)

// Dial returns the store that Serve offers at the other end of c. It sends nothing.
func Dial(c Conn) *Store { return &Store{conn: c} }

// Close ends Serve, after the answer that is under way.
func (s *Store) Close(ctx context.Context) error {
	return s.exchange(ctx, func() error {
		s.err = fs.ErrClosed
		return s.conn.Send(ctx)
	})
}

// exchange lets talk use the connection alone. Any error but an *Error may leave half an answer on it.
func (s *Store) exchange(ctx context.Context, talk func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if s.err != nil {
		return s.err
	}
	err := talk()
	if _, answered := err.(*Error); err != nil && !answered {
		s.err = err
	}
	return err
}

// ask sends a request, and receives the replies. There is at least one.
func (s *Store) ask(ctx context.Context, r request) ([]reply, error) {
	if err := s.conn.Send(ctx, r.header(), r.body); err != nil {
		return nil, err
	}
	return s.replies(ctx)
}

func (s *Store) replies(ctx context.Context) (all []reply, err error) {
	valid := false
	err = s.conn.Receive(ctx, func(b []byte) { valid = json.Unmarshal(b, &all) == nil && len(all) > 0 })
	if err == nil && !valid {
		err = errAnswer
	}
	return all, err
}

// brokenOff receives the reason why bytes have ended early.
func (s *Store) brokenOff(ctx context.Context) error {
	all, err := s.replies(ctx)
	switch {
	case err != nil:
		return err
	case all[0].Error == nil:
		return errAnswer
	}
	return all[0].Error
}

// receive fills buffers with the bytes of an answer.
func (s *Store) receive(ctx context.Context, bufs ...[]byte) error {
	for rowbuf.Length(bufs) > 0 {
		n, err := fill(ctx, s.conn, bufs)
		if err != nil {
			return err
		}
		if n == 0 {
			return s.brokenOff(ctx)
		}
		_, bufs = cut(bufs, n)
	}
	return nil
}

// call sends a request about one file, and writes the bytes of the answer. It receives them all even if to fails.
func (s *Store) call(ctx context.Context, r request, to io.Writer) (one reply, err error) {
	var unwritten error
	err = s.exchange(ctx, func() error {
		all, err := s.ask(ctx, r)
		if err != nil {
			return err
		}
		one = all[0]
		if one.Error != nil {
			return one.Error
		}
		for left := one.Bytes; left > 0 && err == nil; {
			n := int64(0)
			err = s.conn.Receive(ctx, func(piece []byte) {
				n = int64(len(piece))
				if unwritten == nil {
					_, unwritten = to.Write(piece)
				}
			})
			left -= n
			if err == nil && n == 0 {
				err = s.brokenOff(ctx)
			} else if left < 0 {
				err = errAnswer
			}
		}
		return err
	})
	if err == nil {
		err = unwritten
	}
	return one, err
}

// Copy writes all of a file, as it is now, and returns its modification time.
func (s *Store) Copy(ctx context.Context, name string, to io.Writer) (modTime int64, err error) {
	r, err := s.call(ctx, request{verb: verbLoad, name: name}, to)
	return r.ModTime, err
}

// Identify returns the results of storage.Identify for files. They are nil for those that cannot be read.
func (s *Store) Identify(ctx context.Context, key []byte, names []string) (ids []*storage.Identity, err error) {
	q := question{Key: key}
	for _, name := range names {
		q.Files = append(q.Files, wanted{Name: []byte(name)})
	}
	err = s.exchange(ctx, func() error {
		all, err := s.ask(ctx, q.request(verbIdentify))
		for _, r := range all {
			ids = append(ids, r.Identity)
		}
		if err == nil && len(ids) != len(names) {
			err = errAnswer
		}
		return err
	})
	return ids, err
}

func (q question) request(verb byte) request {
	body, _ := json.Marshal(q) // numbers and strings cannot fail
	return request{verb: verb, body: body}
}
