package label

import (
	"context"
	"math"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"halorun/internal/rowbuf"
	"halorun/internal/spill"
	"halorun/kernels/dtype"
)

// band is a range of adjacent local rows that one thread labels in three sweeps. Between the
// sweeps, each run has a record of 32 bits that links it to another run of its object, or says that
// the object ends there. The last sweep replaces each record by the run's label.
type band struct {
	stretch
	records spill.Region // of its runs, and in the end their labels
	summary spill.Region // the encoded summary; rank 0's shorter answer later overwrites it
	answer  int          // the length of that answer in bytes

	hugeAreas []uint64 // those of its sweep
}

// Resolve computes the labels together with all other ranks, in the given number of goroutines. It
// starts from the marks, so it can be repeated after a failure. post is nil if this rank has all rows.
func (l *Labels) Resolve(ctx context.Context, threads int, post Post) error {
	l.ranking = &ranking{most: l.Largest}
	if err := l.cut(threads); err != nil {
		return err
	}
	if err := l.eachBand(ctx, threads, (*worker).summarise); err != nil {
		return err
	}
	if err := l.exchange(ctx, post); err != nil {
		return err
	}
	if err := l.eachBand(ctx, threads, (*worker).label); err != nil {
		return err
	}
	return l.choose(post)
}

// cut divides the local rows into bands, so that each thread can get an equal share of the work.
func (l *Labels) cut(threads int) (err error) {
	l.bands = nil
	l.store.Rewind(l.marks, int64(len(l.runs))*rowEntryBytes)
	work := int64(len(l.runs)) * int64(l.words)
	for _, n := range l.runs {
		work += int64(n)
	}
	share, done := work/int64(threads)+1, int64(0)
	for _, rest := range l.local {
		for rest.Lo < rest.Hi {
			b, size := band{stretch: rest}, int64(0)
			for end := (done/share + 1) * share; rest.Lo < rest.Hi && done < end; rest.Lo, rest.first = rest.Lo+1, rest.first+1 {
				n := int64(l.runs[rest.first])
				l.starts[rest.first], size, done = size, size+4*n, done+n+int64(l.words)
			}
			b.Hi = rest.Lo
			if b.records, err = l.store.Allocate(size); err != nil {
				return err
			}
			l.bands = append(l.bands, b)
		}
	}
	return nil
}

// readRecords returns the records of the local row with number i.
func (l *Labels) readRecords(b *band, i int, buffer *[]byte) ([]uint32, error) {
	records, err := b.records.Read(l.starts[i], 4*int(l.runs[i]), buffer)
	return dtype.View[uint32](records), err
}

// worker sweeps bands.
type worker struct {
	thread
	ctx    context.Context
	of     *Labels
	sweep  sweep
	buffer []byte
}

func (l *Labels) newSweep() sweep { return sweep{layout: l.layout, ranking: l.ranking} }

func (l *Labels) eachBand(ctx context.Context, threads int, do func(*worker, *band) error) error {
	newWorker := func(ctx context.Context) *worker { return &worker{ctx: ctx, of: l, sweep: l.newSweep()} }
	return inThreads(ctx, threads, l.bands, newWorker, do)
}

// inThreads calls do for all tasks, in goroutines that each have a worker.
func inThreads[W, T any](ctx context.Context, threads int, tasks []T, newWorker func(context.Context) W, do func(W, *T) error) error {
	g, ctx := errgroup.WithContext(ctx)
	var taken atomic.Int64
	for range min(threads, len(tasks)) {
		g.Go(func() (err error) {
			w := newWorker(ctx)
			for i := int(taken.Add(1)); i <= len(tasks) && err == nil; i = int(taken.Add(1)) {
				err = do(w, &tasks[i-1])
			}
			return err
		})
	}
	return g.Wait()
}

// update applies a step of a sweep to the records of the local row with number i.
func (w *worker) update(b *band, i int, step func(records []uint32)) error {
	if w.ctx.Err() != nil {
		return context.Cause(w.ctx)
	}
	records, err := w.of.readRecords(b, i, &w.records)
	if err != nil {
		return err
	}
	step(records)
	return b.records.Write(w.of.starts[i], rowbuf.Bytes(records))
}

// join is the first sweep. It goes down the band, connects the runs of each row with those of the
// row above, and stores their records. An extra empty row at the end finishes the last row.
func (w *worker) join(b *band) error {
	l, s := w.of, &w.sweep
	s.reset()
	w.runs = w.runs[:0]
	for y, i := b.Lo, b.first; y <= b.Hi; y, i = y+1, i+1 {
		if w.ctx.Err() != nil {
			return context.Cause(w.ctx)
		}
		var marks []byte
		var flag uint64
		w.above, w.runs = w.runs, w.above[:0]
		if y < b.Hi {
			var err error
			if marks, err = l.readMarks(i, &w.marks); err != nil {
				return err
			}
			w.runs = l.appendRuns(w.runs, marks, int(l.runs[i]))
		}
		// Runs in the band's first or last row are open, unless the image ends there.
		if y == b.Lo && y > 0 || y == b.Hi-1 && b.Hi < l.height {
			flag = openArea
		}
		areas := s.begin(len(w.runs))
		for k, run := range w.runs {
			w.runs[k].Label, areas[k] = uint32(k), l.areaOf(run, y == 0 || y == l.height-1)|flag
		}
		s.connect(w.above, w.runs, marks)
		records := s.join()
		if y > b.Lo {
			if err := b.records.Write(l.starts[i-1], rowbuf.Bytes(records)); err != nil {
				return err
			}
		}
	}
	return nil
}

// summarise applies the first two sweeps, and stores the band's summary.
func (w *worker) summarise(b *band) error {
	l, s := w.of, &w.sweep
	err := w.join(b)
	var sum summary
	last := b.first + b.Hi - b.Lo - 1
	for i := last; i >= b.first && err == nil; i-- {
		if err = w.update(b, i, s.gather); err == nil && i == last && b.Hi < l.height {
			sum.bottom, err = w.border(i)
		}
	}
	if err == nil && b.Lo > 0 {
		sum.top, err = w.border(b.first)
	}
	if err != nil {
		return err
	}
	s.gather(nil)
	b.hugeAreas = s.hugeAreas

	n := len(s.opened)
	sum.closed, sum.areas, sum.gaps = s.closed, make([]uint64, n), make([]uint32, n+1)
	nodes, left := make([]uint32, n), s.closed
	slices.Reverse(s.opened)
	for node, o := range s.opened {
		// A gap counts the closed objects that begin just before an open one. A gap beyond 32 bits
		// is wrong, but then closed is too great for any label.
		nodes[o.index], sum.areas[node], sum.gaps[node] = uint32(node), s.openAreas[o.index], uint32(min(left-o.after, math.MaxUint32))
		left = o.after
	}
	sum.gaps[n] = uint32(left)
	for _, objects := range [][]uint32{sum.top.nodes, sum.bottom.nodes} {
		for i, index := range objects {
			objects[i] = nodes[index]
		}
	}
	w.buffer = sum.appendTo(w.buffer[:0])
	b.summary, err = l.store.Keep(w.buffer)
	return err
}

// border returns the marks of local row i and the open object of each of its runs. Row i must be
// the row of the latest call of sweep.gather.
func (w *worker) border(i int) (border, error) {
	if w.of.runs[i] == 0 {
		return border{}, nil
	}
	var buffer []byte
	marks, err := w.of.readMarks(i, &buffer)
	return border{marks, w.sweep.openObjects()}, err
}

// take stores the answer to the band's summary: the number of objects that begin above the band, and the
// labels of its open objects.
func (b *band) take(answer []byte) error {
	b.answer = len(answer)
	return b.summary.Write(0, answer)
}

// label is the third sweep. It goes down the band and replaces the records by labels. Open objects
// get their labels from rank 0's answer.
func (w *worker) label(b *band) error {
	answer, err := b.summary.Read(0, b.answer, &w.buffer)
	if err != nil {
		return err
	}
	end, given := b.first+b.Hi-b.Lo, dtype.View[uint32](answer)
	w.sweep.hugeAreas = b.hugeAreas
	w.sweep.beginNumbers(int(slices.Max(w.of.runs[b.first:end])), given[0], given[1:])
	for i := b.first; i < end && err == nil; i++ {
		err = w.update(b, i, func(records []uint32) { w.sweep.number(records, nil) })
	}
	return err
}
