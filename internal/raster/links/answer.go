package links

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"io/fs"

	"halorun/internal/storage"
)

const (
	wholeBytes = 128 << 10 // a file up to this size is sent when it is opened
	startBytes = 16 << 10  // of a larger file, for its header
	batchFiles = 64
	batchBytes = 1 << 20

	// MaxMessage is more bytes than a question or an answer has.
	MaxMessage = 2 * batchBytes
)

// question opens files, or reads a range of one.
type question struct {
	Open []wanted `json:",omitempty"` // all but the first are needed only later, if at all

	Name        []byte `json:",omitempty"` // need not be UTF-8
	ModTime, At int64  `json:",omitempty"`
	Bytes       int    `json:",omitempty"`
}

type wanted struct {
	Name []byte
	Copy *storage.Identity `json:",omitempty"` // of the asking host's file with that name
}

// reply describes a file. An answer has the length of the replies' JSON in 4 bytes, that JSON, and the
// bytes of each reply.
type reply struct {
	Missing bool   `json:",omitempty"`
	Broken  string `json:",omitempty"` // as in storage.BrokenLink
	Error   string `json:",omitempty"`
	Same    bool   `json:",omitempty"` // the copy is as good
	Size    int64  `json:",omitempty"`
	ModTime int64  `json:",omitempty"`
	Bytes   int    `json:",omitempty"`

	bytes []byte
}

// Answer answers a question of Fetch. The answer consists of all parts.
func (s *Set) Answer(ctx context.Context, from storage.Store, asked []byte) (parts [][]byte) {
	var q question
	var replies []reply
	files := confined{pinned{s, from}}
	switch err := json.Unmarshal(asked, &q); {
	case err != nil || len(q.Open) > batchFiles || q.At < 0 || q.Bytes < 0 || q.Bytes > batchBytes:
		replies = append(replies, reply{Error: "invalid request for a file"})
	case len(q.Open) == 0:
		replies = append(replies, files.reply(ctx, q.Name, func(f storage.File, r *reply) error {
			if r.ModTime != q.ModTime {
				return ErrChanged
			}
			return r.read(f, q.At, int64(q.Bytes))
		}))
	default:
		for i, sent := 0, 0; i < len(q.Open) && sent < batchBytes; i++ {
			r := files.reply(ctx, q.Open[i].Name, func(f storage.File, r *reply) error { return r.open(f, q.Open[i].Copy, s.key()) })
			replies = append(replies, r)
			sent += r.Bytes
			if r.Size > wholeBytes && !r.Same {
				break // large files take longer than a round trip
			}
		}
	}
	header, _ := json.Marshal(replies) // numbers and strings cannot fail
	parts = [][]byte{binary.LittleEndian.AppendUint32(nil, uint32(len(header))), header}
	for _, r := range replies {
		parts = append(parts, r.bytes)
	}
	return parts
}

// key chooses the blocks in which copies are compared.
func (s *Set) key() []byte { return []byte(s.Exact) }

// reply opens a file, and lets fill complete its reply.
func (c confined) reply(ctx context.Context, name []byte, fill func(storage.File, *reply) error) (r reply) {
	o, err := c.Open(ctx, string(name))
	if err != nil {
		broken, _ := errors.AsType[storage.BrokenLink](err)
		return reply{Missing: errors.Is(err, fs.ErrNotExist), Broken: broken.Name, Error: err.Error()}
	}
	defer o.Close()
	info, err := o.Stat(ctx)
	r.Size, r.ModTime = info.Size, info.ModTime
	if err == nil {
		err = fill(storage.File{Context: ctx, Object: o}, &r)
	}
	if err != nil {
		return reply{Error: err.Error()}
	}
	return r
}

// open compares a file with a copy, which may be nil, or else reads its beginning.
func (r *reply) open(f storage.File, copied *storage.Identity, key []byte) error {
	if copied != nil && copied.Size == r.Size && copied.ModTime == r.ModTime {
		id, err := storage.Identify(f, key)
		if r.Same = id.Same(*copied); err != nil || r.Same {
			return err
		}
	}
	if r.Size > wholeBytes {
		return r.read(f, 0, startBytes)
	}
	return r.read(f, 0, r.Size)
}

func (r *reply) read(f storage.File, at, n int64) error {
	r.Bytes, r.bytes = int(n), make([]byte, n)
	_, err := f.ReadAt(r.bytes, at)
	if err == io.EOF {
		return ErrChanged
	}
	return err
}

// parseAnswer returns at least one reply.
func parseAnswer(b []byte) (replies []reply, err error) {
	invalid := errors.New("invalid answer to a request for a file")
	if len(b) < 4 || int64(binary.LittleEndian.Uint32(b)) > int64(len(b)-4) {
		return nil, invalid
	}
	end := 4 + binary.LittleEndian.Uint32(b)
	if json.Unmarshal(b[4:end], &replies) != nil || len(replies) == 0 {
		return nil, invalid
	}
	b = b[end:]
	for i, r := range replies {
		if r.Bytes < 0 || r.Bytes > len(b) {
			return nil, invalid
		}
		replies[i].bytes, b = b[:r.Bytes], b[r.Bytes:]
	}
	return replies, nil
}
