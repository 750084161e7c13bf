package files

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// Pending is a file that gets its name only when it is complete. Until then, it has a temporary
// name in the same folder. If the name belongs to a device or FIFO, data is written to it directly.
type Pending struct {
	// Size is the number of bytes of the complete file, or 0 if it is unknown.
	Size int64

	target string // after following symbolic links
	temp   string // "" if data is written directly
	made   fs.FileInfo
	// overwrite means that the temporary file is in another folder, because that of the target may
	// not be written, or that the target IsRedirected.
	overwrite bool
	uploads   bool // see Mount.InOrder

	nameless     *os.File // the file while it has no name, else nil
	namelessPath string
	unwatch      func() // cancels platform.RemoveAtDeath; may be nil
}

// NewPending prepares to write the named file, which need not exist. The name may be a symbolic
// link. A new file gets permissions according to the umask. An existing file keeps its permissions,
// and its owner if that is allowed. If the folder does not exist, the error is an fs.ErrNotExist.
func NewPending(name string) (*Pending, error) { return newPending(name, "", false) }

// NewNameless is like NewPending, but the temporary file has no name at first if the file system
// supports that. Such a file disappears when this process ends for any reason. Only this process
// can open its Path.
func NewNameless(name string) (*Pending, error) { return newPending(name, "", true) }

// NewPendingAt is like NewPending, with a given path for the temporary file. The path must be on
// the same file system and must not exist yet.
func NewPendingAt(name, temp string) (*Pending, error) { return newPending(name, temp, false) }

func newPending(name, temp string, nameless bool) (*Pending, error) {
	st, err := os.Stat(name)
	switch {
	case err == nil && st.IsDir():
		return nil, fmt.Errorf("%s is a folder", name)
	case err == nil && !st.Mode().IsRegular():
		return &Pending{target: name}, nil
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case IsRedirected(name):
		return newRedirected(name, nameless)
	case err == nil:
		// A rename would ignore the permissions of the file.
		if err := unix.Access(name, unix.W_OK); err != nil {
			return nil, &fs.PathError{Op: "write", Path: name, Err: err}
		}
	}
	target, err := Target(name)
	if err != nil {
		return nil, err
	}
	mount := MountAt(filepath.Dir(target))
	if err := mount.Check(false); err != nil {
		return nil, err
	}
	if temp == "" {
		random := make([]byte, 4)
		rand.Read(random) // cannot fail
		temp = beside(target) + hex.EncodeToString(random)
	}
	p := &Pending{target: target, temp: temp, uploads: mount.InOrder}
	perm := fs.FileMode(0o666)
	if st != nil || p.uploads {
		perm = 0o600 // nobody else may open the file before it has its final permissions
	}
	var f *os.File
	if nameless {
		f, p.namelessPath = platform.Nameless(filepath.Dir(p.temp), perm)
		p.nameless = f
	}
	if f == nil {
		f, err = p.create(p.temp, perm, nameless)
		if err != nil && st != nil && (errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS)) {
			// The file may be written, but not its folder: in a container, a single file may be mounted.
			elsewhere := filepath.Join(os.TempDir(), filepath.Base(p.temp))
			if g, tempErr := p.create(elsewhere, perm, nameless); tempErr == nil {
				f, err, p.temp, p.overwrite = g, nil, elsewhere, true
			}
		}
		if err != nil {
			return nil, err
		}
		defer f.Close()
	}

	p.made, err = f.Stat()
	if err == nil && st != nil && !p.uploads {
		err = keepOwner(f, st)
	}
	if err != nil {
		p.Abort()
		return nil, err
	}
	return p, nil
}

// newRedirected returns a Pending whose Commit adds to a stream. Its temporary file lies beside the stream's, if it can.
func newRedirected(name string, nameless bool) (p *Pending, err error) {
	target, _ := Target(name)
	for _, dir := range []string{filepath.Dir(target), platform.ScratchFolder()} {
		if p, err = newPending(filepath.Join(dir, "stream-"+rand.Text()), "", nameless); err == nil {
			p.target, p.overwrite, p.uploads = name, true, false
			break
		}
	}
	return p, err
}

// create creates the temporary file. A watched one is removed if this process dies.
func (p *Pending) create(path string, perm fs.FileMode, watched bool) (*os.File, error) {
	if watched {
		p.unwatch = platform.RemoveAtDeath(path)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, perm)
	if err != nil && watched {
		p.unwatch()
	}
	return f, err
}

// Put writes b as the whole file and commits it. If that fails, it removes the temporary file.
func (p *Pending) Put(b []byte) error {
	err := os.WriteFile(p.Path(), b, 0o666)
	if err == nil {
		err = p.Commit()
	}
	if err != nil {
		p.Abort()
	}
	return err
}

// PutNew does what NewPendingAt and Put do, for a name that does not exist, with a fifth of their system
// calls. It reports whether it has succeeded. Otherwise nothing has changed, and a Pending finds the reason.
func PutNew(name, temp string, content []byte) bool {
	var st unix.Stat_t
	if unix.Lstat(name, &st) != unix.ENOENT {
		return false
	}
	fd, err := unix.Open(temp, unix.O_CREAT|unix.O_EXCL|unix.O_WRONLY|unix.O_CLOEXEC, 0o666)
	if err != nil {
		return false
	}

	written, _ := unix.Write(fd, content)
	if unix.Close(fd) != nil || written != len(content) || unix.Rename(temp, name) != nil {
		_ = os.Remove(temp)
		return false
	}
	return true
}

// beside returns the start of the path of every temporary file for a target. Eight hexadecimal
// digits follow.
func beside(target string) string {
	dir, base := filepath.Split(target)
	if MountAt(dir).InOrder {
		dir, _ = platform.Abs(platform.ScratchFolder())
	}
	if len(base) > 200 { // a file name has at most 255 bytes, and some file systems require valid UTF-8
		base = strings.ToValidUTF8(base[:200], "")
	}
	return filepath.Join(dir, "."+base+".halorun-")
}

// ResumePending continues a file that an earlier NewPending with the same name has prepared. Its
// temporary file must still exist.
func ResumePending(name, temp string) (*Pending, error) {
	target, err := Target(name)
	if err != nil {
		return nil, err
	}
	st, err := Lstat(temp)
	switch {
	case err != nil:
		return nil, err
	case !st.Mode().IsRegular() || !isTemporary(temp, target):
		return nil, fmt.Errorf("%s is not a temporary file of %s", temp, name)
	}
	return &Pending{target: target, temp: temp, made: st, uploads: MountAt(filepath.Dir(target)).InOrder}, nil
}

// Temporary returns a path for a temporary file of name that ResumePending accepts.
func Temporary(name string, id [4]byte) (string, error) {
	target, err := Target(name)
	return beside(target) + hex.EncodeToString(id[:]), err
}

// ID returns an id for Temporary that is the same for the same facts: texts, or lists and maps of texts.
func ID(facts ...any) [4]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", facts))
	return [4]byte(sum[:])
}

// isTemporary reports whether temp is a name that NewPending could have chosen for target. This
// check protects other files, because temp may come from an untrusted source.
func isTemporary(temp, target string) bool {
	random, ok := strings.CutPrefix(temp, beside(target))
	return ok && len(random) == 8 && strings.Trim(random, "0123456789abcdef") == ""
}

// Target returns the absolute path of the file to which path leads after following symbolic links.
// The file need not exist, but its folder must.
func Target(path string) (string, error) {
	for range 40 {
		dir, base := filepath.Split(path)
		if dir == "" {
			dir = "."
		}
		// Resolve the folder first, because ".." in a link is relative to the real folder of the
		// link.
		dir, err := filepath.EvalSymlinks(dir)
		if err != nil {
			return "", err
		}
		path = filepath.Join(dir, base)
		to, err := os.Readlink(path)
		if err != nil {
			return platform.Abs(path)
		}
		path = to
		if !filepath.IsAbs(to) {
			path = dir + "/" + to
		}
	}
	return "", fmt.Errorf("%s: too many symbolic links", path)
}

// Path returns the path for writing: the temporary file, or the device or FIFO.
func (p *Pending) Path() string {
	switch {
	case p.nameless != nil:
		return p.namelessPath
	case p.temp != "":
		return p.temp
	}
	return p.target
}

// Regular reports whether there is a temporary file. Several processes can open it.
func (p *Pending) Regular() bool { return p.temp != "" }

// Commit gives the file its final name. If that fails, the old file stays unchanged, except where a
// file can only be overwritten, such as a file that is mounted alone. Commit fails if the temporary
// file was replaced or is incomplete.
func (p *Pending) Commit() error {
	if p.temp == "" {
		return nil
	}
	if p.uploads {
		return p.upload()
	}
	if p.nameless != nil {
		if unix.Linkat(unix.AT_FDCWD, p.Path(), unix.AT_FDCWD, p.temp, unix.AT_SYMLINK_FOLLOW) != nil {
			if err := p.copyNameless(); err != nil { // links are forbidden, or the file system has none
				return err
			}
		}
		p.nameless.Close()
		p.nameless = nil
	}
	if p.Size > 0 {
		Refresh(p.temp)
	}
	st, err := os.Lstat(p.temp)
	if err != nil {
		return err
	}
	if err := p.checkDraft(st); err != nil {
		return err
	}
	if err := p.syncIfReplacing(st.Size()); err != nil {
		return err
	}
	if !p.overwrite {
		err = os.Rename(p.temp, p.target)
	}
	if p.overwrite || errors.Is(err, unix.EBUSY) { // the target is a mount
		err = replaceContent(p.target, p.temp)
	}
	if err != nil {
		return err
	}
	p.forget()
	return nil
}

func (p *Pending) checkDraft(st fs.FileInfo) error {
	same := st.Mode().IsRegular() && (os.SameFile(st, p.made) || IsBucket(p.temp) || inodesChange(p.temp))
	if !same || (p.Size > 0 && st.Size() != p.Size) {
		return fmt.Errorf("another process has replaced or truncated the temporary file %s", p.temp)
	}
	return nil
}

// syncIfReplacing keeps a power cut from taking both the old and the new file. ext4 itself writes a
// file that replaces another one, but only if the file's space is not allocated yet.
func (p *Pending) syncIfReplacing(size int64) error {
	if _, err := os.Lstat(p.target); err != nil || IsBucket(p.temp) {
		return nil
	}
	f, err := os.OpenFile(p.temp, os.O_WRONLY, 0)
	if err != nil {
		return nil // it has the old file's permissions, but may have another owner
	}
	defer f.Close()
	if !platform.HasUnwritten(f, size) {
		return nil
	}
	return platform.SyncData(f)
}

// inodesChange reports whether a file beside path gets another inode number when it is written. On
// FAT and exFAT, macOS derives the number from the first cluster, so it does not identify a file.
func inodesChange(path string) bool {
	trial, err := NewNameless(filepath.Join(filepath.Dir(path), rand.Text()))
	if err != nil {
		return false
	}
	defer trial.Abort()
	if os.WriteFile(trial.Path(), []byte{0}, 0o600) != nil {
		return false
	}
	written, err := os.Stat(trial.Path())
	return err == nil && !os.SameFile(written, trial.made)
}

// copyNameless makes the temporary file a copy of the file without a name.
func (p *Pending) copyNameless() error {
	st, err := p.nameless.Stat()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(p.temp, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, io.NewSectionReader(p.nameless, 0, math.MaxInt64))
	if err == nil {
		err = keepOwner(f, st)
	}
	if err == nil {
		p.made, err = f.Stat()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(p.temp)
	}
	return err
}

// replaceContent writes the content of the file from over that of the file to, and removes from. If
// that fails, the file to is incomplete.
func replaceContent(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := OpenOutput(to, os.O_WRONLY|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}
	return os.Remove(from)
}

// Sync ensures that the new name survives a crash of the host.
func (p *Pending) Sync() error { return SyncFolder(filepath.Dir(p.target)) }

// Abort removes the temporary file, unless it was committed.
func (p *Pending) Abort() {
	switch {
	case p.nameless != nil:
		p.nameless.Close()
	case p.temp != "":
		_ = os.Remove(p.temp)
	}
	p.forget()
}

// forget notes that the temporary file is gone.
func (p *Pending) forget() {
	p.nameless, p.temp = nil, ""
	if p.unwatch != nil {
		p.unwatch()
	}
}
