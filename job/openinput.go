package job

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/ranks"
)

// pinnedStore is a store that lends out one open object instead of opening it again. So all steps
// in this process read the same version of INPUT, and fetch its header only once.
type pinnedStore struct {
	anywhere.Store
	name   string
	object storage.Object
}

func (p *pinnedStore) Open(ctx context.Context, name string) (storage.Object, error) {
	if name == p.name {
		return storage.Lend(p.object), nil
	}
	return p.Store.Open(ctx, name)
}

func (remoteInputs) openRoot(ctx context.Context, in *inheritedFiles, store anywhere.Store, name, root string, _ *os.File) (ranks.File, storage.Object, error) {
	object, err := store.Open(ctx, root)
	if err != nil {
		return ranks.File{}, nil, &raster.InputError{Name: name, Err: err}
	}
	in.owned = append(in.owned, object)
	return ranks.File{Name: name, Path: root, Store: &pinnedStore{store, root, object}}, object, nil
}

func (diskInputs) openRoot(ctx context.Context, in *inheritedFiles, store anywhere.Store, name, root string, stdin *os.File) (ranks.File, storage.Object, error) {
	file, err := in.input(ctx, name, root, stdin)
	if err == nil {
		err = in.open(file)
	}
	file.Store = store
	return file, local.Of(in.source), err
}

// openInput opens INPUT, or the root file of an image that has many.
func (s *inspector) openInput(ctx context.Context, img *image) error {
	if s.Read.Along != "" {
		return s.openFiles(ctx, img)
	}
	root, err := s.findRoot(ctx)
	if err != nil {
		return err
	}
	img.job.Input, img.object, err = sourceOf(s.Store, s.Input).openRoot(ctx, &img.files, s.Store, s.Input, root, s.Stdin)
	if err != nil {
		return err
	}
	// If reading the header means scanning the whole file, download the file once.
	err = s.Store.Remote.Spool(ctx, img.object, func(f storage.File) bool { return raster.Walks(f, s.Read) })
	if storage.Failure(img.object) != nil {
		return s.inputError(storage.Failure(img.object))
	}
	return err
}

// findRoot returns the root file of INPUT.
func (s *inspector) findRoot(ctx context.Context) (string, error) {
	if s.Stacked != nil {
		return ImagesAsSeries(ctx, *s.Request)
	}
	root, err := s.Store.Root(ctx, s.Input, raster.ShapeOf)
	if err != nil {
		return "", s.inputError(err)
	}
	return root, nil
}

// passSpool lets ranks inherit the copy of an INPUT that had to be downloaded.
func (s *inspector) passSpool(img *image) {
	if img.job.Input.Links != nil {
		return
	}
	if f := s.Store.Remote.Spooled(img.object); f != nil {
		img.job.Input.FD = img.files.add(f)
	}
}

// checkInput returns storage.ErrChanged if INPUT or a partner has changed since it was opened, and storage.ErrUnseen
// if a file of theirs is missing.
func (img *image) checkInput(ctx context.Context, store anywhere.Store) error {
	in := img.job.Input
	if img.job.InputID.Tag == "" { // only the store can say whether a Tag is still the latest
		if err := img.job.InputID.Check(img.source(context.WithoutCancel(ctx))); err != nil {
			return err
		}
	} else if now, err := store.Describe(ctx, in.Path); errors.Is(err, fs.ErrNotExist) {
		return storage.ErrUnseen
	} else if err != nil || now.Tag != img.job.InputID.Tag {
		return cmp.Or(err, storage.ErrChanged)
	}
	return cmp.Or(in.Links.Check(ctx, store), in.With.Check(ctx, store))
}
