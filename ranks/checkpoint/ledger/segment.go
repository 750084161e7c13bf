package ledger

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/s2"

	"halorun/internal/files"
)

const (
	suffix     = ".seg"
	maxSegment = defaultSegment + recordSize + MostBytes
)

// ErrDamaged means that stored rows differ from the rows that were added.
var ErrDamaged = errors.New("damaged")

// Segments returns the sorted base names of the segment files in dir. If dir is missing, there are
// none.
func Segments(dir string) ([]string, error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var names []string
	for _, f := range files {
		if f.Type().IsRegular() && strings.HasSuffix(f.Name(), suffix) {
			names = append(names, f.Name())
		}
	}
	return names, nil
}

// Segment is an open segment file for reading. It is safe for concurrent use.
type Segment struct {
	file    *os.File
	entries []Entry
	stored  []stored // by index of entries
	inputs  map[int64]uint64
	buffers buffers
}

// stored is the location of an entry's rows in the segment. It is zero if the rows are in the
// temporary output.
type stored struct {
	at, length int64
	sum        uint64
	packed     bool
}

// Open reads the records of a segment, but not the rows. It skips records that are damaged, cut off
// or of another job, and returns an error only if it cannot read the file at all. Records that a
// process adds during the call may be missing.
func Open(path string, id JobID) (*Segment, error) {
	f, st, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	s := &Segment{file: f, inputs: map[int64]uint64{}}
	if err := s.read(id, st.Size()); err != nil {
		f.Close()
		return nil, err
	}
	return s, nil
}

// Reading from record to record needs small windows: most records are small or have a payload to
// skip. A search needs large ones.
const (
	walkWindow   = 4 << 10
	searchWindow = 64 << 10
)

func (s *Segment) read(id JobID, size int64) error {
	// A Writer never makes larger segments.
	w := window{file: s.file, size: min(size, maxSegment), buf: make([]byte, searchWindow)}
	first := w.view(0, walkWindow)
	if w.err != nil {
		return w.err
	}
	if isForeign(first, id) {
		return nil
	}
	sealed := newSealer(id)
	// Records after an unreadable part of the file are left out.
	for at := int64(headerSize); w.err == nil && at+recordSize <= w.size; {
		r, ok := sealed.parse(w.view(at, walkWindow), at, w.size-at-recordSize)
		if !ok {
			if at, ok = search(&w, sealed, at+1); !ok {
				break
			}
			continue
		}
		s.take(r, at+recordSize)
		at += recordSize + int64(r.length)
	}
	return nil
}

// search returns the offset of the first valid record at or after at.
func search(w *window, sealed sealer, at int64) (int64, bool) {
	for {
		b := w.view(at, searchWindow)
		if len(b) < recordSize {
			return 0, false
		}
		switch i := bytes.Index(b, []byte(recordMagic)); {
		case i < 0:
			at += int64(len(b) - len(recordMagic) + 1)
		case i > len(b)-recordSize:
			at += int64(i) // the next view contains all of it, unless the file ends
		default:
			at += int64(i)
			if _, ok := sealed.parse(b[i:], at, w.size-at-recordSize); ok {
				return at, true
			}
			at++
		}
	}
}

// take adds a record whose payload is at the given offset.
func (s *Segment) take(r record, at int64) {
	if r.kind != kindInput {
		s.entries = append(s.entries, r.entry())
		s.stored = append(s.stored, stored{at, int64(r.length), r.payloadSum, r.kind == kindPacked})
		return
	}
	b := make([]byte, r.length)
	if _, err := s.file.ReadAt(b, at); err != nil || xxhash.Sum64(b) != r.payloadSum {
		return
	}
	for i := range r.hi - r.lo {
		s.inputs[int64(r.lo+i)] = binary.LittleEndian.Uint64(b[8*i:])
	}
}

// Entries returns the tiles of the segment in the order in which they were added.
func (s *Segment) Entries() []Entry { return s.entries }

// Inputs returns the checksums of INPUT by row group. If a group was added twice, the later
// checksum counts.
func (s *Segment) Inputs() map[int64]uint64 { return s.inputs }

// Read reads the rows of Entries()[i] into dst, which has Hi-Lo slices of RowBytes. The entry must
// be Stored. If the rows are damaged, Read returns an ErrDamaged and leaves dst unchanged.
func (s *Segment) Read(i int, dst [][]byte) error {
	e, at := s.entries[i], s.stored[i]
	if !e.Stored {
		return fmt.Errorf("%s does not store %s", s.file.Name(), e.name())
	}
	if err := e.checkRows(dst); err != nil {
		return err
	}
	payload := s.buffers.get(int(at.length))
	defer s.buffers.put(payload)
	if _, err := s.file.ReadAt(*payload, at.at); errors.Is(err, io.EOF) {
		return s.damaged(e)
	} else if err != nil {
		return err
	}
	if xxhash.Sum64(*payload) != at.sum {
		return s.damaged(e)
	}
	rows := *payload
	if at.packed {
		plain := s.buffers.get(e.size())
		defer s.buffers.put(plain)
		if n, err := s2.DecodedLen(rows); err != nil || n != e.size() {
			return s.damaged(e)
		}
		var err error
		if rows, err = s2.Decode(*plain, rows); err != nil {
			return s.damaged(e)
		}
	}
	if xxhash.Sum64(rows) != e.Sum {
		return s.damaged(e)
	}
	for _, d := range dst {
		rows = rows[copy(d, rows):]
	}
	return nil
}

func (s *Segment) damaged(e Entry) error {
	return fmt.Errorf("%s: %s: %w", s.file.Name(), e.name(), ErrDamaged)
}

func (s *Segment) Close() error { return s.file.Close() }

// window is the part of a file that was read last.
type window struct {
	file io.ReaderAt
	size int64 // when the file was opened; later records are ignored
	buf  []byte
	at   int64
	have int
	err  error // the first read error; nothing after it is read
}

// view returns the bytes from offset at: at least recordSize, unless the file ends or cannot be
// read. If they are not in the window, it reads n bytes.
func (w *window) view(at int64, n int) []byte {
	if skip := at - w.at; skip >= 0 && skip+recordSize <= int64(w.have) {
		return w.buf[skip:w.have]
	}
	w.at, w.have = at, 0
	n = int(min(int64(n), w.size-at))
	if w.err != nil || n <= 0 {
		return nil
	}
	got, err := w.file.ReadAt(w.buf[:n], at)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	w.have = got
	return w.buf[:got]
}
