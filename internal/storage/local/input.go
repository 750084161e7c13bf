package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"halorun/internal/storage"
)

// ZarrRoots are the files that make a folder a Zarr. The first that exists describes it: an array of
// Zarr 2 may have attributes, too.
var ZarrRoots = []string{"zarr.json", ".zarray", ".zattrs", ".zgroup"}

// ZarrRoot returns the path of the file that describes a Zarr folder, or "" if path is not a Zarr.
func ZarrRoot(path string) string {
	for _, name := range ZarrRoots {
		root := strings.TrimRight(path, "/") + "/" + name
		if st, err := os.Stat(root); err == nil && st.Mode().IsRegular() && path != "" {
			return root
		} else if errors.Is(err, syscall.ENOTDIR) {
			break
		}
	}
	return ""
}

// Root returns the path of the file from which an image refers to its other files, if it has any.
func Root(path string) string {
	if root := ZarrRoot(path); root != "" {
		return root
	}
	if !strings.EqualFold(filepath.Ext(path), ".vrt") {
		return path
	}
	// GDAL looks for the sources of a symbolic link beside its target.
	if st, err := os.Lstat(path); err == nil && st.Mode()&os.ModeSymlink != 0 {
		if target, err := filepath.EvalSymlinks(path); err == nil {
			return target
		}
	}
	return path
}

// OpenInput opens the Root of an image that the user has named, as a storage.Linker. Uploads must be opened
// with Open.
func OpenInput(ctx context.Context, path string) (storage.File, error) {
	path = Root(path)
	f, err := Open(ctx, path)
	if err == nil {
		f.Object = storage.Linked(f.Object, Store{}, path)
	}
	return f, err
}
