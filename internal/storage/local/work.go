package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage"
)

// WorkFolder implements storage.Drafter. It lies beside the file, so that its files can be renamed into place.
func (Store) WorkFolder(path, _ string) (storage.WorkFolder, error) {
	target, err := files.Target(strings.TrimRight(path, "/"))
	return storage.WorkFolder{Path: filepath.Join(filepath.Dir(target), storage.WorkName(filepath.Base(target)))}, err
}

// Work is a temporary folder that jobs use one after the other. Discard leaves it alone while
// a job has it open.
type Work struct {
	Fresh      bool // no earlier job has left it
	LacksLocks bool // other jobs are not kept out
	path       string
	lock       *os.File
}

// OpenWork creates or continues a folder. It returns storage.ErrLocked if another job has it open.
func OpenWork(folder storage.WorkFolder) (*Work, error) {
	path := folder.Path
	err := os.Mkdir(path, 0o777)
	if st, _ := os.Lstat(path); err != nil && (st == nil || !st.IsDir()) {
		return nil, err
	}
	w, name := &Work{Fresh: err == nil, path: path}, filepath.Join(path, LockFile)
	if w.lock, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o666); err == nil {
		if err = w.take(); err != nil {
			w.Close()
		}
	}
	if errors.Is(err, platform.ErrLocked) || errors.Is(err, fs.ErrNotExist) { // the other job may be removing the folder
		return nil, storage.ErrLocked
	} else if err != nil {
		return nil, err
	}
	w.LacksLocks = platform.LacksLocks(name)
	if folder.Personal {
		if err := makePrivate(path); err != nil {
			w.Close()
			return nil, err
		}
	}
	return w, nil
}

// makePrivate keeps other users out of a folder.
func makePrivate(path string) error {
	st, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if int(st.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return fmt.Errorf("the work folder %s belongs to another user; name another scratch folder", path)
	}
	return os.Chmod(path, 0o700)
}

// take takes the lock, which counts only if its file has not been removed meanwhile.
func (w *Work) take() error {
	if err := platform.Lock(w.lock); err != nil {
		return err
	}
	mine, err := w.lock.Stat()
	if err != nil {
		return err
	}
	named, err := files.Stat(w.lock.Name())
	if err == nil && !os.SameFile(mine, named) {
		return platform.ErrLocked
	}
	return err
}

// Close leaves the folder to the next job.
func (w *Work) Close() { w.lock.Close() }

// Remove removes and closes the folder. The next job removes what stays after an error.
func (w *Work) Remove() {
	entries, _ := os.ReadDir(w.path)
	for _, e := range entries {
		if path := filepath.Join(w.path, e.Name()); e.IsDir() && filepath.Ext(path) == ".zarr" { // a page of a stack
			_ = os.RemoveAll(path)
		} else if e.IsDir() {
			Discard(path)
		} else if e.Name() != LockFile {
			_ = os.Remove(path)
		}
	}
	_ = os.Remove(w.lock.Name())
	w.Close() // NFS keeps open files in their folder
	_ = os.Remove(w.path)
}

// isWork reports whether path is a Work folder.
func isWork(path string) bool {
	_, err := files.Lstat(filepath.Join(path, LockFile))
	return err == nil
}
