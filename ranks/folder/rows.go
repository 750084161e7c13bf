package folder

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"

	"halorun/internal/platform"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks"
	"halorun/ranks/checkpoint/journal"
)

// An image's table is text, the lines of package table. A member sends the text in pieces while it
// computes. The Dispatcher appends each piece to the journal as it is, before the image's Record.
// So rows are as durable as records, need no sync of their own, and are removed with the journal.
//
// A piece is the byte rowsMark, the ID of its Rows in 8 bytes, and text.
const (
	rowsMark        = 1
	rowsHeaderBytes = 9
)

// Rows refers to an image's table of objects in the journal.
type Rows struct {
	ID uint64 `json:"id"` // random, so that it differs from those of abandoned tries
	// Bytes is the size of the text. Earlier versions kept plain CSV, and set Untyped instead. They cannot read the
	// lines, and compute an image again because its size seems wrong.
	Bytes    int64 `json:"lines,omitempty"`
	Untyped  int64 `json:"bytes,omitempty"`
	Outlines bool  `json:"outlines,omitempty"` // the rows have the outlines of their objects
	Located  bool  `json:"located,omitempty"`  // the rows of a stack have their table.Plane, well and field

	at []int64 // the offsets of the pieces
}

// Size returns the number of bytes of the text.
func (r *Rows) Size() int64 { return r.Bytes + r.Untyped }

func isRows(b []byte) bool { return len(b) > rowsHeaderBytes && b[0] == rowsMark }

// unclaimedPieces has the pieces that no record has claimed yet, by Rows.ID.
type unclaimedPieces map[uint64]Rows

func (l unclaimedPieces) add(piece []byte, at int64) {
	id := binary.BigEndian.Uint64(piece[1:])
	l[id] = Rows{Bytes: l[id].Bytes + int64(len(piece)-rowsHeaderBytes), at: append(l[id].at, at)}
}

// claim gives a record its pieces. If some are missing, the record loses its table.
func (l unclaimedPieces) claim(r *Record) {
	if t := r.Table; t != nil {
		if t.at = l[t.ID].at; t.at == nil || l[t.ID].Bytes != t.Size() {
			r.Table = nil
		}
		delete(l, t.ID)
	}
}

// keepRows appends a piece to the journal. Without the piece, the job cannot complete its table.
func (d *Dispatcher) keepRows(piece []byte) {
	at, err := d.record.log.Put(piece)
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.fail(fmt.Errorf("cannot keep the rows of the table in the journal: %w", err))
	} else {
		d.record.loose.add(piece, at)
	}
}

// rowsSender sends a table to the Dispatcher. flush must be called at the end.
type rowsSender struct {
	ctx   context.Context
	link  Link
	rows  *Rows
	piece []byte
}

func (s *rowsSender) Write(text []byte) (n int, err error) {
	for n < len(text) && err == nil {
		more := min(len(text)-n, pieceBytes-len(s.piece))
		s.piece, n = append(s.piece, text[n:n+more]...), n+more
		if len(s.piece) == pieceBytes {
			err = s.flush()
		}
	}
	return n, err
}

func (s *rowsSender) flush() error {
	piece := s.piece
	s.piece = piece[:rowsHeaderBytes]
	if !isRows(piece) {
		return nil
	}
	s.rows.Bytes += int64(len(piece) - rowsHeaderBytes)
	return s.link.Send(s.ctx, piece)
}

// sendRows sends the table that write produces.
func (m *Member) sendRows(ctx context.Context, write func(io.Writer) error) (*Rows, error) {
	id := rand.Uint64()
	s := &rowsSender{ctx, m.link, &Rows{ID: id, Outlines: m.job.Outlines, Located: true}, binary.BigEndian.AppendUint64([]byte{rowsMark}, id)}
	if err := write(s); err != nil {
		return nil, err
	}
	return s.rows, s.flush()
}

// tableFile returns ranks.Job.Table for an image, without a path.
func (j *Job) tableFile() ranks.File {
	if !j.Table {
		return ranks.File{}
	}
	return ranks.File{Name: "a scratch file for the table"}
}

// computeWhole computes all of an image in this thread, and sends the rows of its table if the job
// has one.
func (m *Member) computeWhole(ctx context.Context, w *work, put func(y int, rows [][]byte) error) (err error) {
	t := compute.Thread{Input: w.reader, Caller: m.job.caller(w), Watcher: &w.watcher, Progress: m.progress(ctx, w.Entry, w.pixels())}
	if !m.job.Table {
		return t.All(ctx, w.image, put, nil)
	}
	w.table, err = m.sendRows(ctx, func(to io.Writer) error { return t.All(ctx, w.image, put, to) })
	return err
}

// withTable calls run for a large image. If the job has a table, the head then sends its rows.
func (s *largeWorker) withTable(p *largePart, job ranks.Job, e Epoch, run func(ranks.Job) error) (_ *Rows, err error) {
	if !s.job.Table || e.Rank != e.Head {
		return nil, run(job)
	}
	if p.tableAt.Path == "" {
		if p.table, err = scratch.In(job.Scratch)(); err == nil {
			p.tableAt, err = platform.Share(p.table)
		}
		if err != nil {
			return nil, err
		}
	}
	job.Table.Path = p.tableAt.Path
	if err := run(job); err != nil {
		return nil, err
	}
	return s.sendRows(s.ctx, func(to io.Writer) error {
		_, err := io.Copy(to, io.NewSectionReader(p.table, 0, math.MaxInt64))
		return err
	})
}

// RowsReader reads tables from a journal, one after the other.
type RowsReader struct {
	records *journal.Reader
	left    []int64 // pieces
	text    []byte
}

// NewRowsReader returns a RowsReader. Start chooses its table.
func NewRowsReader(f io.ReaderAt, id journal.ID) *RowsReader {
	return &RowsReader{records: journal.NewReader(f, id)}
}

// Start makes Read return the text of a table from its beginning.
func (r *RowsReader) Start(table *Rows) { r.left, r.text = table.at, nil }

var errRowsDamaged = errors.New("rows in the journal are damaged; resume or repeat the job")

func (r *RowsReader) Read(b []byte) (int, error) {
	if len(r.text) == 0 {
		if len(r.left) == 0 {
			return 0, io.EOF
		}
		piece, err := readPiece(r.records, r.left[0])
		if err != nil {
			return 0, err
		}
		r.left, r.text = r.left[1:], piece[rowsHeaderBytes:]
	}
	n := copy(b, r.text)
	r.text = r.text[n:]
	return n, nil
}

func readPiece(from *journal.Reader, at int64) ([]byte, error) {
	piece, err := from.RecordAt(at)
	if err == nil && !isRows(piece) {
		err = errRowsDamaged
	}
	return piece, err
}

// hasTime reports whether modTime is the modification time of the recorded input. It is always true
// for an address, whose ETag is compared instead.
func (r *Record) hasTime(modTime int64) bool { return r.ModTime == modTime || storage.IsAddress(r.In) }
