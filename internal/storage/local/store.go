// Package local is the store of the files that this host can open. Names are paths.
package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"strings"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// Store implements storage.Backend.
type Store struct{}

// ErrStream means that a name is that of a device or FIFO, which can only be written as a Stream.
var ErrStream = errors.New("it exists and is not a regular file")

// Open opens a regular file for reading.
func Open(ctx context.Context, path string) (storage.File, error) {
	return storage.Open(ctx, Store{}, path)
}

// Open implements storage.Store.
func (Store) Open(ctx context.Context, path string) (storage.Object, error) {
	f, err := open(ctx, path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		err = cmp.Or(brokenLink(path), err)
	}
	if err != nil {
		return nil, err
	}
	return Of(f), nil
}

// brokenLink returns a storage.BrokenLink if a path, or a folder in it, is a symbolic link to nothing.
func brokenLink(path string) error {
	st, err := os.Lstat(path)
	if folder := strings.LastIndexByte(path, '/'); err != nil && folder > 0 {
		return brokenLink(path[:folder])
	}
	if err != nil || st.Mode()&fs.ModeSymlink == 0 {
		return nil
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return storage.BrokenLink{Name: path}
	}
	return nil
}

// Write implements storage.Store.
func (Store) Write(ctx context.Context, draft string) (storage.Writer, error) {
	if st, err := os.Stat(draft); err == nil && st.IsDir() {
		return writeFolder(ctx, draft)
	}
	f, err := open(ctx, draft, os.O_WRONLY)
	if err != nil {
		return nil, err
	}
	return Of(f), nil
}

func open(ctx context.Context, path string, flag int) (*os.File, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	f, _, err := files.OpenRegular(path, flag)
	return f, err
}

// Create implements storage.Store. The draft is a hidden file beside the target. Options.Draft must be on
// the same file system.
func (Store) Create(ctx context.Context, path string, o storage.Options) (storage.Target, error) {
	var p *files.Pending
	err := context.Cause(ctx)
	switch {
	case err != nil:
	case o.Folder != nil:
		return createFolder(path, o)
	case o.Resume != "":
		if p, err = files.ResumePending(path, o.Resume); err != nil {
			err = fmt.Errorf("%w: %w", storage.ErrNoDraft, err)
		}
	case o.Private:
		p, err = files.NewNameless(path)
	default:
		p, err = files.NewPendingAt(path, o.Draft)
		if errors.Is(err, fs.ErrExist) && os.Remove(o.Draft) == nil { // left by an earlier attempt
			p, err = files.NewPendingAt(path, o.Draft)
		}
	}
	if err != nil {
		return nil, err
	}
	if !p.Regular() {
		return nil, ErrStream
	}
	p.Size = o.Size
	if o.Size > 0 {
		if err := reserve(p.Path(), o.Size); err != nil {
			if o.Resume == "" {
				p.Abort()
			}
			return nil, err
		}
	}
	return target{p}, nil
}

func reserve(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return cmp.Or(Of(f).Reserve(size), f.Close())
}

// Reserve gives a draft its final size, and reserves the space.
func (f *File) Reserve(size int64) error {
	// The file of an earlier attempt may have been changed meanwhile.
	if st, err := f.file.Stat(); err == nil && st.Size() > size {
		if err := f.file.Truncate(size); err != nil {
			return err
		}
	}
	return files.Reserve(f.file, size)
}

type target struct{ file *files.Pending }

func (t target) Draft() string         { return t.file.Path() }
func (t target) Abort(context.Context) { t.file.Abort() }

func (t target) Commit(ctx context.Context, durable bool) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := t.file.Commit(); err != nil || !durable {
		return err
	}
	return t.file.Sync()
}

// List implements storage.Store. It leaves out special files, and symbolic links to folders, which might
// make a loop. A broken link is listed, so that it can be reported as missing.
func (Store) List(ctx context.Context, folder string) iter.Seq2[storage.Entry, error] {
	return func(yield func(storage.Entry, error) bool) {
		entries, err := os.ReadDir(folder)
		if err = cmp.Or(context.Cause(ctx), err); err != nil {
			yield(storage.Entry{}, err)
			return
		}
		for _, e := range entries {
			listed := e.IsDir() || e.Type().IsRegular()
			if e.Type()&fs.ModeSymlink != 0 {
				st, err := os.Stat(folder + "/" + e.Name())
				listed = err != nil || st.Mode().IsRegular()
			}
			if listed && !yield(storage.Entry{Name: e.Name(), Folder: e.IsDir()}, nil) {
				return
			}
		}
	}
}
