package chunkrows

import (
	"image"
	"iter"
	"slices"

	"halorun/internal/storage"
	"halorun/kernels"
)

// Span is the rows or columns from Lo to Hi-1.
type Span = struct{ Lo, Hi int }

// Source describes the pixels that a Cache decodes.
type Source struct {
	Grid
	Columns    Span // that are read
	PixelBytes int
	// Read decodes the area whose top left pixel is at x and y, with Work bytes of memory. If there are
	// chunks, several goroutines call it.
	Read   func(x, y int, dst [][]byte) error
	Work   int64
	Shared bool // Read is faster with memory of package shared
	// Prefetch, unless nil, adds the bytes that Read needs for an area to a prefetch with the given Gap.
	Prefetch func(area image.Rectangle, v *storage.Prefetch)
	Gap      int64

	// needs has the pixels that readers need. Chunks without any of them are not decoded.
	needs kernels.Sparse
}

const (
	slabBytes  = 256 << 10 // fits into the processor's cache
	pieceBytes = 4 << 20   // has rows that are worth a system call, if they are read from the scratch file
)

func (s Source) rowBytes() int { return (s.Columns.Hi - s.Columns.Lo) * s.PixelBytes }

func (s Source) chunkRowHeight() int {
	h := max(1, s.Height)
	if s.Gap > 0 { // a chunk row may take much more than its pixels
		return h
	}
	return max(1, slabBytes/s.rowBytes()/h) * h
}

func (s Source) slabRows() int { return min(max(1, slabBytes/s.rowBytes()), s.chunkRowHeight()) }

// pieceWidth returns the most columns of a piece.
func (s Source) pieceWidth() int {
	if !s.Any() {
		return s.Columns.Hi
	}
	return max(1, pieceBytes/s.PixelBytes/s.chunkRowHeight()/s.Width) * s.Width
}

// ChunkRowBytes returns the memory that a chunk row takes.
func (s Source) ChunkRowBytes() int64 {
	return int64(s.chunkRowHeight()+s.slabRows()-1) * int64(s.rowBytes())
}

// Least returns the memory with which one goroutine decodes into the scratch file.
func (s Source) Least() int64 {
	return s.Work + int64(s.chunkRowHeight())*int64(min(s.pieceWidth()*s.PixelBytes, s.rowBytes()))
}

// cut cuts a span wherever the position plus shift is a multiple of n.
func cut(s Span, n, shift int) (parts []Span) {
	for s.Lo < s.Hi {
		end := min(s.Lo+n-(s.Lo+shift)%n, s.Hi)
		parts, s.Lo = append(parts, Span{s.Lo, end}), end
	}
	return parts
}

// areas yields the parts of some rows and columns that must be decoded. No two share a chunk.
func (s Source) areas(rows, columns Span) iter.Seq[image.Rectangle] {
	return func(yield func(image.Rectangle) bool) {
		if s.needs == nil {
			yield(image.Rect(columns.Lo, rows.Lo, columns.Hi, rows.Hi))
			return
		}
		sideways := Grid{Height: s.Width, Top: s.Left}
		for _, part := range cut(rows, s.Height, s.Top) {
			var runs []kernels.Rows
			for _, run := range s.needs(part) {
				runs = append(runs, sideways.Around(Span{s.Columns.Lo + run.Lo, s.Columns.Lo + run.Hi}))
			}
			for _, run := range kernels.Merged(runs) {
				run = run.Intersect(columns)
				if run.Len() > 0 && !yield(image.Rect(run.Lo, part.Lo, run.Hi, part.Hi)) {
					return
				}
			}
		}
	}
}

// narrowed returns the pieces of some rows without the columns at their ends that are not decoded.
func (s Source) narrowed(rows Span, pieces []Span) (all []Span) {
	for _, piece := range pieces {
		var hull image.Rectangle
		for area := range s.areas(rows, piece) {
			hull = hull.Union(area)
		}
		all = append(all, Span{hull.Min.X, hull.Max.X})
	}
	return all
}

// needed returns the columns that readers get of some rows, counted from Columns.Lo.
func (s Source) needed(rows Span) []kernels.Rows {
	if s.needs == nil {
		return []kernels.Rows{{Hi: s.Columns.Hi - s.Columns.Lo}}
	}
	return s.needs(rows)
}

// chunkRows returns the chunk rows that cover the wanted rows, from top to bottom. No two share a chunk.
func (s Source) chunkRows(wanted []Span) (all []chunkRow) {
	wanted = slices.DeleteFunc(slices.Clone(wanted), func(w Span) bool { return w.Lo >= w.Hi })
	slices.SortFunc(wanted, func(a, b Span) int { return a.Lo - b.Lo })
	for len(wanted) > 0 {
		run := wanted[0]
		for ; len(wanted) > 0 && wanted[0].Lo <= s.Around(run).Hi; wanted = wanted[1:] {
			run.Hi = max(run.Hi, wanted[0].Hi)
		}
		for _, rows := range cut(run, s.chunkRowHeight(), s.Top) {
			all = append(all, chunkRow{Span: rows, slabs: make([]slab, (rows.Hi-rows.Lo-1)/s.slabRows()+1)})
		}
	}
	return all
}
