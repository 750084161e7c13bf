package ranks

import (
	"context"
	"slices"
	"time"

	"halorun/internal/codec/metadata"
	"halorun/internal/recipe"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// A plan for a stack has one of three subjects:
//
//   - The regions of all planes, as the rows of one tall picture (regions.go). A plane that needs a decision or user code
//     is one region, which one lane resolves without messages.
//   - One such plane, if it is large and too few are left to keep all lanes busy. Ranks share it like any picture.
//   - One volume, if the chain has a decision over it. Its passes are the stages of a tall picture (volume.go).
//
// The sink always has the whole stack, and what it lacks decides the next subject. All members know that, and the
// planes that any of them has begun, so they agree.

// subject is what a plan computes.
type subject struct {
	picture   *recipe.Picture
	plane     int             // of a stack, or the first of a volume, or plan.AllPlanes; 0 for a picture
	turned    time.Time       // when it began
	described *metadata.Image // nil until describePlane
}

// isTall reports whether the rows of the plan stand for regions of several planes.
func (s subject) isTall() bool { return s.picture.Orders != nil }

// planeStages separates the stages of different planes in the ledger.
const planeStages = 1 << 10

// recorded returns the number under which the results of a stage are recorded.
func (s subject) recorded(stage int) int { return s.plane*planeStages + stage }

// top returns the sink's number for the first row of a plane that ranks share.
func (r *Rank) top() int {
	if r.image.Stack == nil {
		return 0
	}
	return r.image.Stack.Out.Top(r.plane)
}

// lacking returns the regions that OUTPUT lacks. done is as in plan.Output.
func lacking(s *recipe.Stack, done rowset.Set) (all []regions.Region) {
	for _, run := range (rowset.Set{{Hi: s.Order.Len()}}).Without(done) {
		for plane := s.Out.PlaneAt(run.Lo); s.Out.Top(plane) < run.Hi; plane++ {
			top := s.Out.Top(plane)
			all = append(all, regions.Region{Plane: plane, Rows: kernels.Rows{Lo: run.Lo - top, Hi: run.Hi - top}.Clamp(s.Out.Top(plane+1) - top)})
		}
	}
	return all
}

// chooseSubject decides what the next plan of a stack computes, unless keep is set. It translates what the sink has
// reported into the rows of that subject. planned has the planes that members have had a plan for.
func (r *Rank) chooseSubject(out *plan.Output, planned []int, keep bool) {
	s := r.image.Stack
	left := lacking(s, out.Done)
	var planes rowset.Set
	for _, region := range left {
		planes = planes.With(kernels.Rows{Lo: region.Plane, Hi: region.Plane + 1})
	}
	s.WholeTurns(left)
	r.lackingRows = s.Order.Numbers(left).Len()
	if r.resumes(out) {
		r.tally.resume(rowset.Set{{Hi: s.Result.Count}}.Without(planes))
	}
	// A plane that ranks have begun to share is finished that way, since its stages would be lost.
	begun := slices.IndexFunc(planned, func(plane int) bool { return planes.Has(rowset.One(plane)) })
	switch {
	case s.ByVolume():
		left = r.chooseVolume(left, keep)
	case keep:
	case begun >= 0:
		r.turnTo(subject{picture: s.Plane(planned[begun]), plane: planned[begun]})
	case len(left) > 0 && s.Volumes == nil && !s.HasPageFile(left[0].Plane) && r.sharesPlane(left[0].Plane, planes.Len()):
		r.turnTo(subject{picture: s.Plane(left[0].Plane), plane: left[0].Plane})
	default:
		r.turnTo(subject{picture: r.image.Tall(nil), plane: plan.AllPlanes})
	}
	if r.isTall() {
		out.Done = rowset.Set{{Hi: s.Order.Len()}}.Without(s.Order.Numbers(left))
		out.ChunkHeight = s.RedoneRows()
		if r.picture.OnlyTable() && r.picture.HasTable() { // the plan then ends with the volume's table
			out.Done = rowset.Set{{Hi: s.Order.Len()}}
		}
		return
	}
	if r.image.OnlyTable() { // the plan then ends with the table
		out.Done = rowset.Set{{Hi: r.picture.Output.Height}}
		return
	}
	top, done := r.top(), out.Done
	out.Done, out.ChunkHeight = nil, s.Out.Of(r.plane).Chunk.Height
	for _, run := range done.Within(kernels.Rows{Lo: top, Hi: s.Out.Top(r.plane + 1)}) {
		out.Done = append(out.Done, kernels.Rows{Lo: run.Lo - top, Hi: run.Hi - top})
	}
}

// resumes reports whether this member is about to make the first plan of an attempt, and the sink has reported rows of
// an earlier attempt. Empty space is done from the start, so it does not count.
func (r *Rank) resumes(out *plan.Output) bool {
	return r.plans == 0 && r.world.Epoch() == firstEpoch && r.world.IsHead() && out.Done.Len() > out.Empty
}

// chooseVolume turns to the first volume with a region that is left, unless keep is set. It returns the regions of the subject.
func (r *Rank) chooseVolume(left []regions.Region, keep bool) []regions.Region {
	s := r.image.Stack
	r.lackingVolumes = make(map[*recipe.Volume]bool)
	for _, region := range left {
		r.lackingVolumes[s.VolumeOf(region.Plane)] = true
	}
	next := slices.IndexFunc(s.Volumes, func(v *recipe.Volume) bool { return r.lackingVolumes[v] })
	switch {
	case keep:
	case next >= 0:
		r.turnTo(subject{picture: r.image.Tall(s.Volumes[next]), plane: s.Volumes[next].Out[0]})
	default:
		r.turnTo(subject{picture: r.image.Tall(nil), plane: plan.AllPlanes})
	}
	return slices.DeleteFunc(left, func(region regions.Region) bool { return s.VolumeOf(region.Plane) != r.picture.Volume })
}

// sharesPlane reports whether all ranks should compute a plane together, which is the first of some that are left.
func (r *Rank) sharesPlane(plane, left int) bool {
	p := r.image.Stack.Plane(plane)
	if p.Streams() || !p.Direct || r.image.Stack.SharesChunks(plane) || r.image.Stack.Out.Deep() {
		return false
	}
	if series := r.image.Stack.Input.Series; p.HasTable() && (len(series) != 1 || series[0].Guessed) {
		return false // planes may have scales of their own, which only their lane reads
	}
	workers := r.world.Staying() * r.job.lanes()
	large := int64(p.Input.Width)*int64(p.Input.Height) > r.job.Large
	for _, s := range p.Stages {
		if g := s.Grid(); g != nil {
			workers, large = r.world.Staying(), grid.Batches(g) > 1
		}
	}
	rounds := (left + workers - 1) / workers
	return large && 5*left <= 4*rounds*workers // whole planes would leave a fifth of the time unused
}

// turnTo begins another subject. The results of the same one stay.
func (r *Rank) turnTo(s subject) {
	if r.picture != nil && s.plane == r.plane {
		return
	}
	for _, d := range r.decisions {
		d.close()
	}
	r.subject, r.decisions, r.runs, r.measured = s, make([]*stageDecision, len(s.picture.Stages)), nil, false
	r.turned = time.Now()
	r.openGrids()
}

// nextSubject plans what is left of a stack after one of its planes, and reports whether it did.
func (r *Rank) nextSubject(ctx context.Context) (bool, error) {
	if r.image.Stack == nil || r.plane == plan.AllPlanes {
		return false, nil
	}
	if !r.isTall() {
		r.tally.work(r.plane, time.Since(r.turned), r.world.Rank() == 0)
	}
	// Planning stays outside the gate: inside, it would wait for members whose gates are closed.
	return true, r.prepare(ctx, false)
}

// onPlane returns work with the source turned to the plane that ranks share, if there is one.
func (r *Rank) onPlane(work func(context.Context) error) func(context.Context) error {
	if r.image.Stack == nil || r.isTall() {
		return work
	}
	return func(ctx context.Context) error {
		if r.source == nil {
			return work(ctx)
		}
		first := r.source.Reader
		plane, err := first.Stack().Plane(r.plane)
		if err != nil {
			return err
		}
		r.source.Reader = plane
		defer func() {
			r.source.Reader = first
			plane.Close()
		}()
		return work(ctx)
	}
}
