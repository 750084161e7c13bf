package anywhere

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/storage/remote"
)

// Amend changes a small object atomically, and loses no change that another process makes with Amend. change gets nil
// for a missing object, and returns nil if the object has the change already. It is called until it does so, since
// some stores have neither locks nor conditions.
func (s Store) Amend(ctx context.Context, name string, durable bool, change func(old []byte) ([]byte, error)) error {
	const attempts, pause = 50, 20 * time.Millisecond
	once := amendFile
	if s.IsRemote(name) {
		once = s.amendObject
	}
	for attempt := range attempts {
		switch wrote, err := once(ctx, name, change); {
		case errors.Is(err, remote.ErrCondition), errors.Is(err, errBusy):
			time.Sleep(rand.N(time.Duration(attempt+1) * pause))
		case err != nil:
			return err
		case !wrote && durable:
			return errors.Join(s.Sync(name), s.Sync(storage.Dir(name)))
		case !wrote:
			return nil
		}
	}
	return errBusy
}

var errBusy = errors.New("other processes keep changing it")

func (s Store) amendObject(ctx context.Context, name string, change func([]byte) ([]byte, error)) (wrote bool, err error) {
	const most = 32 << 20
	old, info, err := s.Remote.Get(ctx, name, most)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	content, err := change(old)
	if content == nil || err != nil {
		return false, err
	}
	_, err = s.Remote.Put(ctx, name, int64(len(content)), storage.Bytes(content), remote.Condition{Tag: info.Tag, Absent: info.Tag == ""})
	return true, err
}

// amendFile locks the folder, because the file is replaced.
func amendFile(ctx context.Context, path string, change func([]byte) ([]byte, error)) (wrote bool, err error) {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return false, err
	}
	defer dir.Close()
	if unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB) == unix.EWOULDBLOCK {
		return false, errBusy
	}
	defer func() { _ = unix.Flock(int(dir.Fd()), unix.LOCK_UN) }() // a starting child process may share dir
	old, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	content, err := change(old)
	if content == nil || err != nil {
		return false, err
	}
	return true, local.Store{}.Save(ctx, path, content, storage.SaveOptions{})
}
