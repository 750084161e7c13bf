package source

import (
	"image"

	"halorun/internal/raster/chunkrows"
)

// Chunks says what reading a Source costs.
type Chunks struct {
	chunkrows.Grid      // zero if single rows cost no more than their share
	FromTop        bool // a row also costs all rows above it, unless earlier calls have read them
	WholeRows      bool // a part of a row costs as much as the row
	Packed         bool // the chunks are compressed
	Caches         bool // the source keeps its decoded chunks until each pixel was read once
	Prefetches     bool // the source requests its bytes itself, as a rule in Prefetch
	Shared         bool // another process decodes, so Read is faster with memory of package shared

	// Widest is the width of the widest chunk of the files under a view, if its Grid may divide those.
	Widest int

	Work    int64 // memory of a call of Read
	Keeps   int64 // the most memory that stays between calls, out of Request.Memory
	Memory  Need  // about all that reading takes
	MustFit Need  // the part of it that must fit into the Budget; zero if it is small

	// InFile is nil unless the file has the rows uncompressed.
	InFile *Rows
	// Occupied, unless nil, returns areas outside of which all pixels are the same, if it knows them. They may overlap.
	Occupied func() (areas []image.Rectangle, known bool)
	// Entries is nil unless the costs hold only after the file's entry points are found.
	Entries *Entries
	// Share, unless nil, says that a few goroutines will read all rows in turns, at most so many rows apart. The
	// source may then keep as many rows. 0 means that they will not.
	Share func(rows int)
}

// WithMemory returns the chunks with the memory that follows from their Grid and Work, for an image that is read
// through a cache.
func (c Chunks) WithMemory(in *Info) Chunks {
	c.Memory, c.MustFit = Need{c.Work, c.Work}, Need{}
	if c.Any() {
		cached := chunkrows.Source{Grid: c.Grid, Columns: chunkrows.Span{Hi: in.Width}, PixelBytes: in.PixelBytes(), Work: c.Work}
		c.Memory = Need{cached.Least() + cached.ChunkRowBytes(), cached.Least()}
	}
	if c.FromTop {
		c.MustFit = c.LargeMemory()
	}
	return c
}

// LargeMemory returns Memory, or zero if only some rows are kept.
func (c Chunks) LargeMemory() Need {
	if c.Any() || c.Work > uncheckedBytes {
		return c.Memory
	}
	return Need{}
}

// CheapColumns reports whether reading only some columns saves time.
func (c Chunks) CheapColumns() bool {
	const wideRow = 16 << 10 // beside which a system call for each part costs little
	return !c.WholeRows && (c.InFile == nil || c.InFile.Bytes >= wideRow)
}

// OccupiedAreas calls Occupied, which may be nil.
func (c Chunks) OccupiedAreas() (areas []image.Rectangle, known bool) {
	if c.Occupied == nil {
		return nil, false
	}
	return c.Occupied()
}
