package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/job/member"
	"halorun/job/originals"
	"halorun/launcher/observe"
)

// committer creates the drafts of outputs and gives them their final names, as long as this process owns the job.
type committer struct {
	store  anywhere.Store
	owner  *ownership
	input  string // INPUT
	output string // OUTPUT
	keeper *originals.Keeper
	board  *observe.Board
	log    *slog.Logger
	inject []member.Injection // failures for tests
}

// createOutput continues the draft o.Resume if that is possible, and otherwise creates a new one.
func (c *committer) createOutput(ctx context.Context, path string, o storage.Options) (*ownedTarget, error) {
	if err := c.owner.confirm(ctx); err != nil { // the draft of a folder in a store removes what it replaces
		return nil, err
	}
	var target storage.Target
	err := storage.ErrNoDraft
	if o.Resume != "" && isDamaged(ctx, o.Resume) {
		c.log.Warn(fmt.Sprintf("the disk has damaged the unfinished %s; writing it again", path))
	} else {
		target, err = c.store.Create(ctx, path, o)
	}
	if errors.Is(err, storage.ErrNoDraft) {
		local.Discard(o.Resume)
		partsLost := errors.Is(err, storage.ErrPartsLost)
		o.Resume = ""
		target, err = c.store.Create(ctx, path, o)
		if err == nil && partsLost {
			c.log.Warn(fmt.Sprintf("the store no longer has the unfinished %s; uploading it again", path))
		}
	}
	if err != nil {
		return nil, err
	}
	isFile := o.Folder == nil && !c.store.IsRemote(path) && !files.IsRedirected(path)
	return &ownedTarget{Target: target, committer: c, path: path, isFile: isFile}, nil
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

// ownedTarget is a Target that only the owner of the job commits or aborts.
type ownedTarget struct {
	storage.Target
	committer *committer
	path      string
	isFile    bool             // on a disk
	pixels    originals.Pixels // of an image
	committed bool
	onCommit  func() // may be nil
}

func (t *ownedTarget) Commit(ctx context.Context, durable bool) error {
	if err := t.committer.owner.confirm(ctx); err != nil {
		return err
	}
	if t.isFile {
		t.committer.keeper.Protect(t.path, t.committer.input, originals.Result{})
	}
	err := t.Target.Commit(ctx, durable)
	if t.isFile && err == nil {
		t.committer.keeper.Wrote(t.path, t.pixels)
	}
	if t.committed = err == nil; t.committed && t.onCommit != nil {
		t.onCommit()
	}
	return err
}

// Abort does not wait for a store that fails. The draft then stays in the job's description.
func (t *ownedTarget) Abort(ctx context.Context) {
	var err error
	if !t.committed {
		err = t.committer.owner.confirmAbort()
	}
	if err == nil {
		t.Target.Abort(ctx)
	}
}

// beginCommit is the last moment at which a job with many images can be stopped.
func (c *committer) beginCommit(ctx context.Context) error {
	c.board.Commit()
	c.killAt("rename")
	return cmp.Or(c.owner.confirm(ctx), context.Cause(ctx))
}

// killAt kills this process if a test has asked for that at a step.
func (c *committer) killAt(step string) {
	for _, in := range c.inject {
		if in.At == step {
			_ = syscall.Kill(syscall.Getpid(), syscall.SIGKILL)
		}
	}
}
