package anywhere

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"

	"halorun/ranks/raster"
	"halorun/ranks/storage"
	"halorun/ranks/storage/local"
)

// Root is local.Root for any name. At an address it returns the name itself unless that is a Zarr's. This takes
// one round trip, or none if the name has the extension of another format.
func (s Store) Root(ctx context.Context, name string) (string, error) {
	if !s.IsRemote(name) {
		return local.Root(name), nil
	}
	_, key := storage.Split(name)
	format := raster.ByExtension(key).Name
	if format != "" && format != "ome-zarr" || isZarrRoot(key) {
		return name, nil
	}
	var probes sync.WaitGroup
	errs := make([]error, len(local.ZarrRoots))
	for i, root := range local.ZarrRoots {
		probes.Go(func() { errs[i] = s.probeJSON(ctx, storage.Join(name, root)) })
	}
	probes.Wait()
	var failure error
	for i, err := range errs {
		switch {
		case err == nil && (failure == nil || errors.Is(failure, fs.ErrPermission)): // some servers hide what is missing
			return storage.Join(name, local.ZarrRoots[i]), nil
		case failure == nil && !errors.Is(err, fs.ErrNotExist):
			failure = err
		}
	}
	// A signature may be valid for only the object itself, or for only listing a folder. Their users report errors.
	if failure == nil || format == "" && ctx.Err() == nil && (errors.Is(failure, fs.ErrPermission) || !strings.HasSuffix(name, "/")) {
		return name, nil
	}
	return name, failure
}

func isZarrRoot(key string) bool {
	for _, root := range local.ZarrRoots {
		if strings.HasSuffix("/"+key, "/"+root) {
			return true
		}
	}
	return false
}

// probeJSON returns fs.ErrNotExist unless an object begins like JSON, since some servers have a page for any path.
func (s Store) probeJSON(ctx context.Context, name string) error {
	f, err := storage.Open(ctx, s, name)
	if err != nil {
		return err
	}
	defer f.Close()
	begin := make([]byte, 64)
	if n, _ := f.ReadAt(begin, 0); storage.IsWeb(name) && !bytes.HasPrefix(bytes.TrimSpace(begin[:n]), []byte("{")) {
		return fs.ErrNotExist
	}
	return nil
}

// OpenInput is local.OpenInput for any name.
func (s Store) OpenInput(ctx context.Context, name string) (storage.File, error) {
	root, err := s.Root(ctx, name)
	if err != nil {
		return storage.File{}, err
	}
	f, err := storage.Open(ctx, s, root)
	if err == nil {
		f.Object = storage.Linked(f.Object, s, root)
	}
	return f, err
}
