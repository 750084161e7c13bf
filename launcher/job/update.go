package job

import (
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/storage"
	"halorun/internal/version"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks/checkpoint/mirror"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// updatesName begins the name of the journal of all jobs with Many.Update that have the same INPUT,
// operations and settings. It is in OUTPUT, so that it is found by every user, from every host, and
// without a home folder.
const updatesName = ".halorun-update-"

// updates returns the journal's path.
func (f *manyRun) updates() string {
	return storage.Join(f.into, updatesName+hex.EncodeToString(f.id[:8]))
}

// readUpdates reads what earlier jobs have recorded there, without changing anything.
func (f *manyRun) readUpdates(ctx context.Context) error {
	if _, err := f.identify(); err != nil {
		return err
	}
	journal, err := f.fetchUpdates(ctx)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // this would be the first job
	} else if err != nil {
		return &sink.Error{Name: f.updates(), Err: err}
	}
	defer journal.Close()
	f.earlier, err = folder.ReadEarlier(journal, f.id, machine.Boot(), version.Exact())
	return err
}

func (f *manyRun) fetchUpdates(ctx context.Context) (*os.File, error) {
	if !f.Store.IsRemote(f.into) {
		return os.Open(f.updates())
	}
	journal, err := newJournalFile()
	if err == nil {
		if err = mirror.ReadJournal(ctx, f.Store.Remote, f.updates(), journal); err != nil {
			journal.Close()
		}
	}
	return journal, err
}

// openStoredUpdates is openUpdates for an OUTPUT in a store.
func (f *manyRun) openStoredUpdates(ctx context.Context) error {
	lease, err := f.takeLease(ctx, f.updates(), "the update of "+f.Output, []byte("{}"))
	if errors.Is(err, jobs.ErrRuns) {
		return f.updatesRun()
	} else if err != nil {
		return &sink.Error{Name: f.Output, Err: err}
	}
	if err := f.mirrorJournal(ctx, lease, f.compactJournal); err != nil {
		_ = lease.Release() // the next job then waits a few seconds
		return &sink.Error{Name: f.Output, Err: err}
	}
	f.mirrored.release = lease.Release
	return nil
}

func (f *manyRun) updatesRun() error {
	return mistake("update", "another job updates %s: %w", f.Output, jobs.ErrRuns)
}

// openUpdates opens the journal, and creates OUTPUT for it. No other job can open it meanwhile.
func (f *manyRun) openUpdates() (*os.File, error) {
	failed := func(name string, err error) error { return &sink.Error{Name: name, Err: err} }
	if err := os.Mkdir(f.into, 0o777); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, failed(f.Output, err)
	}
	name := f.updates()
	journal, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return nil, failed(name, err)
	}
	if err := files.Lock(journal); errors.Is(err, files.ErrLocked) {
		journal.Close()
		return nil, f.updatesRun()
	}
	if files.LacksLocks(name) {
		f.warnNoLocks()
	}
	return journal, nil
}

func (f *manyRun) warnNoLocks() {
	f.Log.Warn(messages.OneLine(f.Output + " has no file locks: nothing prevents another job from updating it at the same time"))
}
