package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
	"halorun/launcher/jobs"
	"halorun/ranks/sink"
)

// indexFile is the OUTPUT of an index. The launcher makes it from the results that ranks write to a work folder.
type indexFile struct {
	*committer
	scratch string // the folder for scratch files
	fsync   bool   // wait until OUTPUT is on the disk

	place outputPlace
	dir   storage.WorkFolder
	key   string // stands for OUTPUT in the job's ID
	work  *local.Work
	over  bool // resuming the job would be useless, even if it fails
}

// hashedName returns a short file name that stands for a path.
func hashedName(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}

// lock keeps other jobs from writing OUTPUT, until unlock is called. At an address, that holds only for the jobs
// of this user on this machine.
func (f *indexFile) lock(ctx context.Context) (err error) {
	if err := f.store.CheckWrite(ctx, f.output, nil); err != nil {
		return cmp.Or(context.Cause(ctx), outputError(f.output, err))
	}
	if err := files.MountAt(f.dir.Path).CheckAmends(); err != nil {
		return f.place.workError(err)
	}
	if f.owner.leaseOutput(ctx, f.dir.Path, f.output) {
		_ = local.Seize(filepath.Join(f.dir.Path, local.LockFile)) // OpenWork then fails
	}
	f.work, err = local.OpenWork(f.dir)
	switch {
	case errors.Is(err, jobs.ErrRuns):
		return optionErrorf("", "another job is writing %s; wait until it ends", f.output)
	case err != nil:
		return f.place.workError(err)
	case f.work.LacksLocks:
		warnNoLocks(f.log, f.output)
	}
	return nil
}

// unlock removes the work folder, unless this job or an earlier one can be resumed with it.
func (f *indexFile) unlock(resumable bool) {
	end := f.work.Close
	if f.over || (f.work.Fresh && !resumable) {
		if err := f.owner.confirmOnDisks(); err == nil {
			end = f.work.Remove
		}
	}
	end()
}

// worthResuming returns the error for batch.end: err, or nil if the job is over.
func (f *indexFile) worthResuming(err error) error {
	if f.over {
		return nil
	}
	return err
}

// name returns the output that the user sees for each image.
func (f *indexFile) name() string { return filepath.Base(f.output) }

// chooseWorkFolder puts the work folder beside OUTPUT.
func (d diskOutput) chooseWorkFolder(f *indexFile, _ string) (err error) {
	if f.dir, err = f.store.WorkFolder(f.output, f.scratch); err != nil {
		return d.workError(err)
	}
	f.key = f.dir.Path
	return nil
}

func (d diskOutput) workError(err error) error { return &sink.Error{Name: d.output, Err: err} }

func (diskOutput) write(ctx context.Context, f *indexFile, _ *drafts, _ remote.Condition, content func(*os.File) error) error {
	temp := filepath.Join(f.dir.Path, "whole")
	_ = os.Remove(temp) // of a job that was killed
	pending, err := files.NewPendingAt(f.output, temp)
	if err != nil {
		return err
	}
	defer pending.Abort()
	file, err := os.OpenFile(pending.Path(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if err = content(file); err == nil {
		err = file.Sync()
	}
	if err := cmp.Or(err, file.Close()); err != nil {
		return err
	}
	if err := f.beginCommit(ctx); err != nil {
		return err
	}
	if err := pending.Commit(); err != nil {
		return err
	}
	f.over = true
	return pending.Sync()
}
