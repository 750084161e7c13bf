package anywhere

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/web"
)

// Root returns the root file of the image at a path or an address. shapeOf saves requests for an
// address; see remote.Store.Root.
func (s Store) Root(ctx context.Context, name string, shapeOf func(name string) storage.Shape) (string, error) {
	if s.IsRemote(name) {
		return s.Remote.Root(ctx, name, shapeOf)
	}
	return local.Root(name), nil
}

// OpenInput opens the root file of the image at a path or an address, so that its links can be
// followed.
func (s Store) OpenInput(ctx context.Context, name string, shapeOf func(name string) storage.Shape) (storage.File, error) {
	root, err := s.Root(ctx, name, shapeOf)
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

// Scan yields the objects whose addresses begin with prefix. With shallow, it does not descend into
// folders. For a path it yields errors.ErrUnsupported.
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
