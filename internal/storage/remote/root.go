package remote

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// Root returns the address of a Zarr's root file, and otherwise the name itself. This takes one round trip, or none
// if the key has storage.OwnRoot.
func (s *Store) Root(ctx context.Context, name string, shapeOf func(key string) storage.Shape) (string, error) {
	_, key := storage.Split(name)
	shape := shapeOf(key)
	if shape == storage.OwnRoot || isZarrRoot(key) {
		return name, nil
	}
	if last := s.lastRoot.Load(); last != nil && last.name == name {
		return last.root, nil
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
			root := storage.Join(name, local.ZarrRoots[i])
			s.lastRoot.Store(&foundRoot{name, root})
			return root, nil
		case failure == nil && !errors.Is(err, fs.ErrNotExist):
			failure = err
		}
	}
	// No root was found. If the name need not be a Zarr, a failed probe may mean nothing: a
	// signature may be valid for only the object itself, or for only listing a folder. The code
	// that later opens or lists the name reports any real error.
	if failure == nil || shape == storage.AnyShape && ctx.Err() == nil && (errors.Is(failure, fs.ErrPermission) || !strings.HasSuffix(name, "/")) {
		return name, nil
	}
	return name, failure
}

type foundRoot struct{ name, root string }

func isZarrRoot(key string) bool {
	for _, root := range local.ZarrRoots {
		if strings.HasSuffix("/"+key, "/"+root) {
			return true
		}
	}
	return false
}

// probeJSON returns fs.ErrNotExist unless an object begins like JSON, since some servers have a page for any path.
func (s *Store) probeJSON(ctx context.Context, name string) error {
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
