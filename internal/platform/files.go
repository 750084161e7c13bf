package platform

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// SyncTree ensures that a file, or a folder with all in it, survives a crash of the host.
func SyncTree(root string) error {
	f, err := os.Open(root)
	if err != nil {
		return err
	}
	return errors.Join(SyncTreeSince(root, f), f.Close())
}

// CacheFolder is os.UserCacheDir, but heeds XDG_CACHE_HOME on macOS, too.
func CacheFolder() (string, error) {
	if dir := os.Getenv("XDG_CACHE_HOME"); filepath.IsAbs(dir) {
		return dir, nil
	}
	return os.UserCacheDir()
}

// ScratchFolder returns the host's folder for large temporary files.
func ScratchFolder() string {
	if dir := os.Getenv("TMPDIR"); dir != "" {
		return Clean(dir)
	}
	if st, err := os.Stat("/var/tmp"); err == nil && st.IsDir() {
		return "/var/tmp" // unlike /tmp, never in memory
	}
	return os.TempDir()
}

// FreshStat is stat(2), but asks a file server even if this host has cached the attributes. For a
// folder, that also drops outdated names. It sets only the device, inode, mode, size, and the
// times of the last changes. Tests replace it; see package filestest.
var FreshStat = freshStat

// statAfterOpen relies on close-to-open consistency.
func statAfterOpen(path string, st *unix.Stat_t) error {
	err := unix.Stat(path, st)
	kind := st.Mode & unix.S_IFMT
	if err != nil || (kind != unix.S_IFREG && kind != unix.S_IFDIR) { // opening other files has effects
		return err
	}
	if fd, err := unix.Open(path, unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err == nil {
		unix.Close(fd)
	}
	return unix.Stat(path, st)
}
