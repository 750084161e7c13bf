package plan_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/rowset"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// checkLaws checks the laws in the package's documentation.
func checkLaws(t *testing.T, j plan.Job, p plan.Plan) {
	t.Helper()
	for i, s := range p.Stages {
		need, last := rowset.Set{{Hi: j.Stages[i].Out.Height}}, i == len(p.Stages)-1
		if last {
			need = need.Without(p.Done)
		}
		if !p.Needs(i) || i < j.First {
			need = nil
		}
		var all rowset.Set
		for _, run := range s.SortedRuns(p.Threads) {
			unit := max(1, j.Output.Segment, j.Output.ChunkHeight)
			if len(all.Within(run.Rows)) > 0 || run.Rank >= j.Ranks || last && run.Rows.Lo%unit != 0 {
				t.Fatalf("stage %d of %+v has the run %+v:%s", i, j, run, show(p))
			}
			all = all.With(run.Rows)
		}
		if !slices.Equal(all, need) {
			t.Fatalf("stage %d of %+v has the rows %v, and needs %v", i, j, all, need)
		}
		checkHeld(t, j, p, i)
	}
}

// checkHeld checks that members hold and give only rows that they have, and that nobody computes those again.
func checkHeld(t *testing.T, j plan.Job, p plan.Plan, stage int) {
	t.Helper()
	s, claims := p.Stages[stage], j.Output.Held
	if stage < len(j.Held) {
		claims = j.Held[stage]
	}

	for m, claimed := range claims {
		has, needs := rowset.Union(claimed), rowset.Union(s.HeldBy(m))
		for _, move := range s.Moves {
			switch m {
			case move.To:
				has = rowset.Union(has, []kernels.Rows{move.Rows})
			case move.From:
				needs = rowset.Union(needs, []kernels.Rows{move.Rows})
			}
		}
		if lacks := needs.Without(has); lacks.Len() > 0 {
			t.Fatalf("in stage %d of %+v, member %d lacks %v:%s", stage, j, m, lacks, show(p))
		}
	}

	computed := rowset.Union(s.Runs...)
	if !j.Stages[stage].Measures() && computed.Without(rowset.Union(claims...)).Len() < computed.Len() {
		t.Fatalf("stage %d of %+v computes rows again:%s", stage, j, show(p))
	}
}

func TestLaws(t *testing.T) {
	chains := [][]string{{"invert"}, {"blur"}, {"edges"}, {"otsu", "blur:size=5"}, {"rotate:angle=90"}, {"exec:command=a,block=32,type=uint8,bands=1"}}
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 1))
	for range 2000 {
		j := plan.Job{Ranks: 1 + rng.IntN(5), Threads: 1 + rng.IntN(3), Leaving: rng.IntN(2), TileRows: rng.IntN(40), Shrink: rng.IntN(2), Spread: rng.IntN(2) == 0}
		j.Input.Sequential, j.Input.Chunks.Height = rng.IntN(3) == 0, 16*rng.IntN(3)
		for range j.Ranks * rng.IntN(2) {
			j.Input.Turns = append(j.Input.Turns, float64(rng.IntN(4))/3)
		}
		unit := 16
		switch rng.IntN(3) {
		case 0:
			j.Output.ChunkHeight = unit
		case 1:
			j.Output.Segment, j.Output.Sequential = unit, rng.IntN(2) == 0
		default:
			unit = 1
		}
		shape := kernels.Shape{Width: 1 + rng.IntN(500), Height: 1 + rng.IntN(500), Channels: 3}
		complete(t, &j, shape, chains[rng.IntN(len(chains))], j.Ranks+j.Leaving+rng.IntN(2), 1+rng.IntN(100))
		anyRows := func(stage int) kernels.Rows {
			height := j.Stages[stage].Out.Height
			lo := rng.IntN(height) / unit * unit
			return kernels.Rows{Lo: lo, Hi: min(height, lo+unit*rng.IntN(200/unit))}
		}
		for range rng.IntN(4) {
			stage := rng.IntN(len(j.Stages))
			j.Output.Done = j.Output.Done.With(anyRows(len(j.Stages) - 1))
			if stage < len(j.Held) || j.Output.ChunkHeight == 0 { // a sink of chunks holds no rows
				hold(&j, stage, rng.IntN(j.Ranks+j.Leaving), anyRows(stage))
			}
		}
		checkLaws(t, j, plan.Decide(j))
	}
}
