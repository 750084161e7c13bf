package engine

import (
	"bytes"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Process is what a process knows about itself.
type Process struct {
	Getenv   func(name string) string
	Terminal bool // stdin or stderr is one
	Batch    bool // it is known to be part of a Slurm batch script, and not of a step
}

// This describes this process.
func This() Process {
	p := Process{Getenv: os.Getenv}
	if os.Getenv("SLURM_STEP_ID") != "" {
		p.Terminal, p.Batch = isTerminal(0) || isTerminal(2), isBatchScript(os.Getenv("SLURM_TASK_PID"))
	}
	return p
}

func isTerminal(fd int) bool {
	_, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	return err == nil
}

// isBatchScript reports whether Slurm has started a process as a batch script. The title of its parent
// says so, unless the processes of root are hidden. The script's name does, unless it has called exec.
func isBatchScript(pid string) bool {
	own, _ := os.ReadFile("/proc/" + pid + "/cmdline")
	status, _ := os.ReadFile("/proc/" + pid + "/status")
	_, after, _ := bytes.Cut(status, []byte("\nPPid:"))
	var parent int
	_, _ = fmt.Sscan(string(after), &parent) // /proc/0 does not exist
	title, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", parent))
	return bytes.Contains(title, []byte(".batch]")) || bytes.Contains(own, []byte("/slurm_script\x00"))
}
