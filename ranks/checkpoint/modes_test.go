package checkpoint

import (
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

func TestWhichTilesGetRecords(t *testing.T) {
	for name, c := range map[string]struct {
		options                     Options
		stages                      []kernels.Stage
		age                         time.Duration
		inPlace, required, optional bool
	}{
		"all":            {options: Options{Mode: All}, inPlace: true, required: true, optional: true},
		"every":          {options: Options{Mode: Every}, inPlace: true, required: true, optional: true},
		"young":          {options: Options{Mode: Auto}, stages: []kernels.Stage{{}}, age: time.Second},
		"older":          {options: Options{Mode: Auto}, age: 2 * time.Second, inPlace: true, required: true, optional: true},
		"eager":          {options: Options{Mode: Auto, Eager: true}, inPlace: true, required: true},
		"with user code": {options: Options{Mode: Auto}, stages: userCode, inPlace: true, required: true},
	} {
		simulate(t, name, func(t *testing.T) {
			l := start(t, c.options, 0)
			l.Expect(c.stages)
			pass(c.age)
			l.Keep(0, rowset.One(0), tileAt(0), false)
			l.Keep(0, rowset.One(1), tileAt(1), true)
			l.InPlace(0, rowset.One(2), tileAt(2))

			later := resume(t, l)
			rows, placed := restored(t, 0, later), later.Placed(Wanted{Height: 3})
			expect(t, "optional tile", slices.Contains(rows, 0), c.optional)
			expect(t, "required tile", slices.Contains(rows, 1), c.required)
			expect(t, "tile in OUTPUT", len(placed) == 1, c.inPlace)
			expect(t, "skipped rows", int(l.Skipped()), 3-len(rows)-len(placed))
		})
	}
}

func TestModeAutoSpendsLittleTimeOnASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := start(t, Options{Mode: Auto}, 0, func(m *Member) {
			m.Probe.Fault = func(string) error { time.Sleep(100 * time.Millisecond); return nil }
		})
		pass(10 * time.Second)
		for y := range 60 {
			pass(time.Second)
			l.Keep(0, rowset.One(y), tileAt(y), false)
			share := l.member.Meter.Spent(meter.Checkpoint).Seconds() / time.Since(l.member.Began).Seconds()
			if share < 0.005 || share > 0.02 {
				t.Fatalf("after tile %d, checkpoints have taken %.3f of the time", y, share)
			}
		}
	})
}

func TestModeOffDoesNothing(t *testing.T) {
	l := start(t, Options{Mode: Off}, 0)
	l.Expect(userCode)
	l.Distinguish("fact")
	l.KeepInDraft()
	l.KeepItemsOf(nil)
	keep(l, 0, 0)
	l.InPlace(0, rowset.One(0), tileAt(0))
	l.Append(0, []byte("rows"), 0)
	l.AppendFiles(Appended{})
	l.Batches(0).Record(0, []byte("result"), true)
	l.Batches(0).Forget(rowset.One(0))
	l.SaveItems(true)
	l.Commit(func() error { return syscall.EIO })
	l.Save()
	must(t, l.Load(t.Context(), nil), l.HandOver(t.Context(), &group.Group{Leaving: 1}), l.OutputErr(), l.FinalOutputErr())

	expect(t, "found", l.Found(), false)
	expect(t, "bytes", sizeOf(l), 0)
	expect(t, "skipped rows", l.Skipped(), 0)
	expect(t, "orphans", l.Orphans(), nil)
	expect(t, "batches", l.Batches(0).Offer(rowset.Set{{Hi: 1}}), nil)
	expect(t, "changed rows", l.CheckInput(Input{Recorded: true}, 0, tileAt(0)).Len(), 0)
	_, err := l.Restore(0, rowset.One(0))
	expectError(t, "Restore", err, ErrNotRestored)
}

func TestFailedWriteKeepsTheEarlierTiles(t *testing.T) {
	for i, want := range [][]int{nil, nil, {0}, {0, 1}} { // the first write is the header
		l := start(t, Options{Mode: All}, 0, failWrite(i+1), func(m *Member) {
			m.Failed = func(err error) { t.Errorf("%v is reported as the error of a store", err) }
		})
		keep(l, 0, 0, 1, 2)
		expect(t, "stopped", hasFailed(l), true)
		expect(t, "active", l.Active(), false)
		expect(t, "rows", restored(t, 0, resume(t, l)), want)
	}
}

func TestUnusableFolderEndsOnlyTheRecording(t *testing.T) {
	l := start(t, Options{Mode: All}, 0)
	must(t, os.WriteFile(l.options.Dir, nil, 0o600))
	keep(l, 0, 0)
	load(t, l)
	expect(t, "stopped", hasFailed(l), true)
	expect(t, "found", l.Found(), false)
}
