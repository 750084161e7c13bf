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

// oneFile is an OUTPUT that the launcher makes from the results of all pictures, which ranks write to a work folder.
// That lies beside OUTPUT, or in the scratch folder if OUTPUT is an address.
type oneFile struct {
	*run
	dir     string // the work folder
	key     string // stands for the work folder in the job's ID, and is the same on all machines
	work    *local.Work
	durable bool // write waits until OUTPUT is on the disk
	over    bool // resuming the job would be useless, even if it fails
}

// newOneFile chooses the work folder. output is OUTPUT as absFolder returns it.
func (r *run) newOneFile(output string, durable bool) (*oneFile, error) {
	if r.Store.IsRemote(r.Output) {
		dir, err := r.scratchFolder(output)
		return &oneFile{run: r, dir: dir, key: output}, err
	}
	target, err := files.Target(strings.TrimRight(r.Output, "/"))
	if err != nil {
		return nil, &ranks.OutputError{Name: r.Output, Err: err}
	}
	dir := filepath.Join(filepath.Dir(target), folder.TempName(hashedName(filepath.Base(target))[:8]))
	return &oneFile{run: r, dir: dir, key: dir, durable: durable}, nil
}

// hashedName returns a short file name that stands for a path.
func hashedName(path string) string {
	sum := sha256.Sum256([]byte(path))
	return hex.EncodeToString(sum[:16])
}

// lock keeps other jobs from writing OUTPUT, until unlock is called. At an address, that holds only for the jobs
// of this user on this machine.
func (f *oneFile) lock(ctx context.Context) (err error) {
	inStore := f.Store.IsRemote(f.Output)
	if inStore && f.FolderFormat() == "" { // prepare checks a folder
		if err := f.Store.CheckWrite(ctx, f.Output, nil); err != nil {
			return cmp.Or(context.Cause(ctx), f.outputError(err))
		}
	}
	f.work, err = local.OpenWork(storage.WorkFolder{Path: f.dir, Personal: inStore})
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
func (f *oneFile) unlock() {
	if f.over || f.work.Fresh && !f.report.Resumable {
		f.work.Remove()
	} else {
		f.work.Close()
	}
}

// worthResuming returns the error for batch.end: err, or nil if the job is over.
func (f *oneFile) worthResuming(err error) error {
	if f.over {
		return nil
	}
	return err
}

// name returns the output that the user sees for each picture.
func (f *oneFile) name() string { return filepath.Base(f.Output) }

// plan is batch.plan for pictures that become parts of f.
func (f *oneFile) plan(ctx context.Context, b *batch, s selector) (*ManyPlan, error) {
	p, err := b.plan(ctx, s)
	if err != nil {
		return nil, err
	}
	for i := range p.Outputs {
		p.Outputs[i].Output = f.name()
	}
	return p, nil
}

// write replaces OUTPUT atomically. The media type and the condition are for an address.
func (f *oneFile) write(ctx context.Context, d *drafts, mediaType string, c remote.Condition, content func(*os.File) error) error {
	if f.Store.IsRemote(f.Output) {
		return f.upload(ctx, d, mediaType, c, content)
	}
	temp := filepath.Join(f.dir, "whole")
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
	if err = content(file); err == nil && f.durable {
		err = file.Sync()
	}
	if err := cmp.Or(err, file.Close()); err != nil {
		return err
	}
	if err := f.commit(ctx, f.receipt); err != nil {
		return err
	}
	if err := f.replaceOutput(pending.Commit); err != nil {
		return err
	}
	f.over = true
	if !f.durable {
		return nil
	}
	return pending.Sync()
}
