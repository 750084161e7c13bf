// Package filestest imitates the cache of a shared folder, for tests.
package filestest

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
)

var (
	unseen sync.Map // changes, by the path that shows them
	full   sync.Map // set of the devices and inodes of OnFullShare
)

func init() {
	ask := platform.FreshStat
	platform.FreshStat = func(path string, st *unix.Stat_t) error {
		if change, ok := unseen.LoadAndDelete(filepath.Clean(path)); ok {
			change.(func())()
		}
		return ask(path, st)
	}
	files.CloseDuplicate = func(fd int) error {
		_, isFull := full.Load(identify(fd))
		if err := unix.Close(fd); !isFull {
			return err
		}
		return unix.ENOSPC
	}
}

// Elsewhere lets another host change a file, or the names in a folder. This host sees the change
// only when it asks the server about that path.
func Elsewhere(t testing.TB, path string, change func() error) {
	unseen.Store(path, func() {
		if err := change(); err != nil {
			t.Error(err)
		}
	})
}

// OnFullShare returns a file that takes all writes, and fails in files.CheckClose.
func OnFullShare(t testing.TB) *os.File {
	f, err := os.Create(t.TempDir() + "/full")
	if err != nil {
		t.Fatal(err)
	}
	id := identify(int(f.Fd()))
	full.Store(id, true)
	t.Cleanup(func() {
		full.Delete(id)
		f.Close()
	})
	return f
}

func identify(fd int) [2]uint64 {
	var st unix.Stat_t
	_ = unix.Fstat(fd, &st) // it is open
	return [2]uint64{uint64(st.Dev), st.Ino}
}

// Write returns a change that creates or overwrites a file.
func Write(path, content string) func() error {
	return func() error { return os.WriteFile(path, []byte(content), 0o666) }
}
