package raster

import (
	"sync/atomic"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/table"
)

// Reader reads the rows of an image from its source, and owns its files. It is safe for concurrent use.
type Reader struct {
	name   string
	source source.Source // is Checked
	planes *Arrangement  // those of the file that it reads
	spent  atomic.Int64  // nanoseconds
	mapped atomic.Int64  // pixels of LendArea

	// These may be nil.

	file     File     // that was opened
	options  *Options // with which it was opened
	release  func()   // closes Options.unpacked
	stack    *Stack   // of which it reads the first plane, or all as one
	jobGrid  *jobGrid
	partners partners
	// Locate returns where Options.Page lies in its stack, or nil if the file has no stack.
	Locate func() (*table.Plane, error)
}

// Info returns the description of the image.
func (r *Reader) Info() Info { return r.source.Describe().Info }

// Reading returns how the rows are best read.
func (r *Reader) Reading() Reading { return source.ReadingOf(r.source) }

// Direct reports whether reading some rows costs the same wherever they are. If not, ReadRows also
// decodes all rows above them, unless earlier calls did.
func (r *Reader) Direct() bool { return !r.source.Chunks().FromTop }

// Memory returns about how many bytes reading takes without a scratch file.
func (r *Reader) Memory() int64 { return source.MemoryOf(r.source) }

// ReadRows reads len(dst) rows, beginning with row y, into slices of Width·PixelBytes bytes each.
// Errors are of type *InputError, except those of a scratch file.
func (r *Reader) ReadRows(y int, dst [][]byte) error { return r.ReadPart(0, y, dst) }

// ReadPart reads the rows from y on into dst, with as many columns from x on as fit. It may leave
// out pixels outside of Info.Zones.
func (r *Reader) ReadPart(x, y int, dst [][]byte) error {
	if len(dst) == 0 {
		return nil
	}
	h := r.source.Describe()
	box := source.BoxAt(x, y, h.PixelBytes(), dst)
	if h.Zones != nil && r.Direct() {
		area := box.Intersect(h.Zones.Hull(box.Rectangle))
		if area.Empty() {
			return nil
		}
		box = box.Part(area)
	}
	return timed{r.source, &r.spent}.Read(box)
}

// Cache returns a cache for the wanted rows and columns, which decodes each chunk once. A memory of
// 0 stands for the image's budget. It leaves out the chunks outside of Info.Zones.
func (r *Reader) Cache(wanted []chunkrows.Span, columns chunkrows.Span, memory int64) *chunkrows.Cache {
	c := source.Cache(timed{r.source, &r.spent}, wanted, columns, memory)
	if r.Direct() {
		c.Only(r.source.Describe().Zones.Needed())
	}
	return c
}

// CacheOfWindows returns a cache for some rows of the tall image that the windows make of all planes. Call done after closing it.
func (r *Reader) CacheOfWindows(w view.Windows, wanted []chunkrows.Span, memory int64) (_ *chunkrows.Cache, done func()) {
	open := func(int) (source.Source, error) { return unclosed{r.source}, nil }
	if r.stack != nil {
		open = r.stack.view().Plane
	}
	tall := w.View(r.source, open)
	return source.Cache(tall, wanted, chunkrows.Span{Hi: w.Size.X}, memory), tall.Close
}

// unclosed is a source that its owner closes.
type unclosed struct{ source.Source }

func (unclosed) Close() {}

// EachRow calls do for all rows, from top to bottom.
func (r *Reader) EachRow(do func(row []byte)) error {
	return source.EachRow(r.source, r.source.Describe().Bounds(), do)
}

// Entries returns nil unless Reading has a Search. r may be nil.
func (r *Reader) Entries() *source.Entries {
	if r == nil {
		return nil
	}
	return r.source.Chunks().Entries
}

// Share announces that a few goroutines will read all rows in turns, at most so many rows apart.
// The source may then keep as many rows. 0 withdraws the announcement.
func (r *Reader) Share(rows int) {
	if share := r.source.Chunks().Share; share != nil {
		share(rows)
	}
}

// timed adds up the nanoseconds of Read.
type timed struct {
	source.Source
	spent *atomic.Int64
}

func (t timed) Read(b source.Box) error {
	defer func(began time.Time) { t.spent.Add(int64(time.Since(began))) }(time.Now())
	return t.Source.Read(b)
}

// Spent returns the time that reading has taken so far, summed over all goroutines.
func (r *Reader) Spent() time.Duration { return time.Duration(r.spent.Load()) }

// Decoded returns how many pixels have been decoded or read so far, including repetitions.
func (r *Reader) Decoded() int64 { return r.tally().Decoded }

// Damage returns the worst damage in what has been read so far.
func (r *Reader) Damage() Damage { return r.tally().Damage }

func (r *Reader) tally() source.Tally {
	sum := r.source.Tally()
	sum.Decoded += r.mapped.Load()
	for _, s := range r.partners.shared() {
		sum.Decoded += s.Tally().Decoded
	}
	if r.stack != nil {
		sum = sum.Plus(r.stack.closed.Tally())
	}
	return sum
}

// PlaceOn returns how the pixels of another image lie on those of r, if r were its partner. Errors and notices do not
// name r.
func (r *Reader) PlaceOn(other *Reader) (metadata.Placement, notice.List, error) {
	p, notices, err := r.grid().PlaceOn(other.grid(), view.OutsideOption(r.Info()))
	if err != nil {
		return metadata.Placement{}, nil, err
	}
	return p.Relative(), notices, nil
}

func (r *Reader) grid() view.Grid { return view.GridOf(r.source.Describe(), r.name) }

// Close closes the file.
func (r *Reader) Close() error {
	r.discard()
	if r.options == nil {
		return nil
	}
	return r.file.In.Close()
}

// discard releases a result of Open, but leaves its file open.
func (r *Reader) discard() {
	if r.source != nil {
		r.source.Close()
	}
	r.partners.Close()
	if r.release != nil {
		r.release()
	}
	if r.jobGrid != nil {
		r.jobGrid.Close()
	}
	if r.options != nil && r.options.pool != nil {
		r.options.pool.Close()
	}
}
