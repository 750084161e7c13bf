package head

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// Serve offers files to the Store at the other end of c, until that is closed. An error of a write ends it, and is
// returned unchanged. The client gets other errors of files.
func Serve(ctx context.Context, c Conn, files storage.Store) (err error) {
	s := NewServer(c, files)
	defer func() { err = cmp.Or(err, s.Close()) }()
	buffer := buffers.Get().(*[MostMessage]byte)
	defer buffers.Put(buffer)
	for {
		n, err := fill(ctx, c, [][]byte{buffer[:]})
		if err != nil || n == 0 {
			return err
		}
		answer, err := s.Handle(ctx, buffer[:n])
		if answer != nil {
			err = answer(ctx)
		}
		if err != nil {
			return err
		}
	}
}

var buffers = sync.Pool{New: func() any { return new([MostMessage]byte) }}

// Server answers requests for a caller that receives the messages itself, because other traffic
// shares the connection.
type Server struct {
	conn    Sender
	files   storage.Store
	drafts  map[string]storage.Writer
	content []byte // of a Put that takes several messages
}

// NewServer returns a server that answers on c.
func NewServer(c Sender, files storage.Store) *Server {
	return &Server{conn: c, files: files, drafts: make(map[string]storage.Writer)}
}

// Close closes the drafts that the client has written.
func (s *Server) Close() (err error) {
	for _, w := range s.drafts {
		err = cmp.Or(err, w.Close())
	}
	clear(s.drafts)
	return err
}

// Handle takes the next message, and does not keep it. It does a write at once. For another request it returns a
// function that sends the answer, and may run in any goroutine.
func (s *Server) Handle(ctx context.Context, message []byte) (answer func(context.Context) error, err error) {
	r, err := parseRequest(message)
	if err != nil {
		return nil, err
	}
	switch r.verb {
	case verbOpen, verbIdentify:
		var q question
		if json.Unmarshal(r.body, &q) != nil || len(q.Files) == 0 || r.verb == verbOpen && len(q.Files) > MostFiles {
			return nil, errRequest
		}
		if r.verb == verbOpen {
			return func(ctx context.Context) error { return s.open(ctx, q) }, nil
		}
		return func(ctx context.Context) error { return s.identify(ctx, q) }, nil
	case verbLoad:
		return func(ctx context.Context) error { return s.load(ctx, r.name) }, nil
	case verbRead:
		return func(ctx context.Context) error { return s.read(ctx, r) }, nil
	}
	w, err := s.draft(ctx, r)
	switch {
	case err != nil:
		return nil, err
	case r.verb == verbWrite:
		return nil, w.WriteAt(ctx, r.at, r.body)
	case r.verb == verbPut:
		return nil, s.put(ctx, w.(storage.FolderWriter), r)
	}
	return func(ctx context.Context) error { return s.answerFor(ctx, w, r) }, nil
}

// draft returns the writer for a request. It is a storage.FolderWriter if the verb needs one.
func (s *Server) draft(ctx context.Context, r request) (w storage.Writer, err error) {
	w = s.drafts[r.name]
	if w == nil {
		if len(s.drafts) >= mostDrafts {
			return nil, errRequest
		}
		if w, err = s.files.Write(ctx, r.name); err != nil {
			return nil, err
		}
		s.drafts[r.name] = w
	}
	if r.verb != verbPut && r.verb != verbGet {
		return w, nil
	}
	if _, ok := w.(storage.FolderWriter); !ok {
		return nil, errors.New("the output is not a folder")
	}
	if !filepath.IsLocal(r.file) {
		return nil, fmt.Errorf("%.100q cannot be a file of the output", r.file)
	}
	return w, nil
}

// put collects the pieces of a file, so memory grows only with the bytes that have arrived.
func (s *Server) put(ctx context.Context, w storage.FolderWriter, r request) error {
	end := r.at + int64(len(r.body))
	if r.size > mostFile || end > r.size || r.at != int64(len(s.content)) {
		return errRequest
	}
	content := r.body
	if int64(len(content)) < r.size {
		s.content = append(s.content, r.body...)
		if end < r.size {
			return nil
		}
		content, s.content = s.content, s.content[:0]
	}
	return w.Put(ctx, r.file, content)
}

// answerFor answers a request about a draft. An error of Reset or Sync is that of a write.
func (s *Server) answerFor(ctx context.Context, w storage.Writer, r request) (err error) {
	var info storage.Info
	var content []byte
	switch r.verb {
	case verbReset:
		err = w.Reset(ctx)
	case verbSync:
		err = w.Sync(ctx)
	case verbStat:
		info, err = w.Stat(ctx)
	case verbGet:
		content, err = w.(storage.FolderWriter).Get(ctx, r.file)
	}
	switch {
	case err == nil:
		return s.answer(ctx, []reply{{Size: info.Size, ModTime: info.ModTime, Bytes: int64(len(content))}}, content)
	case r.verb == verbReset || r.verb == verbSync:
		return err
	}
	return s.answer(ctx, []reply{failure(err)})
}

// answer sends replies, and the bytes that they announce.
func (s *Server) answer(ctx context.Context, replies []reply, bufs ...[]byte) error {
	list, _ := json.Marshal(replies) // numbers and strings cannot fail
	err := s.send(ctx, list)
	for err == nil && rowbuf.Length(bufs) > 0 {
		var piece [][]byte
		piece, bufs = cut(bufs, pieceOf(s.conn))
		err = s.send(ctx, piece...)
	}
	return err
}

// send sends nothing after ctx has ended. So a store that cancels ctx keeps its error from the client.
func (s *Server) send(ctx context.Context, bufs ...[]byte) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return s.conn.Send(ctx, bufs...)
}
