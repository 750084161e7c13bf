package plan

import (
	"slices"
	"testing"
	"time"

	"halorun/kernels"
)

func TestWhenToPlanAgain(t *testing.T) {
	idle, slow := Pace{Done: 100, Busy: 10e9}, Pace{Done: 50, Left: 50, Busy: 10e9}
	near := Pace{Done: 95, Left: 5, Busy: 10e9}
	if !ripe([]Pace{idle, idle, idle, slow}, 10) {
		t.Error("idle threads wait for a slow one")
	}
	if ripe([]Pace{idle, near, near, slow}, 10) {
		t.Error("threads are interrupted in their last rows")
	}
}

// Ranks borrow in proportion to the calls that are left, and never from a rank that has none.
func TestLenders(t *testing.T) {
	l, got := NewLenders([]int{0, 30, 0, 10, 0, 0}), make([]int, 6)
	for _, idle := range []int{0, 2, 4, 5} {
		lender, _ := l.Next(idle)
		got[lender]++
	}
	if got[1] != 3 || got[3] != 1 {
		t.Errorf("borrowers by rank: %v", got)
	}
	if lender, ok := l.Next(1); !ok || lender != 3 {
		t.Errorf("the last lender is %d, %v", lender, ok)
	}
	if _, ok := l.Next(3); ok {
		t.Error("a rank lends although all calls have begun")
	}
}

// With one of four hosts at half speed, a new plan ends a stage of 7 seconds after 8 instead of 14.
func TestGain(t *testing.T) {
	fast := Pace{Done: 1000, Busy: 7 * time.Second}
	paces := []Pace{fast, {Done: 500, Left: 500, Busy: 7 * time.Second}, fast, fast, {}}
	if sooner, end := gain(paces, 0); sooner.Round(time.Millisecond) != 6*time.Second || end.Round(time.Millisecond) != 7*time.Second {
		t.Errorf("%v sooner than in %v", sooner, end)
	}
	if sooner, _ := gain(paces, 500); sooner > 0 {
		t.Errorf("a last tile is shared: %v", sooner)
	}
	j := Job{Ranks: 4, Threads: 1, Weights: weights(paces, 0, nil)}
	if got := j.shares(0, 70, 70, nil); !slices.Equal(got, []int{0, 20, 30, 50, 70}) {
		t.Error(got)
	}
}

// A judge waits for all members, and for the first one to finish. Then only a large gain causes a new plan.
func TestJudge(t *testing.T) {
	const s = time.Second
	stage := kernels.Stage{Out: kernels.Shape{Width: 8, Height: 2000, Channels: 1}}
	p := Decide(Job{Stages: []kernels.Stage{stage}, Ranks: 2, Threads: 1, TileRows: 10, Input: Input{Readers: []bool{true, true}}})
	for left, want := range map[int64]Verdict{0: Finish, 20: GoOn, 500: Again} {
		j := Judge{Plan: p, Of: stage, Remote: remote(2)}
		if got := j.Hear(0, []Pace{{Done: 1000, Busy: 10 * s}}, 10*s); got != GoOn {
			t.Errorf("verdict %d before the second member was heard", got)
		}
		got := j.Hear(1, []Pace{{Done: 1000 - left, Left: left, Busy: 10 * s}}, 10*s)
		if got != want || (want == Again) != slices.Equal(j.Weights, []float64{100, 50}) {
			t.Errorf("%d rows left: verdict %d, weights %v", left, got, j.Weights)
		}
	}
}

// An idle thread takes rows from another one of its rank. A small gain suffices unless chunks would be decoded again.
func TestJudgeOfThreads(t *testing.T) {
	stage := kernels.Stage{Out: kernels.Shape{Width: 8, Height: 2000, Channels: 1}}
	for _, c := range []struct {
		left      int64
		chunkRows int
		want      Verdict
	}{{0, 0, Finish}, {20, 0, GoOn}, {150, 0, Again}, {150, 10, GoOn}, {500, 10, Again}, {500, 400, GoOn}} {
		p := Decide(Job{Stages: []kernels.Stage{stage}, Ranks: 1, Threads: 2, TileRows: 10, Input: Input{Readers: []bool{true}}})
		p.Stages[0].ChunkRows = c.chunkRows
		j := Judge{Plan: p, Of: stage}
		got := j.Hear(0, []Pace{{Done: 1000, Busy: time.Second}, {Done: 1000 - c.left, Left: c.left, Busy: time.Second}}, time.Second)
		if got != c.want || j.Weights != nil {
			t.Errorf("%+v: verdict %d, weights %v", c, got, j.Weights)
		}
	}
}

// A rank that has waited for its first rows keeps a share in the next plan.
func TestLateStarterKeepsShare(t *testing.T) {
	w := weights([]Pace{{Done: 600, Left: 1800, Busy: 2e9}, {Left: 2400, Busy: 2e9}}, 384, nil)
	if w[1] < w[0]/2 {
		t.Error(w)
	}
}
