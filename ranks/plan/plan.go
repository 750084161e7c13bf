package plan

import (
	"cmp"
	"slices"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// Plan defines the work of all members in an epoch. The head decides it, and all members follow it.
type Plan struct {
	Readers []bool  `json:"readers"` // by member: reads its rows of INPUT itself
	Writers []bool  `json:"writers"` // by member: writes its rows of OUTPUT in place; may be nil if none does
	Threads int     `json:"lanes"`   // per rank
	Stages  []Stage `json:"stages"`
	// Fetchers are the Readers that get the compressed bytes of INPUT from the head.
	Fetchers []int `json:"fetchers"`
	// Done has the rows that OUTPUT needs no more.
	Done rowset.Set `json:"done"`
	// Complete means that Done has all rows.
	Complete bool `json:"complete"`
	// ForTable is the number of stages that the table of objects needs, or 0 if none is left to write.
	ForTable int `json:"for_table,omitempty"`
	// Plane is the plane of a stack whose rows these are, or AllPlanes. It is 0 for an image.
	Plane int `json:"plane,omitempty"`
}

// AllPlanes means that rows are those of all planes, as a regions.Order numbers them.
const AllPlanes = regions.AllPlanes

// Needs reports whether ranks must have the result of a stage.
func (p Plan) Needs(stage int) bool { return !p.Complete || stage < p.ForTable }

// Last returns the stage whose rows go to the sink.
func (p Plan) Last() *Stage { return &p.Stages[len(p.Stages)-1] }

// Decide makes the plan for a job.
func Decide(j Job) Plan {
	all := rowset.Set{{Hi: j.Stages[len(j.Stages)-1].Out.Height}}
	p := Plan{
		Readers: slices.Clone(j.Input.Readers), Writers: j.Output.Writers, Threads: j.Threads,
		Done: j.Output.Done, Complete: all.Without(j.Output.Done).Len() == 0, ForTable: j.ForTable, Plane: j.Plane,
	}
	for i := range j.Stages {
		p.Stages = append(p.Stages, j.nextStage(p, i))
	}
	for m, reads := range j.Input.Readers {
		if !reads && j.Input.Fetched && (j.Input.Again && m < j.Ranks || p.Stages[0].Computes(m, p.Threads)) {
			p.Readers[m], p.Fetchers = true, append(p.Fetchers, m)
		}
	}
	return p
}

// nextStage plans stage i. p has the stages before it.
func (j Job) nextStage(p Plan, i int) Stage {
	s, last := j.Stages[i], i == len(j.Stages)-1
	need := rowset.Set{{Hi: s.Out.Height}}
	if last {
		need = need.Without(p.Done)
	}
	if !p.Needs(i) || i < j.First {
		need = nil
	}
	held, need := assign(j.claims(i), need, s.Measures())
	inChunks := last && j.Output.ChunkHeight > 0
	inTurn, balanced := j.inTurn(i) && j.Plane != AllPlanes, p.Needs(i) && j.mayPlanAgain(i)
	onlyCopies := i > 0 && !inChunks && !s.Computes() && j.Stages[i-1].Grid() == nil
	if onlyCopies && held == nil && p.Stages[i-1].Held == nil && len(p.Done) == 0 {
		same := p.Stages[i-1] // rows stay on their ranks
		same.TileRows, same.Balanced = j.rows(i, tilesize.Rows(s)), balanced
		return same
	}
	keepsCalls, repeatsCalls := j.sparesLink(s)
	if repeatsCalls && last && slices.Contains(j.Output.Writers, false) { // results would travel to the head
		j.Called = nil
	}
	if j.staysOnRanks(i) && (j.Link > 0 || j.Spread && j.Stages[i-1].Grid() != nil) && len(rowset.Union(p.Stages[i-1].Runs...)) > 0 {
		j.Weights, j.MostRows = p.Stages[i-1].sizes(j.Threads), slices.Clone(j.MostRows)
		j.MostRows[i] = min(j.MostRows[i], p.Stages[i-1].TileRows) // higher tiles would move the borders
	}
	stage := j.divide(i, need, j.former(p, i))
	stage.Runs = append(stage.Runs, make([][]kernels.Rows, len(p.Readers)*j.Threads-len(stage.Runs))...)
	stage.Held, stage.Balanced, stage.InTurn = held, balanced, inTurn
	if i == 0 {
		stage.OwnHalos = j.Link > 0 && j.Input.Fetched && !inTurn && s.Rearrange == nil
		stage.ChunkRows = j.Input.Chunks.Height * s.Out.Height / max(1, s.InRows(kernels.Rows{Hi: s.Out.Height}).Len())
	}
	if g := s.Grid(); g != nil {
		stage.ChunkRows = max(stage.ChunkRows, g.Strip(0).Len()/3) // a new plan repeats no call
		stage.KeepsCalls, stage.RepeatsCalls = keepsCalls, repeatsCalls
	}
	if inChunks {
		stage.ChunkRows = max(stage.ChunkRows, j.Output.ChunkHeight)
	}
	stage.handOver(j.Ranks, j.Leaving, s.Measures())
	return stage
}

// mayPlanAgain reports whether a Judge watches stage i. On one host, a grid or turns even themselves out, and it is seldom
// worth copying all that a decision has.
func (j Job) mayPlanAgain(i int) bool {
	s := j.Stages[i]
	paysOnOneHost := (j.Costly || i == len(j.Stages)-1 || s.Measures()) && s.Grid() == nil && !j.inTurn(i)
	return (j.Spread || paysOnOneHost) && j.Ranks*j.Threads > 1 && j.Leaving == 0 && !j.Stages[0].Forgets()
}

// former returns by thread the rows of stage i that it should keep if it can: those that its rank has after the stage
// before, or else those of the previous plan.
func (j Job) former(p Plan, i int) (runs [][]kernels.Rows) {
	if j.Former != nil {
		runs = j.Former[i]
	}
	if j.staysOnRanks(i) {
		return p.Stages[i-1].byThread(j.Threads, runs)
	}
	return runs
}

// staysOnRanks reports whether a stage should compute each row on the rank that has it after the stage before.
func (j Job) staysOnRanks(i int) bool {
	s := j.Stages[i]
	return i > j.First && (s.Grid() == nil || j.Spread) && !j.inTurn(i-1) && s.Rearrange == nil && s.In.Height == s.Out.Height
}

// divide chooses how to share the needed rows of stage i. If rows can be read and written in any order, each thread gets
// one run, which needs the fewest halo rows. Runs begin where the chunk rows of INPUT do.
func (j Job) divide(i int, need rowset.Set, former [][]kernels.Rows) Stage {
	s, last := j.Stages[i], len(j.Stages)-1
	switch {
	case s.Grid() != nil:
		return gridPlan(i, s, j, need, former)
	case j.Plane == AllPlanes:
		return regionPlan(i, s, j, need)
	case i == last && j.Output.ChunkHeight > 0:
		return pyramidPlan(i, s, j, need, former, j.inTurn(i))
	case !j.inTurn(i):
		return contiguousPlan(i, s, j, need, former)
	case i == 0 && j.Input.Chunks.Any():
		return chunkwisePlan(s, j, need)
	case last == 0 && j.Output.Segment > 0 && !j.Input.Sequential && j.Ranks == 1 && haloTurn(s) > 0:
		return encodedPlan(s, j, need)
	}
	return cyclicPlan(i, s, j, need)
}

// assign selects one member for each needed row that members claim to have, and returns the
// remaining rows as lacking. It never joins parts of two claims. whole says that it cannot divide them either.
func assign(claims [][]kernels.Rows, need rowset.Set, whole bool) (held [][]kernels.Rows, lacking rowset.Set) {
	var all []Owned
	for m, rows := range claims {
		for _, r := range rows {
			all = append(all, Owned{r, m, true})
		}
	}
	if len(all) == 0 {
		return nil, need
	}
	slices.SortFunc(all, func(a, b Owned) int { return cmp.Or(a.Rows.Lo-b.Rows.Lo, b.Rows.Hi-a.Rows.Hi) })
	held = make([][]kernels.Rows, len(claims))
	taken := 0
	for _, c := range all {
		if whole && c.Rows.Lo < taken {
			continue
		}
		for _, part := range need.Within(kernels.Rows{Lo: max(c.Rows.Lo, taken), Hi: c.Rows.Hi}) {
			held[c.Rank] = append(held[c.Rank], part)
			taken = part.Hi
		}
	}
	return held, need.Without(rowset.Union(held...))
}

// A run's rows of a chunk row count as a halo if the run above needs haloPart times as many.
const haloPart = 4

// Decoders returns by member the rows of INPUT that it decodes: whole chunk rows. If several runs need
// a chunk row, the lowest one gets it, because that run begins with it while the others end with it.
// But a run that needs only a halo of it would have to send nearly all of it, and leaves it to the
// run above. The head decodes what no reader needs.
func (p Plan) Decoders(st kernels.Stage, plan Stage, chunks chunkrows.Grid, head int) []rowset.Set {
	of, end := make([]rowset.Set, len(p.Readers)), st.In.Height
	runs := slices.DeleteFunc(plan.SortedRuns(p.Threads), func(run Owned) bool {
		return run.Held || !p.Readers[run.Rank] || st.InRows(run.Rows).Len() == 0
	})
	for i, run := range slices.Backward(runs) {
		need := st.InRows(run.Rows)
		rows := kernels.Rows(chunks.Around(need)).Clamp(end)
		first := kernels.Rows(chunks.Around(rowset.One(need.Lo)))
		if i > 0 && st.InRows(runs[i-1].Rows).Intersect(first).Len() > haloPart*need.Intersect(first).Len() {
			rows.Lo = min(first.Hi, rows.Hi)
		}
		if rows.Len() > 0 {
			of[run.Rank] = append(of[run.Rank], rows)
			of[head] = append(of[head], kernels.Rows{Lo: rows.Hi, Hi: end})
			end = rows.Lo
		}
	}
	of[head] = append(of[head], kernels.Rows{Hi: end})
	for m := range of {
		of[m] = rowset.Union(of[m])
	}
	return of
}
