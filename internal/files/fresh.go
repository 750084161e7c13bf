package files

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

// Refresh makes this host see what other hosts have done to a name and to its file. On a shared
// folder it costs two round trips. The next use of the path reports any error.
func Refresh(path string) {
	RefreshName(path)
	askServer(path)
}

// RefreshName is Refresh without the file's attributes.
func RefreshName(path string) {
	if folder := folderOf(path); !askServer(folder) && folder != path {
		Refresh(folder) // this host may only believe that it is missing
	}
}

func askServer(path string) (found bool) { return platform.FreshStat(path, new(unix.Stat_t)) == nil }

// folderOf is filepath.Dir, but leaves ".." to the kernel.
func folderOf(path string) string {
	folder, _ := filepath.Split(strings.TrimRight(path, "/"))
	return cmp.Or(folder, ".")
}

// Stat is os.Stat after Refresh.
func Stat(path string) (fs.FileInfo, error) {
	Refresh(path)
	return os.Stat(path)
}

// Lstat is os.Lstat after Refresh.
func Lstat(path string) (fs.FileInfo, error) {
	Refresh(path)
	return os.Lstat(path)
}

// FreshFolders refreshes the names of many files, with one round trip for each folder.
type FreshFolders map[string]bool

// Refresh refreshes the names in all folders that lead to a path, unless it has done so before.
func (done FreshFolders) Refresh(path string) {
	if folder := folderOf(path); !done[folder] && path != "/" {
		done[folder] = true
		done.Refresh(folder)
		askServer(folder)
	}
}
