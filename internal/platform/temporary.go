package platform

import (
	"crypto/rand"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Alias is a further path of a file or folder.
type Alias struct {
	Path   string
	remove func() error // may be nil
}

// Close ends the use of the path.
func (a Alias) Close() error {
	if a.remove == nil {
		return nil
	}
	return a.remove()
}

// TempFile creates a file in dir that vanishes when it is closed, or when this process dies. Its
// Name is for messages, and cannot be opened.
func TempFile(dir string) (*os.File, error) {
	path := filepath.Join(Clean(dir), "halorun-"+rand.Text()[:10])
	if f, _ := Nameless(dir, 0o600); f != nil {
		return withName(f, path)
	}

	cancel := RemoveAtDeath(path)
	defer cancel()
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// MemoryFile creates a file in memory that reports the given name. Without an AnonymousFile, it
// takes space in the folder for temporary files.
func MemoryFile(name string) (*os.File, error) {
	if f := AnonymousFile(name); f != nil {
		return f, nil
	}
	f, err := TempFile(os.TempDir())
	if err != nil {
		return nil, err
	}
	return withName(f, name)
}

// withName closes f, and returns the same file with another Name.
func withName(f *os.File, name string) (*os.File, error) {
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(fd), name), nil
}
