package head

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"syscall"

	"halorun/internal/platform"
	"halorun/internal/storage"
)

const (
	mostPiece  = 1 << 20       // bytes of a file in a message
	mostFile   = math.MaxInt32 // bytes of Put and Get
	mostDrafts = 64            // of a connection

	WholeBytes = 128 << 10 // a file up to this size is sent when it is opened
	startBytes = 16 << 10  // of a larger file, for its header

	// MostMessage is the size of a piece with the names before it.
	MostMessage = mostPiece + 64<<10
	// MostFiles is the most files of one call of OpenAll.
	MostFiles = 64
)

// Verbs of requests. Those from verbWrite on name a draft.
const (
	verbOpen     = iota // the body is a question
	verbIdentify        // the body is a question
	verbLoad
	verbRead  // size bytes from at on
	verbWrite // the body, from at on
	verbPut   // the body is the bytes from at on of a file with size bytes
	verbGet
	verbStat
	verbReset
	verbSync
	verbs
)

var (
	errRequest = errors.New("invalid request for a file")
	errAnswer  = errors.New("invalid answer to a request for a file")
)

// request is a message to the server: the verb, five uvarints (at, size, modTime and the lengths of the two names),
// the names and the body. An empty message ends the connection.
type request struct {
	verb              byte
	at, size, modTime int64
	name              string
	file              string // within a draft that is a folder
	body              []byte
}

// header returns the bytes before the body.
func (r request) header() []byte {
	b := append(make([]byte, 0, 32+len(r.name)+len(r.file)), r.verb)
	for _, n := range [...]int64{r.at, r.size, r.modTime, int64(len(r.name)), int64(len(r.file))} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(append(b, r.name...), r.file...)
}

// parseRequest returns a request whose body lies in b.
func parseRequest(b []byte) (r request, err error) {
	if len(b) == 0 || len(b) > MostMessage || b[0] >= verbs {
		return r, errRequest
	}
	r.verb, b = b[0], b[1:]
	var name, file int64
	for _, field := range [...]*int64{&r.at, &r.size, &r.modTime, &name, &file} {
		value, n := binary.Uvarint(b)
		if n <= 0 {
			return r, errRequest
		}
		*field, b = int64(value), b[n:]
	}
	if min(r.at, r.size, name, file) < 0 || name > int64(len(b))-file || max(r.size, MostMessage) > math.MaxInt64-r.at {
		return r, errRequest
	}
	r.name, r.file, r.body = string(b[:name]), string(b[name:name+file]), b[name+file:]
	return r, nil
}

// question is the JSON in a request about several files.
type question struct {
	Key   []byte `json:",omitempty"` // for storage.Identify
	Files []wanted
}

type wanted struct {
	Name []byte            // need not be UTF-8
	Copy *storage.Identity `json:",omitempty"`
}

// reply describes a file. An answer is a JSON list of replies, and then the bytes of all of them in messages that are
// not empty. The answer to verbRead has only the bytes. An empty message breaks the bytes off, and is followed by a
// list with the Error.
type reply struct {
	Error    *Error            `json:",omitempty"`
	Same     bool              `json:",omitempty"` // the copy is as good
	Size     int64             `json:",omitempty"`
	ModTime  int64             `json:",omitempty"`
	Bytes    int64             `json:",omitempty"` // that follow
	Identity *storage.Identity `json:",omitempty"`
}

func (r reply) info(name string) storage.Info {
	return storage.Info{Name: name, Size: r.Size, ModTime: r.ModTime}
}

// Error is an error of the server's store. It has the same text, and the causes that callers ask for.
type Error struct {
	Text    string
	Errno   platform.Errno `json:",omitempty"`
	Missing bool           `json:",omitempty"` // fs.ErrNotExist
	Changed bool           `json:",omitempty"` // storage.ErrChanged
	Unseen  bool           `json:",omitempty"` // storage.ErrUnseen
	Broken  string         `json:",omitempty"` // a symbolic link whose target is missing
	Op, Why string         `json:",omitempty"` // as in fs.PathError
}

func failure(err error) reply {
	errno, _ := errors.AsType[syscall.Errno](err)
	broken, _ := errors.AsType[storage.BrokenLink](err)
	missing, changed := errors.Is(err, fs.ErrNotExist), errors.Is(err, storage.ErrChanged)
	e := &Error{Text: err.Error(), Errno: platform.Errno(errno), Missing: missing, Changed: changed, Broken: broken.Name}
	e.Unseen = errors.Is(err, storage.ErrUnseen)
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		e.Op, e.Why = path.Op, path.Err.Error()
	}
	return reply{Error: e}
}

func (e *Error) Error() string { return e.Text }

func (e *Error) Unwrap() error {
	switch {
	case e.Op != "":
		inner := *e
		inner.Op, inner.Text = "", e.Why
		return &fs.PathError{Op: e.Op, Err: &inner}
	case e.Broken != "":
		return storage.BrokenLink{Name: e.Broken}
	case e.Errno != 0:
		return syscall.Errno(e.Errno)
	case e.Missing:
		return fs.ErrNotExist
	case e.Changed:
		return storage.ErrChanged
	case e.Unseen:
		return storage.ErrUnseen
	}
	return nil
}
