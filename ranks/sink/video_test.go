package sink

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/plan"
)

func runsCode(c *Config) { c.RunsCode = true }

func TestWhoEncodesSegments(t *testing.T) {
	plain, teams := kinds["video by frames"], kinds["video by teams"]
	turns, inTurn := plain, plain
	turns.out = stackIn("video")
	turns.out.Stack.Turns, inTurn.inTurn = true, true
	for name, c := range map[string]struct {
		setup
		leaving int
		call    string
		want    []int // segments by member
	}{
		"whole segments":       {plain.onHosts("ab"), 0, "Write", []int{1, 1}},
		"other encoder":        {plain.onHosts("ac"), 0, "Write", []int{2, 0}},
		"some frames":          {plain.onHosts("accb"), 0, "Finish", []int{1, 0, 0, 1}},
		"frames in turn":       {inTurn.onHosts("ab"), 0, "Finish", []int{1, 1}},
		"rows in turn":         {turns.onHosts("ab"), 0, "Finish", []int{1, 1}},
		"leaving member":       {turns.onHosts("ab"), 1, "Finish", []int{2, 0}},
		"teams":                {teams.onHosts("abb"), 0, "Write", []int{1, 1, 0}},
		"teams, other encoder": {teams, 0, "Write", []int{2, 0}},
		"teams, user code":     {teams.onHosts("ab").with(runsCode), 0, "Finish", []int{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, c.setup, func(j *job) {
				j.leaving = c.leaving
				j.finish()
				for id, want := range c.want {
					j.equal("segments", j.count(id, "end segment", c.call), want)
				}
				j.equal("all segments", j.count(anyone, "begin segment"), 2)
				want := min(1, strings.Count(c.hosts, "c"))
				j.equal("notices", len(j.notices), want)
				j.equal("hosts in them", strings.Count(fmt.Sprint(j.notices), "host-"), want)
			})
		})
	}
}

func TestWhichFramesAreRecorded(t *testing.T) {
	s := kinds["video by segments"].onHosts("a")
	for name, c := range map[string]struct {
		setup
		tileTime    time.Duration
		tiles, want int // a frame has two tiles
	}{
		"slow code":          {s.with(runsCode), 3 * time.Millisecond, 12, 6},
		"fast code":          {s.with(runsCode), time.Millisecond / 2, 12, 4},
		"no code":            {s, 3 * time.Millisecond, 12, 4},
		"waiting frames":     {s.onHosts("aaa"), 0, 2, 3},
		"encoded at the end": {s.onHosts("aaa"), 0, allTiles, 8},
		"teams":              {kinds["video by teams"], 0, allTiles, 8},
	} {
		c.to = toDisk
		play(t, c.recording(checkpoint.Auto), func(j *job) {
			j.tileTime = c.tileTime
			j.advance(c.tiles)
			for m := range j.members {
				j.replace(m)
			}
			j.finish()
			j.equal(name, j.opened.Done.Len()/chunkRows, c.want)
			j.equal(name+": segments that are left", j.count(anyone, "end segment"), 2-c.want/segmentFrames)
		})
	}
}

func TestSlowFramesAreKeptOnlyForALedger(t *testing.T) {
	for mode, call := range map[string]string{checkpoint.Off: "Finish", checkpoint.Auto: "Write"} {
		s := kinds["video by segments"].onHosts("a").recording(mode)
		play(t, s.with(func(c *Config) { c.RunsCode, c.SpillBytes = true, 64 }), func(j *job) { // memory for segments, not for frames
			j.tileTime = 3 * time.Millisecond
			j.on(0, "scratch", broken)
			j.fails(0, call, errBroken)
		})
	}
}

func TestTeamHasAllFramesOfASegmentAndNothingElse(t *testing.T) {
	even := []kernels.Rows{{Hi: 16}, {Lo: 32, Hi: 48}}
	for name, c := range map[string]struct {
		other []kernels.Rows // the runs of a second thread
		want  int
	}{
		"odd frames":      {[]kernels.Rows{{Lo: 16, Hi: 32}, {Lo: 48, Hi: 64}}, 1},
		"missing frame":   {[]kernels.Rows{{Lo: 16, Hi: 32}}, 0},
		"half a frame":    {[]kernels.Rows{{Lo: 16, Hi: 24}, {Lo: 48, Hi: 64}}, 0},
		"across frames":   {[]kernels.Rows{{Lo: 20, Hi: 36}, {Lo: 48, Hi: 64}}, 0},
		"further segment": {[]kernels.Rows{{Lo: 16, Hi: 32}, {Lo: 48, Hi: 64}, {Lo: 80, Hi: 96}}, 0},
	} {
		s := newVideo(newMember(Config{Output: stackIn("video")}))
		s.plan.Stages = []plan.Stage{{Runs: [][]kernels.Rows{even, c.other}}}
		if got := s.teams(); len(got) != c.want {
			t.Errorf("%s: %v", name, got)
		}
		s.Close()
	}
}

func TestSlowFrameIsRecordedWhole(t *testing.T) {
	play(t, setup{out: stackIn("video"), hosts: "a", ledger: checkpoint.Auto, config: runsCode}, func(j *job) {
		j.tileTime = 3 * time.Millisecond
		j.advance(2)
		j.replace(0)
		j.finish()
		j.checkComputedOnce()
	})
}

func TestDamagedSegmentIsNotJoined(t *testing.T) {
	play(t, kinds["video by segments"].with(withoutMemory), func(j *job) {
		j.on(1, "step Finish", func() error { return lostScratch.strike(j.members[1]) })
		j.fails(1, "Finish", os.ErrClosed)
		j.equal("the head has begun to join", j.count(0, "step write"), 0)
		j.equal("bytes in OUTPUT", len(j.written()[""]), 0)
	})
}
