package local

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// CheckWrite implements storage.Drafter. Create itself finds all errors of a single file.
func (Store) CheckWrite(_ context.Context, path string, f *storage.Folder) error {
	if f == nil {
		return nil
	}
	return CheckFolder(path, f)
}

// DraftName implements storage.Drafter.
func (Store) DraftName(path string, id [4]byte) (string, error) { return files.Temporary(path, id) }

// FitsPrivate implements storage.Drafter.
func (Store) FitsPrivate(string, int64) bool { return true }

// CheckSize implements storage.Drafter.
func (Store) CheckSize(string, int64, int64) error { return nil }

// HasParts implements storage.Drafter.
func (Store) HasParts(context.Context, string) bool { return false }

// Isolate implements storage.Drafter. It renames a folder, and copies a file, which other processes may still have open.
func (Store) Isolate(draft string, next func(id string) string) (string, error) {
	if !isDraft(draft) {
		return "", storage.ErrNoDraft
	}
	at := strings.LastIndex(draft, "-") + 1
	own := draft[:at] + next(draft[at:])
	if err := files.Settle(draft); err != nil {
		return "", err
	}
	st, err := files.Lstat(draft)
	switch {
	case err != nil: // an earlier call may have done it
		_, err = files.Lstat(own)
	case st.IsDir():
		err = os.Rename(draft, own)
	default:
		err = copyFile(draft, own)
	}
	return own, err
}

// Seize replaces a file by its copy. A process that has it open or locked keeps the old one. A missing file is no error.
func Seize(path string) error {
	files.Refresh(path)
	own := path + ".new"
	err := copyFile(path, own)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return os.Rename(own, path)
}

// copyFile gives a new file the content of a regular one.
func copyFile(source, path string) error {
	from, st, err := files.OpenRegular(source, os.O_RDONLY|syscall.O_NOFOLLOW)
	if err != nil {
		return err
	}
	defer from.Close()
	_ = os.Remove(path) // half a copy, if there is any
	to, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, st.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	if err = cmp.Or(err, to.Sync(), to.Close()); err != nil {
		_ = os.Remove(path) // err says more
	}
	return err
}

func isDraft(path string) bool {
	ours, _ := filepath.Match(".*.halorun-????????", filepath.Base(path))
	return ours
}

// Discard implements storage.Drafter. It never fails; a later call removes what stays.
func (Store) Discard(_ context.Context, draft string, _ []*storage.Folder) error {
	Discard(draft)
	return nil
}

// Discard removes a draft, or a folder with temporary files. The path may come from a damaged or forged description of
// a job, so only names that match our own pattern are removed. It ignores an address.
func Discard(path string) {
	if storage.IsAddress(path) {
		return
	}
	path = strings.TrimSuffix(path, files.SwapSuffix)
	if isDraft(path) {
		files.RemoveDraft(path)
		_ = os.Remove(path) // a file, unless it is already gone
	}
	if ours, _ := filepath.Match(".halorun-????????", filepath.Base(path)); !ours {
		return
	}
	st, err := files.Lstat(path)
	if err != nil || !st.IsDir() {
		return
	}
	if isWork(path) {
		if w, err := OpenWork(storage.WorkFolder{Path: path}); err == nil {
			w.Remove()
		}
		return
	}
	entries, _ := os.ReadDir(path)
	for _, e := range entries {
		if e.Type().IsRegular() {
			_ = os.Remove(filepath.Join(path, e.Name()))
		} else {
			Discard(filepath.Join(path, e.Name()))
		}
	}
	_ = os.Remove(path) // fails if the folder contains anything else, which stays
}

// DiscardOwn removes the draft at a path that this job has chosen, which may have any name.
func DiscardOwn(path string) {
	if !storage.IsAddress(path) && os.Remove(path) != nil {
		Discard(path)
	}
}
