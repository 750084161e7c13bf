package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// MakePrivate creates a folder that only this user can enter, or restricts an existing one.
func MakePrivate(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := IsPrivate(dir); !errors.Is(err, errOpen) {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil { // it existed
		return err
	}
	return IsPrivate(dir)
}

var errOpen = errors.New("other users can enter this folder")

// IsPrivate returns an error unless only this user can enter a folder.
func IsPrivate(dir string) error {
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
