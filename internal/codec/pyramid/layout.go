package pyramid

import "halorun/internal/span"

// Size is that of a level, in pixels.
type Size struct{ Width, Height int }

// Span is the rows or columns from Lo to Hi-1.
type Span = span.Span

// Rounding says what becomes of an odd side in the next level.
type Rounding int

const (
	// Down gives 1,025 for 2,051, and at least 1. The pixels grow by 2,051 ÷ 1,025, so both levels cover the
	// same ground. Readers of TIFF and Zarr expect this.
	Down Rounding = iota
	// Up gives 1,026. The pixels grow by exactly 2, and the last one is half outside. Readers of Deep Zoom
	// expect this.
	Up
)

// Half returns a side of the next level.
func (r Rounding) Half(side int) int { return max(1, (side+int(r))/2) }

// Levels returns the sizes from full down to the first whose sides are at most smallest.
func (r Rounding) Levels(full Size, smallest int) []Size {
	levels := []Size{full}
	for s := full; max(s.Width, s.Height) > smallest; levels = append(levels, s) {
		s = Size{r.Half(s.Width), r.Half(s.Height)}
	}
	return levels
}

// Sources returns the rows of a level with the given height from which rows of the next level are made.
func (r Rounding) Sources(rows Span, height int) Span {
	if r == Down && height%2 == 1 {
		return Span{Lo: 2 * rows.Lo, Hi: min(2*rows.Hi+1, height)}
	}
	return Span{Lo: 2 * rows.Lo, Hi: min(2*rows.Hi, height)}
}

// Layout divides an image into levels and chunks.
type Layout struct {
	Levels   []Size // from Rounding.Levels, or only the full size
	Rounding Rounding
	// Margins has for each level the missing pixels at the left of and above what the level above gives. All levels then
	// consist of whole chunks, and the rest is missing, too. It is nil if each level is just the one above, halved.
	Margins []Size
	// Chunk is what is encoded at once, such as a tile or a Zarr shard. With several levels, its
	// height is even, and at least 4. Chunks at the right and at the bottom are smaller.
	Chunk   Size
	Padded  bool // they are filled up to this size before they are encoded
	Overlap int  // 0 or 1: pixels that a chunk also has of each neighbour
	// Overhang is the further pixels that a chunk has at its right and its bottom, or lacks there
	// if it is negative. It is less than the height of a chunk, and needs a single level without
	// sections.
	Overhang int
	Distinct bool // the bytes of a chunk depend on its place
	Pieces   int  // into which each chunk is encoded, such as a tile and its mask, or one for each channel
	Inner    int  // squares that are encoded one after the other if the chunk is a shard, or else 0
	// Depths has the planes of each level of a volume: as many as above, or what Down makes of them. It is nil for an
	// image. A slab is the planes that share their chunks, and has Thick of them unless it is the last.
	Depths []int
	Thick  int
}

// Chunk is the place of a chunk.
// In a volume, Plane is the first plane of level 0.
type Chunk struct{ Plane, Level, Slab, Row, Column int }

// ChunkRows returns the number of chunk rows in a level, or in each of its slabs.
func (l Layout) ChunkRows(level int) int { return (l.Levels[level].Height-1)/l.Chunk.Height + 1 }

// Across returns the number of chunks in a chunk row of a level.
func (l Layout) Across(level int) int { return (l.Levels[level].Width-1)/l.Chunk.Width + 1 }

// Rows returns the rows of a chunk row, with its overlap.
func (l Layout) Rows(level, row int) Span {
	return Span{Lo: row*l.Chunk.Height - l.Overlap, Hi: (row+1)*l.Chunk.Height + l.Overlap + l.Overhang}.Clamp(l.Levels[level].Height)
}

// Columns returns the columns of a chunk, with its overlap.
func (l Layout) Columns(level, column int) Span {
	return Span{Lo: column*l.Chunk.Width - l.Overlap, Hi: (column+1)*l.Chunk.Width + l.Overlap + l.Overhang}.Clamp(l.Levels[level].Width)
}

// Depth returns the number of planes in a level.
func (l Layout) Depth(level int) int {
	if l.Depths == nil {
		return 1
	}
	return l.Depths[level]
}

// Slabs returns the number of slabs in a level.
func (l Layout) Slabs(level int) int { return l.SlabOf(l.Depth(level)-1) + 1 }

// SlabOf returns the slab that has plane z of any level.
func (l Layout) SlabOf(z int) int { return z / max(1, l.Thick) }

// Slab returns the planes of a slab.
func (l Layout) Slab(level, slab int) Span {
	thick := max(1, l.Thick)
	return Span{Lo: slab * thick, Hi: min((slab+1)*thick, l.Depth(level))}
}

// SourcePlanes returns the planes of the level above from which some planes of a level are made.
func (l Layout) SourcePlanes(level int, planes Span) Span {
	if l.Depth(level) == l.Depth(level-1) {
		return planes
	}
	return Down.Sources(planes, l.Depth(level-1))
}

// Margin returns that of a level.
func (l Layout) Margin(level int) Size {
	if l.Margins == nil {
		return Size{}
	}
	return l.Margins[level]
}
