package index

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// probes is how many pictures are looked for to decide where their folder is.
const probes = 16

// locate returns where the folder of the index is now. Either both were moved or copied
// together, or the folder has stayed.
func (x *Index) locate(ctx context.Context, s anywhere.Store, h *header) string {
	moved, exists := "", func(path string) error { _, err := os.Lstat(path); return err }
	if s.IsRemote(x.path) {
		moved = strings.TrimSuffix(storage.Origin(x.path)+filepath.Join(keyPath(storage.Dir(x.path)), h.Relative), "/")
		exists = func(address string) error { _, err := s.Describe(ctx, address); return err }
	} else if target, err := files.Target(x.path); err == nil {
		moved = filepath.Join(filepath.Dir(target), h.Relative)
	}
	if moved == "" || h.Relative == "" || SameFolder(moved, h.Folder) {
		return h.Folder
	}
	for n := 0; n < x.Len(); n += 1 + x.Len()/probes {
		if exists(storage.Join(moved, x.Name(n))) == nil {
			return moved
		}
	}
	return h.Folder
}

// keyPath returns the key of an address as an absolute path.
func keyPath(address string) string {
	_, key := storage.Split(address)
	return "/" + key
}

// nameIn returns the name by which an index of a folder knows a picture.
func nameIn(folder, path string) (string, error) {
	switch {
	case folder == "":
		return path, nil
	case !storage.IsAddress(folder):
		return filepath.Rel(folder, path)
	case !storage.IsBelow(path, folder):
		return "", fmt.Errorf("%s is not in %s", path, folder)
	}
	return strings.TrimPrefix(path, storage.Join(folder, "")), nil
}

// SameFolder reports whether two paths lead to the same existing folder. Addresses must be equal.
func SameFolder(a, b string) bool {
	if a == "" || storage.IsAddress(a) {
		return a == b
	}
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// relative returns the way from the index at path to a folder. If the folder is a symbolic link, the
// way ends at the link, which may be moved with the index.
func relative(path, folder string) (string, error) {
	if folder == "" || storage.Origin(path) != storage.Origin(folder) {
		return "", nil
	}
	if storage.IsAddress(path) {
		from, to := keyPath(storage.Dir(path)), keyPath(folder)
		if filepath.Clean(from) != from || filepath.Clean(to) != to { // no way leads to a key such as a/../b
			return "", nil
		}
		return filepath.Rel(from, to)
	}
	target, err := files.Target(path)
	if err != nil {
		return "", err
	}
	if parent, err := filepath.EvalSymlinks(filepath.Dir(folder)); err == nil {
		folder = filepath.Join(parent, filepath.Base(folder))
	}
	return filepath.Rel(filepath.Dir(target), folder)
}
