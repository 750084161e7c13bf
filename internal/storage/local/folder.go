package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"sync"

	"halorun/internal/platform"
	"halorun/internal/storage"
)

// folderWriter implements storage.FolderWriter.
type folderWriter struct {
	*File // storage.MarkFile
	draft string
}

func writeFolder(ctx context.Context, draft string) (storage.Writer, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	mark, err := os.OpenFile(filepath.Join(draft, storage.MarkFile), os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return nil, err
	}
	return folderWriter{Of(mark), draft}, nil
}

// Share needs no care for pages, since each file is written whole.
func (w folderWriter) Share() bool {
	disk, err := platform.DiskOf(w.file)
	return err == nil && !disk.FUSE
}

// HasOneWriter is false, since that holds for each file by itself.
func (folderWriter) HasOneWriter() bool { return false }

// Put does not empty the file first, so that a replaced process that still writes the same bytes
// does no harm.
func (w folderWriter) Put(ctx context.Context, name string, content []byte) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !filepath.IsLocal(name) {
		return fmt.Errorf("%q is outside the folder", name)
	}
	create := func() (*os.File, error) {
		return os.OpenFile(filepath.Join(w.draft, name), os.O_WRONLY|os.O_CREATE, 0o666)
	}
	f, err := create()
	if errors.Is(err, fs.ErrNotExist) {
		if err = w.makeFolder(filepath.Dir(name)); err == nil {
			f, err = create()
		}
	}
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if end, _ := f.Seek(0, io.SeekEnd); err == nil && end > int64(len(content)) { // a model may not repeat its result
		err = f.Truncate(int64(len(content)))
	}
	closed := f.Close()
	if err == nil {
		err = closed
	}
	return err
}

func (w folderWriter) Get(ctx context.Context, name string) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return os.ReadFile(filepath.Join(w.draft, name))
}

// makeFolder never creates the draft itself, which may have been committed or removed.
func (w folderWriter) makeFolder(name string) error {
	if name == "." {
		return nil
	}
	err := w.makeFolder(filepath.Dir(name))
	if err == nil {
		err = os.Mkdir(filepath.Join(w.draft, name), 0o777)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

func (w folderWriter) Sync(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return platform.SyncTreeSince(w.draft, w.file)
}

// RemoveExisting removes files from a folder. It costs little if most of them do not exist.
func RemoveExisting(folder string, names iter.Seq[string]) error {
	existing := sync.OnceValues(func() (map[string]bool, error) {
		found := make(map[string]bool)
		return found, fs.WalkDir(os.DirFS(folder), ".", func(name string, _ fs.DirEntry, err error) error {
			found[name] = true
			return err
		})
	})
	for name := range names {
		found, err := existing()
		if err == nil && found[name] {
			err = os.Remove(filepath.Join(folder, name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
