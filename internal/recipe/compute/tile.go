package compute

import (
	"cmp"
	"iter"

	"halorun/internal/raster/cascade"
	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/kernels"
)

// Tile is the rows that a thread computes at once.
type Tile struct {
	kernels.Rows              // as the decision or OUTPUT numbers them
	Counted      kernels.Rows // the rows of the plan that count as its work; each is counted once
	Ends         bool         // nothing is lost if the thread stops after it
}

// Consumer takes a computed tile, and returns memory for the next one. There may be more rows than the tile has.
type Consumer func(tile Tile, rows [][]byte) (next [][]byte, err error)

// rowsTo returns a Consumer that passes each row to put.
func rowsTo(put func(y int, row []byte) error) Consumer {
	return func(tile Tile, rows [][]byte) ([][]byte, error) {
		return rows, EachRow(tile.Lo, rows[:tile.Len()], put)
	}
}

// EachRow calls do for the rows from y on.
func EachRow(y int, rows [][]byte, do func(y int, row []byte) error) error {
	for i, row := range rows {
		if err := do(y+i, row); err != nil {
			return err
		}
	}
	return nil
}

// target says where the rows of a plane go.
type target struct {
	chunks *cascade.Shape // nil unless they become chunk rows, which may need rows of their neighbours
	top    int            // what Tile.Rows has for row 0
	number int            // what Tile.Counted has for it
}

// computed returns the rows that are computed for some rows of a plan.
func (to target) computed(rows kernels.Rows) kernels.Rows {
	if to.chunks == nil {
		return rows
	}
	return to.chunks.MadeFrom(rows)
}

// tiles yields the tiles for some rows of a plan, each with its rows in the plane. The last tile of a chunk row ends with
// the last row that it needs.
func (to target) tiles(rows kernels.Rows, tileRows int) iter.Seq2[kernels.Rows, Tile] {
	all, height := to.computed(rows), tileRows
	if to.chunks != nil {
		height = to.chunks.Chunk.Height
	}
	return func(yield func(kernels.Rows, Tile) bool) {
		next, counted := all.Lo, kernels.Rows{Hi: rows.Lo}
		for _, chunkRow := range rowset.Cut(rowset.Set{rows}, height) {
			for end := to.computed(chunkRow).Hi; next < end; {
				own := kernels.Rows{Lo: next, Hi: min(next+tileRows, end)}
				next, counted = own.Hi, kernels.Rows{Lo: counted.Hi, Hi: min(own.Hi, chunkRow.Hi)}
				if next == all.Hi { // a last chunk row of one row has no tile of its own
					counted.Hi = rows.Hi
				}
				if !yield(own, Tile{shifted(own, to.top), shifted(counted, to.number), next == end}) {
					return
				}
			}
		}
	}
}

func shifted(rows kernels.Rows, by int) kernels.Rows {
	return kernels.Rows{Lo: rows.Lo + by, Hi: rows.Hi + by}
}

// Judged returns a Consumer for the result of p that shows each tile to recipe.Image.Judge, fills what lies outside
// a resliced volume, and then calls put. w may be nil.
func Judged(p *recipe.Image, w *kernels.Watcher, put Consumer) Consumer {
	w = cmp.Or(w, new(kernels.Watcher))
	judges := make(map[*recipe.Image]kernels.Reader)
	return func(tile Tile, rows [][]byte) ([][]byte, error) {
		form := p
		if s := p.Stack; s != nil && len(s.Forms) > 1 {
			form = s.Plane(s.Source(s.Out.PlaneAt(tile.Lo)))
		}
		if judges[form] == nil {
			judges[form] = form.Judge(w)
		}
		_ = judges[form](tile.Lo, rows[:tile.Len()]) // it reads nothing
		if p.Stack != nil && form.Output.Filled {
			p.Stack.FillOutside(tile.Lo, rows[:tile.Len()])
		}
		return put(tile, rows)
	}
}
