package files

import (
	"os"
	"path/filepath"

	"halorun/internal/platform"
)

// RealPath returns an absolute path without symbolic links, or "" if it leads to nothing.
func RealPath(path string) string {
	path, err := platform.Abs(path)
	if err == nil {
		path, _ = filepath.EvalSymlinks(path)
	}
	return path
}

// IsWithin reports whether an existing path is a folder, or lies in it, however both are spelled.
func IsWithin(path, folder string) bool {
	want, _ := os.Stat(folder)
	path = RealPath(path)
	for below := ""; path != below; path, below = filepath.Dir(path), path {
		if st, _ := os.Stat(path); os.SameFile(st, want) {
			return true
		}
	}
	return false
}
