package job

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sync/errgroup"

	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

const (
	transfers = 8       // requests at a time
	maxPut    = 4 << 30 // bytes that all stores take with one request
)

// chooseWorkFolder chooses the scratch folder, in which the head makes the file before it uploads
// it.
func (remoteOutput) chooseWorkFolder(f *indexFile, output string) (err error) {
	f.dir, err = f.store.WorkFolder(output, f.scratch)
	f.key = output // the work folder depends on the machine
	return err
}

func (s remoteOutput) workError(err error) error {
	return fmt.Errorf("%s needs a work folder on this machine: %w", s.output, err)
}

// newUpload begins an object in its store, and aborts an upload of an earlier attempt.
func (d *drafts) newUpload(ctx context.Context, address string, o storage.Options) (storage.Target, error) {
	return d.Draft(ctx, address, sha256.Sum256([]byte(NewID())), o)
}

func (remoteOutput) write(ctx context.Context, f *indexFile, d *drafts, c remote.Condition, content func(*os.File) error) error {
	file, err := scratch.In(f.dir.Path)()
	if err != nil {
		return err
	}
	defer file.Close()
	if err := content(file); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	if c != (remote.Condition{}) && size <= maxPut {
		if err = f.beginCommit(ctx); err == nil {
			_, err = f.store.Remote.Put(ctx, f.output, size, storage.Section(file, 0, size), c)
		}
	} else {
		err = f.uploadParts(ctx, d, file, storage.Options{Size: size, Most: size + 1}, c)
	}
	f.over = err == nil
	return err
}

func (f *indexFile) uploadParts(ctx context.Context, d *drafts, file *os.File, o storage.Options, c remote.Condition) error {
	target, err := d.newUpload(ctx, f.output, o)
	if err != nil {
		return err
	}
	defer target.Abort(context.WithoutCancel(ctx))
	w, err := f.store.Write(ctx, target.Draft())
	if err != nil {
		return err
	}
	to := w.(storage.PartWriter)
	puts, working := errgroup.WithContext(ctx)
	puts.SetLimit(transfers)
	var parts []storage.Part
	for at := int64(0); at < o.Size && working.Err() == nil; at += to.Grid() {
		p := storage.Part{Number: len(parts) + 1, Size: min(to.Grid(), o.Size-at)}
		parts = append(parts, p)
		puts.Go(func() error { return to.PutPart(working, p, storage.Section(file, at, p.Size)) })
	}
	if err = cmp.Or(puts.Wait(), context.Cause(ctx)); err == nil {
		err = to.Choose(ctx, parts)
	}
	if err := cmp.Or(err, w.Close()); err != nil {
		return err
	}
	if c != (remote.Condition{}) { // a commit of parts takes no condition
		if now, err := f.store.Describe(ctx, f.output); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		} else if now.Tag != c.Tag {
			return remote.ErrCondition
		}
	}
	if err := f.beginCommit(ctx); err != nil {
		return err
	}
	return target.Commit(ctx, f.fsync)
}
