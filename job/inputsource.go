package job

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/job/listing"
	"halorun/ranks"
	"halorun/ranks/folder"
)

// inputSource has the steps of a job that differ between inputs on a disk and inputs at addresses.
type inputSource interface {
	// openRoot opens INPUT at its root, which is the result of anywhere.Store.Root. in owns the object.
	openRoot(ctx context.Context, in *inheritedFiles, store anywhere.Store, name, root string, stdin *os.File) (ranks.File, storage.Object, error)
	// sidecarLookup returns a function that reports whether a file beside an image exists, or nil if none can be found.
	sidecarLookup(s sidecars, path string) func(name string) bool
	// changeTimes returns the times that show a change of an image, unless its Tag or its Links do.
	changeTimes(ctx context.Context, e *folder.Entry) [2]int64
	// claim tells a listing of an image that will be added.
	claim(l *listPass, path string)

	openList(ctx context.Context, in *inputList) (io.ReadCloser, error)
	// search calls found for each image of a folder or a pattern.
	search(ctx context.Context, in *inputList, found listing.Find, unreadable onUnreadable) error
	// sort gives all images of a search the order that they would have on a disk.
	sort(in *inputList, all []listing.Found)
	// allowsEarlyStart reports whether work can begin during a search. Names must then come in the order of their
	// bytes, and no output may be able to replace an input that is found later.
	allowsEarlyStart(in *inputList) bool
}

func sourceOf(store anywhere.Store, name string) inputSource {
	if store.IsRemote(name) {
		return remoteInputs{}
	}
	return diskInputs{}
}

// diskInputs is the inputSource of a path.
type diskInputs struct{}

func (diskInputs) changeTimes(ctx context.Context, e *folder.Entry) [2]int64 {
	info, _ := local.Store{}.Describe(ctx, e.In) // a missing image fails later
	return [2]int64{e.ModTime, info.ChangeTime}
}

func (diskInputs) claim(*listPass, string) {}

func (diskInputs) openList(_ context.Context, in *inputList) (io.ReadCloser, error) {
	return os.Open(in.Many.List)
}

func (diskInputs) search(ctx context.Context, in *inputList, found listing.Find, unreadable onUnreadable) (err error) {
	if pattern := in.searched(); listing.IsGlob(pattern) {
		if st, missing := os.Stat(pattern); missing != nil || !st.IsDir() {
			in.omitted, err = in.catalog.Glob(ctx, pattern, in.skip, found, unreadable)
			if errors.Is(err, filepath.ErrBadPattern) {
				return &OptionError{Err: err}
			}
			return asInputError(err)
		}
	}
	if !in.tiles {
		found = withoutTiles(found)
	}
	in.omitted, err = in.catalog.Walk(ctx, in.Input, in.skip, found, unreadable)
	return asInputError(err)
}

func (diskInputs) sort(*inputList, []listing.Found) {}

func (diskInputs) allowsEarlyStart(*inputList) bool { return false }

// withoutTiles leaves out the tiles of Deep Zooms, which may be results of earlier jobs. Jobs that write no
// pyramids take them as images.
func withoutTiles(found listing.Find) listing.Find {
	return func(path, name string) error {
		if stem, ok := strings.CutSuffix(filepath.Dir(filepath.Dir(path)), "_files"); ok {
			if _, err := os.Stat(stem + ".dzi"); err == nil {
				return nil
			}
		}
		return found(path, name)
	}
}

// remoteInputs is the inputSource of an address.
type remoteInputs struct{}

func (remoteInputs) changeTimes(context.Context, *folder.Entry) [2]int64 { return [2]int64{} }

func (remoteInputs) claim(l *listPass, address string) {
	l.lister.Protect(address)
	l.addresses++
}

// maxList is the largest size of a list at an address, in bytes.
const maxList = 256 << 20

func (remoteInputs) openList(ctx context.Context, in *inputList) (io.ReadCloser, error) {
	list, _, err := in.Store.Remote.Get(ctx, in.Many.List, maxList)
	if err != nil {
		return nil, &raster.InputError{Name: in.Many.List, Err: err}
	}
	in.catalog.RemoteList = true
	return io.NopCloser(bytes.NewReader(list)), nil
}

func (remoteInputs) search(ctx context.Context, in *inputList, found listing.Find, _ onUnreadable) (err error) {
	var own error // of found, and not of the listing
	in.omitted, err = in.catalog.Prefix(ctx, in.searched(), in.skip, in.tiles, func(path, name string) error {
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

func (remoteInputs) sort(in *inputList, all []listing.Found) {
	if !listing.IsGlob(in.searched()) {
		slices.SortFunc(all, func(a, b listing.Found) int { return listing.Compare(a.Name, b.Name) })
	}
}

func (remoteInputs) allowsEarlyStart(in *inputList) bool {
	from, to := storage.Join(in.Input, ""), storage.Join(in.skip, "")
	if wild := strings.IndexAny(from, `*?[\`); wild >= 0 {
		return !strings.HasPrefix(from[:wild], to) && !strings.HasPrefix(to, from[:wild])
	}
	return !strings.HasPrefix(from, to)
}
