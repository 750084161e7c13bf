package sink

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/testutil/testsample"
	"halorun/ranks/checkpoint"
)

// kinds has a job for each way to OUTPUT.
var kinds = map[string]setup{
	"rows in a file":       {out: imageIn("pgm")},
	"rows in a bucket":     {out: imageIn("pgm"), to: toBucket},
	"rows in a pipe":       {out: imageIn("pgm"), to: toPipe},
	"segments in a pipe":   {out: imageIn("segments"), to: toPipe},
	"segments in order":    {out: imageIn("segments"), hosts: "aaa"},
	"segments apart":       {out: imageIn("segments")},
	"segments in a bucket": {out: imageIn("segments"), to: toBucket},
	"serial file":          {out: imageIn("serial")},
	"pyramid":              {out: imageIn("pyramid")},
	"pyramid in turn":      {out: imageIn("pyramid"), to: toBucket, inTurn: true},
	"pyramid in a pipe":    {out: imageIn("pyramid"), to: toPipe},
	"sparse pyramid":       {out: imageIn("pyramid"), to: toEqualParts, sparse: true},
	"folder":               {out: imageIn("folder")},
	"folder in a bucket":   {out: imageIn("folder"), to: toBucket},
	"reordered":            {out: imageIn("reversed"), to: toPipe},
	"stack with tables":    {out: stackIn("pyramid"), to: toPipe, tables: true},
	"only tables":          {out: stackIn(raster.NoImage), to: toPipe, tables: true},
	"video by frames":      {out: stackIn("video"), to: toPipe},
	"video by segments":    {out: stackIn("video"), to: toPipe, hosts: "ac"},
	"video by teams":       {out: stackIn("video"), to: toPipe, hosts: "ac", threads: 2, teams: true},
}

func (s setup) onHosts(hosts string) setup {
	s.hosts = hosts
	return s
}

func (s setup) recording(mode string) setup {
	s.ledger = mode
	return s
}

func (s setup) with(config func(*Config)) setup {
	s.config = config
	return s
}

// forKinds runs a test for the named kinds, or for all.
func forKinds(t *testing.T, test func(*testing.T, setup), names ...string) {
	if names == nil {
		names = slices.Sorted(maps.Keys(kinds))
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { test(t, kinds[name]) })
	}
}

// checkComputedOnce checks that no work was repeated.
func (j *job) checkComputedOnce() {
	j.t.Helper()
	want := j.height()
	if j.sparse {
		want -= emptyRows.Len()
	}
	j.equal("computed rows", j.computed, want)
}

func TestBytesDoNotDependOnMembers(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		for _, members := range []setup{s, {hosts: "a"}, {hosts: "cba", idleHead: true, threads: 2}} {
			s.hosts, s.idleHead, s.threads = members.hosts, members.idleHead, members.threads
			play(t, s, func(j *job) {
				j.finish()
				j.checkComputedOnce()
				if s.out.Format == raster.NoImage {
					return
				}
				j.opened.Writers = nil
				j.equal("demands", Demands(j.members[0].Config, j.ranks(), s.hosts != "a" && s.hosts != "aaa"), j.opened)
			})
		}
	})
}

func TestRealFormatsSurviveALoss(t *testing.T) {
	for _, format := range []string{"ppm", "png", "jpeg", "cog", "dzi"} {
		t.Run(format, func(t *testing.T) {
			o := imageIn(format)
			o.Width, o.Height, o.Quality = 19, 131, 80
			if o.InChunks() {
				o.Block = 16
			} else {
				o.Width = 501
			}
			play(t, setup{out: o}, func(j *job) {
				j.must(o.Check())
				j.advance(3)
				j.replace(1)
				j.finish()
			})
		})
	}
}

// Videos are missing, since an encoder loses the frames of an unfinished segment.
var kindsOfImages = slices.DeleteFunc(slices.Sorted(maps.Keys(kinds)), func(name string) bool { return kinds[name].out.IsVideo() })

func TestJoiningAndLeavingRepeatNoWork(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s, func(j *job) {
			j.advance(2)
			j.leave()
			j.join(j.members[1].host)
			j.finish()
			if s.tables { // two planes share a table, and are done together
				j.equal("tables that are left", j.count(anyone, "measure") < 4, true)
			} else {
				j.checkComputedOnce()
			}
		})
	}, kindsOfImages...)
}

func TestSecondPlanOfAnEpochRepeatsNoWork(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s, func(j *job) {
			j.replanAt = 64
			j.finish()
			j.checkComputedOnce()
			j.equal("times that the head opens the draft", j.count(0, "create") <= 1, true)
		})
	})
}

func TestFinishedOutputIsNotWrittenAgain(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.recording(checkpoint.Auto), func(j *job) {
			j.finish()
			if s.out.Format == "pgm" { // the head learns what members have written in place
				j.finish()
			}
			j.replace(1)
			j.finish()
			j.equal("done", j.opened.Done.Len(), j.height())
			j.checkComputedOnce()
			for _, op := range []string{"reset", "upload", "choose", "join tables", "encode", "read", "probe write"} {
				j.equal(op, j.count(anyone, op), 0)
			}
			j.equal("restored tiles", j.restored(), 0)
		})
	})
}

func (j *job) restored() (tiles int64) {
	for _, p := range j.members {
		tiles += p.Meter.Restored.Load()
	}
	return tiles
}

func TestRecordedWorkIsNotRepeated(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		if s.to == toPipe {
			s.to = toDisk
		}
		play(t, s.onHosts("aa").recording(checkpoint.Every), func(j *job) {
			j.advance(4)
			j.replace(0, 1)
			j.finish()
			j.checkComputedOnce()
			if s.out.Format != raster.NoImage {
				j.equal("restored tiles", j.restored(), 8)
			}
		})
	}, "rows in a file", "segments in order", "segments in a bucket", "serial file", "pyramid", "folder", "folder in a bucket",
		"stack with tables", "only tables")
}

// Epochs end at random events. Members come, leave and die between them.
func TestBytesDoNotDependOnEpochs(t *testing.T) {
	rounds, rng := testsample.Rounds(t, 20)
	forKinds(t, func(t *testing.T, s setup) {
		for round := range rounds {
			s.threads = 1 + rng.IntN(2)
			s.ledger = []string{checkpoint.Off, checkpoint.Auto, checkpoint.Every}[rng.IntN(3)]
			t.Run(fmt.Sprint(round), func(t *testing.T) {
				play(t, s, func(j *job) {
					for range 3 {
						var left atomic.Int32
						left.Store(1 + rng.Int32N(250))
						j.hook = func(*process, event, int) error {
							if left.Add(-1) == 0 {
								j.cancel(errEnded)
							}
							return nil
						}
						j.tileRows, j.leaving = 4<<rng.IntN(3), rng.IntN(min(2, j.ranks()))
						j.advance(allTiles)

						hosts := cmp.Or(s.hosts, "abc")
						switch m := rng.IntN(j.ranks()); {
						case rng.IntN(3) == 0:
							j.join(hosts[rng.IntN(len(hosts))])
						case m > 0:
							j.lose(m)
						case s.to != toPipe:
							j.replace(0)
						}
					}
					j.hook, j.leaving = nil, 0
					j.finish()
				})
			})
		}
	})
}
