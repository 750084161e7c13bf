//go:build posix || !linux

package platform

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// AnonymousFile returns nil, since POSIX cannot give back a part of a file in memory.
func AnonymousFile(string) *os.File { return nil }

func Nameless(string, fs.FileMode) (*os.File, string) { return nil, "" }

func RemoveAtDeath(path string) (cancel func()) { return atDeath("rm", "-f", "--", path) }

// Share puts a file with a name in the place of f. /dev/fd will not do: on macOS, all who open a
// file there share one offset.
func Share(f *os.File) (Alias, error) {
	dir, _ := filepath.Split(f.Name())
	dir, _ = Abs(cmp.Or(dir, os.TempDir())) // children may have another working folder
	path := filepath.Join(dir, "halorun-"+rand.Text())
	cancel := RemoveAtDeath(path)
	named, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		cancel()
		return Alias{}, err
	}
	defer named.Close()
	alias := Alias{path, func() error {
		defer cancel()
		return os.Remove(path)
	}}

	syscall.ForkLock.RLock()
	err = unix.Dup2(int(named.Fd()), int(f.Fd()))
	unix.CloseOnExec(int(f.Fd()))
	syscall.ForkLock.RUnlock()
	if err != nil {
		return Alias{}, errors.Join(err, alias.Close())
	}
	return alias, nil
}

func ShareWith(_ *exec.Cmd, f *os.File) (Alias, error) { return Share(f) }

func ShortPath(dir string) (Alias, error) {
	path := "/tmp/halorun-" + rand.Text() // TMPDIR may be what is too long
	dir, err := Abs(dir)
	if err == nil {
		err = os.Symlink(dir, path)
	}
	return Alias{path, func() error { return os.Remove(path) }}, err
}
