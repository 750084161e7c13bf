package files

import (
	"errors"
	"fmt"
	"math/bits"
	"os"

	"golang.org/x/sys/unix"
)

// Reserve sets the size of f and reserves disk space for it, so that a full disk is noticed before
// the work starts.
func Reserve(f *os.File, size int64) error {
	fd := int(f.Fd())
	var fs unix.Statfs_t
	if err := unix.Fstatfs(fd, &fs); err != nil {
		return fmt.Errorf("get free disk space: %w", err)
	}
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return fmt.Errorf("get file size: %w", err)
	}
	missing := max(0, size-st.Blocks*512)                 // the file may already occupy a part
	over, free := bits.Mul64(fs.Bavail, uint64(fs.Bsize)) // some network file systems report impossible numbers
	if fs.Blocks > 0 && over == 0 && uint64(missing) > free {
		return fmt.Errorf("%w: %d bytes required, %d bytes free", unix.ENOSPC, missing, free)
	}
	// On a tmpfs, fallocate would fill all pages with zeros, which the image overwrites later
	// anyway.
	if fs.Type != unix.TMPFS_MAGIC {
		var err error = unix.EINTR
		for errors.Is(err, unix.EINTR) {
			err = unix.Fallocate(fd, 0, 0, size)
		}
		if err == nil || !errors.Is(err, unix.EOPNOTSUPP) && !errors.Is(err, unix.ENOSYS) {
			return err
		}
	}
	return f.Truncate(size)
}
