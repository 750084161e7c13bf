package main

import (
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
)

// tmpfs mounts a temporary file system for one test.
func tmpfs(t *testing.T, options string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("halorun-test", dir, "tmpfs", 0, options); err != nil {
		testsample.Skip(t, "cannot mount a file system: ", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func remount(t *testing.T, dir string, flags uintptr, options string) {
	t.Helper()
	if err := unix.Mount("halorun-test", dir, "tmpfs", unix.MS_REMOUNT|flags, options); err != nil {
		t.Fatal(err)
	}
}

const readOnlyMount = unix.MS_RDONLY
