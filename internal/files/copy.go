package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"
)

// Copy replaces Do on a mount that UploadsLater, and renames no folder. roots are the files in the folder
// that make readers take it for an image. They leave first and arrive last, so the final names never
// show an incomplete image. After an error the draft is where it was, but the former version may be gone.
func (s Swap) Copy(roots []string) error {
	if s.Replace {
		former := []string{s.Front.To}
		for _, root := range roots {
			former = append(former, filepath.Join(s.Folder.To, root))
		}
		for _, path := range append(former, s.Folder.To) {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}

	err := copyFolder(s.Folder.From, s.Folder.To, roots)
	if err == nil && s.Front.To != "" {
		err = copyFile(s.Front.From, s.Front.To)
	}
	if err == nil {
		_ = os.RemoveAll(s.Draft) // what stays is hidden, and the result is complete
	}
	return err
}

// copyFolder copies to a path that is missing or an empty folder. The files in last arrive after all others.
func copyFolder(from, to string, last []string) error {
	if err := unix.Rmdir(to); err != nil && err != unix.ENOENT {
		return &fs.PathError{Op: "replace", Path: to, Err: err}
	}
	if err := os.Mkdir(to, 0o777); err != nil {
		return err
	}

	var waiting []string
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o777)
		case slices.Contains(last, name):
			waiting = append(waiting, name)
			return nil
		}
		return copyFile(filepath.Join(from, name), filepath.Join(to, name))
	})
	for ; err == nil && len(waiting) > 0; waiting = waiting[1:] {
		err = copyFile(filepath.Join(from, waiting[0]), filepath.Join(to, waiting[0]))
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(to))
	}
	return nil
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
