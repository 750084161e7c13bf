package compute

import (
	"cmp"
	"context"
	"slices"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/internal/worker/grid"
	"halorun/kernels"
)

// stack is the Layout of planes that are computed one by one. A task is a run of rows of one plane. A plane that needs a
// decision or user code is one task, which one thread resolves without messages. If such planes are large, and too few
// are left to keep the threads busy, each is a Part that ranks share like any image.
//
// Planes that share chunks make up a layer, and are computed in turns: the same range of rows in
// each of them. A slab is the planes that share chunks of OUTPUT.
type stack struct {
	*recipe.Stack
	image  *recipe.Image
	inputs []*TallInput // by form of INPUT; nil for planes that are read by themselves
}

// newStack returns the layout of p. needed returns which columns the job needs of each row of a
// TallInput.
func newStack(p *recipe.Image, needed func(*raster.Numbering) kernels.Sparse) *stack {
	s := &stack{Stack: p.Stack, image: p, inputs: make([]*TallInput, len(p.Stack.Strips))}
	for i, strip := range s.Strips {
		if strip == nil || (p.HoldsFrames() && len(s.Strips) > 1) { // a task has only one input
			continue
		}
		form := s.Plane(s.Input.Forms[i].Plane)
		s.inputs[i] = &TallInput{RowBytes: form.Stages[0].In.RowBytes(), ChunkRows: strip.Tall().Height, least: form.Least}
		s.inputs[i].Cache = func(in *raster.Reader, wanted []kernels.Rows, memory int64) (*chunkrows.Cache, func()) {
			cache, done := in.Stack().Cache(strip, Spans(wanted), form.Columns, memory)
			cache.Only(needed(strip))
			return cache, done
		}
	}
	return s
}

// allPlanes returns the part that has the rows of all planes, and whose tasks are those of l.
func (s *stack) allPlanes(l Layout) Part {
	p := tallPart(l, s.image.Tall(s.image.Output.Width, s.Order.Len()), s.Order)
	p.ChunkRows = s.RowsTogether()
	if len(s.inputs) == 1 && !s.image.HoldsFrames() { // a frame for another rank would make a decoder jump
		p.Input = s.inputs[0]
	}
	return p
}

func (s *stack) parts(yield func(Part) bool) { yield(s.allPlanes(s)) }

func (s *stack) Next(now State) (p Part) {
	left, finished := s.lacking(now.Done)
	numbers := s.Order.Numbers(left)
	if plane := s.planeToShare(now, s.planesBesides(finished)); plane == regions.AllPlanes {
		p = s.allPlanes(s)
		p.Done = p.todo().Without(numbers)
	} else {
		p = s.onePlane(plane, now.Done, numbers.Len())
	}
	p.Finished = finished
	return p
}

func (s *stack) planesBesides(planes rowset.Set) rowset.Set {
	return rowset.Set{{Hi: s.Result.Count}}.Without(planes)
}

// lacking returns the regions that OUTPUT lacks, and the planes that it has. If planes share chunks, the regions are
// whole turns, since a thread must give the sink one run of rows for each plane.
func (s *stack) lacking(done rowset.Set) (left []regions.Region, finished rowset.Set) {
	var planes rowset.Set
	for _, run := range (rowset.Set{{Hi: s.Order.Len()}}).Without(done) {
		for plane := s.Out.PlaneAt(run.Lo); s.Out.Top(plane) < run.Hi; plane++ {
			top := s.Out.Top(plane)
			r := regions.Region{Plane: plane, Rows: shifted(run, -top).Clamp(s.Out.Top(plane+1) - top)}
			if len(s.Out.Slab(plane)) > 1 {
				r = s.Order.Turns(r)
			}
			left, planes = append(left, r), planes.With(rowset.One(plane))
		}
	}
	return left, s.planesBesides(planes)
}

// planeToShare returns which of the planes that are left all ranks compute together, or regions.AllPlanes.
func (s *stack) planeToShare(now State, left rowset.Set) int {
	begun := slices.IndexFunc(now.Begun, func(plane int) bool { return left.Has(rowset.One(plane)) })
	switch {
	case now.Same != nil:
		return now.Same.Plane
	case begun >= 0: // its stages would be lost
		return now.Begun[begun]
	case len(left) > 0 && s.canShare(left[0].Lo) && paysToShare(s.Plane(left[0].Lo), left.Len(), now):
		return left[0].Lo
	}
	return regions.AllPlanes
}

func (s *stack) canShare(plane int) bool {
	p, series := s.Plane(plane), s.Input.Series
	if p.HasTable() && (len(series) != 1 || series[0].Guessed) {
		return false // planes may have scales of their own, which only their thread reads
	}
	return !p.Streams() && p.Direct && !s.SharesChunks(plane) && !s.Out.Deep() && !s.HasPageFile(plane) && !s.image.HoldsFrames()
}

// paysToShare reports whether a plane is large, and so few are left that a fifth of the time would be unused.
func paysToShare(p *recipe.Image, left int, now State) bool {
	workers, large := now.Ranks*now.Threads, p.Pixels() > now.Large
	for _, g := range p.Grids() {
		workers, large = now.Ranks, grid.Batches(g) > 1
	}
	rounds := (left + workers - 1) / workers
	return large && 5*left <= 4*rounds*workers
}

// onePlane returns the part for a plane that ranks share. The whole stack lacks so many rows.
func (s *stack) onePlane(n int, done rowset.Set, lacking int) Part {
	image, to := s.Plane(n), s.targetOf(n)
	p := plane{image, to}.part()
	p.Plane, p.Source = n, n
	p.Page, p.ChunkRows = s.Input.Page(n), to.chunks.Chunk.Height
	for _, run := range done.Within(kernels.Rows{Lo: to.top, Hi: s.Out.Top(n + 1)}) {
		p.Done = append(p.Done, shifted(run, -to.top))
	}
	p.Counts = func(stage int) bool { return stage == image.LastStage() }
	p.Others.All, p.Others.Left = s.Order.Len()-image.Output.Height, lacking-p.todo().Len()
	if image.OnlyTable() { // the plan then ends with the table
		p.Done = allRows(lastStage(image))
	}
	return p
}

func (s *stack) targetOf(plane int) target {
	return target{chunks: &s.Out.Of(plane).Shape, top: s.Out.Top(plane)}
}

func (s *stack) Memory(threads int) Memory {
	const plenty, eachThread = 192 << 20, 64 << 20
	m := s.memory(func(plane int, strip *raster.Numbering) int {
		if strip.Depth == 1 {
			return strip.Height
		}
		first := s.Order.First(plane)
		return min(s.inputRanges(first.Plane, first.Rows)[0].Len()+2*strip.Height, strip.Down*strip.Height)
	})
	if !s.Out.Deep() {
		m.Cache = max(plenty, int64(threads)*eachThread)
	}
	return m
}

// memory returns the Memory if so many decoded rows of each plane of a layer wait for a thread. Its Cache suits rows that
// wait for many planes, and so would fill any memory.
func (s *stack) memory(rows func(plane int, strip *raster.Numbering) int) Memory {
	m := Memory{Forms: s.Forms, Cache: mostHeld}
	m.Lists = eachPlane*int64(max(s.Input.Count, s.Result.Count)) + eachChunkRow*int64(s.Out.Len())
	for i, strip := range s.Strips {
		if s.inputs[i] != nil {
			m.Held = max(m.Held, int64(rows(s.Input.Forms[i].Plane, strip)*strip.Depth)*int64(s.inputs[i].RowBytes))
		}
	}
	return m
}

func (s *stack) Tasks(_ int, runs []kernels.Rows) (all []Task) {
	for number, r := range s.Order.Numbered(runs) {
		t := Task{Planes: rowset.One(r.Plane), Rows: r.Rows, Number: number, input: s.inputs[s.Input.FormOf(r.Plane)]}
		t.Columns.Hi = s.Plane(r.Plane).Output.Width
		all = append(all, t)
	}
	return all
}

func (s *stack) Reads(tasks []Task) (all []kernels.Rows) {
	s.eachRead(tasks, func(plane int, rows kernels.Rows) { all = s.numbersOf(plane).appendTo(all, plane, rows) })
	return all
}

// eachRead calls read for the rows of INPUT that some tasks read, in their order. It returns how often they use each frame.
func (s *stack) eachRead(tasks []Task, read func(plane int, rows kernels.Rows)) useCounts {
	uses := useCounts{make(map[frame]int), make(map[batchWindow]int)}
	for _, t := range tasks {
		n := t.Planes.Lo
		ranges := s.inputRanges(n, t.Rows)
		if s.image.HoldsFrames() {
			s.countUses(uses, s.Plane(n).InOrder(), n, read)
			ranges = ranges[1:]
		}
		for _, rows := range ranges {
			read(n, rows)
		}
	}
	return uses
}

func (s *stack) numbersOf(plane int) rowNumbers { return s.StripOf(plane).Runs }

// inputRanges returns the rows of INPUT that are read for some rows of a plane. A second range follows
// if the table reads the plane again.
func (s *stack) inputRanges(plane int, rows kernels.Rows) []kernels.Rows {
	p := s.Plane(plane).InOrder()
	first, rows := p.Stages[0], s.targetOf(plane).computed(rows)
	if len(p.Stages) > 1 {
		rows = kernels.Rows{Hi: first.Out.Height}
	}
	if p.HasTable() && !first.Measures() && p.TableLayout().Bands > 0 {
		return []kernels.Rows{first.InRows(rows), {Hi: first.In.Height}}
	}
	return []kernels.Rows{first.InRows(rows)}
}

// inputOf returns the input for a plane.
func (s *stack) inputOf(t *Thread, plane int) planeInput {
	if t.Rows == nil {
		return t.decoding(s.Plane(plane), plane)
	}
	return s.numbersOf(plane).input(t.Rows, plane, s.Plane(plane).Stages[0].In.RowBytes())
}

func (s *stack) Run(ctx context.Context, outer *Thread, task Task, put Consumer) (err error) {
	n, began := task.Planes.Lo, time.Now()
	t, l := outer.forPlane(s.inputOf(outer, n)), plane{s.Plane(n).InOrder(), s.targetOf(n)}
	l.result.number = task.Number - task.Rows.Lo
	t.TileRows = min(t.TileRows, cmp.Or(t.AskedRows, tilesize.Rows(lastStage(s.Plane(n)))))
	if t.Table != nil || l.image.RunsCode() { // the table and the code get the plane's own scale and place
		if l.image, err = t.describe(l.image, n); err != nil {
			return err
		}
	}
	put = s.ending(n, task.Rows, l.image.Streams(), put)
	if finished := s.openPageFile(ctx, n); finished != nil {
		err = s.copyPageFile(ctx, t, task, l, finished, put)
	} else {
		err = s.runPlane(ctx, outer, t, l, n, task.Rows, put)
	}
	if err == nil {
		t.worked(n, began, task.Rows.Hi == l.image.Output.Height)
	}
	return err
}

// ending returns a Consumer that corrects Tile.Ends, which allows a thread to stop, and calls put.
// A thread must not stop within a plane that does not stream, since the remaining rows would cost
// as much as the whole plane. If planes share chunks of OUTPUT, it may stop only after the last
// plane of the slab.
func (s *stack) ending(plane int, rows kernels.Rows, streams bool, put Consumer) Consumer {
	slab, to := s.Out.Slab(plane), s.targetOf(plane)
	if streams && len(slab) == 1 {
		return put
	}
	end := to.top + to.computed(rows).Hi
	return func(tile Tile, rows [][]byte) ([][]byte, error) {
		tile.Ends = tile.Hi == end && plane == slab[len(slab)-1]
		return put(tile, rows)
	}
}

// describe returns p with the metadata of a plane of INPUT, and tells the thread's Caller about that plane.
func (t *Thread) describe(p *recipe.Image, plane int) (*recipe.Image, error) {
	p, err := p.DescribedBy(t.Input.Stack(), plane)
	if err == nil {
		t.Caller.Page, t.Caller.Plane = t.Input.Stack().Page(plane), &p.Input.Image
	}
	return p, err
}
