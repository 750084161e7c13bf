package files

import (
	"cmp"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// SyncFolder ensures that the names in a folder survive a crash of the host.
func SyncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}
	err = folder.Sync()
	if errors.Is(err, unix.EINVAL) {
		err = nil // some network file systems do not support this
	}
	return errors.Join(err, folder.Close())
}

// SyncFile ensures that the content of a file survives a crash of the host.
func SyncFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// CheckClose returns the error that closing a written file would, but leaves the file open. A network
// file system may report a full disk only then.
func CheckClose(f *os.File) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		var duplicate int
		if duplicate, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 3); err == nil {
			err = CloseDuplicate(duplicate)
		}
	})
	return cmp.Or(closed, err)
}

// CloseDuplicate is the call in CheckClose that tests replace; see package filestest.
var CloseDuplicate = unix.Close
