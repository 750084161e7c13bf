package stack

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/zarr"
	"halorun/internal/storage"
)

// ErrPagesDiffer says that the results of the pages cannot be one OME-Zarr.
var ErrPagesDiffer = zarr.ErrPagesDiffer

// copiers is how many chunks are copied at a time. To a store, each takes a request.
const copiers = 16

// JoinFolders makes one OME-Zarr of those at the paths of pages. to writes the folder draft, which is empty. draft is
// "" unless it is local.
//
// The chunks get second names instead of being moved, so that the pages are still whole if the job is killed.
func (s *Stack) JoinFolders(ctx context.Context, pages []string, draft string, to storage.FolderWriter) error {
	joined, err := zarr.NewStack(s.zarr, s.file.Planes, func(page int) pyramid.ReadFile {
		return func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(pages[page], name)) }
	})
	copies, working := errgroup.WithContext(ctx)
	copies.SetLimit(copiers)
	copyChunk := func(path, name string) {
		copies.Go(func() error {
			content, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return to.Put(working, name, content)
		})
	}
	for i := 0; err == nil && i < len(pages); i++ {
		err = joined.Folders(i, func(from, into string) error {
			return linkChunks(working, filepath.Join(pages[i], from), draft, into, copyChunk)
		})
	}
	if err := cmp.Or(copies.Wait(), err); err != nil {
		return err
	}
	for _, e := range joined.Metadata() {
		if err := to.Put(ctx, e.Name, e.Content); err != nil {
			return err
		}
	}
	return nil
}

// linkChunks puts the files ROW/COLUMN of a folder into the draft's folder into.
func linkChunks(ctx context.Context, from, draft, into string, copyChunk func(path, name string)) error {
	rows, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) { // it would have only the fill value
		return nil
	} else if err != nil {
		return err
	}
	for _, row := range rows {
		if !row.IsDir() { // the array's metadata
			continue
		}
		columns, err := os.ReadDir(filepath.Join(from, row.Name()))
		if err == nil && draft != "" {
			err = os.MkdirAll(filepath.Join(draft, into, row.Name()), 0o777)
		}
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return err
		}
		for _, column := range columns {
			old, name := filepath.Join(from, row.Name(), column.Name()), path.Join(into, row.Name(), column.Name())
			if draft == "" || os.Link(old, filepath.Join(draft, name)) != nil { // some file systems have no hard links
				copyChunk(old, name)
			}
		}
	}
	return nil
}
