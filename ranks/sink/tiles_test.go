package sink

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// holdTiles runs an epoch in which the head takes no tiles.
func (j *job) holdTiles() {
	j.on(j.members[0].id, "step Write", j.stall)
	j.advance(allTiles)
	j.hook = nil
}

func TestUnsentTilesAreKept(t *testing.T) {
	scripts := map[string]func(*job){
		"stay":  func(*job) {},
		"leave": (*job).leave,
		"leave twice in smaller tiles": func(j *job) {
			j.tileRows, j.leaving = 4, 1
			j.holdTiles()
			j.lose(2)
			j.leave()
		},
		"leave and return": func(j *job) {
			j.leaving = 1
			j.holdTiles()
			j.leaving = 0
			j.advance(0)
			j.equal("rows that the member still holds", len(j.opened.Held[2]), 0)
		},
	}
	forKinds(t, func(t *testing.T, s setup) {
		for name, script := range scripts {
			t.Run(name, func(t *testing.T) {
				play(t, s, func(j *job) {
					j.holdTiles()
					script(j)
					j.finish()
					j.checkComputedOnce()
				})
			})
		}
	}, "rows in a file", "rows in a pipe", "segments in a pipe", "segments apart")
}

func TestWrittenTilesAreForgotten(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s, func(j *job) {
			j.holdTiles()
			j.finish()
			_, taken := j.members[0].Meter.Tiles()
			j.equal("new tiles taken", taken[meter.TakenKey(2, 2)], j.count(2, "compute"))
			j.finish()
			j.finish()
			j.equal("held rows", rowset.Union(j.opened.Held...).Len(), 0)
		})
	}, "rows in a file", "rows in a pipe")
}

func TestRecordedTilesAreHandedOverInParts(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.recording(checkpoint.Every), func(j *job) {
			j.holdTiles()
			j.replace(2)
			j.tileRows = 4
			j.leave()
			j.finish()
			j.checkComputedOnce()
		})
	}, "rows in a pipe", "segments in a pipe", "segments apart")
}

func TestPromisedTilesThatAreLostFailTheMember(t *testing.T) {
	for kind, call := range map[string]string{"rows in a pipe": "Write", "segments in a pipe": "Write", "segments apart": "Finish"} {
		play(t, kinds[kind].recording(checkpoint.Every), func(j *job) {
			j.holdTiles()
			j.replace(2)
			dir := filepath.Join(j.dir, "c")
			files, err := os.ReadDir(dir)
			j.must(err)
			j.on(3, "step Follow", func() error { return os.Truncate(filepath.Join(dir, files[0].Name()), 0) })
			j.fails(2, call, checkpoint.ErrNotRestored)
			j.replace(2)
			j.finish()
		})
	}
}

func TestStreamTakesFewTilesAhead(t *testing.T) {
	play(t, kinds["rows in a pipe"], func(j *job) {
		j.on(0, "compute", j.stall)
		j.advance(allTiles)
		j.hook = nil
		j.finish()
		j.equal("early rows", j.opened.Done, rowset.Set{{Lo: 8, Hi: 24}})
		j.checkComputedOnce()
	})
}

func TestEarlyTilesReportFailures(t *testing.T) {
	early := func(j *job) {
		j.on(0, "compute", j.stall)
		j.advance(allTiles)
	}
	s := kinds["rows in a pipe"].with(withoutMemory)
	for failing := 1; failing <= 3; failing++ {
		play(t, s, func(j *job) {
			early(j)
			j.hook = func(_ *process, e event, n int) error {
				if e.op == "write" && n == failing {
					return errBroken
				}
				return nil
			}
			j.fails(0, "Write", errBroken)
			j.equal("writes", j.count(0, "write"), failing)
		})
	}
	play(t, s, func(j *job) {
		early(j)
		j.hook = nil
		j.must(lostScratch.strike(j.members[0]))
		j.fails(0, "Write", os.ErrClosed)
		j.equal("writes", j.count(0, "write"), 1)
	})
}

func TestNothingFollowsAFailedWrite(t *testing.T) {
	var o order
	for row, result := range []error{errBroken, nil} {
		if err := o.put(rowset.One(row), nil, func(kernels.Rows, []byte) error { return result }); err != errBroken {
			t.Errorf("row %d: %v", row, err)
		}
	}
}

func TestTileThatCannotBePutAsideIsRefused(t *testing.T) {
	readOnly := func(c *Config) { c.Output.Scratch = func() (*os.File, error) { return os.Open(os.DevNull) } }
	play(t, kinds["rows in a pipe"].with(readOnly), func(j *job) {
		j.holdTiles()
		j.leaving = 1
		j.fails(0, "Follow", syscall.EBADF)
	})
}
