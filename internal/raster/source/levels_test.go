package source_test

import (
	"testing"

	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/sizing"
)

var pyramid = [][2]int{{800, 400}, {400, 200}, {200, 100}, {100, 50}}

func TestAutoLevelIsTheSmallestOfTwiceTheTarget(t *testing.T) {
	for _, c := range []struct {
		target      sizing.Target
		least       map[[2]int][2]int
		orientation int
		want        int
	}{
		{want: 0},
		{target: sizing.Target{Width: "100"}, want: 2},
		{target: sizing.Target{Width: "101"}, want: 1},
		{target: sizing.Target{Width: "1"}, want: 3},
		{target: sizing.Target{Width: "1", Height: "100"}, want: 1},
		{target: sizing.Target{Width: "100"}, orientation: source.Transposed, want: 1},
		{least: map[[2]int][2]int{{800, 400}: {200, 100}}, want: 2},
		{least: map[[2]int][2]int{{400, 800}: {100, 200}}, orientation: source.Transposed, want: 2},
	} {
		o := source.Copy{Level: source.AutoLevel, Target: c.target, Least: c.least}

		if got, err := o.LevelAmong(pyramid, c.orientation); err != nil || got != c.want {
			t.Errorf("%+v: got level %d and the error %v", c, got, err)
		}
		if got, err := o.LevelAmong(nil, c.orientation); err != nil || got != 0 {
			t.Errorf("%+v without levels: got level %d and the error %v", c, got, err)
		}
	}
}

func TestAutoLevelDoesNotDependOnTheOrderOfTheLevels(t *testing.T) {
	o := source.Copy{Target: sizing.Target{Width: "100"}}

	if got := o.AutoLevelAmong([][2]int{{800, 400}, {200, 100}, {400, 200}}, 1); got != 1 {
		t.Errorf("got level %d", got)
	}
}

func TestOnlyExistingLevelsAreRead(t *testing.T) {
	for levels := range len(pyramid) + 1 {
		for level := range len(pyramid) + 1 {
			got, err := source.Copy{Level: level}.LevelAmong(pyramid[:levels], 1)

			exists := level == 0 || level < levels
			if exists && (err != nil || got != level) {
				t.Errorf("level %d of %d: got %d and the error %v", level, levels, got, err)
			}
			if !exists && option.Blamed(err) != "input-level" {
				t.Errorf("level %d of %d: got the error %v", level, levels, err)
			}
		}
	}
}

func TestWaveletLevelsAreNotOverviews(t *testing.T) {
	for _, c := range []struct {
		levels   [][2]int
		wavelets bool
		want     int
	}{{pyramid, false, 4}, {pyramid, true, 1}, {nil, true, 0}} {
		h := source.Header{Levels: c.levels, Wavelets: c.wavelets}

		if got := h.Overviews(); len(got) != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestOnlyAutoShrinkFollowsTheTarget(t *testing.T) {
	for shrink, want := range map[int]int{0: 0, 2: 2, source.AutoShrink: 4} {
		o := source.Copy{Shrink: shrink, Target: sizing.Target{Width: "100"}}

		if got := o.ShrinkFor(pyramid[0]); got != want {
			t.Errorf("shrink %d: got %d, want %d", shrink, got, want)
		}
	}
}
