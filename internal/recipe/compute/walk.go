package compute

import (
	"cmp"
	"context"
	"fmt"

	"halorun/internal/recipe"
	"halorun/internal/rowbuf"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/kernels/projection"
)

// walk computes a box (the same rows of successive planes) of a pass, plane by plane. It keeps a
// window of the latest planes before each step along z, so no plane is computed twice.
type walk struct {
	*recipe.Pass
	layout  volumes
	task    Task
	thread  *Thread
	sampler *Thread      // reads INPUT once more for the table of each plane; nil without such tables
	boxes   []recipe.Box // by PlaneStages
	windows []window     // by PlaneStages
}

// walk calls use with the walk of a task.
func (l volumes) walk(t Thread, task Task, use func(*walk) error) error {
	w := &walk{Pass: task.pass(), layout: l, task: task, boxes: task.pass().Trace(l.computed(task))}
	t.Progress, t.TileRows = nil, 0
	return l.withRows(&t, task, func() error {
		w.thread = &t
		if !task.isLast() || t.Table == nil || l.stack.HasVolumeTables() {
			return use(w)
		}
		form := l.stack.WithTableOf(task.volume, l.stack.Plane(task.volume.In[0]), 0)
		w.sampler = &Thread{Input: t.Input, Memory: (t.Memory + 1) / 2}
		if form.TableLayout().Bands == 0 {
			return use(w)
		}
		samples := l.task(l.stack.Sampling(task.volume), 0, task.Planes, kernels.Rows{Hi: form.Stages[0].In.Height})
		return l.withRows(w.sampler, samples, func() error { return use(w) })
	})
}

// withRows calls use while a thread can read the input of a box.
func (l volumes) withRows(t *Thread, box Task, use func() error) error {
	if t.Rows != nil || box.input == nil {
		return use()
	}
	return box.input.decode(t.Input, l.appendReads(nil, box), t.Memory, func(read kernels.Reader) error {
		t.Rows = read
		return use()
	})
}

// window has the latest planes of the result of PlaneStages.
type window struct {
	first    int
	planes   [][][]byte
	bordered [][][]byte // the first planes, with the rows that the step needs
	applier  kernels.PlanesApplier
	src      [][][]byte
	before   [][]byte      // their input, if a step along z computes it
	all      *scratch.File // has all planes of the box, if the step reorders them
}

// run passes each plane of the box to take, which must not keep the rows.
func (w *walk) run(ctx context.Context, take func(z int, rows [][]byte) error) error {
	last := len(w.PlaneStages) - 1
	w.windows = make([]window, len(w.PlaneStages))
	defer w.release()
	for i, b := range w.boxes {
		w.windows[i].first = b.Planes.Lo
	}
	b := w.boxes[last]
	rows := w.thread.buffers.planes.get(b.Rows.Len(), w.PlaneStages[last].Out().RowBytes())
	defer w.thread.buffers.planes.put(rows)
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

// read passes a reader for each plane of the box to use, which cuts it into the blocks of user
// code. If the pass has no step along z, no plane is held in memory.
func (w *walk) read(ctx context.Context, use func(z int, read kernels.Reader) error) (err error) {
	l, b := w.PlaneStages[0], w.boxes[len(w.PlaneStages)-1]
	if !w.HandsOnRows() || l.Reads(b.Rows).Len() == 0 {
		return w.run(ctx, func(z int, rows [][]byte) error { return use(z, readerOfRows(rows, b.Rows.Lo)) })
	}
	for z := b.Planes.Lo; z < b.Planes.Hi && err == nil; z++ {
		err = w.stream(l, w.layout.inputOf(w.thread, w.task, z), b.Rows, func(read kernels.Reader) error { return use(z, read) })
	}
	return err
}

func (w *walk) release() {
	for _, v := range w.windows {
		w.thread.buffers.planes.put(v.planes...)
		w.thread.buffers.planes.put(v.before)
		v.all.Close()
	}
}

// plane computes plane z of PlaneStages[i] into dst.
func (w *walk) plane(ctx context.Context, i, z int, dst [][]byte) error {
	l, rows := w.PlaneStages[i], w.boxes[i].Rows
	if err := cmp.Or(context.Cause(ctx), w.thread.begin(ctx, rows.Lo)); err != nil {
		return err
	}
	reads, input := l.Reads(rows), inMemory(nil, 0)
	switch {
	case reads.Len() == 0:
	case i == 0:
		input = w.layout.inputOf(w.thread, w.task, z)
	case l.Copies():
		return w.stepAlong(ctx, i-1, z, reads, dst)
	default:
		v := &w.windows[i]
		if v.before == nil {
			v.before = w.thread.buffers.planes.get(reads.Len(), l.In().RowBytes())
		}
		if err := w.stepAlong(ctx, i-1, z, reads, v.before); err != nil {
			return err
		}
		input = inMemory(v.before, reads.Lo)
	}
	if l.StreamsRows() {
		return w.stream(l, input, rows, func(read kernels.Reader) error { return read(rows.Lo, dst) })
	}
	t := w.thread.forPlane(input)
	p, err := w.describe(&t, i, z)
	if err != nil {
		return err
	}
	if err := t.allStages(ctx, p, rows, rowsTo(copyTo(dst, rows.Lo))); err != nil {
		return fmt.Errorf("plane %d: %w", z, err)
	}
	return nil
}

// copyTo returns a function that copies a row into dst, which begins with row top.
func copyTo(dst [][]byte, top int) func(y int, row []byte) error {
	return func(y int, row []byte) error {
		copy(dst[y-top], row)
		return nil
	}
}

// stream calls use with a reader for some rows of PlaneStages that stream their rows.
func (w *walk) stream(l recipe.PlaneStages, input planeInput, rows kernels.Rows, use func(kernels.Reader) error) error {
	return input(l.Reads(rows), nil, func(read kernels.Reader) error {
		if !l.Copies() {
			read = readerOf(watched(w.thread.Watcher, l.Stages[0], read))
		}
		return use(read)
	})
}

// describe returns plane z of PlaneStages[i] with its mask and its table, and prepares a thread for its code and that table. After
// the first pass a rank may be unable to read INPUT, so the code gets the description of the volume.
func (w *walk) describe(t *Thread, i, z int) (p Part, err error) {
	s, v := w.layout.stack, w.task.volume
	image, source := s.Masked(v, w.PlaneStages[i], z), v.SourceAt(w.PlaneStages[i], z)
	if image.RunsCode() {
		t.Caller.Page = s.Input.Page(source)
	}
	if image.RunsCode() && w.task.Stage == 0 {
		if image, err = t.describe(image, source); err != nil {
			return p, err
		}
	}
	if w.sampler == nil || i < len(w.PlaneStages)-1 {
		return plane{image: image}.part(), nil
	}
	if image, err = image.DescribedBy(t.Input.Stack(), source); err != nil {
		return p, err
	}
	p = plane{image: s.WithTableOf(v, image, z)}.part()
	p.Plane, t.samples = v.Out[z], s.inputOf(w.sampler, source)
	return p, nil
}

// stepAlong computes rows of plane z of the step after PlaneStages[i].
func (w *walk) stepAlong(ctx context.Context, i, z int, rows kernels.Rows, dst [][]byte) error {
	l, v := w.PlaneStages[i], &w.windows[i]
	if r := l.Reducer(); r != nil {
		return w.reduce(ctx, i, r, dst)
	}
	if l.Reorders() {
		return w.pick(ctx, i, l.Along().InPlanes(z, l.Planes).Lo, dst)
	}

	op := l.Along()
	planes, needed, border := op.InPlanes(z, l.Planes), op.InRows(rows), op.Border()
	if err := w.hold(ctx, i, planes.Clamp(l.Planes)); err != nil {
		return err
	}
	if v.applier == nil {
		v.applier = op.BindPlanes(l.Then.In, l.Planes)
	}
	for _, plane := range v.planes[len(v.bordered):] {
		src := make([][]byte, needed.Len())
		for j := range src {
			src[j] = plane[border.At(needed.Lo+j, l.Then.In.Height)-w.boxes[i].Rows.Lo]
		}
		v.bordered = append(v.bordered, src)
	}
	v.src = v.src[:0]
	for k := planes.Lo; k < planes.Hi; k++ {
		v.src = append(v.src, v.bordered[border.At(k, l.Planes)-v.first])
	}
	v.applier.ApplyPlanes(dst, v.src, z, rows)
	return nil
}

// pick copies any plane z of PlaneStages[i]. The first call computes the whole box into a scratch
// file, so that INPUT is read in order, and memory does not grow with the number of planes.
func (w *walk) pick(ctx context.Context, i, z int, dst [][]byte) (err error) {
	v, planes, b := &w.windows[i], w.boxes[i].Planes, rowbuf.Join(dst)
	if v.all == nil {
		v.all, err = scratch.New(w.PlaneStages[i].Output.Scratch)
		for k := 0; k < planes.Len() && err == nil; k++ {
			if err = w.plane(ctx, i, planes.Lo+k, dst); err == nil {
				_, err = v.all.WriteAt(b, int64(k*len(b)))
			}
		}
	}
	if err == nil {
		_, err = v.all.ReadAt(b, int64((z-planes.Lo)*len(b)))
	}
	return err
}

// reduce computes the projection after PlaneStages[i]. It needs no window, so its memory does not
// grow with the number of planes.
func (w *walk) reduce(ctx context.Context, i int, r *projection.Reducer, dst [][]byte) error {
	l := w.PlaneStages[i]
	rows := w.thread.buffers.planes.get(len(dst), l.Out().RowBytes())
	defer w.thread.buffers.planes.put(rows)

	next := 0
	read := func(z int) ([]byte, error) {
		next = z + 1
		return rowbuf.Join(rows), w.plane(ctx, i, z, rows)
	}
	err := r.Reduce(rowbuf.Join(dst), l.Planes, read)

	// The thread must read all that Pass.Reads has announced.
	for err == nil && next < l.Planes {
		_, err = read(next)
	}
	return err
}

// hold makes the window of PlaneStages[i] hold the given planes. It computes those before them, too, since the thread must read all
// that Pass.Reads has announced.
func (w *walk) hold(ctx context.Context, i int, want kernels.Rows) error {
	v := &w.windows[i]
	for {
		for len(v.planes) > 0 && v.first < want.Lo {
			w.thread.buffers.planes.put(v.planes[0])
			v.planes, v.bordered, v.first = v.planes[1:], v.bordered[min(1, len(v.bordered)):], v.first+1
		}
		next := v.first + len(v.planes)
		if next >= want.Hi {
			return nil
		}
		rows := w.thread.buffers.planes.get(w.boxes[i].Rows.Len(), w.PlaneStages[i].Out().RowBytes())
		v.planes = append(v.planes, rows)
		if err := w.plane(ctx, i, next, rows); err != nil {
			return err
		}
	}
}

// planePool reuses a thread's memory for the planes of boxes, which differ little in size.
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
