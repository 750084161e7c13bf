package ranks

import (
	"context"
	"time"

	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// numberSections translates what the sink has reported into the rows of the plan.
func (r *Rank) numberSections(out *plan.Output) {
	sections := r.image.Sections
	if r.image.Stack != nil && r.resumes(out) {
		var planes rowset.Set
		each := r.image.Output.Height * sections.Shape.Sections()
		for _, run := range out.Done {
			planes = planes.With(kernels.Rows{Lo: (run.Lo + each - 1) / each, Hi: run.Hi / each})
		}
		r.tally.resume(planes)
	}
	out.Done = sections.Numbers(out.Done)
}

// scatterSections is scatter for a wide picture. Each lane decodes what it needs, so no rows travel.
func (r *Rank) scatterSections(ctx context.Context, use func(context.Context, supply) error) error {
	s := supply{kind: meter.Read, step: "read", owned: make([]rowset.Set, r.world.Size()), rowBytes: 1}
	s.reads = make([][]kernels.Rows, len(r.plan.Stages[0].Runs))
	return use(ctx, s)
}

// runSections is run for the sections of a wide picture.
func (w *laneWork) runSections(ctx context.Context, runs []kernels.Rows) error {
	sections, l := w.image.Sections, recipe.Lane{Watcher: &w.tally.watcher}
	decoder, _ := w.job.decoding()
	memory := max(1, decoder/int64(w.plan.Lanes))
	for _, run := range runs {
		for section, rows := range sections.Regions(run) {
			steps := plan.StepsIn(rows, w.plan.Stages[0].TileRows, sections.Shape)
			l.Put = w.stepper(ctx, steps, run.Lo, section*w.image.Output.Height)
			if err := w.begin(ctx); err != nil {
				return err
			}
			began := time.Now()
			if err := sections.Compute(ctx, l, w.source.Reader, memory, section, plan.TilesOf(steps)); err != nil {
				return err
			}
			if w.image.Stack != nil {
				plane := sections.PlaneOf(section)
				w.tally.work(plane, time.Since(began), rows.Hi == w.image.Output.Height && sections.PlaneOf(section+1) > plane)
			}
			run.Lo += rows.Len()
		}
	}
	return nil
}
