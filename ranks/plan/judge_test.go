package plan

import (
	"slices"
	"testing"
	"time"

	"halorun/kernels"
)

func TestVerdicts(t *testing.T) {
	const s = time.Second
	left := func(rows int64) Pace { return Pace{Done: 1000 - rows, Left: rows, Busy: 10 * s} }
	idle, slow, starved := left(0), left(500), Pace{Done: 300, Left: 700, Busy: 10 * s, Starved: 9 * s}
	slowHead := Pace{Done: 300, Busy: 10 * s}

	for name, c := range map[string]struct {
		judge   Judge
		paces   []Pace // by member, the head first; a member with the zero Pace has no runs
		unheard int
		want    Verdict
		repeats bool
	}{
		"a slow rank":                {paces: []Pace{idle, slow}, want: Again},
		"a member is not heard":      {paces: []Pace{idle, slow, idle}, unheard: 1, want: GoOn},
		"another one ends soon":      {paces: []Pace{idle, left(5), slow}, want: GoOn},
		"no thread has finished":     {paces: []Pace{{}, left(100), left(900)}, want: GoOn},
		"the stage has just begun":   {judge: Judge{Least: 11 * s}, paces: []Pace{idle, left(900)}, want: GoOn},
		"planning takes long":        {judge: Judge{Planning: 3 * s}, paces: []Pace{idle, slow}, want: GoOn},
		"any gain is asked for":      {judge: Judge{Least: -1}, paces: []Pace{idle, left(5)}, want: Again},
		"a small gain on one host":   {paces: []Pace{idle, left(100)}, want: Again},
		"a small gain on several":    {judge: Judge{Spread: true}, paces: []Pace{idle, left(100)}, want: GoOn},
		"a small gain in a stack":    {judge: Judge{Plan: Plan{Plane: AllPlanes}}, paces: []Pace{idle, left(100)}, want: GoOn},
		"ranks wait for the head":    {paces: []Pace{slowHead, starved}, want: GoOn},
		"one rank gets enough":       {paces: []Pace{slowHead, starved, slowHead}, want: Again},
		"ranks wait only a little":   {paces: []Pace{slowHead, {Done: 300, Left: 700, Busy: 10 * s, Starved: s}}, want: Again},
		"the head only serves":       {paces: []Pace{{}, {Done: 1000, Busy: 10 * s, Starved: 5 * s}, starved}, want: GoOn},
		"little is read again":       {judge: Judge{RemoteBytes: 30 << 20}, paces: []Pace{idle, slow}, want: Again, repeats: true},
		"much is read again":         {judge: Judge{RemoteBytes: 10 << 20}, paces: []Pace{idle, slow}, want: GoOn},
		"much was read again":        {judge: Judge{RemoteBytes: 30 << 20, Repeated: 0.05}, paces: []Pace{idle, slow}, want: GoOn},
		"much, for half of the time": {judge: Judge{RemoteBytes: 10 << 20}, paces: []Pace{idle, left(900)}, want: Again, repeats: true},
	} {
		stage := Stage{TileRows: 10, Runs: make([][]kernels.Rows, len(c.paces))}
		for m, pace := range c.paces {
			if pace != (Pace{}) {
				stage.Runs[m] = []kernels.Rows{{Lo: 1000 * m, Hi: 1000 * (m + 1)}}
			}
		}
		j := c.judge
		j.Plan.Readers, j.Plan.Threads, j.Plan.Stages = make([]bool, len(c.paces)), 1, []Stage{stage}
		j.Of.Out.Height = 1000 * len(c.paces)

		var got Verdict
		for m, pace := range c.paces[:len(c.paces)-c.unheard] {
			got = j.Hear(m, []Pace{pace}, 10*s)
		}
		if got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
		if repeats := j.Repeated > c.judge.Repeated; repeats != c.repeats {
			t.Errorf("%s: a share of %v is read again", name, j.Repeated)
		}
	}
}

func TestRankWithoutRowsCountsAsAverage(t *testing.T) {
	got := weights([]Pace{{Done: 10, Busy: time.Second}, {}, {Done: 90, Busy: time.Second}}, 20)
	if want := []float64{10, 50, 90}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}
