package journal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/sleep"
)

const (
	headerSize = 24
	sealOffset = 16
	magic      = "\xd7jrn"
	// MaxRecord is the largest size of a payload in bytes.
	MaxRecord = 1 << 20
)

// ID is the identity of a job. A Reader ignores records of other jobs.
type ID [32]byte

// seal returns the checksum of a record header at the given offset of the file.
func (id ID) seal(head []byte, at int64) uint64 {
	d := xxhash.NewWithSeed(xxhash.Sum64(id[:]) + uint64(at))
	_, _ = d.Write(head[:sealOffset]) // never fails
	return d.Sum64()
}

// Log is a file to which one process appends records. It is safe for concurrent use. After an error
// of the file, every later call returns the same error; records appended earlier stay valid.
type Log struct {
	file *os.File
	id   ID

	mu  sync.Mutex
	at  int64
	buf []byte
	err error

	syncMu sleep.Mutex
	synced int64 // bytes of the file
	upload func()
}

// Open returns a Log that appends to f, after its present content. The caller closes f.
func Open(f *os.File, id ID) (*Log, error) {
	st, err := f.Stat()
	if err != nil {
		return nil, err
	}
	return &Log{file: f, id: id, at: st.Size()}, nil
}

// Append appends records in a single write.
func (l *Log) Append(payloads ...[]byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.append(payloads...)
}

// Put appends one record, and returns its offset for Reader.RecordAt.
func (l *Log) Put(payload []byte) (at int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at = l.at
	return at, l.append(payload)
}

func (l *Log) append(payloads ...[]byte) error {
	if l.err != nil {
		return l.err
	}
	l.buf = l.buf[:0]
	for _, p := range payloads {
		if len(p) > MaxRecord {
			return fmt.Errorf("record of %d bytes exceeds the limit of %d bytes", len(p), MaxRecord)
		}
		first := len(l.buf)
		l.buf = append(l.buf, magic...)
		l.buf = binary.LittleEndian.AppendUint32(l.buf, uint32(len(p)))
		l.buf = binary.LittleEndian.AppendUint64(l.buf, xxhash.Sum64(p))
		l.buf = binary.LittleEndian.AppendUint64(l.buf, l.id.seal(l.buf[first:], l.at+int64(first)))
		l.buf = append(l.buf, p...)
	}
	if _, err := l.file.WriteAt(l.buf, l.at); err != nil {
		_ = l.file.Truncate(l.at) // best effort: readers skip an incomplete record
		l.err = err
		return err
	}
	l.at += int64(len(l.buf))
	return nil
}

// Bytes returns the size of the file.
func (l *Log) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.at
}

// SyncWith makes Sync call upload instead of waiting for the disk. It must precede the first Sync.
func (l *Log) SyncWith(upload func()) { l.upload = upload }

// Sync writes all records appended so far to the disk, so that they survive a crash of the host.
// Calls that wait for a running fdatasync share the next one.
func (l *Log) Sync() error {
	want := l.Bytes()
	l.syncMu.Lock()
	defer l.syncMu.Unlock()
	if l.synced >= want {
		return nil
	}
	upTo := l.Bytes()
	var err error
	if l.upload != nil {
		l.upload()
	} else {
		err = datasync(l.file)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		// After an error the kernel may drop the unwritten data, and the next fdatasync then
		// reports success.
		l.err = errors.Join(l.err, err)
		return l.err
	}
	l.synced = upTo
	return l.err
}

func datasync(f *os.File) error {
	if err := platform.SyncData(f); !errors.Is(err, unix.EINVAL) { // EINVAL: a file in memory
		return err
	}
	return nil
}

// Reader reads records in file order. It is not safe for concurrent use.
type Reader struct {
	file   io.ReaderAt
	id     ID
	at     int64 // offset of the next record
	last   int64 // offset of the record that was returned last
	buf    []byte
	base   int64 // offset of buf in the file
	window int   // the number of bytes read at a time
}

// NewReader returns a Reader that starts at the beginning of f.
func NewReader(f io.ReaderAt, id ID) *Reader { return &Reader{file: f, id: id, window: 256 << 10} }

// Last returns the offset of the record that Next has returned last.
func (r *Reader) Last() int64 { return r.last }

// RecordAt returns the record at an offset, or nil if it is damaged. The slice is valid until the
// next call.
func (r *Reader) RecordAt(at int64) ([]byte, error) {
	r.window = 4 << 10 // the next record may be anywhere
	return r.parse(at)
}

// Next returns the next record, or nil if there is none yet. The slice is valid until the next
// call.
func (r *Reader) Next() ([]byte, error) {
	b, err := r.parse(r.at)
	if b == nil && err == nil {
		// The record at this offset may be incomplete: it is still being written, or its writer
		// died. In the second case, later records follow it.
		b, err = r.search()
	}
	if b == nil {
		r.buf = r.buf[:0] // read the file again next time: these bytes may change
	}
	return b, err
}

// parse returns the record at the given offset and moves the Reader past it. It returns nil if
// there is no complete record.
func (r *Reader) parse(at int64) (payload []byte, err error) {
	head, err := r.view(at, headerSize)
	if err != nil || len(head) < headerSize || string(head[:4]) != magic {
		return nil, err
	}
	n := binary.LittleEndian.Uint32(head[4:])
	if n > MaxRecord || binary.LittleEndian.Uint64(head[sealOffset:]) != r.id.seal(head, at) {
		return nil, nil
	}
	b, err := r.view(at, headerSize+int(n))
	if err != nil || len(b) < headerSize+int(n) || binary.LittleEndian.Uint64(b[8:]) != xxhash.Sum64(b[headerSize:]) {
		return nil, err
	}
	r.last, r.at = at, at+int64(len(b))
	return b[headerSize:], nil
}

// search returns the first record after r.at. If there is none, r.at stays.
func (r *Reader) search() ([]byte, error) {
	for at := r.at + 1; ; {
		b, err := r.view(at, headerSize)
		if err != nil || len(b) < headerSize {
			return nil, err
		}
		b = r.buf[at-r.base:]
		i := bytes.Index(b, []byte(magic))
		if i < 0 {
			at += int64(len(b) - len(magic) + 1)
			continue
		}
		at += int64(i)
		if payload, err := r.parse(at); payload != nil || err != nil {
			return payload, err
		}
		at++
	}
}

// view returns n bytes from the offset at, or fewer if the file ends.
func (r *Reader) view(at int64, n int) ([]byte, error) {
	if skip := at - r.base; skip >= 0 && skip+int64(n) <= int64(len(r.buf)) {
		return r.buf[skip : skip+int64(n)], nil
	}
	size := max(n, r.window)
	if cap(r.buf) < size {
		r.buf = make([]byte, size)
	}
	got, err := r.file.ReadAt(r.buf[:size], at)
	r.buf, r.base = r.buf[:got], at
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return r.buf[:min(n, got)], nil
}
