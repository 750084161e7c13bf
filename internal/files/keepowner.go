package files

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// KeepOwner gives a file or folder the permissions of the one that it will replace, and its owner if that is
// allowed.
func KeepOwner(path string, old fs.FileInfo) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return keepOwner(f, old)
}

// keepOwner gives f the permissions of the file that it will replace, and its owner if that is
// allowed.
func keepOwner(f *os.File, old fs.FileInfo) error {
	if st, ok := old.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(st.Uid), int(st.Gid)) // only root may change the owner
	}
	return chmod(f, old.Mode().Perm())
}

// chmod sets the permissions of f, which belongs to this process. If the file system refuses that, it
// has no permissions of its own: those of CIFS and exFAT are options of the mount.
func chmod(f *os.File, perm fs.FileMode) error {
	err := f.Chmod(perm)
	for _, refusal := range []error{fs.ErrPermission, errors.ErrUnsupported, syscall.EINVAL} {
		if errors.Is(err, refusal) {
			return nil
		}
	}
	return err
}
