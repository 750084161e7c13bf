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
