package tiles

import (
	"context"
	"fmt"
	"image"
	"slices"
	"sync/atomic"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/scratch"
)

// Side is the width and height of a tile, except at the right and at the bottom.
const Side = 512

// Level is the image at one size. Its last column and row may reach out of the image.
type Level struct {
	Width      int        `json:"width"`
	Height     int        `json:"height"`
	Downsample [2]float64 `json:"downsample"` // the width and height of a pixel, in those of the full size
}

// level gets the samples of a Level.
type level struct {
	Level
	plane  *plane
	origin *level         // the stored level from which it is made; a stored one is its own
	above  *level         // the level of twice the size; nil for a stored level
	reader *raster.Reader // of a stored level
	number int            // of a stored level, in the file
	chunk  image.Point    // the size of what is computed and cached at once
	wide   bool           // the file's blocks are far wider than a tile

	overview *overview // nil: chunks are computed when they are needed
	file     *scratch.File
	written  atomic.Int64 // rows in file
}

const (
	mostChunk = 16 << 20 // bytes
	mostRow   = 64 << 20 // bytes
	wideBlock = 4096     // pixels
)

// storedLevel chooses chunks that consist of whole blocks, so that each is decoded once.
func (pl *plane) storedLevel(r *raster.Reader, number int) *level {
	in, how := r.Info(), r.Reading()
	l := &level{Level: Level{in.Width, in.Height, r.Stored().Downsample}, plane: pl, reader: r, number: number}
	block := image.Pt(how.Chunks.Width, how.Chunks.Height)
	if !how.Chunks.Any() {
		block = image.Pt(1, 1)
		if !how.Parts || how.Least > 0 { // only bare rows are read in parts
			block.X = in.Width
		}
	}
	l.origin, l.wide = l, min(block.X, in.Width) > wideBlock
	l.chunk = image.Pt(min(in.Width, max(1, Side/block.X)*block.X), min(in.Height, max(1, Side/block.Y)*block.Y))
	most := int(min(mostChunk, pl.owner.Memory/32)) / in.PixelBytes()
	if how.Parts {
		l.chunk.X = min(l.chunk.X, max(Side, most/l.chunk.Y))
	}
	l.chunk.Y = min(l.chunk.Y, max(1, most/l.chunk.X))
	return l
}

// check returns an error if the level cannot be read within limits.
func (l *level) check() error {
	if l.rowBytes() <= mostRow {
		return nil
	}
	return &raster.InputError{Name: l.plane.owner.Name, Err: fmt.Errorf("a row of %d pixels is too long to be shown; crop the image with 'halorun convert'", l.Width)}
}

func (l *level) half() *level {
	size := Level{pyramid.Up.Half(l.Width), pyramid.Up.Half(l.Height), [2]float64{2 * l.Downsample[0], 2 * l.Downsample[1]}}
	return &level{Level: size, plane: l.plane, origin: l.origin, above: l, chunk: image.Pt(Side, Side)}
}

func (l Level) bounds() image.Rectangle { return image.Rect(0, 0, l.Width, l.Height) }
func (l Level) pixels() int64           { return int64(l.Width) * int64(l.Height) }
func (l Level) isTile() bool            { return max(l.Width, l.Height) <= Side }
func (l Level) shrinks() float64        { return max(l.Downsample[0], l.Downsample[1]) }
func (l *level) rowBytes() int          { return l.Width * l.plane.samples.PixelBytes() }
func (l *level) bytes() int64           { return int64(l.Height) * int64(l.rowBytes()) }

func (l Level) hasTile(column, row int) bool {
	return column >= 0 && row >= 0 && column <= (l.Width-1)/Side && row <= (l.Height-1)/Side
}

// cell returns a rectangle of a grid, as far as it lies in the level.
func (l Level) cell(size image.Point, column, row int) image.Rectangle {
	return image.Rectangle{Max: size}.Add(image.Pt(column*size.X, row*size.Y)).Intersect(l.bounds())
}

func newRows(size image.Point, pixelBytes int) [][]byte {
	return slices.Collect(slices.Chunk(make([]byte, size.X*size.Y*pixelBytes), size.X*pixelBytes))
}

// area returns new rows with the samples of a rectangle. Of an overview, it returns only the finished ones.
func (l *level) area(ctx context.Context, r image.Rectangle) ([][]byte, error) {
	n := l.plane.samples.PixelBytes()
	rows := newRows(r.Size(), n)
	if l.overview != nil {
		rows = rows[:min(len(rows), max(0, int(l.written.Load())-r.Min.Y))]
		for i, row := range rows {
			if _, err := l.file.ReadAt(row, int64(r.Min.Y+i)*int64(l.rowBytes())+int64(r.Min.X*n)); err != nil {
				return nil, err
			}
		}
		return rows, nil
	}
	for row := r.Min.Y / l.chunk.Y; row*l.chunk.Y < r.Max.Y; row++ {
		for column := r.Min.X / l.chunk.X; column*l.chunk.X < r.Max.X; column++ {
			cell := l.cell(l.chunk, column, row)
			chunk, err := l.cached(ctx, cell)
			if err != nil {
				return nil, err
			}
			both := cell.Intersect(r)
			for y := both.Min.Y; y < both.Max.Y; y++ {
				copy(rows[y-r.Min.Y][(both.Min.X-r.Min.X)*n:], chunk[y-cell.Min.Y][(both.Min.X-cell.Min.X)*n:][:both.Dx()*n])
			}
		}
	}
	return rows, nil
}

// key names a chunk by its top left pixel.
type key struct {
	level *level
	at    image.Point
}

// cached returns the rows of a chunk, which must not be modified.
func (l *level) cached(ctx context.Context, r image.Rectangle) ([][]byte, error) {
	const sliceBytes = 24
	p := l.plane.owner
	return p.cache.Get(ctx, key{l, r.Min}, p.cacheBytes, func() ([][]byte, int64, error) {
		rows, err := l.compute(ctx, r)
		return rows, int64(r.Dy() * (r.Dx()*l.plane.samples.PixelBytes() + sliceBytes)), err
	})
}

// compute returns the rows of a chunk.
func (l *level) compute(ctx context.Context, r image.Rectangle) ([][]byte, error) {
	rows := newRows(r.Size(), l.plane.samples.PixelBytes())
	if l.above == nil {
		return rows, l.reader.ReadPart(r.Min.X, r.Min.Y, rows)
	}
	from := image.Rectangle{r.Min.Mul(2), r.Max.Mul(2)}.Intersect(l.above.bounds())
	src, err := l.above.area(ctx, from)
	if err != nil {
		return nil, err
	}
	reducer := l.plane.reducer(from.Size())
	for y, row := range rows {
		reducer.Row(row, y, src[2*y:min(2*y+2, len(src))])
	}
	return rows, nil
}

// reducer halves exactly, so that a chunk needs nothing of its neighbours.
func (pl *plane) reducer(from image.Point) *pyramid.Reducer {
	return pyramid.NewReducer(pl.samples, pl.filter, pyramid.Up, pyramid.Size{Width: from.X, Height: from.Y})
}
