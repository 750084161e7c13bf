package worker

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"syscall"

	"halorun/internal/storage"
)

// fileRequest is what halorun_files.py asks while it works on an answer. It comes as an array of the
// type requestType, with a line of JSON and then the content. The reply is a length of 8 bytes, and as many bytes,
// or a negative errno.
type fileRequest struct {
	Verb, Name string
	Names      []string
	At, Bytes  int64
	content    []byte
}

const requestType = "|V1"

// serve replies to a request of n bytes. Errors of the stream are left to the next read of it.
func (r *Reader) serve(ctx context.Context, p *process, n int) error {
	message := make([]byte, min(n, mostAnswerBytes))
	if _, err := io.ReadFull(p.answers, message); err != nil {
		return nil
	}
	line, content, _ := bytes.Cut(message, []byte("\n"))
	q := fileRequest{content: content}
	if err := json.Unmarshal(line, &q); err != nil {
		return err
	}

	reply, err := r.reply(ctx, q)
	if errors.Is(err, fs.ErrPermission) && r.root.Object == nil { // GroupFiles goes on with the other files
		_ = binary.Write(p.in, binary.LittleEndian, -int64(syscall.EACCES))
		return nil
	}
	if err == nil {
		_, _ = p.in.Write(withLength(reply))
	}
	return err
}

func (r *Reader) reply(ctx context.Context, q fileRequest) ([]byte, error) {
	const mostRead = 4 << 20
	if q.Verb == "prefetch" {
		for _, name := range q.Names {
			go r.prefetch(name, q.Bytes)
		}
		return nil, nil
	}

	f, err := r.open(ctx, q.Name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}

	switch q.Verb {
	case "size":
		return fmt.Append(nil, info.Size), nil
	case "recall", "remember":
		return shareIndex(ctx, note{File: versionOf(info), Index: q.content}), nil
	}
	b := make([]byte, max(0, min(q.Bytes, info.Size-q.At, mostRead)))
	if n, err := f.ReadAt(b, q.At); n < len(b) {
		return nil, err
	}
	return b, nil
}

// prefetch leaves the start of an object in the cache of the image's links. Reading reports errors.
func (r *Reader) prefetch(name string, bytes int64) {
	if r.root.Object == nil {
		return
	}
	if f, err := r.open(r.root.Context, name); err == nil {
		storage.Expect(f.Object, 0, bytes)
		f.Close()
	}
}
