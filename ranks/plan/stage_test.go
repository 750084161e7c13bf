package plan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// parseRuns reads the runs of several threads or members, such as "0-10 20-30 | 10-20".
func parseRuns(t *testing.T, text string) (all [][]kernels.Rows) {
	t.Helper()
	for part := range strings.SplitSeq(text, "|") {
		var runs []kernels.Rows
		for _, field := range strings.Fields(part) {
			var run kernels.Rows
			if _, err := fmt.Sscanf(field, "%d-%d", &run.Lo, &run.Hi); err != nil {
				t.Fatalf("%s: %v", field, err)
			}
			runs = append(runs, run)
		}
		all = append(all, runs)
	}
	return all
}

func checkRuns[Runs ~[]kernels.Rows](t *testing.T, name string, got []Runs, want string) {
	t.Helper()
	same := func(a Runs, b []kernels.Rows) bool { return slices.Equal(a, Runs(b)) }
	if !slices.EqualFunc(got, parseRuns(t, want), same) {
		t.Errorf("%s: %v, want %s", name, got, want)
	}
}

func TestHeldTilesComeFirstAndThreadsTakeTurns(t *testing.T) {
	s := plan.Stage{TileRows: 10, Runs: parseRuns(t, "0-10 | | 10-35 | 35-40"), Held: parseRuns(t, "40-50 | 50-70")}
	var tiles []kernels.Rows
	var threads []int
	for _, tile := range s.TilesInTurn(1, 2) {
		tiles, threads = append(tiles, tile.Tile), append(threads, tile.Thread)
	}
	checkRuns(t, "tiles", [][]kernels.Rows{tiles}, "50-70 10-20 35-40 20-30 30-35")
	if want := []int{plan.HeldThread, 0, 1, 0, 0}; !slices.Equal(threads, want) {
		t.Errorf("threads %v, want %v", threads, want)
	}
}

func TestMaxHeight(t *testing.T) {
	for runs, want := range map[string]int{"": 0, "0-7 10-13": 7, "0-3 10-50": 10} {
		if got := (plan.Stage{TileRows: 10}).MaxHeight(parseRuns(t, runs)[0]); got != want {
			t.Errorf("%q: %d, want %d", runs, got, want)
		}
	}
}

func TestThreadsShareHeldRows(t *testing.T) {
	s := plan.Stage{Runs: parseRuns(t, "0-30 | 30-40 | 40-50 |"), Held: parseRuns(t, "| 50-80")}
	checkRuns(t, "runs", s.RunsWithHeld(2), "0-30 | 30-40 | 40-60 | 60-80")
}

// Chunks that overlap need a row of each neighbour. The stage before may share the runs, so those stay as they are.
func TestWiden(t *testing.T) {
	before := plan.Stage{Runs: parseRuns(t, "0-8 8-16 | 16-32")}
	s := before
	s.Widen(cascade.Shape{Layout: pyramid.Layout{
		Levels: []pyramid.Size{{Width: 8, Height: 32}}, Chunk: pyramid.Size{Width: 8, Height: 8}, Overlap: 1,
	}})
	checkRuns(t, "widened", s.Runs, "0-17 | 15-32")
	checkRuns(t, "assigned", [][]kernels.Rows{s.Assigned(0), s.Assigned(1)}, "0-16 | 16-32")
	checkRuns(t, "the stage before", [][]kernels.Rows{before.Assigned(0), before.Assigned(1)}, "0-8 8-16 | 16-32")
}

// ChunkRows counts rows of the result: for INPUT in the first stage, and for OUTPUT in the last one.
func TestChunkRows(t *testing.T) {
	for settings, want := range map[string][]int{
		"op=resize:width=200 input-chunks=64":              {32},
		"op=otsu op=blur input-chunks=64":                  {64, 0},
		"op=otsu op=blur input-chunks=64 output-chunks=96": {64, 96},
	} {
		var got []int
		for _, s := range plan.Decide(parseJob(t, "size=400x400 "+settings)).Stages {
			got = append(got, s.ChunkRows)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", settings, got, want)
		}
	}
}

func TestFirstPlanNeedsNoClaims(t *testing.T) {
	j := parseJob(t, "size=100x400 op=otsu ranks=2 tile-rows=100")
	j.Held, j.Output.Held = nil, nil
	checkRuns(t, "runs", plan.Decide(j).Last().Runs, "0-200 | 200-400")
}

func TestFinishedStageIsNotBalanced(t *testing.T) {
	if p := plan.Decide(parseJob(t, "size=100x400 op=invert ranks=2 done=0-400")); p.Last().Balanced {
		t.Error("ranks would report their paces for a stage that nobody needs")
	}
}
