package files

import (
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/notice"
	"halorun/internal/platform"
)

// faults are the errors of a broken disk or mount. FUSE gives ENOTCONN and ECONNABORTED after its
// program has died, and the kernel makes a damaged file system read-only.
var faults = []unix.Errno{
	unix.EIO, unix.ESTALE, unix.ENOLINK, unix.EHOSTDOWN, unix.ETIMEDOUT, unix.ENOTCONN, unix.ECONNABORTED,
	unix.ESHUTDOWN, unix.EROFS, platform.ErrRemoteIO, platform.ErrUnclean,
}

// IsFault reports whether an error in reading or writing a file may be the fault of this host's
// disk or mount.
func IsFault(err error) bool {
	errno, _ := errors.AsType[unix.Errno](err)
	return slices.Contains(faults, errno)
}

// FaultIn returns the fault that a message of another program names, or nil.
func FaultIn(message string) error {
	for _, errno := range faults {
		if strings.Contains(strings.ToLower(message), strings.ToLower(errno.Error())) {
			return errno
		}
	}
	return nil
}

// WithLimitRemedy adds the remedy to a message about too many open files. Python and ssh give only words.
func WithLimitRemedy(t notice.Text) notice.Text {
	if s := string(t); !strings.Contains(s, "oo many open files") || strings.Contains(s, "open files in system") || strings.Contains(s, "ulimit -n") {
		return t
	}
	return t + "; raise 'ulimit -n' on that host, or use fewer ranks or threads"
}
