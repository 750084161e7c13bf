package files

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"halorun/internal/testutil/testsample"

	"golang.org/x/sys/unix"
)

// as runs do without the capabilities by which root ignores permissions. Its thread is not reused.
func as(t *testing.T, do func()) {
	t.Helper()
	done := make(chan error)
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with the goroutine
		var none [2]unix.CapUserData
		if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
			done <- err
			return
		}
		do()
	}()
	if err := <-done; err != nil {
		testsample.Skip(t, "cannot drop capabilities: ", err)
	}
}

// mayMount reports whether the test is in a mount namespace of its own. If not, it runs the test
// again in one.
func mayMount(t *testing.T) bool {
	t.Helper()
	if os.Getenv("MAY_MOUNT") != "" {
		return true
	}

	c := exec.Command(os.Args[0], "-test.v", "-test.run", "^"+t.Name()+"$")
	c.Env = append(os.Environ(), "MAY_MOUNT=1")
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWNS | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
	}
	out, err := c.CombinedOutput()
	_, why, skipped := strings.Cut(string(out), testsample.SkipMark)
	switch {
	case c.Process == nil:
		testsample.Skip(t, "no user namespaces: ", err)
	case err != nil:
		t.Errorf("%v: %s", err, out)
	case skipped:
		testsample.Skip(t, strings.Split(why, "\n")[0])
	}
	return false
}

// TestPendingAtMount writes to a file that is mounted alone, as into a container.
func TestPendingAtMount(t *testing.T) {
	if !mayMount(t) {
		return
	}
	dir := t.TempDir()
	name, source := filepath.Join(dir, "out"), filepath.Join(dir, "source")
	if err := errors.Join(os.WriteFile(name, nil, 0o666), os.WriteFile(source, []byte("a long old text"), 0o666)); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount(source, name, "", unix.MS_BIND, ""); err != nil {
		testsample.Skip(t, "cannot mount a file: ", err) // Ubuntu 24.04 allows only the namespace
	}
	defer unix.Unmount(name, unix.MNT_DETACH)
	p, err := NewPending(name)
	if err == nil {
		err = p.Put([]byte("new"))
	}
	if b, _ := os.ReadFile(source); err != nil || string(b) != "new" {
		t.Errorf("%q, %v", b, err)
	}
	if got := names(t, dir); got != "out source" {
		t.Errorf("the folder has %s", got)
	}
}
