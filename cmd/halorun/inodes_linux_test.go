package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// macFAT numbers files as macOS does on FAT and exFAT: an empty one has no number of its own.
type macFAT struct{ fuse.RawFileSystem }

func (m macFAT) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	status := m.RawFileSystem.GetAttr(cancel, in, out)
	if out.IsRegular() && out.Size == 0 {
		out.Ino = 999999999
	}
	return status
}

func (macFAT) Tmpfile(<-chan struct{}, *fuse.CreateIn, *fuse.CreateOut) fuse.Status {
	return fuse.ENOSYS
}

func TestInodesThatChange(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	f, below := harness.NewFolder(t, 2), t.TempDir()
	root, err := fs.NewLoopbackRoot(below)
	f.Check(errors.Join(err, os.Mkdir(f.Path("disk"), 0o777), os.Mkdir(f.Path("want"), 0o777)))
	options := fs.Options{MountOptions: fuse.MountOptions{DirectMountStrict: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH}}
	server, err := fuse.NewServer(macFAT{fs.NewNodeFS(root, &options)}, f.Path("disk"), &options.MountOptions)
	if err != nil {
		testsample.Skip(t, "cannot mount with FUSE: ", err)
	}
	go server.Serve()
	defer unix.Unmount(f.Path("disk"), unix.MNT_DETACH)

	for _, line := range []string{
		"photos/0.ppm OUT/a.png",
		"-n 2 --checkpoint all photos/0.ppm OUT/a.ppm",
		"-n 2 --table OUT/a.csv photos/0.ppm OUT/a.ome.zarr gray otsu components",
		"-n 2 photos OUT/all invert",
	} {
		f.Run(0, "convert "+strings.ReplaceAll(line, "OUT", "disk"))
		f.Run(0, "convert "+strings.ReplaceAll(line, "OUT", "want"))
	}
	if diff, err := exec.Command("diff", "-r", f.Path("want"), below).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, diff)
	}
}
