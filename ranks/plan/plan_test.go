package plan

import (
	"reflect"
	"testing"

	"halorun/internal/rowset"
	"halorun/kernels"
)

// New ranks take the far halves of unfinished runs, whose ranks go on where they were.
func TestNewRanksTakeFarHalves(t *testing.T) {
	stage := kernels.Stage{Out: kernels.Shape{Width: 8, Height: 200, Channels: 1}}
	former, need := [][]kernels.Rows{{{Hi: 100}}, {{Lo: 100, Hi: 200}}}, rowset.Set{{Lo: 20, Hi: 100}, {Lo: 120, Hi: 200}}
	got := contiguousPlan(0, stage, Job{Ranks: 4, Threads: 1, TileRows: 10}, need, former).Runs
	if want := [][]kernels.Rows{{{Lo: 20, Hi: 60}}, {{Lo: 120, Hi: 160}}, {{Lo: 60, Hi: 100}}, {{Lo: 160, Hi: 200}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

// Each run needs its own halos. So a rank whose share grows takes the rows after its run, if they are free.
func TestRunGrowsIntoFreeRows(t *testing.T) {
	stage := kernels.Stage{Out: kernels.Shape{Width: 8, Height: 400, Channels: 1}}
	former := [][]kernels.Rows{{{Hi: 100}}, {{Lo: 100, Hi: 200}}, {{Lo: 200, Hi: 300}}, {{Lo: 300, Hi: 400}}}
	j := Job{Ranks: 4, Threads: 1, TileRows: 10, Weights: []float64{0, 1, 0, 1}}
	got := contiguousPlan(0, stage, j, rowset.Set{{Hi: 400}}, former).Runs
	if want := []kernels.Rows{{Lo: 100, Hi: 300}}; !reflect.DeepEqual(got[1], want) {
		t.Errorf("rank 1 has %v, want %v", got[1], want)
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
	j := Job{
		Stages: stages, Ranks: 1, Threads: 3, MostRows: []int{1000}, Input: Input{Readers: []bool{true}}, Output: Output{Segment: 16, Sequential: true},
	}
	plan := Decide(j).Stages[0]
	next, read := 0, 0
	for _, run := range plan.SortedRuns(j.Threads) {
		if run.Rows.Lo != next || next%j.Output.Segment != 0 || run.Rows.Len() > plan.Ahead {
			t.Fatalf("the runs are %v, and tiles may be %d rows early", plan.Runs, plan.Ahead)
		}
		next, read = run.Rows.Hi, read+stages[0].InRows(run.Rows).Len()
	}
	if next != 4001 || read > 4001*11/10 {
		t.Errorf("the runs %v read %d rows", plan.Runs, read)
	}
}
