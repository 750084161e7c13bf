package distance

import (
	"math"

	"halorun/internal/span"
	"halorun/kernels/dtype"
)

// reader computes rows of a Plane for one goroutine. The row after its latest one costs least.
type reader struct {
	finisher
	of     *Plane
	marker *Marker
	line   line

	block   span.Span
	local   []byte // the rows of the block
	marks   []byte // their marks
	outside [2]edge
	buffers [2][]byte // for local, and for edges

	latest  int     // the row that nearest is for, or -1 if outside is not that of the block
	nearest [2]edge // the columns of targets are undefined
}

func newReader(p *Plane) *reader {
	r := &reader{Rule: p.Rule, of: p, marker: NewMarker(p.Rule), line: p.newLine(p.Width), latest: -1}
	r.marks = make([]byte, blockRows*p.MarkBytes())
	for direction := range nowhere {
		r.outside[direction], r.nearest[direction] = p.emptyEdge(direction), p.emptyEdge(direction)
	}
	return r
}

func (r *reader) localRow(y int) []byte {
	size := r.LocalBytes()
	return r.local[(y-r.block.Lo)*size:][:size]
}

func (r *reader) markRow(y int) []byte {
	size := len(r.marks) / blockRows
	return r.marks[(y-r.block.Lo)*size:][:size]
}

// loadRows reads a block of a stretch.
func (r *reader) loadRows(s *stretch, block int) (err error) {
	lo := s.Lo + block*blockRows
	r.block, r.latest = span.Span{Lo: lo, Hi: min(lo+blockRows, s.Hi)}, -1
	if r.local, err = r.of.rows.Read(r.of.offset(lo), (r.block.Hi-lo)*r.LocalBytes(), &r.buffers[0]); err != nil {
		return err
	}
	for y := lo; y < r.block.Hi; y++ {
		r.marker.unpack(r.markRow(y), r.localRow(y))
	}
	return nil
}

// load reads the block of row y, with its edges.
func (r *reader) load(y int) error {
	s := stretchOf(r.of.parts, y)
	block := (y - s.Lo) / blockRows
	err := r.loadRows(s, block)
	for direction := 0; direction < len(nowhere) && err == nil; direction++ {
		err = r.of.readEdge(&r.outside[direction], s, direction, inOrder(direction, block, s.blocks()), &r.buffers[1])
	}
	return err
}

// search notes in e the first target of the block from row y on, for some columns of word i. It
// returns the columns that have none.
func (r *reader) search(e *edge, direction, y, i int, wanted uint64) uint64 {
	all, step := dtype.View[uint64](r.marks), 2*direction-1
	stride := len(all) / blockRows
	for ; wanted != 0 && y >= r.block.Lo && y < r.block.Hi; y += step {
		found := all[(y-r.block.Lo)*stride+i] & wanted
		wanted &^= found
		for x := range columns(i, found) {
			e.rows[x] = int32(y)
			if r.Labels {
				e.labels[x] = r.labelAt(r.localRow(y), x)
			}
		}
	}
	return wanted
}

// moveTo finds the nearest targets for row y.
func (r *reader) moveTo(y int) error {
	follows := r.latest >= 0 && y == r.latest+1 && y < r.block.Hi
	if r.latest < 0 || y < r.block.Lo || y >= r.block.Hi {
		if err := r.load(y); err != nil {
			return err
		}
	}
	r.latest = y

	// After the row above, only the columns change in which a target has ended.
	var above []uint64
	if follows {
		above = dtype.View[uint64](r.markRow(y - 1))
	}
	for i, targets := range marks(dtype.View[uint64](r.markRow(y))).targets() {
		changed := math.MaxUint64 &^ targets
		if follows {
			changed &= above[i]
		}
		for direction := 0; direction < len(nowhere) && changed != 0; direction++ {
			e := &r.nearest[direction]
			for x := range columns(i, r.search(e, direction, y, i, changed)) {
				e.take(x, &r.outside[direction])
			}
		}
	}
	return nil
}

func (r *reader) row(y int, dst []byte) error {
	if err := r.moveTo(y); err != nil {
		return err
	}

	own, weight := marks(dtype.View[uint64](r.markRow(y))), r.Weights[1]
	for lo, hi := range gaps(own.targets(), r.Width) {
		squares, above, below := r.line.squares[lo:hi], r.nearest[up].rows[lo:hi], r.nearest[down].rows[lo:hi]
		for i := range squares {
			steps := float64(min(y-int(above[i]), int(below[i])-y))
			squares[i] = weight * float64(steps*steps)
		}
		for x := lo; x < hi && r.Labels; x++ {
			r.line.labels[x] = nearerLabel(&r.nearest, x, y)
		}
	}

	height := float64(r.of.height)
	r.finish(dst, r.line, own, r.localRow(y), min(r.Limit, weight*float64(height*height)))
	return nil
}

// nearerLabel chooses between the targets above and below a pixel.
func nearerLabel(nearest *[2]edge, x, y int) uint64 {
	above, below := &nearest[up], &nearest[down]
	lead := (int(below.rows[x]) - y) - (y - int(above.rows[x]))
	if lead > 0 || (lead == 0 && above.labels[x] < below.labels[x]) {
		return above.labels[x]
	}
	return below.labels[x]
}
