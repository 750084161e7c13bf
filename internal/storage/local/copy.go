package local

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
)

// swapByCopy is used instead of s.Do on a mount that UploadsLater, and renames no folder.
//
// roots are the files that make readers take the folder for an image. They are removed first and
// copied last. After an error the draft is where it was, but the former version may be gone.
func swapByCopy(s files.Swap, roots []string) error {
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

	if err := unix.Rmdir(s.Folder.To); err != nil && err != unix.ENOENT {
		return &fs.PathError{Op: "replace", Path: s.Folder.To, Err: err}
	}
	if err := os.Mkdir(s.Folder.To, 0o777); err != nil {
		return err
	}
	err := copyEntries(s.Folder.From, s.Folder.To, roots)
	if err == nil && s.Front.To != "" {
		err = copyFile(s.Front.From, s.Front.To)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(s.Folder.To))
	}

	_ = os.RemoveAll(s.Draft) // what stays is hidden, and the result is complete
	return nil
}

// copyEntries fills an empty folder. Metadata follows the chunks, and that of the top level comes last.
func copyEntries(from, to string, roots []string) error {
	var chunks, metadata []string
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
			return err
		case e.IsDir():
			return os.Mkdir(filepath.Join(to, name), 0o777)
		case slices.Contains(roots, e.Name()) || strings.HasPrefix(e.Name(), "."): // such as .zarray
			metadata = append(metadata, name)
		default:
			chunks = append(chunks, name)
		}
		return nil
	})
	if err != nil {
		return err
	}

	slices.SortStableFunc(metadata, func(a, b string) int { return strings.Count(b, "/") - strings.Count(a, "/") })
	for _, name := range append(chunks, metadata...) {
		if err := copyFile(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return err
		}
	}
	return nil
}
