package recipe

import (
	"context"
	"fmt"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// walk computes a box of a pass, plane by plane. As a kernels.Pipeline does for rows, it keeps a window of the latest
// planes before each step along z. So each leg computes each plane once.
type walk struct {
	*Pass
	lane  *Lane
	boxes []Box // by leg
	// input returns the Lane.Input for a plane of the pass's input.
	input func(z int) (Input, error)
	// describe tells the lane which plane a leg with user code computes, and returns the leg's picture for that plane.
	describe func(of leg, z int) (*Picture, error)
	// tabled, unless nil, returns the last leg with the table of plane z, and prepares the lane for that table.
	tabled  func(last *Picture, z int) (*Picture, error)
	windows []window // by leg
}

// window has the latest planes of a leg's result.
type window struct {
	first   int
	planes  [][][]byte
	applier kernels.PlanesApplier
	src     [][][]byte
	before  [][]byte // the leg's input, if a step along z computes it
}

// run passes each plane of the box to take, which must not keep the rows.
func (w *walk) run(ctx context.Context, take func(z int, rows [][]byte) error) error {
	last := len(w.legs) - 1
	w.windows = make([]window, len(w.legs))
	defer w.release()
	for i, b := range w.boxes {
		w.windows[i].first = b.Planes.Lo
	}
	b := w.boxes[last]
	rows := w.lane.planes.get(b.Rows.Len(), w.legs[last].out().RowBytes())
	defer w.lane.planes.put(rows)
	for z := b.Planes.Lo; z < b.Planes.Hi; z++ {
		if err := w.plane(ctx, last, z, rows); err != nil {
			return err
		}
		if err := take(z, rows); err != nil {
			return err
		}
	}
	return nil
}

// read is run for the input of a Grid.
func (w *walk) read(ctx context.Context, use func(z int, read kernels.Reader) error) (err error) {
	l, b := w.legs[0], w.boxes[len(w.legs)-1]
	if !w.handsOnRows() || l.reads(b.Rows).Len() == 0 {
		return w.run(ctx, func(z int, rows [][]byte) error { return use(z, readerOfRows(rows, b.Rows.Lo)) })
	}
	for z := b.Planes.Lo; z < b.Planes.Hi && err == nil; z++ {
		if w.lane.Input, err = w.input(z); err != nil {
			break
		}
		err = w.lane.read(l.reads(b.Rows), nil, func(read kernels.Reader) error {
			if !l.copies() {
				read = readerOf(l.watched(w.lane.Watcher, l.Stages[0], read))
			}
			return use(z, read)
		})
	}
	return err
}

func (w *walk) release() {
	for _, v := range w.windows {
		w.lane.planes.put(v.planes...)
		w.lane.planes.put(v.before)
	}
}

// plane computes plane z of leg i into dst.
func (w *walk) plane(ctx context.Context, i, z int, dst [][]byte) (err error) {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	l, rows, lane := w.legs[i], w.boxes[i].Rows, w.lane
	reads := l.reads(rows)
	var input Input
	switch {
	case reads.Len() == 0:
		input = inputOf(nil, 0)
	case i == 0:
		input, err = w.input(z)
	case l.copies():
		return w.stepAlong(ctx, i-1, z, reads, dst)
	default:
		v := &w.windows[i]
		if v.before == nil {
			v.before = lane.planes.get(reads.Len(), l.in().RowBytes())
		}
		input, err = inputOf(v.before, reads.Lo), w.stepAlong(ctx, i-1, z, reads, v.before)
	}
	if err == nil && l.RunsCode() {
		l.Picture, err = w.describe(l, z)
	}
	if err == nil && w.tabled != nil && i == len(w.legs)-1 {
		l.Picture, err = w.tabled(l.Picture, z)
	}
	if err != nil {
		return err
	}
	lane.Input = input
	if l.streams() {
		return lane.read(reads, nil, func(read kernels.Reader) error {
			if l.copies() {
				return read(rows.Lo, dst)
			}
			return l.watched(lane.Watcher, l.Stages[0], read).Run(rows, dst)
		})
	}
	lane.Put = func(y int, tile [][]byte) error {
		for j, row := range tile {
			copy(dst[y-rows.Lo+j], row)
		}
		return nil
	}
	if err := l.Compute(ctx, lane, rowset.Cut([]kernels.Rows{rows}, tilesize.Rows(l.Stages[len(l.Stages)-1]))); err != nil {
		return fmt.Errorf("plane %d: %w", z, err)
	}
	return nil
}

// readerOfRows returns the Reader for rows in memory, the first of which is row top.
func readerOfRows(rows [][]byte, top int) kernels.Reader {
	return func(y int, dst [][]byte) error {
		for i, row := range dst {
			copy(row, rows[y-top+i])
		}
		return nil
	}
}

// inputOf is readerOfRows as an Input.
func inputOf(rows [][]byte, top int) Input {
	return func(kernels.Rows, kernels.Sparse) (kernels.Reader, func() error) {
		return readerOfRows(rows, top), func() error { return nil }
	}
}

// stepAlong computes rows of plane z of the step after leg i.
func (w *walk) stepAlong(ctx context.Context, i, z int, rows kernels.Rows, dst [][]byte) error {
	l, v := w.legs[i], &w.windows[i]
	op := l.along()
	planes, needed, border := op.InPlanes(z, l.planes), op.InRows(rows), op.Border()
	if err := w.hold(ctx, i, planes.Clamp(l.planes)); err != nil {
		return err
	}
	if v.applier == nil {
		v.applier = op.BindPlanes(l.then.In, l.planes)
	}
	for len(v.src) < planes.Len() {
		v.src = append(v.src, make([][]byte, needed.Len()))
	}
	for k, src := range v.src[:planes.Len()] {
		plane := v.planes[border.At(planes.Lo+k, l.planes)-v.first]
		for j := range src {
			src[j] = plane[border.At(needed.Lo+j, l.then.In.Height)-w.boxes[i].Rows.Lo]
		}
	}
	v.applier.ApplyPlanes(dst, v.src[:planes.Len()], z, rows)
	return nil
}

// hold makes the window of leg i hold the given planes. It computes those before them, too, since the lane must read all
// that Pass.Reads has announced.
func (w *walk) hold(ctx context.Context, i int, want kernels.Rows) error {
	v := &w.windows[i]
	for {
		for len(v.planes) > 0 && v.first < want.Lo {
			w.lane.planes.put(v.planes[0])
			v.planes, v.first = v.planes[1:], v.first+1
		}
		next := v.first + len(v.planes)
		if next >= want.Hi {
			return nil
		}
		rows := w.lane.planes.get(w.boxes[i].Rows.Len(), w.legs[i].out().RowBytes())
		v.planes = append(v.planes, rows)
		if err := w.plane(ctx, i, next, rows); err != nil {
			return err
		}
	}
}

// planePool reuses a lane's memory for the planes of boxes, which differ little in size.
type planePool struct{ free [][]byte }

func (p *planePool) get(rows, rowBytes int) [][]byte {
	size := rows * rowBytes
	for i, b := range p.free {
		if size <= cap(b) && cap(b) <= 2*size {
			last := len(p.free) - 1
			p.free[i], p.free = p.free[last], p.free[:last]
			return rowbuf.In(b[:size], rows, rowBytes)
		}
	}
	if len(p.free) > 0 { // so that the pool holds no more planes than were in use at once
		p.free = p.free[1:]
	}
	return rowbuf.New(rows, rowBytes)
}

func (p *planePool) put(planes ...[][]byte) {
	for _, rows := range planes {
		if rows != nil {
			p.free = append(p.free, rows[0])
		}
	}
}
