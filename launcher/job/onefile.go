package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// oneFile makes OUTPUT from the results of all pictures, which ranks write to a work folder. That lies beside
// OUTPUT, or in the scratch folder if OUTPUT is an address.
type oneFile interface {
	// prepare is called before the pictures are listed.
	prepare(context.Context) error
	// collect takes the record of a picture that has ended.
	collect(*folder.Record)
	// complete writes OUTPUT after all pictures have ended, and returns the job's error.
	complete(context.Context) error
}

// useWorkFolder directs the outputs of pictures to the work folder.
func (f *manyRun) useWorkFolder() (err error) {
	if f.Store.IsRemote(f.Output) {
		f.into, err = f.scratchFolder(f.output)
		return err
	}
	target, err := files.Target(strings.TrimRight(f.Output, "/"))
	if err != nil {
		return &ranks.OutputError{Name: f.Output, Err: err}
	}
	f.into = filepath.Join(filepath.Dir(target), folder.TempName(hashedName(filepath.Base(target))[:8]))
	return nil
}

// hashedName returns a short file name that stands for a path.
func hashedName(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}

// lock keeps other jobs from writing OUTPUT, until unlock is called. At an address, that holds only for the jobs
// of this user on this machine.
func (f *manyRun) lock(ctx context.Context) (err error) {
	inStore := f.Store.IsRemote(f.Output)
	if inStore && f.FolderFormat() == "" { // prepare checks a folder
		if err := f.Store.CheckWrite(ctx, f.Output, nil); err != nil {
			return cmp.Or(context.Cause(ctx), f.outputError(err))
		}
	}
	f.work, err = local.OpenWork(storage.WorkFolder{Path: f.into, Personal: inStore})
	switch {
	case errors.Is(err, jobs.ErrRuns):
		return mistake("", "another job is writing %s; wait until it ends", f.Output)
	case err != nil && inStore:
		return fmt.Errorf("%s needs a work folder on this machine: %w", f.Output, err)
	case err != nil:
		return &ranks.OutputError{Name: f.Output, Err: err}
	case f.work.LacksLocks:
		f.warnNoLocks()
	}
	return nil
}

// unlock removes the work folder, unless this job or an earlier one can be resumed with it.
func (f *manyRun) unlock() {
	if f.over || f.work.Fresh && !f.report.Resumable {
		f.work.Remove()
	} else {
		f.work.Close()
	}
}

// write replaces OUTPUT atomically. The media type and the condition are for an address.
func (f *manyRun) write(ctx context.Context, mediaType string, c remote.Condition, content func(*os.File) error) error {
	if f.Store.IsRemote(f.Output) {
		return f.upload(ctx, mediaType, c, content)
	}
	durable := f.Fsync || f.Many.Index
	temp := filepath.Join(f.into, "whole")
	_ = os.Remove(temp) // of a job that was killed
	pending, err := files.NewPendingAt(f.Output, temp)
	if err != nil {
		return err
	}
	defer pending.Abort()
	file, err := os.OpenFile(pending.Path(), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if err = content(file); err == nil && durable {
		err = file.Sync()
	}
	if err := cmp.Or(err, file.Close()); err != nil {
		return err
	}
	if err := f.commit(ctx); err != nil {
		return err
	}
	if err := f.replaceOutput(pending.Commit); err != nil {
		return err
	}
	f.over = true
	if !durable {
		return nil
	}
	return pending.Sync()
}
