//go:build posix || !linux

package platform

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

func ReadVectors(fd int, bufs [][]byte, at int64) (int, error)  { return unix.Pread(fd, bufs[0], at) }
func WriteVectors(fd int, bufs [][]byte, at int64) (int, error) { return unix.Pwrite(fd, bufs[0], at) }

func Exchange(a, b string) error       { return errors.ErrUnsupported }
func Allocate(*os.File, int64) error   { return errors.ErrUnsupported }
func Discard(*os.File, int64, int64)   {}
func ReadAhead(*os.File, int64, int64) {}
func DropCache(*os.File)               {}

var freshStat = statAfterOpen

func OpenUncached(string) (*os.File, error) { return nil, errors.ErrUnsupported }

// HasUnwritten is false, since Allocate reserves nothing.
func HasUnwritten(*os.File, int64) bool { return false }

// IsMount misses a folder that is mounted on its own file system.
func IsMount(path string) bool {
	var own, parent unix.Stat_t
	err := cmp.Or(unix.Lstat(path, &own), unix.Stat(filepath.Dir(path), &parent))
	return err == nil && own.Dev != parent.Dev
}

// SyncData also empties the drive's cache on macOS, where Go uses F_FULLFSYNC.
func SyncData(f *os.File) error { return f.Sync() }

// SyncTreeSince syncs each file that has changed lately, since sync(2) may return too early. It
// empties the drive's cache once.
func SyncTreeSince(root string, f *os.File) error {
	const writeBack = 5 * time.Minute // kernels write older changes by themselves, usually after 30 s
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return err
	}

	err = filepath.Walk(root, func(path string, st fs.FileInfo, err error) error {
		if err != nil || ((st.IsDir() || st.Mode().IsRegular()) && time.Since(ChangeTime(st)) < writeBack) {
			return sendToDrive(path)
		}
		return nil
	})
	return cmp.Or(err, sendToDrive(filepath.Dir(root)), withoutEINVAL(f.Sync()))
}

func sendToDrive(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // renamed meanwhile, or not ours
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("fsync", withoutEINVAL(unix.Fsync(int(f.Fd()))))
}

// withoutEINVAL accepts that some network file systems cannot sync a folder.
func withoutEINVAL(err error) error {
	if errors.Is(err, unix.EINVAL) {
		return nil
	}
	return err
}
