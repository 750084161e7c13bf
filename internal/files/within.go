package files

import (
	"os"
	"path/filepath"
)

// IsWithin reports whether an existing path is a folder, or lies in it, however both are spelled.
func IsWithin(path, folder string) bool {
	want, _ := os.Stat(folder)
	path, _ = filepath.Abs(path)
	path, err := filepath.EvalSymlinks(path)
	for below := ""; err == nil && path != below; path, below = filepath.Dir(path), path {
		if st, _ := os.Stat(path); os.SameFile(st, want) {
			return true
		}
	}
	return false
}
