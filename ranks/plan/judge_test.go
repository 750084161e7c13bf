package plan

import (
	"math"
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
		spread  bool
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
		"a small gain on several":    {spread: true, paces: []Pace{idle, left(100)}, want: GoOn},
		"a small gain in a stack":    {judge: Judge{Plan: Plan{Plane: AllPlanes}}, paces: []Pace{idle, left(100)}, want: GoOn},
		"the head has time for more": {spread: true, paces: []Pace{slowHead, starved}, want: Again},
		"the head only serves":       {spread: true, paces: []Pace{{}, {Done: 1000, Busy: 10 * s, Starved: 5 * s}, starved, starved}, want: GoOn},
		"one link is slow":           {spread: true, paces: []Pace{{}, idle, starved}, want: Again},
		"a host has only just begun": {spread: true, paces: []Pace{idle, {Left: 1000, Busy: s / 10}}, want: GoOn},
		"the head waits for a halo":  {spread: true, paces: []Pace{{Done: 990, Left: 10, Busy: 10 * s, Starved: 5 * s}, starved}, want: Again},
		"a long pace is trusted":     {spread: true, paces: []Pace{{Done: 100, Busy: 5 * s}, {Done: 100, Left: 1000, Busy: 5 * s}}, want: Again},
		"a short one is in doubt":    {spread: true, paces: []Pace{{Done: 20, Busy: s / 2}, {Done: 20, Left: 1000, Busy: s / 2}}, want: GoOn},
		"a link has just got free":   {spread: true, paces: []Pace{slowHead, {Done: 3000, Busy: 9 * s, Starved: 8 * s}, starved}, want: GoOn},
		"that has not helped":        {spread: true, paces: []Pace{slowHead, {Done: 3000, Busy: 5 * s, Starved: 4 * s}, starved}, want: Again},
		"a host has had its bytes": {
			judge: Judge{Plan: Plan{Fetchers: []int{1}}, Measured: Measured{Link: 1}}, spread: true, paces: []Pace{slow, idle}, want: GoOn,
		},
		"a store serves in turn": {
			judge: Judge{RemoteBytes: 1 << 40}, paces: []Pace{{Done: 1000, Busy: 10 * s, Starved: 9 * s}, starved, {Left: 1000, Busy: 10 * s}}, want: GoOn,
		},
		"little is read again":       {judge: Judge{RemoteBytes: 30 << 20}, paces: []Pace{idle, slow}, want: Again, repeats: true},
		"much is read again":         {judge: Judge{RemoteBytes: 10 << 20}, paces: []Pace{idle, slow}, want: GoOn},
		"much was read again":        {judge: Judge{RemoteBytes: 30 << 20, Measured: Measured{Repeated: 0.05}}, paces: []Pace{idle, slow}, want: GoOn},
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
		j.Of.Out.Height, j.RowBytes = 1000*len(c.paces), 1
		if c.spread {
			j.Remote = remote(len(c.paces))
		}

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

// remote puts all members but the head on other hosts.
func remote(members int) []bool {
	return append([]bool{false}, slices.Repeat([]bool{true}, members-1)...)
}

func TestRankWithoutRowsKeepsItsPart(t *testing.T) {
	paces := []Pace{{Done: 10, Busy: time.Second}, {}, {Done: 90, Busy: time.Second}, {}}
	if got, want := weights(paces, 20, []float64{1, 1, 1, 0}), []float64{10, 50, 90, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestFewHostsFillASlowLink(t *testing.T) {
	starved := Pace{Done: 10, Left: 900, Busy: 10 * time.Second, Starved: 9900 * time.Millisecond}
	members := []Pace{{Done: 1000, Busy: 10 * time.Second}, starved, starved, starved}
	for units, want := range map[float64][]float64{100: {100, 3, 0, 0}, 1000: {100, 1, 1, 1}} {
		got := []float64{100, 1, 1, 1}
		concentrate(got, members, 0, units)
		if !slices.Equal(got, want) {
			t.Errorf("%v units: %v", units, got)
		}
	}
}

// The head waits for a store, and has just taken all rows back.
func TestHostWithoutWeightGetsNoneOfTheHeads(t *testing.T) {
	starved := Pace{Done: 100, Left: 500, Busy: 10 * time.Second, Starved: 9 * time.Second}
	got := []float64{100, 0, 0, 0}
	concentrate(got, slices.Repeat([]Pace{starved}, 4), 0, 10)
	if want := []float64{100, 0, 0, 0}; !slices.Equal(got, want) {
		t.Errorf("weights %v, want %v", got, want)
	}
}

// The hosts have received 1,000 rows, and have hardly begun to compute them.
func TestNoHostIsThoughtFasterThanTheHead(t *testing.T) {
	receiving := Pace{Done: 1000, Left: 9000, Busy: time.Second, Starved: 990 * time.Millisecond}
	members := []Pace{{Done: 1000, Busy: time.Second}, receiving, receiving, receiving}
	want := []float64{1000, 800, 800, 800}

	got := slices.Clone(want)
	concentrate(got, members, 0, 10)
	if !slices.Equal(got, want) {
		t.Errorf("weights %v, want %v", got, want)
	}
}

// A head that only serves, or that waits for a store, says nothing about the speed of processors.
func TestOnlyAComputingHeadLimitsTheOthersSpeed(t *testing.T) {
	starved := Pace{Done: 10, Left: 500, Busy: 10 * time.Second, Starved: 9900 * time.Millisecond}
	for weight, head := range map[float64]Pace{0: {}, 1: starved} {
		weights := []float64{weight, 1, 1, 1}
		concentrate(weights, []Pace{head, starved, starved, starved}, 0, 10)
		if slices.Max(weights) != weight+3 {
			t.Errorf("head of weight %v: no host has all rows: %v", weight, weights)
		}
	}
}

// A chunk row of a stack can have more rows than the head's whole share.
func TestHeadIsCreditedWithAtMostItsOwnShare(t *testing.T) {
	j := Judge{Remote: remote(2), Plan: Plan{Stages: []Stage{{TileRows: 10, ChunkRows: 1000}}}}
	for name, c := range map[string]struct {
		done, left int64
		want       int64
	}{
		"it has just begun":      {done: 10, left: 600, want: 310},
		"it has finished":        {done: 600, want: 600},
		"it has many chunk rows": {done: 5000, left: 6000, want: 5750},
	} {
		got := j.corrected(0, Pace{Done: c.done, Left: c.left, Busy: time.Second, Starved: time.Second / 2})
		if got.Done != c.want {
			t.Errorf("%s: %d rows count as done, want %d", name, got.Done, c.want)
		}
	}
}

// Seven hosts have waited for their first chunk rows, and the head has finished its own. A chunk row has 1 MB.
func TestWaitForFirstBytesCausesNoPlan(t *testing.T) {
	for name, c := range map[string]struct {
		host Pace
		want Verdict
	}{
		"the link has caught up":    {Pace{Done: 256, Moved: 4 << 20, Starved: 700 * time.Millisecond}, GoOn},
		"the link is a little slow": {Pace{Done: 192, Moved: 2 << 20, Starved: 1400 * time.Millisecond}, GoOn},
		"the link is very slow":     {Pace{Moved: 1 << 18, Starved: 1900 * time.Millisecond}, Again},
	} {
		stage := Stage{TileRows: 32, ChunkRows: 256, Runs: slices.Repeat([][]kernels.Rows{{{Hi: 1}}}, 8)}
		j := Judge{Remote: remote(8), RowBytes: 4096}
		j.Plan = Plan{Readers: make([]bool, 8), Threads: 1, Stages: []Stage{stage}, Fetchers: []int{1, 2, 3, 4, 5, 6, 7}}
		c.host.Left, c.host.Busy = 1792-c.host.Done, 2*time.Second
		for _, m := range j.Plan.Fetchers {
			j.Hear(m, []Pace{c.host}, 2*time.Second)
		}
		if got := j.Hear(0, []Pace{{Done: 512, Busy: time.Second}}, 2*time.Second); got != c.want {
			t.Errorf("%s: verdict %d, want %d", name, got, c.want)
		}
	}
}

// The link carries 700 rows a second. The head has needed a second for its first 288 rows, and would do 700 after them.
func TestHeadIsNotJudgedByItsFirstRows(t *testing.T) {
	stage := Stage{TileRows: 32, ChunkRows: 256, Runs: slices.Repeat([][]kernels.Rows{{{Hi: 1}}}, 8)}
	j := Judge{Remote: remote(8), RowBytes: 3000}
	j.Plan = Plan{Readers: make([]bool, 8), Threads: 1, Stages: []Stage{stage}, Fetchers: []int{1, 2, 3, 4, 5, 6, 7}}
	j.Hear(0, []Pace{{Done: 288, Busy: time.Second}}, time.Second)

	var got Verdict
	for _, m := range j.Plan.Fetchers {
		got = j.Hear(m, []Pace{{Left: 1700, Busy: 2 * time.Second, Starved: 1900 * time.Millisecond, Moved: 200 * 3000}}, 2*time.Second)
	}
	if got != Again {
		t.Fatalf("the head stays idle: verdict %d", got)
	}
	if share := j.Weights[0] / total(j.Weights); share < 0.4 || share > 0.6 {
		t.Errorf("the head gets %.2f of the rows, want about half", share)
	}
}

// While it serves two hosts, the head does 80 rows a second, and each of them 30.
func TestHeadTakesAllRowsBackIfItWasFasterAlone(t *testing.T) {
	const mostly = 1900 * time.Millisecond
	for name, c := range map[string]struct {
		alone        float64
		starved      time.Duration
		othersGoIdle bool
	}{
		"it was faster alone":         {alone: 200, starved: mostly, othersGoIdle: true},
		"it was slower alone":         {alone: 100, starved: mostly},
		"it was never alone":          {starved: mostly},
		"these rows just take longer": {alone: 200},
	} {
		j := Judge{Remote: remote(3), RowBytes: 1, Measured: Measured{Alone: c.alone}}
		j.Plan = Plan{Readers: make([]bool, 3), Threads: 1, Stages: []Stage{{TileRows: 10, Runs: slices.Repeat([][]kernels.Rows{{{Hi: 1}}}, 3)}}}
		host := Pace{Done: 60, Left: 2000, Busy: 2 * time.Second, Starved: c.starved, Moved: 60}
		j.Hear(1, []Pace{host}, 2*time.Second)
		j.Hear(2, []Pace{host}, 2*time.Second)

		if got := j.Hear(0, []Pace{{Done: 160, Busy: 2 * time.Second}}, 2*time.Second); got != Again {
			t.Fatalf("%s: verdict %d", name, got)
		}
		if idle := total(j.Weights) == j.Weights[0]; idle != c.othersGoIdle {
			t.Errorf("%s: weights %v", name, j.Weights)
		}
	}
}

// The members have each done 100 rows in 10 s, and have worked for some seconds of that.
func TestJudgeOfTurns(t *testing.T) {
	for name, c := range map[string]struct {
		worked  [3]time.Duration
		decoder time.Duration
		left    int64
		want    []float64
	}{
		"all work":                 {worked: [3]time.Duration{10, 9, 10}, left: 900},
		"a host is slow":           {worked: [3]time.Duration{2, 2, 10}, left: 900, want: []float64{50, 50, 10}},
		"the link is slow":         {worked: [3]time.Duration{1, 1, 1}, left: 900, want: []float64{100, 7, 7}},
		"the decoder is the limit": {worked: [3]time.Duration{1, 1, 1}, decoder: 10, left: 900},
		"too much was decoded":     {worked: [3]time.Duration{2, 2, 10}, decoder: 2, left: 300},
	} {
		j := Judge{Remote: remote(3), Ranks: 3, RowBytes: 1}
		j.Plan = Plan{Readers: make([]bool, 3), Threads: 1, Stages: []Stage{{TileRows: 10, InTurn: true, Runs: make([][]kernels.Rows, 3)}}}
		j.Of.Out.Height = 3000
		for m := range c.worked {
			j.Hear(m, []Pace{{Left: c.left + 100}}, 0)
		}

		j.Decoder.Rows, j.Decoder.Spent = 300, c.decoder*time.Second
		for m, worked := range c.worked {
			now := time.Duration(m/2) * 10 * time.Second // it judges when it has heard all
			j.Hear(m, []Pace{{Done: 100, Left: c.left, Busy: 10 * time.Second, Starved: (10 - worked) * time.Second, Moved: 100}}, now)
		}
		if !slices.EqualFunc(j.Weights, c.want, func(a, b float64) bool { return math.Round(a) == b }) {
			t.Errorf("%s: weights %v", name, j.Weights)
		}
	}
}

func TestWeightsOfCosts(t *testing.T) {
	both := []bool{false, true, true}
	for name, c := range map[string]struct {
		costs Costs
		want  []float64 // in hundredths
	}{
		"shared files":        {Costs{Compute: 1, Serving: []float64{0, 0, 0}}, []float64{98, 100, 100}},
		"the head serves":     {Costs{Compute: 1, Serving: []float64{0, 0.1, 0.1}, Optional: both}, []float64{78, 100, 100}},
		"serving never pays":  {Costs{Compute: 1, Serving: []float64{0, 2, 2}, Optional: both}, []float64{98, 0, 0}},
		"the link is full":    {Costs{Compute: 1, Serving: []float64{0, 0, 0}, Link: []float64{0, 5, 5}}, []float64{98, 10, 10}},
		"the gain is too low": {Costs{Compute: 1, Serial: 1, Serving: []float64{0, 0.5, 0.5}, Optional: both, LeastGain: 2}, []float64{49, 0, 0}},
	} {
		c.costs.Link, c.costs.Optional = append(c.costs.Link, 0, 0, 0), append(slices.Clone(c.costs.Optional), false, false, false)
		got := c.costs.Weights(0, 1)
		if !slices.EqualFunc(got, c.want, func(a, b float64) bool { return math.Round(100*a) == b }) {
			t.Errorf("%s: %.2f", name, got)
		}
	}
}

// Rows do not move to the head if their pixels take longer on the link than the results for which their host waits.
func TestRowsStayWhereTheirResultsAreLate(t *testing.T) {
	halves, onHead := [][]kernels.Rows{{{Hi: 1000}}, {{Lo: 1000, Hi: 2000}}}, [][]kernels.Rows{{{Hi: 2000}}, nil}
	for want, before := range map[Verdict][][]kernels.Rows{GoOn: halves, Again: onHead} {
		j := Judge{Stage: 1, Remote: remote(2), RowBytes: 1000}
		j.Plan = Plan{Readers: make([]bool, 2), Threads: 1, Stages: []Stage{{Runs: before}, {TileRows: 10, Runs: halves}}}
		j.Hear(0, []Pace{{Done: 1000, Busy: time.Second}}, time.Second)
		starved := Pace{Done: 200, Left: 800, Busy: 2 * time.Second, Starved: 1900 * time.Millisecond, Moved: 200 * 100}
		if got := j.Hear(1, []Pace{starved}, 2*time.Second); got != want {
			t.Errorf("after %v: verdict %d, want %d", before, got, want)
		}
	}
}

func TestStallIsNoWarmUp(t *testing.T) {
	j := Judge{Remote: remote(2), RowBytes: 1, Measured: Measured{Link: 1e9}}
	j.Plan = Plan{Readers: make([]bool, 2), Threads: 1, Stages: []Stage{{TileRows: 100, Runs: [][]kernels.Rows{{{Hi: 1}}, {{Lo: 1, Hi: 2}}}}}}
	j.Hear(1, []Pace{{Left: 300, Busy: 10 * time.Second, Moved: 300}}, 10*time.Second)
	if got := j.Hear(0, []Pace{{Done: 1000, Busy: 10 * time.Second}}, 10*time.Second); got != Again {
		t.Errorf("a host has its bytes and finishes no row: verdict %d", got)
	}
}

func TestFurtherPlanMustSaveTheWarmUp(t *testing.T) {
	for warmUp, want := range map[time.Duration]Verdict{time.Second: Again, 5 * time.Second: GoOn} {
		j := Judge{Remote: remote(2), Measured: Measured{Link: 1e9}}
		j.Plan = Plan{Readers: make([]bool, 2), Threads: 1, Stages: []Stage{{TileRows: 10, Runs: [][]kernels.Rows{{{Hi: 1}}, {{Lo: 1, Hi: 2}}}}}}
		j.Hear(1, []Pace{{Left: 1000, Busy: warmUp}}, warmUp)
		j.Hear(1, []Pace{{Done: 500, Left: 500, Busy: 10 * time.Second}}, 10*time.Second)
		if got := j.Hear(0, []Pace{{Done: 1000, Busy: 10 * time.Second}}, 10*time.Second); got != want {
			t.Errorf("after a warm-up of %v: verdict %d, want %d", warmUp, got, want)
		}
	}
}
