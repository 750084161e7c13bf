package files

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// Reserve sets the size of f and reserves disk space for it, so that a full disk is noticed before
// the work starts.
func Reserve(f *os.File, size int64) error {
	disk, err := platform.DiskOf(f)
	if err != nil {
		return fmt.Errorf("get free disk space: %w", err)
	}
	if disk.Bucket { // it would upload the zeros
		return nil
	}
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return fmt.Errorf("get file size: %w", err)
	}
	missing := max(0, size-st.Blocks*512) // the file may already occupy a part
	if disk.Size > 0 && missing > disk.Free {
		return fmt.Errorf("%w: %d bytes required, %d bytes free", unix.ENOSPC, missing, disk.Free)
	}

	// On a tmpfs, fallocate would fill all pages with zeros, which the image overwrites later
	// anyway.
	if !disk.InMemory {
		if err := platform.Allocate(f, size); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return f.Truncate(size)
}
