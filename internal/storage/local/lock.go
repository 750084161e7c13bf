package local

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/storage"
)

// LockFile is the name of the lock in a folder.
const LockFile = "lock"

// Lock implements storage.Locker. It creates the folder, for this user alone.
func (Store) Lock(_ context.Context, dir string, _ storage.LockOptions) (storage.Lock, error) {
	for {
		files.Refresh(dir)
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return nil, err
		}
		f, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_RDWR|os.O_CREATE, 0o600)
		if errors.Is(err, fs.ErrNotExist) {
			continue // another process has just removed the folder
		}
		if err != nil {
			return nil, err
		}
		err = platform.Lock(f)
		if errors.Is(err, platform.ErrLocked) {
			err = storage.ErrLocked
		}
		if err == nil && !inPlace(f) {
			f.Close()
			continue // another process has just removed the folder and its lock file
		}
		if err != nil {
			f.Close()
			return nil, err
		}
		return lock{f}, nil
	}
}

type lock struct{ file *os.File }

// Retire has nothing to do, since only the end of its process takes a lock from its owner.
func (lock) Retire() error { return nil }

func (l lock) Release() error {
	platform.Unlock(l.file)
	_ = os.Remove(filepath.Dir(l.file.Name())) // if the owner has emptied it; NFS keeps an open file in its folder
	return nil
}

// LacksLock reports whether a successful Lock had no effect, because the file system has no locks.
func LacksLock(dir string) bool { return platform.LacksLocks(filepath.Join(dir, LockFile)) }

// inPlace reports whether an open file is still the one at its path.
func inPlace(f *os.File) bool {
	mine, err := f.Stat()
	if err != nil {
		return false
	}
	named, err := files.Lstat(f.Name())
	return err == nil && os.SameFile(mine, named)
}

// IsLocked implements storage.Locker.
func (Store) IsLocked(_ context.Context, dir string) bool {
	files.Refresh(dir)
	f, err := os.OpenFile(filepath.Join(dir, LockFile), os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	return platform.IsLocked(f)
}

// awaitLock opens or creates a file, and waits for its lock. The holder may replace the file.
func awaitLock(ctx context.Context, name string) (*os.File, error) {
	path, err := files.Target(name)
	if err != nil {
		return nil, err
	}
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o666)
		if err != nil {
			return nil, err
		}
		if err = platform.Lock(f); err == nil && inPlace(f) {
			return f, nil
		}
		f.Close()
		if err != nil && !errors.Is(err, platform.ErrLocked) && !errors.Is(err, syscall.ESTALE) {
			return nil, err
		}
		if !sleep.For(ctx, 10*time.Millisecond) {
			return nil, context.Cause(ctx)
		}
	}
}
