package label

import (
	"context"
	"slices"
	"sort"
	"sync"
	"unsafe"

	"halorun/internal/spill"
	"halorun/kernels/dtype"
	"halorun/kernels/slabs"
)

// Volume labels the connected objects in the rows of a volume, which have the numbers of a
// slabs.Layout. Labels count in the order of z, y and x.
type Volume struct {
	layout
	depth, height int
	pieces        []piece // by their numbers
	marks         spill.Region
	unwritten     [32]unwritten // by the index of the piece
	// store has the data that is read in order. Forests have their own share of the memory, because
	// their random accesses are slowest in a scratch file.
	store, forests spill.Allocator

	// Resolve sets these:
	shares  []share
	count   uint32
	readers *sync.Pool
	*ranking
}

// piece is adjacent rows of a plane, which are read from the store together.
type piece struct {
	Rows         // as z·height + y
	number int   // of its first row in the slabs.Layout
	at     int64 // of its marks in Volume.marks, or ownMarks
	runs   int
	kept   spill.Region // the node of each run, and in the end its label
}

const (
	ownMarks   = -1       // piece.at of a border on rank 0: piece.kept has marks, then nodes
	pieceRuns  = 64 << 10 // the most runs that a piece can have, unless one row can have more
	pieceBytes = int64(unsafe.Sizeof(piece{}) + unsafe.Sizeof(&piece{}))
)

// unwritten buffers the marks of consecutive rows for Put. A write to the scratch file for each row
// would take longer than labelling the row.
type unwritten struct {
	sync.Mutex
	at    int64
	marks []byte
}

func (u *unwritten) flush(to spill.Region) error {
	if len(u.marks) == 0 {
		return nil
	}
	err := to.Write(u.at, u.marks)
	if err == nil {
		u.marks = u.marks[:0]
	}
	return err
}

// pieceRows returns the most rows of a piece.
func (l layout) pieceRows() int { return max(1, pieceRuns/max(64, l.mostRuns())) }

// NewVolume returns an empty Volume for some rows, which are numbered as order says.
func NewVolume(r Rule, width int, order slabs.Layout, rows []Rows, memory int64, scratch func() (File, error)) (*Volume, error) {
	if err := checkWidth(width); err != nil {
		return nil, err
	}
	v, size := &Volume{layout: r.layout(width), depth: order.Depth, height: order.Height}, int64(0)
	for _, rest := range rows {
		for rest.Lo < rest.Hi {
			z, y := order.At(rest.Lo)
			_, turn := order.Turn(z, y)
			first, n := z*v.height+y, min(rest.Hi-rest.Lo, turn.Hi-y, v.pieceRows())
			v.pieces = append(v.pieces, piece{Lo: first, Hi: first + n, number: rest.Lo, at: size})
			rest.Lo, size = rest.Lo+n, size+int64(n*v.rowBytes())
		}
	}
	v.forests.Limit = max(0, memory-v.ownBytes()) / 3
	v.store.Limit = memory - v.forests.Limit
	v.store.Create, v.forests.Create = scratch, scratch
	v.store.Rewind(spill.Region{}, v.ownBytes())
	var err error
	v.marks, err = v.store.Allocate(size)
	return v, err
}

func (v *Volume) ownBytes() int64 { return int64(len(v.pieces)) * pieceBytes }

// find returns the index of the piece with a number, and the row in it.
func (v *Volume) find(number int) (index, row int) {
	index = sort.Search(len(v.pieces), func(i int) bool { return v.pieces[i].number > number }) - 1
	return index, number - v.pieces[index].number
}

// Put stores the marks of a row, as a Marker has written them.
func (v *Volume) Put(number int, row []byte) error {
	index, i := v.find(number)
	p, u, size := &v.pieces[index], &v.unwritten[index%len(v.unwritten)], v.rowBytes()
	u.Lock()
	defer u.Unlock()
	at := p.at + int64(i*size)
	if i == 0 || at != u.at+int64(len(u.marks)) {
		if err := u.flush(v.marks); err != nil {
			return err
		}
		u.at = at
	}
	n := len(u.marks)
	u.marks = slices.Grow(u.marks, size)[:n+size]
	v.unpack(u.marks[n:], row)
	p.runs += v.countRuns(u.marks[n:])
	return nil
}

// Local writes the marks of a row to dst, in the form that Put accepts.
func (v *Volume) Local(number int, dst []byte) error {
	index, i := v.find(number)
	u := &v.unwritten[index%len(v.unwritten)]
	u.Lock()
	defer u.Unlock()
	if err := u.flush(v.marks); err != nil {
		return err
	}
	var buffer []byte
	marks, err := v.marks.Read(v.pieces[index].at+int64(i*v.rowBytes()), v.rowBytes(), &buffer)
	if err == nil {
		v.pack(dst, marks)
	}
	return err
}

// Resolve computes the labels together with all other ranks, in the given number of goroutines.
// Call it after Put has stored all local rows. It starts from the marks, so it can be repeated
// after a failure. post is nil if this rank has all rows.
func (v *Volume) Resolve(ctx context.Context, threads int, post Post) error {
	for i := range v.unwritten {
		if err := v.unwritten[i].flush(v.marks); err != nil {
			return err
		}
	}
	v.readers = &sync.Pool{New: func() any { return &reader{of: v} }}
	v.store.Rewind(v.marks, v.ownBytes())
	v.ranking = &ranking{most: v.Largest}
	v.cut(threads)
	defer func() {
		v.shares = nil
		v.forests.Rewind(spill.Region{}, 0)
	}()
	newJoiner := func(ctx context.Context) *joiner { return &joiner{ctx: ctx, of: v} }
	if err := inThreads(ctx, threads, v.shares, newJoiner, (*joiner).summarise); err != nil {
		return err
	}
	if err := v.exchange(newJoiner(ctx), post); err != nil {
		return err
	}
	if err := inThreads(ctx, threads, v.shares, newJoiner, (*joiner).label); err != nil {
		return err
	}
	return v.choose(post)
}

// Count returns the number of objects of all ranks.
func (v *Volume) Count() uint32 { return v.countOf(v.count) }

// withRuns passes the runs of a row to use. Those of dropped objects have the label 0.
func (v *Volume) withRuns(number int, use func([]Span)) error {
	r := v.readers.Get().(*reader)
	defer v.readers.Put(r)
	index, i := v.find(number)
	s, err := r.sheet(&v.pieces[index])
	if err == nil {
		use(s.row(i))
	}
	return err
}

// Spans appends the runs of a row that have a label.
func (v *Volume) Spans(number int, dst []Span) ([]Span, error) {
	err := v.withRuns(number, func(runs []Span) {
		for _, run := range runs {
			if run.Label = v.relabel(run.Label); run.Label != 0 {
				dst = append(dst, run)
			}
		}
	})
	return dst, err
}

// Row writes the labels of a row as uint32.
func (v *Volume) Row(number int, dst []byte) error {
	return v.withRuns(number, func(runs []Span) {
		fill(dtype.View[uint32](dst)[:v.width], runs, v.relabel)
	})
}

// ColourRow writes the colours of a row as RGB.
func (v *Volume) ColourRow(number int, dst []byte) error {
	return v.withRuns(number, func(runs []Span) {
		fill(dtype.View[[3]byte](dst)[:v.width], runs, func(label uint32) [3]byte { return colour(v.relabel(label)) })
	})
}

// Bytes returns the memory that the rows occupy.
func (v *Volume) Bytes() int64 { return v.store.Bytes() + v.forests.Bytes() }

// Close releases the scratch files.
func (v *Volume) Close() {
	v.store.Close()
	v.forests.Close()
}
