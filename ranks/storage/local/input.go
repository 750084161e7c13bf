package local

import (
	"context"
	"os"
	"strings"

	"halorun/ranks/storage"
)

// zarrRoots are the files that make a folder a Zarr. The first that exists describes it: an array of
// Zarr 2 may have attributes, too.
var zarrRoots = []string{"zarr.json", ".zarray", ".zattrs", ".zgroup"}

// ZarrRoot returns the path of the file that describes a Zarr folder, or "" if path is no such folder.
func ZarrRoot(path string) string {
	for _, name := range zarrRoots {
		root := strings.TrimRight(path, "/") + "/" + name
		if st, err := os.Stat(root); err == nil && st.Mode().IsRegular() && path != "" {
			return root
		}
	}
	return ""
}

// OpenInput opens a picture that the user has named, as a storage.Linker. For a Zarr folder it opens the
// file that describes it. Uploads must be opened with Open.
func OpenInput(ctx context.Context, path string) (storage.File, error) {
	if root := ZarrRoot(path); root != "" {
		path = root
	}
	f, err := Open(ctx, path)
	if err == nil {
		f.Object = storage.Linked(f.Object, Store{}, path)
	}
	return f, err
}
