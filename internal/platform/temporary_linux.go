//go:build !posix

package platform

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// AnonymousFile creates a file that is on no disk, and that children can open by a path. It returns
// nil if a sandbox forbids that.
func AnonymousFile(name string) *os.File {
	fd, err := unix.MemfdCreate("halorun", unix.MFD_CLOEXEC)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), name)
}

// Nameless creates a file that is in a folder, but has no name there. Only this process can use
// the path, to open the file or to link it. The file is nil if the file system has no such files.
func Nameless(dir string, perm fs.FileMode) (f *os.File, path string) {
	f, _ = os.OpenFile(dir, unix.O_TMPFILE|os.O_RDWR, perm)
	return f, This.path(fmt.Sprint("fd/", f.Fd()))
}

// RemoveAtDeath stands in for Nameless on systems that lack it: the file is removed if this process
// dies before it calls cancel. Call it before creating the file, so that the file is never unwatched.
func RemoveAtDeath(path string) (cancel func()) { return func() {} }

// Share gives an empty file without a name a path at which this process and its children can open
// it, until the file is closed.
func Share(f *os.File) (Alias, error) {
	return Alias{Path: descriptorPath(int(f.Fd()))}, nil
}

// ShareWith is Share for one command, which may also run in a sandbox.
func ShareWith(cmd *exec.Cmd, f *os.File) (Alias, error) {
	cmd.ExtraFiles = []*os.File{f}
	return Alias{Path: "/dev/fd/3"}, nil
}

func descriptorPath(fd int) string {
	self := readLink("/proc/self") // differs from Getpid if /proc belongs to another namespace
	return fmt.Sprintf("/proc/%s/fd/%d", self, fd)
}

// ShortPath returns a path of a few bytes for a folder.
func ShortPath(dir string) (Alias, error) {
	f, err := os.Open(dir)
	return Alias{descriptorPath(int(f.Fd())), f.Close}, err
}
