package control

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Exit statuses that a rank or a task may ask for.
const (
	StatusFailed = 1 // I/O errors, disk full, output not writable
	StatusUsage  = 2 // wrong options
	StatusInput  = 3 // unreadable, not an image, damaged, beyond the limits
	StatusStart  = 4 // a host or rank could not be started
	StatusRanks  = 5 // ranks failed too often

	StatusTimeout = 124
	StatusSignal  = 128 // plus the number of the signal that has stopped the job
)

// StatusAbandoned is the exit status of a rank whose agent is gone or silent. No job ends with it.
const StatusAbandoned = 121

// NoAnswer says that a process did not answer in time.
type NoAnswer struct{ Limit time.Duration }

func (e *NoAnswer) Error() string { return fmt.Sprintf("no answer within %v", e.Limit) }

// HowEnded describes how a process ended.
func HowEnded(status int, signal syscall.Signal) string {
	switch {
	case signal == syscall.SIGKILL:
		return "was killed by SIGKILL (by a user, or by the kernel when memory ran out)"
	case signal != 0:
		return "was killed by " + unix.SignalName(signal)
	case status == 0:
		return "exited before its work was done"
	}
	return fmt.Sprintf("exited with status %d", status)
}

// ErrStopped is why a rank or its link ends if its work is not to blame.
var ErrStopped = fmt.Errorf("the launcher stopped the job: %w", context.Canceled)
