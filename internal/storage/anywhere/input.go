package anywhere

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"strings"
	"sync"
	"sync/atomic"

	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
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
	if last := lastZarr.Load(); last != nil && last.store == s && last.name == name {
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
			lastZarr.Store(&foundZarr{s, name, root})
			return root, nil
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

// lastZarr saves round trips, since several steps of a job ask for the root of INPUT.
var lastZarr atomic.Pointer[foundZarr]

type foundZarr struct {
	store      Store
	name, root string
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

// Admit implements storage.Admitter.
func (s Store) Admit(name string) (string, error) {
	if s.IsRemote(name) && s.Remote.Admit != nil {
		return s.Remote.Admit(name)
	}
	return storage.Public(name), nil
}

// Scan is remote.Store.Scan. It is only for addresses.
func (s Store) Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	if !s.IsRemote(prefix) {
		return func(yield func(storage.Info, error) bool) { yield(storage.Info{}, errors.ErrUnsupported) }
	}
	return s.Remote.Scan(ctx, prefix, shallow)
}

// HasKeys reports whether any address begins with prefix.
func (s Store) HasKeys(ctx context.Context, prefix string) (bool, error) {
	for _, err := range s.Scan(ctx, prefix, true) {
		return err == nil, err
	}
	return false, nil
}

// Load implements storage.Loader.
func (s Store) Load(ctx context.Context, name string, most int64) (storage.Object, error) {
	if !s.IsRemote(name) {
		return s.Open(ctx, name)
	}
	content, info, err := s.Remote.Get(ctx, name, most)
	if errors.Is(err, web.ErrTooLarge) {
		return s.Open(ctx, name)
	} else if err != nil {
		return nil, err
	}
	return InMemory(content, info), nil
}

// InMemory returns an object that has been downloaded.
func InMemory(content []byte, info storage.Info) storage.Object {
	return loaded{bytes.NewReader(content), info}
}

type loaded struct {
	content io.ReaderAt
	info    storage.Info
}

func (l loaded) Stat(context.Context) (storage.Info, error) { return l.info, nil }
func (l loaded) Close() error                               { return nil }

func (l loaded) ReadAt(_ context.Context, at int64, bufs ...[]byte) (done int, err error) {
	for _, b := range bufs {
		n, err := l.content.ReadAt(b, at+int64(done))
		done += n
		if n < len(b) {
			return done, err
		}
	}
	return done, nil
}
