package ranks

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"halorun/kernels"
)

// New ranks take the far halves of unfinished runs, whose ranks go on where they were.
func TestNewRanksTakeFarHalves(t *testing.T) {
	stage := kernels.Stage{Out: kernels.Shape{Width: 8, Height: 200, Channels: 1}}
	former, need := [][]kernels.Rows{{{Hi: 100}}, {{Lo: 100, Hi: 200}}}, rowSet{{Lo: 20, Hi: 100}, {Lo: 120, Hi: 200}}
	got := bandedPlan(0, stage, division{ranks: 4, lanes: 1, tileRows: 10}, need, former).Runs
	if want := [][]kernels.Rows{{{Lo: 20, Hi: 60}}, {{Lo: 120, Hi: 160}}, {{Lo: 60, Hi: 100}}, {{Lo: 160, Hi: 200}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Threads that encode their results take turns of many tiles, so that they repeat few rows of the halo.
func TestEncodedTurns(t *testing.T) {
	chain, err := kernels.Parse([]string{"blur"})
	if err != nil {
		t.Fatal(err)
	}
	stages, err := chain.StagesOf(kernels.Shape{Width: 5000, Height: 4001, Channels: 3}, kernels.Pixel{})
	if err != nil {
		t.Fatal(err)
	}
	d := division{ranks: 1, lanes: 3, segment: 16, sequentialOutput: true, limit: func(int) int { return 1000 }}
	plan := decide(stages, []bool{true}, []bool{true}, progress{}, d).Stages[0]
	next, read := 0, 0
	for _, run := range plan.sortedRuns(d.lanes) {
		if run.tile.Lo != next || next%d.segment != 0 || run.tile.Len() > plan.Ahead {
			t.Fatalf("the runs are %v, and tiles may be %d rows early", plan.Runs, plan.Ahead)
		}
		next, read = run.tile.Hi, read+stages[0].InRows(run.tile).Len()
	}
	if next != 4001 || read > 4001*11/10 {
		t.Errorf("the runs %v read %d rows", plan.Runs, read)
	}
}

// With one of four hosts at half speed, a new plan ends a stage of 7 seconds after 8 instead of 14.
func TestGain(t *testing.T) {
	fast := pace{Done: 1000, Busy: 7 * time.Second}
	paces := []pace{fast, {Done: 500, Left: 500, Busy: 7 * time.Second}, fast, fast, {}}
	if sooner, end := gain(paces, 0); sooner.Round(time.Millisecond) != 6*time.Second || end.Round(time.Millisecond) != 7*time.Second {
		t.Errorf("%v sooner than in %v", sooner, end)
	}
	if sooner, _ := gain(paces, 500); sooner > 0 {
		t.Errorf("a last tile is shared: %v", sooner)
	}
	d := division{ranks: 4, lanes: 1, weights: weights(paces)}
	if got := d.shares(0, 70, 70, nil); !slices.Equal(got, []int{0, 20, 30, 50, 70}) {
		t.Error(got)
	}
}
