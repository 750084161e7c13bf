package anywhere

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/storage"
)

// SameFolder reports whether two paths lead to the same existing folder. Addresses and empty names must be equal.
func SameFolder(a, b string) bool {
	if a == "" || storage.IsAddress(a) {
		return a == b
	}
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}

// Has reports whether a name is that of an object, or of a symbolic link, which may be broken.
func (s Store) Has(ctx context.Context, name string) bool {
	if s.IsRemote(name) {
		_, err := s.Describe(ctx, name)
		return err == nil
	}
	_, err := files.Lstat(name)
	return err == nil
}

// LacksFolder reports whether a folder is known to be missing. The web cannot be listed, so none of
// its folders is known to be missing.
func (s Store) LacksFolder(ctx context.Context, folder string) bool {
	return !storage.IsWeb(folder) && s.IsMissing(ctx, folder)
}

// Way returns the relative way from an object to a folder, or "" if there is none. If the folder is a symbolic link,
// the way ends at the link, which may be moved with the object.
func Way(path, folder string) (string, error) {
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
	return filepath.Rel(files.RealPath(filepath.Dir(target)), folder)
}

// Follow returns the folder to which a Way leads from an object, or "" if the object's own folder is missing.
func (s Store) Follow(path, way string) string {
	if s.IsRemote(path) {
		return strings.TrimSuffix(storage.Origin(path)+filepath.Join(keyPath(storage.Dir(path)), way), "/")
	}
	target, err := files.Target(path)
	if err != nil {
		return ""
	}
	return storage.Join(filepath.Dir(target), way)
}

// keyPath returns the key of an address as an absolute path.
func keyPath(address string) string {
	_, key := storage.Split(address)
	return "/" + key
}

// RealFolders remembers folders without their symbolic links, for the names of many files.
type RealFolders map[string]string

// Name returns an absolute name without links to folders. A link to a file stays.
func (r RealFolders) Name(path string) string {
	if storage.IsAddress(path) {
		return path
	}
	folder, file := filepath.Split(path)
	resolved, ok := r[folder]
	if !ok {
		resolved = folder
		if !filepath.IsAbs(folder) {
			working, _ := unix.Getwd() // without one, relative paths name no file
			resolved = working + "/" + folder
		}
		if target, err := filepath.EvalSymlinks(resolved); err == nil {
			resolved = target
		}
		r[folder] = resolved
	}
	return filepath.Join(resolved, file)
}
