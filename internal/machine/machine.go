// Package machine returns information from the kernel about this machine and this process.
package machine

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Boot returns an identifier of the current boot of this machine, or "" if the kernel does not
// provide one. Data in memory does not survive until the next boot.
func Boot() string {
	return strings.TrimSpace(string(read("/proc/sys/kernel/random/boot_id")))
}

// ID is the same for all processes that share a network stack.
func ID() string {
	network, _ := os.Readlink("/proc/self/ns/net")
	return Boot() + " " + network
}

// MaxRSS returns the largest resident memory of this process so far in bytes, or 0 if the kernel
// does not provide it. The value from wait4 is unsuitable: for a small process it includes memory
// of the parent between fork and exec.
func MaxRSS() int64 {
	return field(read("/proc/self/status"), "VmHWM:") << 10
}

// Age returns how long ago a process was started, or the machine if the kernel does not show the process.
func Age(pid int) time.Duration {
	const startField, tick = 19, 10 * time.Millisecond // after the process's name; USER_HZ
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	var started time.Duration
	if fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(fields) > startField {
		_, _ = fmt.Sscan(fields[startField], &started)
	}
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // all kernels have this clock
	return time.Duration(now.Nano()) - started*tick
}

// LoginAddresses returns the address at which ssh has reached this host, if it has. Other hosts can most
// likely use it.
func LoginAddresses() []string {
	if words := strings.Fields(os.Getenv("SSH_CONNECTION")); len(words) == 4 {
		return words[2:3]
	}
	return nil
}

// read returns a file of the kernel, or nil. It needs less than half the system calls of
// os.ReadFile, which offers each file to the poller.
func read(path string) (b []byte) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	for piece := make([]byte, 2048); ; {
		n, _ := unix.Read(fd, piece)
		if n <= 0 {
			return b
		}
		b = append(b, piece[:n]...)
	}
}
