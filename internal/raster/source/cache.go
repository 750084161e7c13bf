package source

import (
	"cmp"
	"image"
	"io/fs"
	"math"

	"halorun/internal/machine"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/kernels"
)

// Reading is what a plan needs to know of a source. Processes exchange it as JSON.
type Reading struct {
	Direct bool           // the opposite of Chunks.FromTop
	Areas  bool           // the rows can be mapped into memory
	Parts  bool           // see Chunks.CheapColumns
	Chunks chunkrows.Grid // if there are any, rows should be read through a Cache
	Packed bool           // Chunks are compressed
	Least  int64          // about how many bytes decoding takes with a scratch file; 0 if nothing is decoded
	// Search says how the entry points of the file are found, or is "" if it needs none.
	Search Search `json:",omitempty"`
	// Entered says that only these entry points make it Direct.
	Entered bool `json:",omitempty"`
	// RemoteBytes is the size of a file that storage.IsRemote, and otherwise 0.
	RemoteBytes int64 `json:",omitempty"`
	// Widest is the width of the widest chunk of the files under a view, if the view's grid may
	// divide those chunks.
	Widest int `json:",omitempty"`
}

// Fetching returns the most memory for the bytes of a remote file, with a number of readers of a Cache.
func (how Reading) Fetching(readers int) int64 {
	return min(how.RemoteBytes, storage.KeptBytes+int64(readers)*chunkrows.WindowBytes)
}

// ReadingOf returns how a source is best read.
func ReadingOf(s Source) Reading {
	const remoteChunkRow = 1 << 20 // bytes
	h, c := s.Describe(), s.Chunks()
	how := Reading{Direct: !c.FromTop, Parts: c.CheapColumns(), Chunks: c.Grid, Packed: c.Packed && c.Any(), Least: c.Memory.Least}
	how.Widest = c.Widest
	if c.Entries != nil {
		how.Packed, how.Search, how.Entered = true, c.Entries.search(), c.Entries.IsStream
	}
	if c.InFile != nil && c.InFile.Convert == nil && !h.Altered {
		_, how.Areas = h.File.Object.(storage.Mapper)
	}
	if storage.IsRemote(h.File.Object) {
		how.RemoteBytes = h.File.Size
		// Rows count as chunks, so that ranks and threads share their halos instead of requesting them again.
		if !c.Any() && !c.FromTop && !h.File.Links {
			rowBytes := h.Width * max(h.PixelBytes(), h.Stored.Bands*h.Depth/8)
			how.Chunks = chunkrows.Grid{Width: h.Width, Height: max(1, remoteChunkRow/rowBytes)}
		}
		if how.Chunks.Any() {
			how.Least = max(how.Least, 2*int64(h.Width*h.PixelBytes())+remoteChunkRow)
		}
	}
	manyFiles := h.File.Links || h.File.Listed != "" || h.With != nil
	if manyFiles && c.Prefetches {
		how.RemoteBytes = math.MaxInt64 // their size is unknown
	}
	return how
}

// MemoryOf returns about how many bytes reading a source takes without a scratch file.
func MemoryOf(s Source) int64 { return s.Chunks().Memory.Full + ReadingOf(s).Fetching(1) }

// Cache returns a cache for some rows and columns of a plane, which decodes each chunk once. It takes the given memory,
// or that of the Budget for 0.
func Cache(s Source, wanted []chunkrows.Span, columns chunkrows.Span, memory int64) *chunkrows.Cache {
	h, c := s.Describe(), s.Chunks()
	size := h.PixelBytes()
	from := chunkrows.Source{Grid: ReadingOf(s).Chunks, Columns: columns, PixelBytes: size, Gap: gap(s, columns.Hi-columns.Lo)}
	from.Shared = c.Shared
	from.Read = func(x, y int, dst [][]byte) error { return s.Read(BoxAt(x, y, size, dst)) }
	if from.Any() && c.Prefetches && !c.FromTop {
		from.Prefetch = s.Prefetch
	}
	memory = cmp.Or(memory, h.Budget.Memory)
	if c.Any() {
		from.Work, memory = c.Work, memory-min(c.Keeps, memory/2)
	}
	return chunkrows.New(from, wanted, memory, h.Budget.Scratch)
}

// gap returns the Prefetch.Gap for reading a number of columns.
func gap(s Source, columns int) int64 {
	const thinChunk = 200 // rows; a request for each thinner chunk row would make too many
	if columns == s.Describe().Width || s.Chunks().Height >= thinChunk {
		return 0
	}
	return storage.Gap(s.Describe().File.Object)
}

// Downward returns a function that reads whole rows of a plane from top to bottom, and decodes each chunk once. Only
// the pixels of an area are defined. memory is the size of the cache in bytes; 0 takes it from the
// Budget. done must be called after the last use.
func Downward(s Source, area image.Rectangle, memory int64) (read func(Box) error, done func()) {
	if !ReadingOf(s).Chunks.Any() {
		return s.Read, func() {}
	}
	rows, width := []chunkrows.Span{{Lo: area.Min.Y, Hi: area.Max.Y}}, s.Describe().Width
	cache := Cache(s, rows, chunkrows.Span{Hi: width}, memory)
	if area.Dx() < width {
		cache.Only(func(kernels.Rows) []kernels.Rows { return []kernels.Rows{{Lo: area.Min.X, Hi: area.Max.X}} })
	}
	take := cache.Reader(rows)
	return func(b Box) error { return take(b.Min.Y, b.Rows()) }, func() { cache.Close(fs.ErrClosed) }
}

// EachRow calls do for the whole rows of an area of a plane, from top to bottom. Their other columns are undefined.
func EachRow(s Source, area image.Rectangle, do func(row []byte)) error {
	const batchBytes = 256 << 10
	h := s.Describe()
	rowBytes := h.Width * h.PixelBytes()
	if err := machine.CheckAddresses(2 * int64(rowBytes)); err != nil {
		return err
	}
	read, done := Downward(s, area, 0)
	defer done()
	rows := rowbuf.New(min(h.Height, batchBytes/rowBytes+1), rowBytes)
	for y := area.Min.Y; y < area.Max.Y; y += len(rows) {
		rows = rows[:min(len(rows), area.Max.Y-y)]
		if err := cmp.Or(h.File.Cancelled(), read(BoxAt(0, y, h.PixelBytes(), rows))); err != nil {
			return err
		}
		for _, row := range rows {
			do(row)
		}
	}
	return nil
}
