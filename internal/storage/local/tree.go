package local

import (
	"bytes"
	"cmp"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// walk visits a folder and all that is in it, sorted. Names are relative; those of subfolders end with a slash.
func walk(folder string, visit func(name string, e fs.DirEntry) error) error {
	return filepath.WalkDir(folder, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if e.IsDir() {
			path += "/"
		}
		return visit(path[min(len(path), len(folder)+1):], e)
	})
}

// Files describes the files of a finished object, or of its draft, in one order for both. It leaves out those
// that Halorun would not write.
func Files(name string, f *storage.Folder, isDraft bool) (all []storage.Info, err error) {
	front, place := name, f.Place(name)
	if isDraft {
		front, place = filepath.Join(name, f.Roots[0]), filepath.Join(name, f.Files)
	}
	add := func(path string) error {
		info, err := DescribeListed(path)
		if err == nil {
			all = append(all, storage.Info{Name: path, Size: info.Size})
		}
		return err
	}
	if f.Files == storage.Loose {
		paths, err := looseFiles(name, f, isDraft)
		for _, path := range paths {
			err = cmp.Or(err, add(path))
		}
		return all, err
	}
	if place, err = filepath.EvalSymlinks(place); err == nil {
		err = walk(place, func(entry string, e fs.DirEntry) error {
			if e.IsDir() || !f.Owns(entry) {
				return nil
			}
			return add(filepath.Join(place, entry))
		})
	}
	if err == nil && f.Files != "" {
		err = add(front)
	}
	return all, err
}

// SameContent reports whether two paths lead to regular files with the same bytes.
func SameContent(a, b string) bool {
	var open [2]*os.File
	var infos [2]fs.FileInfo
	for i, path := range []string{a, b} {
		f, info, err := files.OpenRegular(path, os.O_RDONLY)
		if err != nil {
			return false
		}
		defer f.Close()
		open[i], infos[i] = f, info
	}
	if same := os.SameFile(infos[0], infos[1]); same || infos[0].Size() != infos[1].Size() {
		return same
	}
	x, y := make([]byte, 32<<10), make([]byte, 32<<10)
	for {
		n, errX := io.ReadFull(open[0], x)
		m, errY := io.ReadFull(open[1], y)
		if same := bytes.Equal(x[:n], y[:m]); !same || errX != nil || errY != nil {
			return same && errX == errY
		}
	}
}
