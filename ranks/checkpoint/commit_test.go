package checkpoint

import (
	"io/fs"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/rowset"
)

func TestRecordsBecomeDurableOnlyAfterOutput(t *testing.T) {
	for name, c := range map[string]struct {
		output, reported error
		syncs            int32
	}{
		"synced":   {syncs: 1},
		"complete": {output: &fs.PathError{Err: fs.ErrClosed}, syncs: 1},
		"failed":   {output: syscall.EIO, reported: syscall.EIO},
	} {
		for _, mode := range []string{All, Every, Auto} {
			simulate(t, name+"/"+mode, func(t *testing.T) {
				l := start(t, Options{Mode: mode, Every: time.Second}, 0)
				durable := countSyncs(l)
				pass(time.Minute)
				l.InPlace(0, rowset.One(0), tileAt(0))
				l.Commit(func() error {
					expect(t, "syncs before that of OUTPUT", durable.syncs.Load(), 0)
					return c.output
				})
				expectError(t, "FinalOutputErr", l.FinalOutputErr(), c.reported)
				expect(t, "syncs", durable.syncs.Load(), c.syncs)

				pass(time.Minute)
				l.Commit(func() error { return nil }) // the kernel reports an error only once
				synctest.Wait()
				expectError(t, "OutputErr after the next sync", l.OutputErr(), c.reported)
			})
		}
	}
}

func TestSaveSyncsTheOutputOfAnEarlierCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := start(t, Options{Mode: Every, Every: time.Hour}, 0)
		keep(l, 0, 0)
		l.Commit(func() error { return syscall.EIO })
		l.Commit(nil)
		must(t, l.FinalOutputErr())
		l.Save()
		expectError(t, "after Save", l.OutputErr(), syscall.EIO)
	})
}

func TestModeAllWaitsForEachSync(t *testing.T) {
	l := start(t, Options{Mode: All}, 0)
	durable := countSyncs(l)
	l.Commit(nil)
	l.Commit(nil)
	expect(t, "syncs", durable.syncs.Load(), 2)
}

func TestFailedSyncEndsOnlyTheRecording(t *testing.T) {
	l := start(t, Options{Mode: All}, 0)
	keep(l, 0, 0)
	must(t, l.writer.Load().Close())
	l.Commit(nil)
	expect(t, "stopped", hasFailed(l), true)
	l.Commit(func() error { return syscall.EIO })
	must(t, l.FinalOutputErr())
}

func TestPauseBetweenSyncs(t *testing.T) {
	for name, c := range map[string]struct {
		mode         string
		inStore      bool
		takes, pause time.Duration
	}{
		"fast disk":            {mode: Auto, takes: time.Millisecond, pause: 5 * time.Second},
		"slow disk":            {mode: Auto, takes: time.Second, pause: 40 * time.Second},
		"fast store":           {mode: Auto, inStore: true, takes: time.Millisecond, pause: 3 * time.Second},
		"slow store":           {mode: Auto, inStore: true, takes: time.Second, pause: 4 * time.Second},
		"interval":             {mode: Every, takes: time.Minute, pause: 7 * time.Second},
		"interval for a store": {mode: Every, inStore: true, takes: time.Minute, pause: 7 * time.Second},
	} {
		simulate(t, name, func(t *testing.T) {
			p := NewPacer(c.mode, 7*time.Second)
			if c.inStore {
				p.forStore()
			}
			startsAfter := func(d time.Duration) bool {
				var started atomic.Bool
				pass(d)
				p.Go(func() {
					started.Store(true)
					time.Sleep(c.takes)
				})
				synctest.Wait()
				return started.Load()
			}
			expect(t, "at the start", startsAfter(0), false)
			expect(t, "later", startsAfter(time.Minute), true)
			expect(t, "during a sync", startsAfter(0), false)
			expect(t, "during the pause", startsAfter(c.takes+c.pause-1), false)
			expect(t, "after the pause", startsAfter(1), true)
			pass(c.takes)
			defer p.Hold()()
			expect(t, "while held", startsAfter(time.Hour), false)
		})
	}
}
