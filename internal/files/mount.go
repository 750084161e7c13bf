package files

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"halorun/internal/platform"
)

// Mount says what the file system of a folder can do. Only a platform.Disk that is a Bucket has limits.
type Mount struct {
	platform.Disk
	// InOrder means that a file can be written only once, from its start. Drafts then lie on this
	// machine's own disk, and are copied when they are complete.
	InOrder bool

	noFiles   string // what the commit of a file needs, but the mount cannot do
	noFolders bool   // it cannot rename them
}

// sharing has the types of FUSE that pass each write on to a server.
var sharing = []string{"sshfs", "glusterfs", "ceph-fuse", "juicefs"}

// WritesThrough reports whether other machines can see what was written and synced.
func (m Mount) WritesThrough() bool { return !m.Bucket || slices.Contains(sharing, m.Type) }

// TakesHosts reports whether several hosts may add files. s3fs uploads each before its close returns.
func (m Mount) TakesHosts() bool { return m.WritesThrough() || m.Type == "s3fs" }

// UploadsLater reports whether the mount uploads closed files in the background, as rclone does from
// its cache. Do not rename a folder there: files that arrive meanwhile keep their former path.
func (m Mount) UploadsLater() bool { return m.Type == "rclone" && !m.InOrder }

// tried has the results of MountAt by device, since each takes several requests.
var tried sync.Map

// MountAt describes the file system on which a folder is, or would be. It tries a mount of an unknown type.
func MountAt(dir string) Mount {
	st, err := os.Stat(dir)
	if parent := filepath.Dir(dir); err != nil && parent != dir {
		return MountAt(parent)
	}
	disk, _ := platform.DiskAt(dir)
	m := Mount{Disk: disk}
	if err != nil || m.TakesHosts() {
		return m
	}

	device := st.Sys().(*syscall.Stat_t).Dev
	if known, ok := tried.Load(device); ok {
		return known.(Mount)
	}
	if m.try(dir) {
		tried.Store(device, m)
	}
	return m
}

// try finds the limits of a mount. It reports false if no file can be created, which the caller will find out itself.
func (m *Mount) try(dir string) bool {
	probe := filepath.Join(dir, ".halorun-probe") // always the same, since it may have to stay
	unwritten := os.WriteFile(probe, nil, 0o666)
	if err := os.Remove(probe); err != nil && !errors.Is(err, fs.ErrNotExist) && exists(probe) {
		m.noFiles = "delete files"
		return unwritten == nil
	}

	probe += rand.Text()
	defer os.RemoveAll(probe)
	file, renamed := probe+"/a/file", probe+"/a/renamed"
	if cmp.Or(os.Mkdir(probe, 0o777), os.Mkdir(probe+"/a", 0o777), os.WriteFile(file, []byte("ab"), 0o666)) != nil {
		return false
	}
	m.InOrder = !canAmend(file)
	if os.Rename(file, renamed) != nil {
		m.noFiles = "rename files"
	} else if os.Rename(probe+"/a", probe+"/b") != nil {
		m.noFolders = true
	}
	return true
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// canAmend reports whether a file with "ab" can be opened again and changed, and keeps its other bytes.
func canAmend(path string) bool {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	_, err = f.WriteAt([]byte("c"), 1)
	err = cmp.Or(err, f.Close())
	content, _ := os.ReadFile(path)
	return err == nil && string(content) == "ac"
}

// Check returns an error if a draft could not be committed, which may be a folder.
func (m Mount) Check(isFolder bool) error {
	switch {
	case m.noFiles != "":
		return mountError(m.noFiles, "")
	case m.noFolders && isFolder:
		return errFolderStays
	}
	return nil
}

// CheckAmends returns an error if the mount cannot hold a journal or a log.
func (m Mount) CheckAmends() error {
	if m.InOrder {
		return mountError("add to a file", ", or mount with rclone's --vfs-cache-mode writes")
	}
	return m.Check(false)
}

var errFolderStays = mountError("rename folders", ", or raise gcsfuse's --rename-dir-limit")

func mountError(what, option string) error {
	return fmt.Errorf("this mount cannot %s; write to the bucket's address (s3:// or az://)%s", what, option)
}

// IsBucket reports whether a file is on what may be a mounted bucket. Its inode numbers prove nothing then.
func IsBucket(path string) bool {
	disk, _ := platform.DiskAt(filepath.Dir(path))
	return disk.Bucket
}

// upload copies a complete draft to a hidden file beside its target, which then takes its place.
func (p *Pending) upload() error {
	from, err := os.Open(p.Path())
	if err != nil {
		return err
	}
	defer from.Close()
	st, err := from.Stat()
	if err != nil {
		return err
	}
	if err := p.checkDraft(st); err != nil {
		return err
	}

	// A new process closes its copy of each file, and rclone ends an upload at any close.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	hidden := filepath.Join(filepath.Dir(p.target), filepath.Base(p.temp))
	to, err := os.OpenFile(hidden, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o666)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	if err = cmp.Or(err, to.Close()); err == nil {
		err = os.Rename(hidden, p.target)
	}
	if err != nil {
		_ = os.Remove(hidden)
		return err
	}
	p.Abort()
	return nil
}
