package job

import (
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/version"
	"halorun/launcher/jobs"
	"halorun/launcher/observe/messages"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// updatesName begins the name of the journal of all jobs with Many.Update that have the same INPUT,
// operations and settings. It is in OUTPUT, so that it is found by every user, from every host, and
// without a home folder.
const updatesName = ".halorun-update-"

// updates returns the journal's path.
func (f *manyRun) updates() string {
	return filepath.Join(f.into, updatesName+hex.EncodeToString(f.id[:8]))
}

// readUpdates reads what earlier jobs have recorded there, without changing anything.
func (f *manyRun) readUpdates() error {
	if _, err := f.identify(); err != nil {
		return err
	}
	journal, err := os.Open(f.updates())
	if errors.Is(err, fs.ErrNotExist) {
		return nil // this would be the first job
	} else if err != nil {
		return &ranks.OutputError{Name: f.updates(), Err: err}
	}
	defer journal.Close()
	f.earlier, err = folder.ReadEarlier(journal, f.id, machine.Boot(), version.Exact())
	return err
}

// openUpdates opens the journal, and creates OUTPUT for it. No other job can open it meanwhile.
func (f *manyRun) openUpdates() (*os.File, error) {
	failed := func(name string, err error) error { return &ranks.OutputError{Name: name, Err: err} }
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
		return nil, mistake("update", "another job updates %s: %w", f.Output, jobs.ErrRuns)
	}
	if files.LacksLocks(name) {
		f.warnNoLocks()
	}
	return journal, nil
}

func (f *manyRun) warnNoLocks() {
	f.Log.Warn(messages.OneLine(f.Output + " has no file locks: nothing prevents another job from updating it at the same time"))
}
