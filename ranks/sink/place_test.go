package sink

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"halorun/internal/byterange"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/checkpoint"
)

func TestWhoWritesPieces(t *testing.T) {
	for _, c := range []struct {
		kind, hosts string
		unit        int64
		want        bool // the second member writes its own
	}{
		{"segments apart", "ab", 128, true},
		{"segments apart", "ab", 1 << 20, false},
		{"segments apart", "aaaaa", 1 << 20, true},
		{"pyramid", "aa", 128, true},
		{"pyramid", "aaaaa", 1 << 20, false},
	} {
		play(t, kinds[c.kind].onHosts(c.hosts).with(func(config *Config) { config.Probe.Unit = c.unit }), func(j *job) {
			j.finish()
			j.equal(fmt.Sprint(c), j.count(1, "write") > 0, c.want)
		})
	}
	play(t, kinds["segments apart"].onHosts("a"), func(j *job) {
		j.join('b')
		j.on(1, "compute", j.stall)
		for range 4 { // the head does half of the rest
			j.advance(allTiles)
		}
		j.hook = nil
		j.finish()
		j.equal("writes of a member with less than a unit", j.count(1, "write"), 0)
	})
}

func TestEachByteIsWrittenOnce(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		var sum atomic.Int64
		wrote := func(r byterange.Range) {
			sum.Add(r.To - r.From)
			if r.To == r.From {
				t.Error("an empty write")
			}
		}
		play(t, s.with(func(c *Config) { c.Probe.Wrote = wrote }), func(j *job) {
			j.finish()
			header, _ := s.out.Layout()
			j.equal("bytes", header+sum.Load(), len(j.written()[""]))
		})
	}, "rows in a file", "segments apart", "pyramid", "pyramid in a pipe")
}

func TestPlacingStopsWithTheEpoch(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.onHosts("a").recording(checkpoint.Every), func(j *job) {
			j.hook = func(_ *process, e event, n int) error {
				if e.op == "write" && n == 2 {
					j.cancel(errEnded)
				}
				return nil
			}
			j.fails(0, "Finish", errEnded)
			j.hook = nil
			j.finish()
		})
	}, "pyramid", "pyramid in a pipe", "reordered", "folder")
}

func TestMissingRowsAreAnError(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.onHosts("a"), func(j *job) {
			j.on(0, "compute", func() error { return errSkip })
			if err := j.run(allTiles); err == nil || errors.Is(err, errEnded) {
				t.Errorf("got %v", err)
			}
			j.hook = nil
			j.finish()
		})
	}, "segments in a bucket", "pyramid", "only tables", "video by frames")

	m := &member{Config: Config{File: File{Name: outputName}}}
	if _, err := m.byKey([][]piece{{{Key: 1}}, {{Key: 1}}}, 2); !testfacts.States(err, outputName) {
		t.Errorf("a missing piece gives %v", err)
	}
}

func TestUnitsAreAligned(t *testing.T) {
	want := []string{"2 ab", "4 cdef", "8 g", "11 h", "12 i"}
	for failing := 1; failing <= len(want)+1; failing++ {
		var got []string
		w := unitWriter{unit: 4, put: func(at int64, b []byte) error {
			if got = append(got, fmt.Sprintf("%d %s", at, b)); len(got) == failing {
				return errBroken
			}
			return nil
		}}
		whole := w.write(2, []byte("a")) == nil && w.write(3, []byte("bcdefg")) == nil &&
			w.write(11, []byte("hi")) == nil && w.flush() == nil
		if whole != (failing > len(want)) || !slices.Equal(got, want[:min(failing, len(want))]) {
			t.Errorf("write %d fails: got %q, success %v", failing, got, whole)
		}
	}
}

func TestUnreadablePiecesAreNotPlaced(t *testing.T) {
	for _, to := range []destination{toDisk, toPipe, toBucket} {
		for member := range 3 {
			play(t, setup{out: imageIn("pyramid"), to: to, config: func(c *Config) { withoutMemory(c); placedAtEnd(c) }}, func(j *job) {
				j.store.least = 1 << 16 // one member collects all pieces
				j.on(0, "frame", func() error { return lostScratch.strike(j.members[member]) })
				j.fails(member, "Finish", os.ErrClosed)
			})
		}
	}
}

func TestManyRanksReportAFailedFrame(t *testing.T) {
	play(t, kinds["segments apart"].onHosts("aaaaa"), func(j *job) {
		j.on(0, "frame", broken)
		j.fails(0, "Finish", errBroken)
	})
}
