package scaling

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/storage"
)

// workFolder is the folder for generated images while jobs run. Its name is fixed, so that the
// next run finds the files that a killed one has left.
type workFolder struct {
	dir  string
	lock *os.File
	// outputsName names the folders of job.Request.Divert. It follows from dir, so the lock covers
	// them, too.
	outputsName string
}

// workFolderName is hidden. Jobs on folders skip names like this one.
const workFolderName = ".halorun-scaling"

// ErrBusy means that another process is using the folder.
var ErrBusy = errors.New("another 'halorun bench scaling' is using this folder; wait for it or choose another --out")

func newWorkFolder(out string) (*workFolder, error) {
	w := &workFolder{dir: storage.Join(out, workFolderName)}
	if err := os.Mkdir(w.dir, 0o777); err != nil && !errors.Is(err, os.ErrExist) {
		return nil, err
	}
	host, _ := os.Hostname()
	abs, _ := platform.Abs(w.dir)
	w.outputsName = fmt.Sprintf("%s-%.4x", workFolderName, sha256.Sum256([]byte(host+abs)))

	var err error
	if w.lock, err = os.OpenFile(w.dir, os.O_RDONLY|unix.O_NOFOLLOW, 0); err != nil {
		return nil, err
	}
	err = unix.Flock(int(w.lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		w.lock.Close()
		return nil, fmt.Errorf("%s: %w", out, ErrBusy)
	}
	return w, w.empty() // other errors mean that the file system has no locks
}

func (w *workFolder) file(name string) string { return filepath.Join(w.dir, name) }

// empty deletes the files in the folder.
func (w *workFolder) empty() error {
	entries, err := os.ReadDir(w.dir)
	for _, e := range entries {
		err = errors.Join(err, os.RemoveAll(w.file(e.Name())))
	}
	return err
}

func (w *workFolder) close() error {
	defer w.lock.Close()
	return errors.Join(w.empty(), os.Remove(w.dir))
}
