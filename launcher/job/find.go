package job

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// find calls found for each picture of INPUT, and unreadable for each subfolder that cannot be read.
func (f *manyRun) find(ctx context.Context, found folder.Find, unreadable func(path string, err error) error) error {
	wrong := func(err error) error {
		var path *fs.PathError
		if errors.As(err, &path) {
			return &raster.InputError{Name: path.Path, Err: err}
		}
		return err
	}
	m := f.Many
	switch {
	case m.File:
		return found(f.Input, filepath.Base(f.Input))
	case m.List == "-":
		return wrong(f.catalog.Read(f.stdin, m.End, m.Dir, correct, found))
	case m.List != "":
		list, err := f.openList(ctx)
		if err != nil {
			return wrong(err)
		}
		defer list.Close()
		if err := f.catalog.Read(list, m.End, m.Dir, correct, found); err != nil && !isA[*folder.Clash](err) {
			return &raster.InputError{Name: m.List, Err: err}
		} else if err != nil {
			return err
		}
		return nil
	case f.Store.IsRemote(f.Input):
		return f.findInPrefix(ctx, found)
	case folder.IsGlob(f.Input):
		if st, err := os.Stat(f.Input); err != nil || !st.IsDir() {
			var err error
			f.foreign, err = folder.Glob(ctx, f.Input, f.into, found, unreadable)
			if errors.Is(err, filepath.ErrBadPattern) {
				return &OptionError{Err: err}
			}
			return wrong(err)
		}
	}
	if f.writesPyramids() {
		found = withoutTiles(found)
	}
	var err error
	f.foreign, err = folder.Walk(ctx, f.Input, f.into, found, unreadable)
	return wrong(err)
}

func (f *manyRun) writesPyramids() bool {
	return (raster.Output{Format: f.recipe.Format}).InBlocks() || f.recipe.Asked()
}

// withoutTiles leaves out the tiles of Deep Zooms, which may be results of earlier jobs. Jobs that write no
// pyramids take them as pictures.
func withoutTiles(found folder.Find) folder.Find {
	return func(path, name string) error {
		if stem, ok := strings.CutSuffix(filepath.Dir(filepath.Dir(path)), "_files"); ok {
			if _, err := os.Stat(stem + ".dzi"); err == nil {
				return nil
			}
		}
		return found(path, name)
	}
}

// findInPrefix is find for an INPUT at an address.
func (f *manyRun) findInPrefix(ctx context.Context, found folder.Find) (err error) {
	var own error // of found, and not of the listing
	f.foreign, err = f.catalog.Prefix(ctx, f.Input, f.into, !f.writesPyramids(), func(path, name string) error {
		own = found(path, name)
		return own
	})
	switch {
	case err == nil || own != nil || ctx.Err() != nil:
		return err
	case errors.Is(err, path.ErrBadPattern):
		return &OptionError{Err: err}
	}
	if strings.HasPrefix(err.Error(), storage.Origin(f.Input)) { // it names the prefix
		return &raster.InputError{Err: err}
	}
	return &raster.InputError{Name: f.Input, Err: err}
}

// maxList is the largest size of a list at an address, in bytes.
const maxList = 256 << 20

func (f *manyRun) openList(ctx context.Context) (io.ReadCloser, error) {
	if !f.Store.IsRemote(f.Many.List) {
		return os.Open(f.Many.List)
	}
	list, _, err := f.Store.Remote.Get(ctx, f.Many.List, maxList)
	if err != nil {
		return nil, &raster.InputError{Name: f.Many.List, Err: err}
	}
	return io.NopCloser(bytes.NewReader(list)), nil
}
