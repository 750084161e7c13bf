// Package process starts processes so that none outlives its parent, and reads their streams.
package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/secret"
)

// Command prepares a command in its own process group, without credentials in its environment. args
// starts with the process's name. The process gets the signal parentDeath when its parent dies.
func Command(executable string, args []string, parentDeath syscall.Signal) platform.Child {
	return platform.Child{ParentDeath: parentDeath, Cmd: &exec.Cmd{
		Path:        executable,
		Args:        args,
		Env:         secret.Environ(),
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}}
}

// Exit says how a process ended.
type Exit struct {
	Status      int
	Signal      syscall.Signal // 0 if it exited normally
	MaxRSSBytes int64
}

// TakeDescriptor moves an inherited stream to another descriptor. Child processes do not
// inherit that one, and Close interrupts its pending reads and writes.
func TakeDescriptor(fd int, name string) (*os.File, error) {
	taken, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := unix.SetNonblock(taken, true); err != nil {
		unix.Close(taken)
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return os.NewFile(uintptr(taken), name), nil
}

// ErrByHand is the error of an agent or a rank that Halorun did not start.
var ErrByHand = errors.New("only Halorun itself can run this command")

// KillTime is how long a killed process may take to end. One that waits for a broken disk may never end.
const KillTime = 500 * time.Millisecond
