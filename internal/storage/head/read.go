package head

import (
	"context"
	"io"

	"halorun/internal/rowbuf"
	"halorun/internal/storage"
)

// This file has the server's answers to requests that read.

// with opens a file for use.
func (s *Server) with(ctx context.Context, name string, use func(storage.File, storage.Info) error) error {
	f, err := storage.Open(ctx, s.files, name)
	if err != nil {
		return err
	}
	defer f.Close()
	storage.Pin(f.Object)
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return use(f, info)
}

func (s *Server) open(ctx context.Context, q question) error {
	var replies []reply
	var starts [][]byte
	for _, want := range q.Files {
		var r reply
		var start []byte
		err := s.with(ctx, string(want.Name), func(f storage.File, info storage.Info) (err error) {
			r.Size, r.ModTime = info.Size, info.ModTime
			r.Same, err = isSame(f, info, want.Copy, q.Key)
			if err == nil && !r.Same {
				start, err = startOf(f, info.Size)
			}
			r.Bytes = int64(len(start))
			return err
		})
		if err != nil {
			r, start = failure(err), nil
		}
		replies, starts = append(replies, r), append(starts, start)
		if rowbuf.Length(starts) >= mostPiece || r.Size > WholeBytes && !r.Same {
			break // more would take longer than a round trip
		}
	}
	return s.answer(ctx, replies, starts...)
}

// isSame compares a file with a copy, which may be nil.
func isSame(f storage.File, info storage.Info, copied *storage.Identity, key []byte) (bool, error) {
	if copied == nil || copied.Size != info.Size || copied.ModTime != info.ModTime {
		return false, nil
	}
	id, err := storage.Identify(f, key)
	return id.Same(*copied), err
}

func startOf(f storage.File, size int64) ([]byte, error) {
	if size > WholeBytes {
		size = startBytes
	}
	b := make([]byte, size)
	return b, readFull(f, b, 0)
}

// readFull reads bytes that the file had when it was described.
func readFull(f storage.File, b []byte, at int64) error {
	_, err := f.ReadAt(b, at)
	if err == io.EOF {
		return storage.ErrChanged
	}
	return err
}

func (s *Server) identify(ctx context.Context, q question) error {
	replies := make([]reply, len(q.Files))
	for i, want := range q.Files {
		_ = s.with(ctx, string(want.Name), func(f storage.File, _ storage.Info) error { // reading reports the error
			id, err := storage.Identify(f, q.Key)
			if err == nil {
				replies[i].Identity = &id
			}
			return err
		})
	}
	return s.answer(ctx, replies)
}

func (s *Server) load(ctx context.Context, name string) (err error) {
	unopened := s.with(ctx, name, func(f storage.File, info storage.Info) error {
		err = s.answer(ctx, []reply{{Size: info.Size, ModTime: info.ModTime, Bytes: info.Size}})
		if err == nil {
			err = s.stream(ctx, f, 0, info.Size)
		}
		return nil
	})
	if unopened != nil {
		return s.answer(ctx, []reply{failure(unopened)})
	}
	return err
}

func (s *Server) read(ctx context.Context, r request) (err error) {
	unopened := s.with(ctx, r.name, func(f storage.File, info storage.Info) error {
		if r.modTime != 0 && r.modTime != info.ModTime {
			return storage.ErrChanged
		}
		err = s.stream(ctx, f, r.at, r.at+r.size)
		return nil
	})
	if unopened != nil {
		return s.breakOff(ctx, unopened)
	}
	return err
}

// stream sends a range of a file in pieces. It returns only errors of the connection.
func (s *Server) stream(ctx context.Context, f storage.File, at, end int64) error {
	buffer := buffers.Get().(*[MostMessage]byte)
	defer buffers.Put(buffer)
	for at < end {
		piece := buffer[:min(end-at, int64(pieceOf(s.conn)))]
		if err := readFull(f, piece, at); err != nil {
			return s.breakOff(ctx, err)
		}
		if err := s.send(ctx, piece); err != nil {
			return err
		}
		at += int64(len(piece))
	}
	return nil
}

func (s *Server) breakOff(ctx context.Context, why error) error {
	if err := s.send(ctx); err != nil {
		return err
	}
	return s.answer(ctx, []reply{failure(why)})
}
