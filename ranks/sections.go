package ranks

import (
	"context"

	"halorun/internal/recipe"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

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
	for _, run := range runs {
		for section, rows := range sections.Regions(run) {
			steps := plan.StepsIn(rows, w.plan.Stages[0].TileRows, sections.Shape)
			l.Put = w.stepper(ctx, steps, run.Lo, section*w.image.Output.Height)
			if err := w.begin(ctx); err != nil {
				return err
			}
			if err := sections.Compute(ctx, l, w.source.Reader, max(1, decoder/int64(w.plan.Lanes)), section, plan.TilesOf(steps)); err != nil {
				return err
			}
			run.Lo += rows.Len()
		}
	}
	return nil
}
