package job

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/folder"
)

// inputList reads the names of the pictures of INPUT: a folder, a pattern, a prefix, a list or one file.
type inputList struct {
	*Options
	catalog *folder.Catalog
	skip    string // the folder for the outputs, which may lie in INPUT
	tiles   bool   // the tiles of Deep Zooms count as pictures
	stdin   io.Reader
	streams bool // the list is still being read while ranks work

	foreign   folder.Foreign // the files that were left out
	addresses int            // among the pictures, if the whole list was read at once
}

// foundPicture has the arguments of a folder.Find.
type foundPicture struct{ path, name string }

// onUnreadable is called for each subfolder that cannot be read. The search goes on if it returns nil.
type onUnreadable = func(path string, err error) error

func (o *Options) newInputList(c *conversion) *inputList {
	return &inputList{
		Options: o, skip: c.into, tiles: !c.writesPyramids(), stdin: o.Stdin, streams: o.Many.List == "-",
		catalog: &folder.Catalog{Store: o.Store, Admit: o.Admit, Only: o.Many.File, RemoteList: o.Store.IsRemote(o.Many.List)},
	}
}

// absolute returns INPUT with an absolute path.
func (in *inputList) absolute() (string, error) {
	switch in.Many.List {
	case "-":
		return in.Input, nil
	case "":
		return absFolder(in.Input)
	}
	list, err := absFolder(in.Many.List)
	return "@" + list, err
}

// awaitStdin waits for the end of a list on stdin, which then does not stream.
func (in *inputList) awaitStdin(ctx context.Context) error {
	if !in.streams {
		return nil
	}
	list, read := new(bytes.Buffer), make(chan error, 1)
	go func() {
		_, err := io.Copy(list, in.Stdin)
		read <- err
	}()
	select {
	case err := <-read:
		in.stdin, in.streams = list, false
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// all returns the pictures that find passes on, in the order that {n} counts.
func (in *inputList) all(find func(folder.Find) error) (all []foundPicture, _ error) {
	err := find(func(path, name string) error {
		all = append(all, foundPicture{path, name})
		return nil
	})
	if in.Store.IsRemote(in.Input) && !folder.IsGlob(in.Input) { // {n} counts as in a folder
		slices.SortFunc(all, func(a, b foundPicture) int { return folder.Compare(a.name, b.name) })
	}
	return all, err
}

// find calls found for each picture of INPUT.
func (in *inputList) find(ctx context.Context, found folder.Find, unreadable onUnreadable) error {
	wrong := func(err error) error {
		var path *fs.PathError
		if errors.As(err, &path) {
			return &raster.InputError{Name: path.Path, Err: err}
		}
		return err
	}
	m := in.Many
	switch {
	case m.File:
		return found(in.Input, filepath.Base(in.Input))
	case m.List == "-":
		return wrong(in.catalog.Read(in.stdin, m.End, m.Dir, correct, found))
	case m.List != "":
		list, err := in.openList(ctx)
		if err != nil {
			return wrong(err)
		}
		defer list.Close()
		if err := in.catalog.Read(list, m.End, m.Dir, correct, found); err != nil && !isA[*folder.Clash](err) {
			return &raster.InputError{Name: m.List, Err: err}
		} else if err != nil {
			return err
		}
		return nil
	case in.Store.IsRemote(in.Input):
		return in.findInPrefix(ctx, found)
	case folder.IsGlob(in.Input):
		if st, err := os.Stat(in.Input); err != nil || !st.IsDir() {
			var err error
			in.foreign, err = folder.Glob(ctx, in.Input, in.skip, found, unreadable)
			if errors.Is(err, filepath.ErrBadPattern) {
				return &OptionError{Err: err}
			}
			return wrong(err)
		}
	}
	if !in.tiles {
		found = withoutTiles(found)
	}
	var err error
	in.foreign, err = folder.Walk(ctx, in.Input, in.skip, found, unreadable)
	return wrong(err)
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
func (in *inputList) findInPrefix(ctx context.Context, found folder.Find) (err error) {
	var own error // of found, and not of the listing
	in.foreign, err = in.catalog.Prefix(ctx, in.Input, in.skip, in.tiles, func(path, name string) error {
		own = found(path, name)
		return own
	})
	switch {
	case err == nil || own != nil || ctx.Err() != nil:
		return err
	case errors.Is(err, path.ErrBadPattern):
		return &OptionError{Err: err}
	}
	if strings.HasPrefix(err.Error(), storage.Origin(in.Input)) { // it names the prefix
		return &raster.InputError{Err: err}
	}
	return &raster.InputError{Name: in.Input, Err: err}
}

// maxList is the largest size of a list at an address, in bytes.
const maxList = 256 << 20

func (in *inputList) openList(ctx context.Context) (io.ReadCloser, error) {
	if !in.Store.IsRemote(in.Many.List) {
		return os.Open(in.Many.List)
	}
	list, _, err := in.Store.Remote.Get(ctx, in.Many.List, maxList)
	if err != nil {
		return nil, &raster.InputError{Name: in.Many.List, Err: err}
	}
	return io.NopCloser(bytes.NewReader(list)), nil
}

// tellForeign says which files of the folder INPUT are left out.
func (in *inputList) tellForeign() {
	for _, line := range in.foreign.Lines() {
		in.Log.Info(line)
	}
}

// errNoPictures returns the error for an INPUT without pictures.
func (in *inputList) errNoPictures() error {
	err := errors.New("no pictures found (by names such as .png, .jpg, .tif or .ppm, or by content)")
	switch {
	case len(in.foreign.Lines()) > 0:
		err = fmt.Errorf("no pictures found; %s", strings.Join(in.foreign.Lines(), "; "))
	case in.Many.List != "":
		err = errors.New("the list is empty")
	case folder.IsGlob(in.Input):
		err = errors.New("no files match")
	}
	name := strings.TrimPrefix(in.Input, "@")
	if name == "-" {
		name = "stdin"
	}
	return &raster.InputError{Name: name, Err: err}
}

func whyUnreadable(err error) string {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return fmt.Sprintf("cannot read the folder: %v", err)
}
