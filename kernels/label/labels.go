package label

import (
	"fmt"
	"sort"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/span"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
)

// MaxWidth is the width up to which the index of a record can count the runs of two rows.
const MaxWidth = indexBits / 2

// File is a scratch file. It is safe for concurrent use.
type File = spill.File

// Rows is the interval of rows [Lo, Hi).
type Rows = span.Span

// Labels holds the rows of one rank. Call Put for each of them, then Resolve, then Row and Spans. All methods
// but Resolve and Close are safe for concurrent use.
type Labels struct {
	layout
	height  int
	local   []stretch
	store   spill.Allocator
	marks   spill.Region
	runs    []uint32 // how many each local row has
	threads sync.Pool

	// Resolve sets these:
	starts []int64 // where each local row's records begin in those of its band
	bands  []band
	count  uint32
	*ranking
}

// stretch is adjacent rows, with the number of the first among the local rows.
type stretch struct {
	Rows
	first int
}

// thread is the memory of one goroutine.
type thread struct {
	marks, records []byte
	runs, above    []Span
}

// rowEntryBytes is the size of a row's entries in runs and starts.
const rowEntryBytes = 4 + 8

// Bytes returns the most memory that Labels of a whole image need without a scratch file.
func (r Rule) Bytes(width, height int) int64 {
	l := r.layout(width)
	return int64(height) * int64(rowEntryBytes+l.rowBytes()+4*l.mostRuns())
}

// LaneBytes returns the most memory that a thread needs in addition to Bytes, for its sweep and a
// summary.
func (r Rule) LaneBytes(width int) int64 { return 256 * int64(r.layout(width).mostRuns()) }

// New returns empty Labels for some rows of an image, which must be sorted and have gaps between them. What
// exceeds the memory goes to a scratch file, unless scratch is nil.
func New(r Rule, width, height int, rows []Rows, memory int64, scratch func() (File, error)) (*Labels, error) {
	if err := checkWidth(width); err != nil {
		return nil, err
	}
	l, n := &Labels{layout: r.layout(width), height: height}, 0
	for _, run := range rows {
		l.local = append(l.local, stretch{run, n})
		n += run.Hi - run.Lo
	}
	l.runs, l.starts = make([]uint32, n), make([]int64, n)
	l.store.Limit, l.store.Create = memory, scratch
	l.store.Rewind(spill.Region{}, int64(n)*rowEntryBytes)
	l.threads.New = func() any { return new(thread) }
	var err error
	l.marks, err = l.store.Allocate(int64(n) * int64(l.rowBytes()))
	return l, err
}

func checkWidth(width int) error {
	if width > MaxWidth {
		return fmt.Errorf("components: the image is %d pixels wide, and the limit is %d; transpose it first", width, MaxWidth)
	}
	return nil
}

// number returns the number of row y among the local rows.
func (l *Labels) number(y int) int {
	s := l.local[sort.Search(len(l.local), func(i int) bool { return l.local[i].Hi > y })]
	return s.first + y - s.Lo
}

// readMarks returns the marks of the local row with number i.
func (l *Labels) readMarks(i int, buffer *[]byte) ([]byte, error) {
	return l.marks.Read(int64(i)*int64(l.rowBytes()), l.rowBytes(), buffer)
}

// Put stores the marks of row y, as a Marker has written them.
func (l *Labels) Put(y int, row []byte) error {
	w, i := l.threads.Get().(*thread), l.number(y)
	defer l.threads.Put(w)
	w.marks = rowbuf.Resized(w.marks, l.rowBytes())
	l.unpack(w.marks, row)
	l.runs[i] = uint32(l.countRuns(w.marks))
	return l.marks.Write(int64(i)*int64(l.rowBytes()), w.marks)
}

// Local writes the marks of row y to dst, in the form that Put accepts.
func (l *Labels) Local(y int, dst []byte) error {
	w := l.threads.Get().(*thread)
	defer l.threads.Put(w)
	marks, err := l.readMarks(l.number(y), &w.marks)
	if err == nil {
		l.pack(dst, marks)
	}
	return err
}

// Count returns the number of objects of all ranks.
func (l *Labels) Count() uint32 { return l.countOf(l.count) }

// Spans appends the runs of row y that have a label.
func (l *Labels) Spans(y int, dst []Span) ([]Span, error) {
	w := l.threads.Get().(*thread)
	defer l.threads.Put(w)
	return l.spans(w, y, dst)
}

func (l *Labels) spans(w *thread, y int, dst []Span) ([]Span, error) {
	b := &l.bands[sort.Search(len(l.bands), func(i int) bool { return l.bands[i].Hi > y })]
	i := b.first + y - b.Lo
	marks, err := l.readMarks(i, &w.marks)
	if err != nil {
		return dst, err
	}
	labels, err := l.readRecords(b, i, &w.records)
	if err != nil {
		return dst, err
	}
	n := len(dst)
	dst = l.appendRuns(dst, marks, len(labels))
	for k, run := range dst[n:] {
		if run.Label = l.relabel(labels[k]); run.Label != 0 {
			dst[n] = run
			n++
		}
	}
	return dst[:n], nil
}

// Row writes the labels of row y as uint32.
func (l *Labels) Row(y int, dst []byte) error {
	return fillRow(l, y, dtype.View[uint32](dst), func(label uint32) uint32 { return label })
}

// fillRow writes the pixel of each label in row y, and 0 for the background.
func fillRow[T any](l *Labels, y int, row []T, pixelOf func(label uint32) T) (err error) {
	w := l.threads.Get().(*thread)
	defer l.threads.Put(w)
	w.runs, err = l.spans(w, y, w.runs[:0])
	fill(row[:l.width], w.runs, pixelOf)
	return err
}

func fill[T any](row []T, runs []Span, pixelOf func(label uint32) T) {
	clear(row)
	for _, run := range runs {
		part, pixel := row[run.Lo:run.Hi], pixelOf(run.Label)
		for x := range part {
			part[x] = pixel
		}
	}
}

// Bytes returns the memory that the rows occupy.
func (l *Labels) Bytes() int64 { return l.store.Bytes() }

// Close releases the scratch file.
func (l *Labels) Close() { l.store.Close() }
