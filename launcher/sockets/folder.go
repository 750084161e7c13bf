package sockets

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"halorun/launcher/jobs"
)

// folders returns the possible folders for sockets, in order of preference. The first is next to
// the resumable jobs, with a subfolder for each host, since hosts may share a home folder. The
// second, in the folder for temporary files, is for users whose home folder is missing or cannot
// hold sockets.
func folders() []string {
	var all []string
	if root, err := jobs.Root(); err == nil {
		if host, err := os.Hostname(); err == nil {
			all = append(all, filepath.Join(filepath.Dir(root), "run", host))
		}
	}
	return append(all, filepath.Join(os.TempDir(), fmt.Sprintf("halorun-run-%d", os.Getuid())))
}

// private creates a folder that only this user can enter, or restricts an existing one.
func private(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := isPrivate(dir); !errors.Is(err, errOpen) {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil { // it existed
		return err
	}
	return isPrivate(dir)
}

var errOpen = errors.New("other users can enter this folder")

func isPrivate(dir string) error {
	var st unix.Stat_t
	if err := unix.Lstat(dir, &st); err != nil {
		return &fs.PathError{Op: "stat", Path: dir, Err: err}
	}
	switch {
	case st.Mode&unix.S_IFMT != unix.S_IFDIR:
		return fmt.Errorf("%s is not a folder", dir)
	case int(st.Uid) != os.Getuid():
		return fmt.Errorf("%s belongs to another user", dir)
	case st.Mode&0o077 != 0:
		return fmt.Errorf("%s: %w", dir, errOpen)
	}
	return nil
}
