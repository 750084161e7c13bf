package sink

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/comm"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

// fault is something that happens at one event of a job's last epoch.
type fault struct {
	suits  func(event) bool
	strike func(*process) error
	check  func(*process, event)
}

// sweep runs a job once for each event that suits a fault. With -short, it takes only the first and
// the last of equal events. If no member fails, OUTPUT must be whole.
func sweep(t *testing.T, s setup, prepare func(*job), f fault) {
	var events map[event]int
	play(t, s, func(j *job) {
		prepare(j)
		clear(j.events)
		j.finish()
		events = j.events
	})
	byName := func(a, b event) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }
	for _, at := range slices.SortedFunc(maps.Keys(events), byName) {
		for k := 1; k <= events[at] && at.call != "" && f.suits(at); k++ {
			if testing.Short() && k > 1 && k < events[at] {
				continue
			}
			t.Run(fmt.Sprint(at, k), func(t *testing.T) {
				play(t, s, func(j *job) {
					prepare(j)
					var victim atomic.Pointer[process]
					j.hook = func(p *process, e event, n int) error {
						if e != at || n != k {
							return nil
						}
						victim.Store(p)
						return f.strike(p)
					}
					if j.run(allTiles) == nil {
						j.checkOutput()
					}
					if p := victim.Load(); p != nil { // the number of some events depends on the order of goroutines
						f.check(p, at)
					}
				})
			})
		}
	}
}

func fromStart(*job) {}

// afterLoss prepares an epoch with a new member, and one that leaves with the tiles that it holds.
func afterLoss(j *job) {
	j.on(0, "step Write", func() error {
		if j.to == toPipe {
			return j.stall()
		}
		return nil
	})
	j.advance(2)
	j.hook, j.leaving = nil, 1
	if j.to == toPipe {
		j.replace(1)
	} else {
		j.replace(0)
	}
}

func (f fault) in(calls ...string) fault {
	suits := f.suits
	f.suits = func(e event) bool { return suits(e) && slices.Contains(calls, e.call) }
	return f
}

// failedCall fails one call of a store or an encoder. The sink must return that error, unless it has another way.
var failedCall = fault{
	suits: func(e event) bool {
		sameOnAll := e.op == "compute" || e.op == "probe write"
		return e.op != "send" && !strings.HasPrefix(e.op, "step") && (!sameOnAll || e.process == 0 || !testing.Short())
	},
	strike: func(*process) error { return errBroken },
	check: func(p *process, e event) {
		j := p.job
		is := func(ops ...string) bool { return slices.Contains(ops, e.op) }
		uploads := j.to >= toBucket && j.out.Format != "pgm"
		headHelps := p != j.members[0] && !uploads && is("create", "open", "stat", "find encoder")
		if headHelps || is("share", "read") {
			if !errors.Is(p.err, ledger.ErrDamaged) {
				j.must(p.err)
			}
			return
		}

		if !errors.Is(p.err, errBroken) {
			j.t.Fatalf("%s returns %v", p.call, p.err)
		}
		// A later call may report an upload, or the head's write of a file that a member has sent.
		headKeeps := p == j.members[0] && j.to == toDisk && j.out.Format == "folder"
		inBackground := (uploads && is("upload", "probe write")) || (headKeeps && is("write", "probe write"))
		if !inBackground {
			j.equal("failed call", p.call, e.call)
		}
		if is("create", "open", "write", "sync", "close", "reset", "reserve", "list", "upload", "choose", "frame") {
			j.equal("the error names OUTPUT", testfacts.States(p.err, outputName), true)
		}

		// The loss of another member may hide the error, and start a new epoch.
		if j.to == toDisk && is("sync", "close", "reset", "reserve") {
			j.fails(slices.Index(j.members, p), "Open", errBroken)
		} else if is("write", "sync", "close", "upload", "choose", "scratch") && j.run(allTiles) == nil {
			j.checkOutput()
		}
	},
}

// brokenLink loses a message. Members must blame a link, and the next epoch must complete OUTPUT.
var brokenLink = fault{
	suits:  func(e event) bool { return e.op == "send" },
	strike: func(*process) error { return errBroken },
	check: func(p *process, _ event) {
		j := p.job
		if j.members[0].err == nil && j.out.Format != "pgm" { // only rows in place may follow the head's end
			j.checkOutput()
		}
		for _, p := range j.members {
			if _, lost := errors.AsType[*comm.RankError](p.err); !lost && !errors.Is(p.err, errEnded) {
				j.must(p.err)
			}
		}
		j.finish()
	},
}

// endedEpoch ends the epoch without any other error. The next one must complete OUTPUT.
var endedEpoch = fault{
	suits: func(event) bool { return true },
	strike: func(p *process) error {
		p.job.cancel(errEnded)
		return nil
	},
	check: func(p *process, _ event) { p.job.finish() },
}

// lostScratch makes all scratch files of a member fail from some step on.
var lostScratch = fault{
	suits: func(e event) bool { return strings.HasPrefix(e.op, "step") && e.call != "Open" },
	strike: func(p *process) error {
		for _, f := range p.scratch.Made() {
			f.Close()
		}
		return nil
	},
	check: func(p *process, _ event) {
		for _, other := range p.job.members {
			if !errors.Is(p.err, os.ErrClosed) {
				p.job.must(other.err)
			}
		}
	},
}

func withoutMemory(c *Config) { c.SpillBytes = 0 }
func withFsync(c *Config)     { c.Fsync = true }

func failCalls(t *testing.T, s setup)  { sweep(t, s.with(withFsync), fromStart, failedCall) }
func breakLinks(t *testing.T, s setup) { sweep(t, s, fromStart, brokenLink) }

func TestRowsReportFailures(t *testing.T) {
	forKinds(t, failCalls, "rows in a file", "rows in a bucket")
}
func TestStreamsReportFailures(t *testing.T) {
	forKinds(t, failCalls, "rows in a pipe", "serial file", "segments in order")
}
func TestSegmentsReportFailures(t *testing.T) { forKinds(t, failCalls, "segments apart") }
func TestPyramidsReportFailures(t *testing.T) {
	forKinds(t, failCalls, "pyramid in a pipe", "reordered")
}
func TestObjectsReportFailures(t *testing.T) {
	forKinds(t, failCalls, "segments in a bucket", "pyramid in turn")
}
func TestFoldersReportFailures(t *testing.T) { forKinds(t, failCalls, "folder", "folder in a bucket") }
func TestTablesReportFailures(t *testing.T) {
	forKinds(t, failCalls, "stack with tables", "only tables")
}
func TestVideosReportFailures(t *testing.T) {
	forKinds(t, failCalls, "video by frames", "video by segments", "video by teams")
}

func TestRecoveryReportsFailures(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		sweep(t, s.recording(checkpoint.Auto), afterLoss, failedCall.in("Open", "Follow"))
	}, "rows in a file", "rows in a bucket", "rows in a pipe", "segments in a pipe", "segments in order", "segments in a bucket", "folder")
}

func TestTilesSurviveBrokenLinks(t *testing.T) {
	forKinds(t, breakLinks, "rows in a file", "rows in a pipe", "segments in order", "segments apart", "segments in a bucket")
}

func TestChunksSurviveBrokenLinks(t *testing.T) {
	forKinds(t, breakLinks, "pyramid in turn", "pyramid in a pipe", "folder", "only tables")
}

func TestVideosSurviveBrokenLinks(t *testing.T) {
	forKinds(t, breakLinks, "video by frames", "video by segments", "video by teams")
}

func TestRecoverySurvivesBrokenLinks(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		sweep(t, s.recording(checkpoint.Auto), afterLoss, brokenLink.in("Open", "Follow"))
	}, "rows in a pipe", "segments in order", "pyramid in a pipe")
}

func TestObjectsSurviveTheEndOfAnEpoch(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		sweep(t, s.onHosts("a"), fromStart, endedEpoch.in("Finish"))
		sweep(t, s, fromStart, endedEpoch.in("Finish"))
	}, "segments in a bucket", "pyramid in turn")
}

func loseScratch(t *testing.T, s setup) { sweep(t, s.with(withoutMemory), afterLoss, lostScratch) }

func TestTilesReportLostScratchFiles(t *testing.T) {
	forKinds(t, loseScratch, "rows in a pipe", "segments in a pipe", "segments apart", "segments in a bucket")
}

func TestChunksReportLostScratchFiles(t *testing.T) {
	forKinds(t, loseScratch, "pyramid in turn", "folder", "only tables", "video by frames")
}

// The head must not plan, or finish, without the answer of a member.
func TestHeadWaitsForAllMembers(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s, func(j *job) {
			j.advance(2)
			j.leaving = 1
			for _, call := range []string{"Open", "Follow"} {
				j.on(1, "step "+call, j.stall)
				j.advance(allTiles)
				j.equal("the head's last call", j.members[0].call, call)
			}
			j.hook = nil
			j.finish()
		})
	})
}

func TestFailedHandOverLosesNothing(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.onHosts("ab").with(withoutMemory), func(j *job) {
			j.holdTiles()
			var failed atomic.Bool
			j.on(0, "scratch", func() error {
				if failed.Swap(true) {
					return nil
				}
				return errBroken
			})
			j.leaving = 1
			j.fails(0, "Follow", errBroken)
			j.finish()
			j.checkComputedOnce()
		})
	}, "rows in a pipe", "segments apart", "pyramid", "folder")
}
