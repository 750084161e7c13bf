package ranks

import (
	"context"
	"slices"
	"time"

	"halorun/internal/recipe/compute"
	"halorun/ranks/checkpoint"
	"halorun/ranks/plan"
)

// A plan computes one compute.Part: the whole job, or one plane or volume of a stack. The sink
// always has the whole job, and what it lacks decides the next part. All members know what it lacks
// and which parts any of them has begun, so they choose the same part.

// stagesOfPart separates the stages of different parts in the ledger.
const stagesOfPart = 1 << 10

// ledgerStage returns the number under which the results of a stage are recorded.
func (r *Rank) ledgerStage(stage int) int {
	return r.part.Plane*stagesOfPart + checkpoint.StageNumber(r.part.Image.Stages, stage)
}

// state returns what decides the part of a first plan, for so many ranks.
func (j Job) state(out plan.Output, ranks int) compute.State {
	return compute.State{Done: out.Done, ChunkRows: out.ChunkHeight, Ranks: ranks, Threads: j.threads(), Large: j.Split}
}

// choosePart decides what the next plan computes. The results of the same part stay.
func (r *Rank) choosePart(out plan.Output, begun []int, same bool) {
	before, s := r.part, r.job.state(out, r.world.Staying())
	s.Begun = begun
	if same {
		s.Same = &before
	}
	r.part = r.layout.Next(s)
	// Empty space is done from the start, so it is not a sign of an earlier attempt.
	if r.plans == 0 && r.world.Epoch() == firstEpoch && r.world.IsHead() && out.Done.Len() > out.Empty {
		r.tally.resume(r.part.Finished)
	}
	if before.Image != nil && before.Plane == r.part.Plane {
		return
	}
	for _, d := range r.decisions {
		d.close()
	}
	r.decisions, r.runs = make([]*stageDecision, len(r.part.Image.Stages)), nil
	r.measured, r.described = false, nil
	r.partBegan = time.Now()
	r.openGrids()
}

// nextPart plans what is left of a stack after one of its planes or volumes, and reports whether it did.
func (r *Rank) nextPart(ctx context.Context) (bool, error) {
	if r.part.IsLast() {
		return false, nil
	}
	if r.sharesPlane() {
		r.tally.work(r.part.Plane, time.Since(r.partBegan), r.world.Rank() == 0)
	}
	// Planning stays outside the gate: inside, it would wait for members whose gates are closed.
	return true, r.prepare(ctx, false)
}

// sharesPlane reports whether the part is one plane of a stack.
func (r *Rank) sharesPlane() bool { return !r.part.IsLast() && r.part.Orders == nil }

// fetchers returns the members that open INPUT through the head. Those that get their rows from the
// head must do so, too, if they need its zones.
func fetchers(p plan.Plan, hasZones bool) []int {
	all := slices.Clone(p.Fetchers)
	for member, reads := range p.Readers {
		if !reads && hasZones && p.Stages[0].Computes(member, p.Threads) {
			all = append(all, member)
		}
	}
	return all
}

// withInput runs work while all ranks that the plan counts as readers can read the part's input.
func (r *Rank) withInput(ctx context.Context, work func(context.Context) error) error {
	return r.input.share(ctx, fetchers(r.plan, r.image.Input.Zones != nil), func(ctx context.Context) error {
		s := r.input.source
		if s == nil || !r.sharesPlane() {
			return work(ctx)
		}
		first := s.Reader
		plane, err := first.Stack().Plane(r.part.Source)
		if err != nil {
			return err
		}
		s.Reader = plane
		defer func() {
			s.Reader = first
			plane.Close()
		}()
		return work(ctx)
	})
}
