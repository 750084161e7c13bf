package ranks

import (
	"reflect"
	"testing"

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
