package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/local"
	"halorun/ranks"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// output is OUTPUT or the table while the job runs.
type output struct {
	ranks.File
	target storage.Target // nil for a stream
	stdout bool
	pump   *pump // set if OUTPUT is a stream
}

// openOutput prepares OUTPUT, and reserves its space if its size is known.
func (r *run) openOutput(ctx context.Context, p *picture, record *jobRecord) (*output, error) {
	if r.Output == "-" {
		return streamOutput(&p.files, "stdout", r.Stdout, true)
	}
	if err := r.makeLabelsFolder(); err != nil {
		return nil, r.outputError(err)
	}
	o := storage.Options{Resume: record.leftover(), Private: p.alone, Folder: r.outputFolder(r.FolderFormat(), p.job.Input.Links, record)}
	o.Size, o.Most = p.draftSize()
	o.Type = p.Output.MediaType()
	o.Draft = r.ownDraft(o.Resume, strings.TrimRight(r.Output, "/"))
	if o.Private { // such a draft may ask the store only at the end
		if err := r.Store.CheckWrite(ctx, r.Output, nil); err != nil {
			return nil, cmp.Or(context.Cause(ctx), r.outputError(err))
		}
	}
	target, err := r.createOutput(ctx, r.Output, o)
	if errors.Is(err, local.ErrStream) {
		// Open it here, because it may be a file of this process, such as /dev/stdout.
		f, err := files.OpenStream(ctx, r.Output, os.O_WRONLY)
		if err != nil {
			return nil, r.outputError(err)
		}
		p.files.owned = append(p.files.owned, f)
		return streamOutput(&p.files, r.Output, f, false)
	}
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), r.outputError(err))
	}
	return &output{File: ranks.File{Name: r.Output, Path: target.Draft(), Store: r.Store, Private: o.Private}, target: target}, nil
}

// outputFolder says how OUTPUT is stored, or returns nil if it is one file. set and record may be nil.
func (r *run) outputFolder(format string, set *links.Set, record *jobRecord) *storage.Folder {
	f := raster.FolderOf(format)
	if f != nil {
		f.Replace, f.Again, f.Inputs = r.Overwrite, r.again || record != nil && record.found, folder.Inputs(r.Store, r.Input, set)
	}
	return f
}

// checkFolder returns an error if OUTPUT is a folder that may not be replaced. It spares a new job the work of
// inspecting INPUT. A resumed job may first have to undo a commit. f is the result of outputFolder.
func (r *run) checkFolder(ctx context.Context, f *storage.Folder) error {
	if f == nil || r.Checkpoint.Resume || r.Parent != nil && r.Store.IsMissing(ctx, r.Output) { // then its folder may be, too
		return nil
	}
	if err := r.Store.CheckWrite(ctx, r.Output, f); err != nil {
		return r.outputError(err)
	}
	return nil
}

// outputError returns the job's error if OUTPUT cannot be created. The user has to decide what becomes of a
// folder that is in the way.
func (r *run) outputError(err error) error {
	if kept, ok := errors.AsType[*storage.KeptError](err); ok {
		return mistake("", "OUTPUT %w", kept)
	}
	return &sink.Error{Name: r.Output, Err: err}
}

// createOutput continues the draft o.Resume if that is possible, and otherwise creates a new one.
func (r *run) createOutput(ctx context.Context, path string, o storage.Options) (*ownTarget, error) {
	if err := r.confirm(ctx); err != nil { // the draft of a folder in a store removes what it replaces
		return nil, err
	}
	var target storage.Target
	err := storage.ErrNoDraft
	if o.Resume != "" && isDamaged(ctx, o.Resume) {
		r.Log.Warn(fmt.Sprintf("the disk has damaged the unfinished %s; writing it again", path))
	} else {
		target, err = r.Store.Create(ctx, path, o)
	}
	if errors.Is(err, storage.ErrNoDraft) {
		local.Discard(o.Resume)
		partsLost := errors.Is(err, storage.ErrPartsLost)
		o.Resume = ""
		target, err = r.Store.Create(ctx, path, o)
		if err == nil && partsLost {
			r.Log.Warn(fmt.Sprintf("the store no longer has the unfinished %s; uploading it again", path))
		}
	}
	if err != nil {
		return nil, err
	}
	return &ownTarget{Target: target, run: r, path: path}, nil
}

// ownTarget is a Target that only the owner of the job commits or aborts.
type ownTarget struct {
	storage.Target
	run       *run
	path      string
	committed bool
	onCommit  func() // may be nil
}

func (t *ownTarget) Commit(ctx context.Context, durable bool) error {
	if err := t.run.confirm(ctx); err != nil {
		return err
	}
	commit := func() error { return t.Target.Commit(ctx, durable) }
	var err error
	if t.path == t.run.Output {
		err = t.run.replaceOutput(commit)
	} else {
		err = commit()
	}
	if t.committed = err == nil; t.committed && t.onCommit != nil {
		t.onCommit()
	}
	return err
}

// Abort does not wait for a store that fails. The draft then stays in the job's description.
func (t *ownTarget) Abort(ctx context.Context) {
	if t.committed || !slices.ContainsFunc(t.run.leases, func(l *lease.Lease) bool { return l.Confirm() != nil }) {
		t.Target.Abort(ctx)
	}
}

// streamOutput returns an OUTPUT that is written in order to an open file.
func streamOutput(in *inherited, name string, to *os.File, stdout bool) (*output, error) {
	p, err := newPump(to)
	if err != nil {
		return nil, &sink.Error{Name: name, Err: err}
	}
	return &output{File: ranks.File{Name: name, FD: in.add(p.out)}, stdout: stdout, pump: p}, nil
}

// temporary returns the files that ranks must remove if the launcher dies.
func (o *output) temporary() []string {
	if o.target == nil {
		return nil
	}
	return []string{o.Path}
}

// failure returns the stream's error if that caused err, and otherwise err.
func (o *output) failure(err error) error {
	if why := o.pump.failure(); why != nil && err != nil {
		err = &sink.Error{Name: o.Name, Err: why}
		if o.stdout && errors.Is(why, syscall.EPIPE) {
			return &Unread{err}
		}
		return err
	}
	return err
}

func (o *output) abort() {
	o.pump.close()
	if o.target != nil {
		o.target.Abort(context.Background())
	}
}

// commit moves OUTPUT into place. If durable is set, it also waits until OUTPUT is on the disk.
func (o *output) commit(ctx context.Context, durable bool) error {
	if err := o.pump.flush(ctx); err != nil {
		return o.failure(err)
	}
	if o.target == nil {
		return nil
	}
	if err := o.target.Commit(context.WithoutCancel(ctx), durable); err != nil { // the work is done
		return &sink.Error{Name: o.Name, Err: err}
	}
	return nil
}

// isDamaged reports whether a sample of a file cannot be read. A disk that loses writes may lose the list
// of a file's chunks, too.
func isDamaged(ctx context.Context, path string) bool {
	f, err := local.Open(ctx, path)
	if err == nil {
		defer f.Close()
		_, err = storage.Identify(f, nil)
	}
	return errors.Is(err, syscall.EIO)
}
