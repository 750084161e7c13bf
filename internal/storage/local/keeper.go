package local

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage"
)

// Save implements storage.Keeper.
func (Store) Save(ctx context.Context, path string, content []byte, o storage.SaveOptions) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !o.Personal {
		p, err := files.NewPending(path)
		if err != nil {
			return err
		}
		return p.Put(content)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if o.Durable {
		return files.Write(path, content, 0o600)
	}
	return os.WriteFile(path, content, 0o600)
}

// Remove implements storage.Keeper. It removes only regular files.
func (Store) Remove(ctx context.Context, paths ...string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for _, path := range paths {
		if st, err := files.Lstat(path); err != nil || !st.Mode().IsRegular() {
			continue
		}
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// IsMissing implements storage.Keeper.
func (Store) IsMissing(_ context.Context, path string) bool {
	_, err := files.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// Objects implements storage.Keeper.
func (s Store) Objects(ctx context.Context, folder string) iter.Seq2[storage.Info, error] {
	return s.Find(ctx, strings.TrimSuffix(folder, "/")+"/", func(_ string, isFolder bool) bool { return !isFolder })
}

// MakeFolder implements storage.Keeper.
func (Store) MakeFolder(path string, parents bool) error {
	if parents {
		return os.MkdirAll(path, 0o777)
	}
	if err := os.Mkdir(path, 0o777); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// RealName implements storage.Keeper.
func (Store) RealName(path string) (string, error) { return files.Target(path) }

// Sync implements storage.Keeper.
func (Store) Sync(path string) error { return files.SyncFile(path) }

// SyncAll implements storage.Keeper.
func (Store) SyncAll(path string) error { return platform.SyncTree(path) }

// Edit is that of package anywhere. Without locks, the last of two simultaneous edits wins.
func (s Store) Edit(ctx context.Context, path string, edit func(old []byte) []byte) error {
	f, err := awaitLock(ctx, path)
	if errors.Is(err, fs.ErrPermission) { // another user's file can still be replaced
		f, err = os.Open(path)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	old, err := io.ReadAll(f)
	if err != nil {
		return err
	}

	content := edit(old)
	if len(content) == 0 {
		return os.Remove(path)
	}
	if err = s.Save(ctx, path, content, storage.SaveOptions{}); err != nil && len(old) == 0 {
		_ = os.Remove(path) // it was only the lock
	}
	return err
}
