package distance

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/span"
	"halorun/internal/spill"
	"halorun/kernels/label"
	"halorun/kernels/slabs"
)

// Solid holds all rows of a volume, by their numbers in a layout. Call Put for those of this rank, then Resolve, then Row.
// All methods but Resolve and Close are safe for concurrent use.
type Solid struct {
	Rule
	layout slabs.Layout
	runs   []span.Span
	store  spill.Allocator
	rows   spill.Region // as Marker.Local writes them
	marks  spill.Region // row by row, with the planes of each together

	mu      sync.Mutex
	idle    []*solidReader // the latest one comes last
	threads int
}

// SolidBytes returns the memory that a Solid of so many rows needs without a scratch file.
func (r Rule) SolidBytes(rows int) int64 { return int64(rows) * int64(r.LocalBytes()+r.MarkBytes()) }

// NewSolid returns an empty Solid, which gets some runs of rows. What exceeds the memory goes to a scratch file, unless
// scratch is nil.
func NewSolid(r Rule, layout slabs.Layout, runs []span.Span, memory int64, scratch func() (spill.File, error)) (s *Solid, err error) {
	s = &Solid{Rule: r, layout: layout, runs: runs}
	s.store.Limit, s.store.Create = memory, scratch
	if s.marks, err = s.store.Allocate(int64(layout.Len()) * int64(r.MarkBytes())); err == nil {
		s.rows, err = s.store.Allocate(s.offset(layout.Len()))
	}
	return s, err
}

func (s *Solid) offset(number int) int64 { return int64(number) * int64(s.LocalBytes()) }

func (s *Solid) markOffset(z, y int) int64 { return int64(y*s.layout.Depth+z) * int64(s.MarkBytes()) }

// Put stores a row, as Marker.Local has written it.
func (s *Solid) Put(number int, row []byte) error {
	return s.rows.Write(s.offset(number), row[:s.LocalBytes()])
}

// Local writes a row to dst, in the form that Put accepts.
func (s *Solid) Local(number int, dst []byte) error {
	row, err := s.rows.Read(s.offset(number), s.LocalBytes(), new([]byte))
	copy(dst, row)
	return err
}

// Resolve gives each rank the rows of all others. It can be repeated after a failure. others is nil if this rank has all rows.
func (s *Solid) Resolve(threads int, others label.Post) (err error) {
	s.idle, s.threads = nil, threads
	if others != nil {
		self, ranks := others.Place()
		for step := 1; step < ranks && err == nil; step++ {
			sent := make(chan error, 1)
			go func() { sent <- s.send(others, (self+step)%ranks) }()
			err = cmp.Or(s.receive(others, (self+ranks-step)%ranks), <-sent)
		}
	}

	marker, own := NewMarker(s.Rule), make([]byte, s.MarkBytes())
	var buffer, row []byte
	for number := 0; number < s.layout.Len() && err == nil; number++ {
		if row, err = s.rows.Read(s.offset(number), s.LocalBytes(), &buffer); err == nil {
			marker.unpack(own, row)
			err = s.marks.Write(s.markOffset(s.layout.At(number)), own)
		}
	}
	return err
}

// A message has the offset of at most pieceBytes in Solid.rows, and then those. An empty one ends the rows of a rank.
const offsetBytes, pieceBytes = 8, 1 << 20

func (s *Solid) send(others label.Post, to int) error {
	var buffer []byte
	for _, run := range s.runs {
		for at, end := s.offset(run.Lo), s.offset(run.Hi); at < end; at += pieceBytes {
			piece, err := s.rows.Read(at, int(min(end-at, pieceBytes)), &buffer)
			if err == nil {
				err = others.Send(to, append(binary.LittleEndian.AppendUint64(nil, uint64(at)), piece...))
			}
			if err != nil {
				return cmp.Or(err, others.Send(to, nil)) // so that the other rank does not wait
			}
		}
	}
	return others.Send(to, nil)
}

// receive takes all messages of a rank, also after a failure of the scratch file, so that the rank does not wait.
func (s *Solid) receive(others label.Post, from int) (failure error) {
	for {
		b, err := others.Receive(from, offsetBytes+pieceBytes)
		if err != nil || len(b) <= offsetBytes {
			return cmp.Or(failure, err)
		}
		at, piece := int64(binary.LittleEndian.Uint64(b)), b[offsetBytes:]
		if at < 0 || at > s.rows.Size-int64(len(piece)) {
			failure = fmt.Errorf("rank %d sent rows that lie outside the volume", from)
		} else if failure == nil {
			failure = s.rows.Write(at, piece)
		}
	}
}

// solidReader computes planes for one goroutine. It is the Source of its Volume.
type solidReader struct {
	of      *Solid
	volume  *Volume
	plane   [][]byte
	buffers [2][]byte
	err     error
}

// Marks implements Source.
func (r *solidReader) Marks(z, y int) []byte {
	b, err := r.of.marks.Read(r.of.markOffset(z, y), r.of.MarkBytes(), &r.buffers[0])
	if err != nil {
		r.err = err
	}
	return b
}

// Samples implements Source.
func (r *solidReader) Samples(z, y int) []byte {
	b, err := r.of.rows.Read(r.of.offset(r.of.layout.Number(z, y)), r.of.LocalBytes(), &r.buffers[1])
	r.err = cmp.Or(r.err, err)
	return b
}

// readerFor takes the reader that has plane z, or else the one before. Others stay for their threads as long as possible.
func (s *Solid) readerFor(z int) *solidReader {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := func(z int) int {
		return slices.IndexFunc(s.idle, func(r *solidReader) bool { return r.volume.latest == z })
	}
	i := at(z)
	if i < 0 {
		i = at(z - 1)
	}
	if i < 0 && len(s.idle) < s.threads {
		return &solidReader{of: s, volume: NewVolume(s.Rule, s.layout.Height), plane: rowbuf.New(s.layout.Height, s.Width*s.PixelBytes())}
	}
	r := s.idle[max(0, i)]
	s.idle = slices.Delete(s.idle, max(0, i), max(0, i)+1)
	return r
}

// Row writes a row of the result. It computes a whole plane, unless a recent call has done so.
func (s *Solid) Row(number int, dst []byte) error {
	z, y := s.layout.At(number)
	r := s.readerFor(z)
	if r.volume.latest != z {
		r.volume.Apply(r.plane, r, span.Span{Hi: s.layout.Depth}, z, 0)
	}
	if r.err != nil {
		return r.err
	}
	copy(dst, r.plane[y])
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = append(s.idle, r)
	return nil
}

// Bytes returns the memory that the rows occupy.
func (s *Solid) Bytes() int64 { return s.store.Bytes() }

// Close releases the scratch file.
func (s *Solid) Close() { s.store.Close() }
