package sink

import (
	"context"
	"os"
	"syscall"
	"testing"

	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/checkpoint"
)

func TestMembersThatCanWriteInPlace(t *testing.T) {
	file, bucket := kinds["rows in a file"].onHosts("aabc"), kinds["rows in a bucket"].onHosts("aabc")
	inTurn := bucket
	inTurn.inTurn = true
	for name, c := range map[string]struct {
		setup
		process int
		fails   string
		want    []bool
	}{
		"shared disk":       {file, 0, "", []bool{true, true, true, false}},
		"head cannot share": {file, 0, "share", []bool{true, true, false, false}},
		"host cannot share": {file, 2, "share", []bool{true, true, false, false}},
		"unreadable":        {file, 2, "open", []bool{true, true, false, false}},
		"no attributes":     {file, 1, "stat", []bool{true, false, true, false}},
		"private":           {file.with(private), 0, "", []bool{true, true, false, false}},
		"bucket":            {bucket, 2, "create", []bool{true, true, false, true}},
		"bucket, in turn":   {inTurn, 0, "", []bool{true, false, false, false}},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, c.setup, func(j *job) {
				j.on(c.process, c.fails, broken)
				j.finish()
				j.equal("writers", j.opened.Writers, c.want)
				for id, writes := range c.want {
					j.equal("a member has written", j.count(id, "write") > 0, writes)
				}
			})
		})
	}
}

func private(c *Config) { c.File.Private = true }

func TestCutOffMemberDoesNotTryAgain(t *testing.T) {
	play(t, kinds["rows in a bucket"], func(j *job) {
		j.on(1, "create", func() error { return storage.ErrCutOff })
		j.advance(1)
		j.members[2].CutOff.Note(storage.ErrCutOff) // but its draft is open
		j.hook = nil
		j.finish()
		j.equal("writers", j.opened.Writers, []bool{true, false, true})
	})
	for _, op := range []string{"create", "open"} {
		play(t, kinds["rows in a file"], func(j *job) {
			j.on(1, op, func() error { return syscall.ESTALE })
			j.finish()
			j.equal("cut off", j.members[1].CutOff.Known(), true)
		})
	}
}

func TestClaimedRowsOutlastTheirWriter(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s, func(j *job) {
			j.advance(2)
			j.advance(0)
			j.lose(1)
			j.finish()
			j.checkComputedOnce()
		})
	}, "rows in a file", "rows in a bucket")
}

// damage changes a byte of a file.
func (j *job) damage(path string, at int) {
	b, err := os.ReadFile(path)
	j.must(err)
	b[at]++
	j.must(os.WriteFile(path, b, 0o666))
}

func TestRecordedRowsAreChecked(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(*job)
		want rowset.Set
	}{
		"intact":     {func(*job) {}, rowset.Set{{Hi: 24}}},
		"changed":    {func(j *job) { j.damage(j.draft, 100) }, rowset.Set{{Hi: 8}, {Lo: 16, Hi: 24}}},
		"truncated":  {func(j *job) { j.must(os.Truncate(j.draft, 100)) }, rowset.Set{{Hi: 8}}},
		"unreadable": {func(j *job) { j.on(anyone, "read", broken) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, kinds["rows in a file"].onHosts("ab").recording(checkpoint.Auto), func(j *job) {
				j.advance(3)
				j.replace(0, 1) // host b has recorded its rows, but has not sent them
				c.harm(j)
				j.finish()
				j.equal("done", j.opened.Done, c.want)
				j.equal("progress", j.members[0].Meter.Rows.Load(), c.want.Len())
			})
		})
	}
}

func TestRowsInUploadedPartsAreDone(t *testing.T) {
	s := kinds["rows in a bucket"].onHosts("ab")
	script := func(want rowset.Set) func(*job) {
		return func(j *job) {
			j.advance(5) // bytes 13 to 333, and 589 to 909
			j.replace(0, 1)
			j.finish()
			j.equal("done", j.opened.Done, want)
		}
	}
	play(t, s, script(rowset.Set{{Lo: 11, Hi: 35}, {Lo: 74, Hi: 110}}))
	play(t, s.with(private), script(nil))
}

func TestHeadReservesSpaceOnRequest(t *testing.T) {
	s := kinds["rows in a file"]
	size, _ := s.out.Size()
	header, _ := s.out.Layout()
	for reserve, want := range map[bool]int64{false: header, true: size} {
		play(t, s.onHosts("aa").with(func(c *Config) { c.File.Store, c.Reserve = local.Store{}, reserve }), func(j *job) {
			j.advance(0)
			j.equal("size", len(j.written()[""]), want)
			j.finish()
		})
	}
}

// The kernel reports a failed sync only once, so a later one proves nothing.
func TestFailedSyncOfACheckpointFailsTheJob(t *testing.T) {
	for _, config := range []func(*Config){nil, withFsync} {
		play(t, kinds["rows in a file"].onHosts("a").recording(checkpoint.All).with(config), func(j *job) {
			j.tileRows = imageRows
			j.on(0, "sync", broken)
			j.fails(0, "Write", errBroken)
			j.hook = nil
			j.fails(0, "Finish", errBroken)
		})
	}
}

// readOnlyFile is a store whose draft refuses all changes.
type readOnlyFile struct{ local.Store }

func (readOnlyFile) Write(_ context.Context, name string) (storage.Writer, error) {
	f, err := os.Open(name)
	return local.Of(f), err
}

func TestFailedReservationFailsTheJob(t *testing.T) {
	s := setup{out: imageIn("raw"), hosts: "a"} // it has no header, which would fail, too
	play(t, s.with(func(c *Config) { c.File.Store, c.Reserve = readOnlyFile{}, true }), func(j *job) {
		j.equal("the error names OUTPUT", testfacts.States(j.run(allTiles), outputName), true)
		j.equal("computed rows", j.computed, 0)
	})
}
