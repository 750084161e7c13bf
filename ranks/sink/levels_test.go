package sink

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/raster/cascade"
	"halorun/internal/rowbuf"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

func TestSeamsAreClosedEarlyIfRowsComeInTurn(t *testing.T) {
	for _, inTurn := range []bool{false, true} {
		play(t, setup{out: imageIn("pyramid"), to: toPipe, inTurn: inTurn}, func(j *job) {
			j.tileTime = time.Millisecond
			j.finish()
			j.equal("messages while threads compute", j.count(anyone, "send", "Write") > 0, inTurn)
			j.equal("encoded chunks", j.count(anyone, "encode"), 9+5+3)
			if inTurn {
				j.equal("most seams are closed early", j.count(anyone, "encode", "Finish") < 4, true)
			}
		})
	}
}

func TestEarlySeamsReportFailures(t *testing.T) {
	for _, op := range []string{"encode", "write"} {
		play(t, setup{out: imageIn("folder"), inTurn: true}.onHosts("aaa"), func(j *job) {
			j.tileTime = time.Millisecond
			j.hook = func(_ *process, e event, n int) error {
				if e.process == 0 && e.op == op && n == 2 { // the first is for level 0
					return errBroken
				}
				return nil
			}
			j.fails(0, "Write", errBroken)
		})
	}
}

func TestUsedUpFragmentIsNotAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		commtest.Run(t, 2, commtest.Options{Memory: true}, func(ctx context.Context, w *comm.World) error {
			s := newLevels(newMember(Config{Output: imageIn("pyramid"), Meter: new(meter.Meter)}))
			defer s.Close()
			s.group = &group.Group{World: w}
			err := s.moveItems(ctx, 1, []itemMove{{cascade.Key{ChunkRow: cascade.ChunkRow{Level: 1}}, 0, 1}})
			if keys := s.items(); len(keys) > 0 {
				t.Errorf("member %d has %v", w.Rank(), keys)
			}
			return err
		})
	})
}

func TestItemsMoveToTheLedgersOfThoseWhoStay(t *testing.T) {
	play(t, kinds["pyramid"].recording(checkpoint.Every), func(j *job) {
		j.advance(2)
		j.leave()
		files, err := fs.Glob(os.DirFS(j.dir), "c/*item*")
		j.must(err)
		j.equal("items on host c", len(files), 0)
		j.replace(0, 1)
		j.finish()
		j.checkComputedOnce()
	})
}

func TestChunksWithoutFragmentsAreNotEncodedAgain(t *testing.T) {
	play(t, kinds["pyramid"].onHosts("a").recording(checkpoint.Every), func(j *job) {
		j.advance(2)
		j.replace(0)
		fragments, err := fs.Glob(os.DirFS(j.dir), "a/*item_1_*")
		j.must(err)
		j.must(os.Remove(filepath.Join(j.dir, fragments[0])))
		j.finish()
		j.equal("restored tiles", j.restored(), 0)
		j.equal("encoded chunks", j.count(anyone, "encode"), 8+5+3)
	})
}

func TestEmptySpaceIsDoneFromTheStart(t *testing.T) {
	play(t, setup{out: imageIn("folder"), sparse: true}, func(j *job) {
		j.leaving = 1
		j.finish()
		j.equal("done", j.opened.Done, emptyRows)
		j.equal("empty", j.opened.Empty, emptyRows.Len())
	})
}

func TestHeadWeighsThePlanes(t *testing.T) {
	for kind, want := range map[string]struct{ planes, header int }{
		"stack with tables": {8, 0}, "video by frames": {2, 0}, "folder": {1, len("complete")},
	} {
		weights := make(chan []int64, 3)
		play(t, kinds[kind].with(func(c *Config) { c.Weigh = func(bytes []int64) { weights <- bytes } }), func(j *job) {
			j.finish()
			if len(weights) != 1 {
				j.t.Fatalf("%d members have weighed", len(weights))
			}
			bytes, sum := <-weights, int64(want.header)
			for plane := 0; plane < len(bytes); plane += len(bytes) / want.planes {
				j.equal("a plane has bytes", bytes[plane] > 0, true)
				sum += bytes[plane]
			}
			j.equal(kind, sum, rowbuf.Length(slices.Collect(maps.Values(j.written()))))
		})
	}
}

func TestOnlyChunksLeaveOutEmptySpace(t *testing.T) {
	s := setup{out: imageIn("pgm"), sparse: true}
	if got := Demands(Config{Output: s.out, Occupied: s.occupied}, 1, false); got.Done != nil {
		t.Errorf("%v is done", got.Done)
	}
}

func TestMemberWithUnreadableItemsCannotLeave(t *testing.T) {
	play(t, kinds["pyramid"].with(withoutMemory), func(j *job) {
		j.advance(2)
		j.leaving = 1
		j.must(lostScratch.strike(j.members[2]))
		j.fails(2, "Follow", os.ErrClosed)
		j.replace(2)
		j.finish()
	})
}
