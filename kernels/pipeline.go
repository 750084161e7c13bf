package kernels

import (
	"slices"

	"halorun/internal/rowbuf"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Pipeline computes the result of a stage a few rows at a time, so that rows stay in the
// processor's cache from the first op to the last. Each op has a window of its latest input rows.
// If rows are requested in order and without gaps, each row is computed only once.
//
//	read ─► window ─► op ─► window ─► op ─► dst
//
// It computes only the Steps of a stage. The caller completes a Global with a Decision, and reads
// through Stage.Rearranged if the stage has a Rearrange. Run fails until the caller has asked for these.
//
// Only one goroutine may use a Pipeline at a time.
type Pipeline struct {
	last  puller
	final *node // the last op, or nil
	block int   // number of rows computed at a time

	paint func(y int, rows [][]byte) // fills empty space; may be nil

	duties *duties // those of the stage
}

// Reader fills dst, one slice for each row, with the rows of the stage's input that start at y.
// They lie within the image.
type Reader func(y int, dst [][]byte) error

// Lender returns row y of the stage's input, which lies within the image. The row must not change
// while the Pipeline is in use.
type Lender func(y int) []byte

// blockBytes is the cache space that a block of rows may take in each window.
const blockBytes = 192 << 10

// NewPipeline returns a pipeline for the stage s whose input comes from read.
func NewPipeline(s Stage, read Reader) *Pipeline {
	return newPipeline(s, puller{height: s.In.Height, fill: func(out Rows, dst [][]byte) error { return read(out.Lo, dst) }})
}

// NewPipelineOver returns a pipeline for the stage s whose input is in memory and is not copied.
func NewPipelineOver(s Stage, lend Lender) *Pipeline {
	return newPipeline(s, puller{height: s.In.Height, lend: lend, fill: func(out Rows, dst [][]byte) error {
		for i, row := range dst {
			copy(row, lend(out.Lo+i))
		}
		return nil
	}})
}

func newPipeline(s Stage, last puller) *Pipeline {
	var final *node
	for i, step := range s.Steps {
		switch step.Op.(type) {
		case keep, measure: // they only copy
			continue
		}
		in := &window{puller: last, stride: vec.Stride(step.In.RowBytes()), rowBytes: step.In.RowBytes()}
		_, isPointwise := step.Op.(interface{ joinsRows() })
		in.packs = last.lend == nil && (isPointwise || in.rowBytes <= shortRow)
		final = &node{before: final, in: in, op: step.Op, watched: step.watch, most: s.mostRows(i), pixelBytes: step.In.Channels}
		if s.sparse == nil {
			final.apply = step.Op.Bind(step.In)
		} else {
			final.apply, final.needed = step.bindSparse(s.sparse()[i+1]), s.sparse()[i]
		}
		last = puller{height: step.Out.Height, fill: final.fill}
	}
	return &Pipeline{last: last, final: final, block: blockOf(s), paint: s.painter(), duties: s.duties}
}

// stepBytes is an upper limit for the scratch memory of most ops, which work on strips of columns.
const stepBytes = 1 << 20

// rowKeeper is an op whose scratch memory is larger. keepsRows returns its size in rows of the
// input.
type rowKeeper interface{ keepsRows() int }

// scratcher is an op whose scratch memory grows with the number of bands. scratchBytes returns it.
type scratcher interface{ scratchBytes(in Shape) int64 }

// Memory returns approximately the largest memory in bytes that a Pipeline for the stage needs,
// without its input and result.
func (s Stage) Memory() int64 {
	if g := s.Grid(); g != nil {
		before, after := s.Cut()
		return before.Memory() + g.BlockMemory(true) + int64(g.In.RowBytes()) + stepBytes + after.Memory()
	}
	var n int64
	if s.Rearrange != nil {
		n = blockMemory
	}
	block := blockOf(s)
	for i := len(s.Steps) - 1; i >= 0; i-- {
		step := s.Steps[i]
		block = min(step.reads(min(block, s.mostRows(i))), step.In.Height)
		rows := block
		if k, ok := step.Op.(rowKeeper); ok {
			rows += k.keepsRows()
		}
		if s, ok := step.Op.(scratcher); ok {
			n += s.scratchBytes(step.In)
		}
		n += int64(rows)*int64(vec.Stride(step.In.RowBytes())) + stepBytes
	}
	return n
}

// sampler is an op whose time grows with the number of pixels around a result, not with the rows
// that they lie in. samples returns that number.
type sampler interface{ samples() int }

// Work estimates the time of the stage: its samples, times the rows or pixels that each result
// depends on. It is counted eight times without vector instructions.
func (s Stage) Work() int64 {
	work := int64(s.Out.Height) * int64(s.Out.RowBytes()) // to read and write them
	for _, step := range s.Steps {
		each := step.reads(1) + 1
		if o, ok := step.Op.(sampler); ok {
			each = o.samples()
		}
		work += int64(step.Out.Height) * int64(max(step.In.RowBytes(), step.Out.RowBytes())) * int64(each)
	}
	if vec.Path == simd.Go {
		work *= 8
	}
	return work
}

// blockOf returns how many rows of the stage's result a Pipeline computes at a time.
func blockOf(s Stage) int {
	widest, reach := s.In.RowBytes(), 0
	for _, step := range s.Steps {
		widest = max(widest, step.Out.RowBytes())
		reach = max(reach, step.reads(1)/2)
	}
	// A large filter starts its sums again for each block, so blocks grow with its reach.
	block := min(max(1, blockBytes/widest, min(8*reach, 32), reach/4), 256)
	if s.Rearrange != nil {
		block = max(block, 64) // so that blocks of a turned image are not much longer than wide
	}
	if transposes, _, _ := s.Turn(); transposes && len(s.Steps) == 0 {
		return 256 // each block visits a page of every row of the input, and no window has to hold it
	}
	// If the stage shrinks its input, each row needs several more of the input.
	s = s.direct()
	if more := s.InRows(middle(s.Out.Height, block)).Len() - s.InRows(middle(s.Out.Height, 1)).Len(); more > block {
		block = max(1, block*block/more)
	}
	return block
}

// mostRows returns how many rows step i computes at a time. A later op may need thousands of them at once,
// as a thumbnail does, and their input may be much wider.
func (s Stage) mostRows(i int) int {
	return max(8, blockOf(s), blockOf(Stage{Steps: s.Steps[:i+1], In: s.In, Out: s.Steps[i].Out}))
}

// reads returns how many rows of its input the op needs for n rows of its result. Estimates take
// them from the middle of the image, because crops and borders move rows.
func (s Step) reads(n int) int { return s.Op.InRows(middle(s.Out.Height, n)).Len() }

// middle returns n rows in the middle of an image, or all if there are fewer.
func middle(height, n int) Rows {
	first := max(0, height-n) / 2
	return Rows{first, first + min(n, height)}
}

// forget clears all windows, for a new input.
func (p *Pipeline) forget() {
	for n := p.final; n != nil; n = n.before {
		n.in.drop(len(n.in.rows))
		if f, ok := n.apply.(interface{ forget() }); ok {
			f.forget()
		}
	}
}

// cacheBypasser is an Applier that can write its results past the cache.
type cacheBypasser interface{ bypassCache() }

// bypassCache makes the last op write its result past the cache, if it can.
func (p *Pipeline) bypassCache(s Stage) {
	if a, ok := p.final.apply.(cacheBypasser); ok {
		a.bypassCache()
	}
	last := s.last()
	if l, ok := last.(levels); ok {
		last = l.Op
	}
	if op, ok := last.(pointwise); ok && op.uncached != nil {
		op.row = op.uncached
		p.final.apply = op
	}
}

// Run computes the rows out of the result into dst, which has one slice for each row.
func (p *Pipeline) Run(out Rows, dst [][]byte) error {
	if err := p.duties.check(); err != nil {
		return err
	}
	for y := out.Lo; y < out.Hi; y += p.block {
		rows := Rows{y, min(y+p.block, out.Hi)}
		if err := p.last.fill(rows, dst[y-out.Lo:rows.Hi-out.Lo]); err != nil {
			return err
		}
		if p.paint != nil {
			p.paint(y, dst[y-out.Lo:rows.Hi-out.Lo])
		}
	}
	return nil
}

// InRows returns the rows of the stage's input that are needed to compute the rows out of its
// result.
func (s Stage) InRows(out Rows) Rows {
	for i := len(s.Steps) - 1; i >= 0; i-- {
		out = s.Steps[i].Op.InRows(out).Clamp(s.Steps[i].In.Height)
	}
	return out
}

// puller makes rows of an image of the given height on demand.
type puller struct {
	height int
	fill   func(out Rows, dst [][]byte) error
	lend   Lender // nil if the rows are computed
}

// node is an op with the window from which it reads.
type node struct {
	before *node // the op that computes the input, or nil
	in     *window
	op     Op
	apply  Applier
	most   int // rows of a call of apply
	src    [][]byte

	pixelBytes int                // of the input
	needed     Sparse             // of the input
	watched    *watch             // Step.watch
	look       func(src [][]byte) // of a Watcher, or nil
}

func (n *node) fill(out Rows, dst [][]byte) error {
	for part := range slices.Chunk(dst, n.most) {
		if err := n.compute(Rows{out.Lo, out.Lo + len(part)}, part); err != nil {
			return err
		}
		out.Lo += len(part)
	}
	return nil
}

func (n *node) compute(out Rows, dst [][]byte) error {
	need := n.op.InRows(out)
	fresh, held := need.Clamp(n.in.height), Rows{n.in.lo, n.in.lo + len(n.in.rows)}
	if err := n.in.hold(fresh); err != nil {
		return err
	}
	if fresh.Lo >= held.Lo { // look has seen the rows that the window held
		fresh.Lo = max(fresh.Lo, held.Hi)
	}
	if n.look != nil && fresh.Lo < fresh.Hi {
		n.watch(fresh)
	}
	if need.Len() > 0 && need == need.Clamp(n.in.height) {
		n.src = append(n.src[:0], n.in.rows[:need.Len()]...)
		n.apply.Apply(dst, n.src, out)
		return nil
	}
	n.src = n.src[:0]
	border := n.op.Border()
	for y := need.Lo; y < need.Hi; y++ {
		n.src = append(n.src, n.in.row(border.At(y, n.in.height)))
	}
	n.apply.Apply(dst, n.src, out)
	return nil
}

// window holds consecutive rows of an op's input.
type window struct {
	puller
	rowBytes int
	stride   int
	lo       int
	rows     [][]byte // rows lo, lo+1, …
	free     [][]byte
	packs    bool     // rows lie in order and without gaps, so that many are read or computed at once
	packed   [][]byte // its memory then, of which rows is a part
}

func (w *window) row(y int) []byte { return w.rows[y-w.lo] }

// hold makes the window hold exactly the rows want, and computes the missing ones.
func (w *window) hold(want Rows) error {
	have := Rows{w.lo, w.lo + len(w.rows)}
	drop := want.Lo - have.Lo
	if drop < 0 || drop > len(w.rows) {
		drop = len(w.rows)
		have.Hi = want.Lo
	}
	w.drop(drop)
	w.lo = want.Lo
	if have.Hi >= want.Hi {
		return nil
	}
	missing := Rows{have.Hi, want.Hi}
	if w.lend != nil {
		for y := missing.Lo; y < missing.Hi; y++ {
			w.rows = append(w.rows, w.lend(y))
		}
		return nil
	}
	first := len(w.rows)
	if w.packs {
		w.extend(want.Len())
		return w.fill(missing, w.rows[first:])
	}
	w.allocate(missing.Len())
	keep := len(w.free) - missing.Len()
	w.rows = append(w.rows, w.free[keep:]...)
	w.free = w.free[:keep]
	return w.fill(missing, w.rows[first:])
}

// shortRow is the size in bytes up to which handling a row costs more than copying it.
const shortRow = 512

// extend makes a window that packs hold n rows. At the end of its memory, rows move to the beginning.
func (w *window) extend(n int) {
	if n > cap(w.rows) {
		if room := n + 2*len(w.rows); room > len(w.packed) {
			slab := vec.Aligned(room * w.rowBytes)
			w.packed = make([][]byte, room)
			for i := range w.packed {
				w.packed[i] = slab[i*w.rowBytes:][:w.rowBytes]
			}
		}
		for i, row := range w.rows {
			copy(w.packed[i], row)
		}
		w.rows = w.packed
	}
	w.rows = w.rows[:n]
}

// joined returns rows as one slice, or nil unless they are adjacent in memory.
func joined(rows [][]byte) []byte {
	const mostBytes = 1 << 20 // for a call of assembly, which cannot be preempted
	if len(rows) < 2 || len(rows[0]) == 0 || len(rows)*len(rows[0]) > mostBytes {
		return nil
	}
	all, _ := rowbuf.Contiguous(rows, len(rows[0]))
	return all
}

// drop drops the first n rows.
func (w *window) drop(n int) {
	if w.packs {
		w.rows = w.rows[n:]
		return
	}
	if w.lend == nil {
		w.free = append(w.free, w.rows[:n]...)
	}
	w.rows = append(w.rows[:0], w.rows[n:]...)
}

// allocate ensures that at least n rows are free.
func (w *window) allocate(n int) {
	n -= len(w.free)
	if n <= 0 {
		return
	}
	slab := make([]byte, n*w.stride)
	for i := range n {
		row := slab[i*w.stride:]
		w.free = append(w.free, row[:w.rowBytes:w.rowBytes])
	}
}
