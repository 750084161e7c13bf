package index

import (
	"os"
	"path/filepath"

	"halorun/internal/files"
)

// probes is how many pictures are looked for to decide where their folder is.
const probes = 16

// locate returns where the folder of the index at path is now. Either both were moved or copied
// together, or the folder has stayed.
func (x *Index) locate(path string, h *header) string {
	target, err := files.Target(path)
	if err != nil {
		return h.Folder
	}
	moved := filepath.Join(filepath.Dir(target), h.Relative)
	if SameFolder(moved, h.Folder) {
		return h.Folder
	}
	for n := 0; n < x.Len(); n += 1 + x.Len()/probes {
		if _, err := os.Lstat(filepath.Join(moved, x.Name(n))); err == nil {
			return moved
		}
	}
	return h.Folder
}

// SameFolder reports whether two paths lead to the same existing folder.
func SameFolder(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// relative returns the way from the index at path to a folder. If the folder is a symbolic link, the
// way ends at the link, which may be moved with the index.
func relative(path, folder string) (string, error) {
	target, err := files.Target(path)
	if err != nil {
		return "", err
	}
	if parent, err := filepath.EvalSymlinks(filepath.Dir(folder)); err == nil {
		folder = filepath.Join(parent, filepath.Base(folder))
	}
	return filepath.Rel(filepath.Dir(target), folder)
}
