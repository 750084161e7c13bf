package recipe

import (
	"context"
	"iter"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// Task is a box of one pass of a volume.
type Task struct {
	Volume *Volume
	Pass   int
	Box
	Number int // of its first row in the plan
}

// IsLast reports whether the task's rows go to OUTPUT.
func (t Task) IsLast() bool { return t.Pass == len(t.Volume.Passes)-1 }

// Tasks yields those that some runs of a pass stand for. v may be nil for the last pass.
func (s *Stack) Tasks(v *Volume, pass int, runs []kernels.Rows) iter.Seq[Task] {
	if v != nil && v.Passes[pass].calling != nil {
		return s.blockTasks(v, pass, runs)
	}
	order := s.Order
	if v != nil && pass < len(v.Passes)-1 {
		order = v.Passes[pass].Order
	}
	return func(yield func(Task) bool) {
		for _, run := range runs {
			var t Task
			for r := range order.Regions(run) {
				at := voxelPlace{v, r.Plane}
				if order == s.Order {
					at = s.places[r.Plane]
				}
				if at.Volume != t.Volume || at.z != t.Planes.Hi || r.Rows != t.Rows {
					if t.Volume != nil && !yield(t) {
						return
					}
					t = Task{at.Volume, pass, Box{kernels.Rows{Lo: at.z, Hi: at.z}, r.Rows}, run.Lo}
				}
				t.Planes.Hi++
				run.Lo += r.Len()
			}
			if t.Volume != nil && !yield(t) {
				return
			}
		}
	}
}

// ComputedBox returns the box that is computed for a task: all that its chunk rows are made from.
func (s *Stack) ComputedBox(t Task) Box {
	if t.IsLast() {
		t.Rows = s.Computed(regions.Region{Plane: t.Volume.Out[0], Rows: t.Rows})
	}
	return t.Box
}

// numbers returns the function that yields the numbers of some rows of a plane of the task's input. They are those of a
// Strip, or of the pass before.
func (s *Stack) numbers(t Task, z int) rowNumbers {
	if t.Pass == 0 {
		return s.stripNumbers(t.Volume.In[z])
	}
	return func(rows chunkrows.Span) iter.Seq[chunkrows.Span] {
		return t.Volume.Passes[t.Pass-1].Layout.Runs(z, rows)
	}
}

// TaskReads is Reads for tasks.
func (s *Stack) TaskReads(tasks iter.Seq[Task]) (all []kernels.Rows) {
	for t := range tasks {
		in := t.Volume.Passes[t.Pass].Reads(s.ComputedBox(t))
		for z := in.Planes.Lo; z < in.Planes.Hi; z++ {
			for run := range s.numbers(t, z)(in.Rows) {
				all = appendRun(all, run)
			}
		}
	}
	return all
}

// Walk computes ComputedBox(t), and passes each of its planes to take, which must not keep the rows. After the first pass, f
// needs a Tall.
func (s *Stack) Walk(ctx context.Context, l *Lane, f *Feed, t Task, take func(z int, rows [][]byte) error) error {
	return s.walk(l, f, t, func(w *walk) error { return w.run(ctx, take) })
}

// walk calls use with the walk of a task.
func (s *Stack) walk(l *Lane, f *Feed, t Task, use func(*walk) error) error {
	pass := t.Volume.Passes[t.Pass]
	w := &walk{Pass: pass, lane: l, boxes: pass.trace(s.ComputedBox(t))}
	if t.IsLast() && l.Table != nil && !s.HasVolumeTables() {
		defer s.tablePlanes(w, f, t)()
	}
	input, done := s.inputsOf(f, t)
	defer done()
	w.input = input
	w.describe = func(of leg, z int) (*Picture, error) { return s.describeLeg(l, f, t, of, z) }
	return use(w)
}

// inputsOf returns the Input of each plane that a task reads. Unless f has a Tall, the lane decodes them by itself.
func (s *Stack) inputsOf(f *Feed, t Task) (_ func(z int) (Input, error), done func()) {
	pass, form, done := t.Volume.Passes[t.Pass], s.Plane(t.Volume.In[0]), func() {}
	if f.Tall == nil && s.stripOf(t.Volume.In[0]) != nil {
		done = s.decode(f, t.Volume.In[0], s.TaskReads(func(yield func(Task) bool) { yield(t) }))
	}
	return func(z int) (Input, error) {
		if f.Tall != nil {
			return f.input(s.numbers(t, z), pass.legs[0].in().RowBytes()), nil
		}
		in, err := f.Planes.Plane(t.Volume.In[z])
		if err != nil {
			return nil, err
		}
		return func(rows kernels.Rows, needed kernels.Sparse) (kernels.Reader, func() error) {
			read, done := form.inputFrom(in, f.Memory)(rows, needed)
			return read, func() error {
				defer in.Close()
				return done()
			}
		}, nil
	}, done
}

// aloneVolumes is Stack.alone for a chain that works along z.
func (s *Stack) aloneVolumes(ctx context.Context, l *Lane, f *Feed, put func(y int, rows [][]byte) error, progress func(part float64)) error {
	done, all := 0, s.Order.Len()
	for _, v := range s.Volumes {
		all += v.RowsBefore()
	}
	advance := func(rows int) {
		done += rows
		if progress != nil {
			progress(float64(done) / float64(all))
		}
	}
	first := 0
	for _, v := range s.Volumes {
		n := v.Passes[len(v.Passes)-1].Layout.Len()
		if err := s.aloneVolume(ctx, l, *f, v, kernels.Rows{Lo: first, Hi: first + n}, put, advance); err != nil {
			return err
		}
		first += n
	}
	return nil
}

// aloneVolume computes all passes of a volume, which has the given numbers in Order.
func (s *Stack) aloneVolume(
	ctx context.Context, l *Lane, f Feed, v *Volume, numbers kernels.Rows, put func(y int, rows [][]byte) error, advance func(rows int),
) error {
	caller, err := s.callerAlone(l.Caller, f.Planes, v)
	if err != nil {
		return err
	}
	for i, pass := range v.Passes {
		l.Caller = caller
		all := []kernels.Rows{numbers}
		var decision kernels.Decision
		if i < len(v.Passes)-1 {
			all[0] = kernels.Rows{Hi: pass.Layout.Len()}
			if pass.Deciding.Measures() {
				decision = s.tallOf(v).NewMeasured(aloneBudget)
			} else if decision, err = s.tallStage(v, i).Decide(all, s.Forms[0].roomAlone(mostHeld)); err != nil {
				return err
			}
			defer decision.Close()
		}
		tasks, done := s.Tasks(v, i, all), func() {}
		if i == 0 && s.stripOf(v.In[0]) != nil {
			done = s.decode(&f, v.In[0], s.TaskReads(tasks))
		}
		if pass.calling != nil {
			err = s.callAlone(ctx, l, &f, v, i, decision, advance)
		} else {
			err = s.walkAlone(ctx, l, &f, tasks, decision, put, advance)
		}
		done()
		if err != nil || decision == nil {
			return err
		}
		if err := decision.Resolve(untilDone{ctx: ctx}); err != nil {
			return err
		}
		l.Watcher.Resolved(decision, caller.Page, i)
		f = Feed{Planes: f.Planes, Tall: func(y int, dst [][]byte) error { return EachRow(y, dst, decision.Row) }}
		if i == v.tablePass() && s.HasVolumeTables() {
			if err := s.volumeTableAlone(ctx, l, &f, v, decision); err != nil {
				return err
			}
		}
	}
	return nil
}

// walkAlone computes the tasks of a pass. Their rows go to the decision, or to put if that is nil.
func (s *Stack) walkAlone(
	ctx context.Context, l *Lane, f *Feed, tasks iter.Seq[Task], decision kernels.Decision,
	put func(y int, rows [][]byte) error, advance func(rows int),
) error {
	for t := range tasks {
		pass, rows := t.Volume.Passes[t.Pass], s.ComputedBox(t).Rows
		err := s.Walk(ctx, l, f, t, func(z int, plane [][]byte) error {
			defer advance(t.Rows.Len())
			if decision != nil {
				return EachRow(pass.Layout.Number(z, rows.Lo), plane, decision.Put)
			}
			top := s.Out.Top(t.Volume.Out[z])
			for _, tile := range rowset.Cut([]kernels.Rows{rows}, tilesize.Rows(pass.Deciding)) {
				if err := put(top+tile.Lo, plane[tile.Lo-rows.Lo:tile.Hi-rows.Lo]); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
