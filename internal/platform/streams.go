package platform

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// MaxSocketPath is the longest address of a Unix socket.
const MaxSocketPath = len(unix.RawSockaddrUnix{}.Path) - 1

// Socket is one end of a stream, such as a *net.UnixConn.
type Socket interface {
	syscall.Conn
	CloseRead() error
}

// SocketPair returns the two ends of a stream. Children do not inherit them.
func SocketPair() (a, b *os.File, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	for _, fd := range fds {
		unix.CloseOnExec(fd)
		if POSIX { // macOS gives only 8 KiB, which is slow for images
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, 256<<10)
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, 256<<10)
		}
	}
	return os.NewFile(uintptr(fds[0]), "socket"), os.NewFile(uintptr(fds[1]), "socket"), nil
}

// Unread returns the number of bytes that wait in a pipe or socket, or 0 if it is closed.
func Unread(stream syscall.Conn) (n int) {
	control(stream, func(fd int) { n, _ = unix.IoctlGetInt(fd, countUnread) })
	return n
}

// control calls use unless the file is closed. Unlike Fd, it keeps the file's deadlines working.
func control(file syscall.Conn, use func(fd int)) {
	if raw, err := file.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { use(int(fd)) })
	}
}

// Terminal returns the settings of a terminal, or an error for any other file.
func Terminal(fd int) (*unix.Termios, error) { return unix.IoctlGetTermios(fd, getTermios) }

// SetTerminal changes the settings of a terminal at once.
func SetTerminal(fd int, t *unix.Termios) error { return unix.IoctlSetTermios(fd, setTermios, t) }

// Inherited returns the descriptors after stderr that this process got from its parent. Go's own
// descriptors all have FD_CLOEXEC.
func Inherited() []int {
	return slices.DeleteFunc(descriptors(), func(fd int) bool {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		return fd <= 2 || err != nil || flags&unix.FD_CLOEXEC != 0
	})
}

// DescriptorIn returns the number in a path that stands for an open file, such as /dev/fd/3. Such a
// path means another file in each process.
func DescriptorIn(path string) (number string, ok bool) {
	if fd := slices.Index([]string{"/dev/stdin", "/dev/stdout", "/dev/stderr"}, path); fd >= 0 {
		return strconv.Itoa(fd), true
	}
	if number, ok = strings.CutPrefix(path, "/dev/fd/"); ok {
		return number, true
	}
	return strings.CutPrefix(path, This.path("fd/"))
}

// IsOfProcess reports whether an absolute path is valid only as long as some process runs.
func IsOfProcess(path string) bool {
	_, isDescriptor := DescriptorIn(path)
	return isDescriptor || strings.HasPrefix(path, "/proc/")
}
