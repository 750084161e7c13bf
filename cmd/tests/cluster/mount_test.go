package cluster

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// The states of a mount.
const (
	works int32 = iota
	fails
	hangs
	dead // even look-ups fail
)

// mount is a host's view of a shared folder, as through a file server with latency.
type mount struct {
	fuse.RawFileSystem
	state   atomic.Int32
	spared  atomic.Int32 // so many reads and writes still work in any state
	looks   atomic.Int32
	unmount func()
}

// newMount covers a folder on a host with a slow mount of the same files.
func newMount(l *harness.Lab, host, dir string) *mount { return newMountOf(l, host, dir, dir) }

// newMountOf is newMount with the files of another folder of this machine.
func newMountOf(l *harness.Lab, host, dir, source string) *mount {
	l.T.Helper()
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		testsample.Skip(l.T, "no FUSE: ", err)
	}
	defer device.Close()
	cmd := l.Command(host, "mount", "-n", "-i", "-t", "fuse", "-o", "fd=3,rootmode=40000,user_id=0,group_id=0,max_read=131072", "slow", dir)
	cmd.ExtraFiles = []*os.File{device}
	if out, err := cmd.CombinedOutput(); err != nil {
		l.T.Fatalf("%v: %s", err, out)
	}

	root, rootErr := fs.NewLoopbackRoot(source)
	fd, err := unix.FcntlInt(device.Fd(), unix.F_DUPFD_CLOEXEC, 3) // the server closes it
	if err := errors.Join(rootErr, err, unix.SetNonblock(fd, false)); err != nil {
		l.T.Fatal(err)
	}
	options := fs.Options{MountOptions: fuse.MountOptions{DisableReadDirPlus: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH}}
	m := &mount{RawFileSystem: fs.NewNodeFS(root, &options)}
	server, err := fuse.NewServer(m, fmt.Sprint("/dev/fd/", fd), &options.MountOptions)
	if err != nil {
		l.T.Fatal(err)
	}
	go server.Serve()

	m.unmount = sync.OnceFunc(func() {
		m.state.Store(works)
		_ = l.Command(host, "umount", "-n", "--lazy", dir).Run() // it is gone after a power cut
	})
	l.T.Cleanup(m.unmount)
	return m
}

func (m *mount) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	m.looks.Add(1)
	if m.state.Load() == dead && !m.answers() {
		return fuse.EIO
	}
	time.Sleep(3 * time.Millisecond) // because a network mount needs a round trip
	return m.RawFileSystem.Lookup(cancel, in, name, out)
}

func (m *mount) Read(cancel <-chan struct{}, in *fuse.ReadIn, b []byte) (fuse.ReadResult, fuse.Status) {
	if !m.answers() {
		return nil, fuse.EIO
	}
	return m.RawFileSystem.Read(cancel, in, b)
}

func (m *mount) Writev(cancel <-chan struct{}, in *fuse.WriteIn, b [][]byte) (uint32, fuse.Status) {
	if !m.answers() {
		return 0, fuse.EIO
	}
	return m.RawFileSystem.Writev(cancel, in, b)
}

// answers waits while the mount hangs, and reports whether it works.
func (m *mount) answers() bool {
	if m.spared.Add(-1) >= 0 {
		return true
	}
	harness.Within(2*harness.HangTime, func() bool { return m.state.Load() != hangs })
	return m.state.Load() == works
}
