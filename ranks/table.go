package ranks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
	"halorun/internal/recipe/objects"
	"halorun/internal/scratch"
	"halorun/kernels"
)

// Right after the last labels are resolved, each rank measures the objects in its rows, for which it reads INPUT
// again. The head then writes the whole table. Checkpoints have nothing of it: until a head has written the
// table, each plan has the stages up to the labels, even if OUTPUT is complete.

// ErrNoLabels means that a job has a table, but its chain finds no objects.
var ErrNoLabels = errors.New("option table needs the operation components, which finds the objects; add it, as in 'otsu components'")

// labelPlace says how the labels of a picture lie on INPUT.
type labelPlace struct {
	place   metadata.Placement
	unmoved bool // each label has the place of a pixel of INPUT
}

// labelStages returns the number of stages up to the last one that labels objects, or 0.
func (p *Picture) labelStages() int {
	n := len(p.stages)
	for n > 0 && !p.stages[n-1].Labels() {
		n--
	}
	return n
}

// placeLabels must be called before the first stage is narrowed.
func (p *Picture) placeLabels() (*labelPlace, error) {
	stages := p.stages[:p.labelStages()]
	if len(stages) == 0 {
		return nil, ErrNoLabels
	}
	moves := func(s kernels.Step) bool {
		place := metadata.Placement(kernels.PlacementOf([]kernels.Stage{{Steps: []kernels.Step{s}}}))
		return place != metadata.Identity || s.In.Width != s.Out.Width || s.In.Height != s.Out.Height
	}
	return &labelPlace{p.placement(stages), !p.Reduced && !slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		return s.Rearrange != nil && moves(*s.Rearrange) || slices.ContainsFunc(s.Steps, moves)
	})}, nil
}

// tableLayout returns the layout of the table. The job must have one.
func (p *Picture) tableLayout() *objects.Layout {
	labels := p.stages[p.labelStages()-1].Out
	l := &objects.Layout{Width: labels.Width, Height: labels.Height, Type: p.Input.Type, Nodata: p.Input.Nodata}
	if p.table.unmoved {
		l.Bands = p.Input.Channels
	}
	l.Locate(p.Input.Meta, p.table.place, p.Input.Downsample)
	return l
}

// tableBytes returns the memory for measuring objects on some lanes.
func (p *Picture) tableBytes(lanes int) int64 {
	if p.table == nil {
		return 0
	}
	return p.tableLayout().Memory(lanes)
}

// aloneRoom is the memory for the finished lines of measureAlone.
const aloneRoom = 4 << 20

// measureAlone writes the table of objects in the calling goroutine.
func (p *Picture) measureAlone(ctx context.Context, in *raster.Reader, labels kernels.Labelled, table io.Writer) error {
	layout := p.tableLayout()
	pages, all := layout.NewPages(aloneRoom, p.Output.Scratch), kernels.Rows{Hi: layout.Height}
	defer pages.Close()
	var read kernels.Reader
	if layout.Bands > 0 {
		var done func()
		read, done = p.reader(in, all)
		defer done()
	}
	st, plan := p.measuring(rowSet{all})
	if err := measureTiles(ctx, pages.NewLane(), labels, st.In, plan.sortedTiles(plan.Runs), read, func() {}); err != nil {
		return err
	}
	return layout.Write(table, labels.Count(), pages.Source())
}

// measuring returns a stage that only reads INPUT, and its plan with the given runs of lanes.
func (p *Picture) measuring(runs ...[]kernels.Rows) (kernels.Stage, StagePlan) {
	in := p.stages[0].In
	return kernels.Stage{In: in, Out: in}, StagePlan{TileRows: max(1, localBytes/in.RowBytes()), Runs: runs}
}

// measureTiles measures the objects in sorted tiles, and calls step before each. read is nil unless it reads INPUT,
// which has the shape in.
func measureTiles(ctx context.Context, lane *objects.Lane, labels kernels.Labelled, in kernels.Shape, tiles []kernels.Rows, read kernels.Reader, step func()) error {
	var rows [][]byte
	for _, tile := range tiles {
		step()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if read != nil {
			if len(rows) < tile.Len() {
				rows = newRows(tile.Len(), in.RowBytes())
			}
			if err := read(tile.Lo, rows[:tile.Len()]); err != nil {
				return err
			}
		}
		for y := tile.Lo; y < tile.Hi; y++ {
			var pixels []byte
			if read != nil {
				pixels = rows[y-tile.Lo]
			}
			if err := lane.Row(labels, y, pixels); err != nil {
				return err
			}
		}
	}
	return lane.Finish()
}

// runsWithHeld returns by lane the rows that the ranks have after a stage.
func (p StagePlan) runsWithHeld(lanes int) (all [][]kernels.Rows) {
	for m := range len(p.Runs) / lanes {
		if len(p.heldBy(m)) == 0 {
			all = append(all, p.lanesOf(m, lanes)...)
			continue
		}
		rows := p.rowsOf(m, lanes)
		runs, total, before := make([][]kernels.Rows, lanes), rows.len(), 0
		for _, run := range cut(rows, (total+lanes-1)/lanes) {
			l := before * lanes / total
			runs[l], before = append(runs[l], run), before+run.Len()
		}
		all = append(all, runs...)
	}
	return all
}

// measure writes the table of the objects that a stage has labelled, with all ranks.
func (r *Rank) measure(ctx context.Context, stage int) error {
	labels, layout := r.decisions[stage].Decision.(kernels.Labelled), r.picture.tableLayout()
	pages := layout.NewPages(r.shelfBytes(), scratch.In(r.job.Scratch))
	defer pages.Close()
	st, plan := r.picture.measuring(r.plan.Stages[stage].runsWithHeld(r.plan.Lanes)...)
	work := func(ctx context.Context) error {
		g, ctx := errgroup.WithContext(ctx)
		var readers []laneReader
		if layout.Bands > 0 {
			readers = r.openReaders(ctx, g, st, plan, r.scatterFor(st, plan))
		}
		for lane, runs := range plan.lanesOf(r.world.Rank(), r.plan.Lanes) {
			var read kernels.Reader
			if readers != nil {
				read = readers[lane].rows
			}
			g.Go(func() error {
				defer r.meter.time(compute)()
				return measureTiles(ctx, pages.NewLane(), labels, st.In, cut(runs, plan.TileRows), read, func() { r.probe.at("measure", stage) })
			})
		}
		return g.Wait()
	}
	var err error
	if layout.Bands > 0 {
		err = r.withInput(ctx, work)
	} else {
		err = work(ctx)
	}
	if err != nil {
		return err
	}
	return r.gatherTable(ctx, stage, layout, pages, labels.Count())
}

// gatherTable sends the pages of all ranks to the head, which writes the table.
func (r *Rank) gatherTable(ctx context.Context, stage int, layout *objects.Layout, pages *objects.Pages, count uint32) error {
	defer r.meter.time(gather)()
	tag, mine := r.tag(), pages.Source()
	counts, err := gatherAt(ctx, r.world, r.job.Head, mine.Counts)
	if err != nil {
		return fmt.Errorf("collect the measurements of all ranks: %w", err)
	}
	if !r.isHead() {
		return mine.Each(func(piece []byte) error {
			r.probe.at("table", stage)
			return r.world.Send(ctx, r.job.Head, tag, piece)
		})
	}
	sources := make([]objects.Source, len(counts))
	for m := range sources {
		sources[m] = objects.Source{Counts: counts[m], Take: func([]byte, uint32) ([]byte, error) {
			return r.world.RecvBytes(ctx, m, tag, maxNotice)
		}}
	}
	sources[r.job.Head] = mine
	if err := r.writeTable(ctx, stage, func(to io.Writer) error { return layout.Write(to, count, sources...) }); err != nil {
		return err
	}
	r.measured = true
	r.meter.objects.Store(int64(count))
	return nil
}

// writeTable replaces the content of Job.Table by what fill writes.
func (r *Rank) writeTable(ctx context.Context, stage int, fill func(io.Writer) error) error {
	failure := func(err error) error {
		if err == nil {
			return nil
		}
		return cmp.Or[error](context.Cause(ctx), &OutputError{r.job.Table.Name, err})
	}
	f, err := r.job.Table.write(r.life)
	if err != nil {
		return failure(err)
	}
	var at int64
	if err = failure(f.Reset(r.life)); err == nil { // an earlier epoch may have begun
		err = fill(writerFunc(func(b []byte) (int, error) {
			r.probe.at("table", stage)
			err := cmp.Or(context.Cause(ctx), r.probe.fault("table"))
			if err == nil {
				err = f.WriteAt(r.life, at, b)
			}
			at += int64(len(b))
			return len(b), failure(err)
		}))
	}
	if err == nil && r.job.Fsync {
		err = failure(f.Sync(r.life))
	}
	return cmp.Or(err, failure(f.Close()))
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(b []byte) (int, error) { return w(b) }
