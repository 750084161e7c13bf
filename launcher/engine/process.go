package engine

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"halorun/internal/secret"
)

// Process is what a process knows about itself.
type Process struct {
	Getenv func(name string) string
	// What Slurm has started, as far as that is known: a batch script, or a program without arguments,
	// such as a shell.
	Batch, Shell bool
}

// This describes this process.
func This() Process {
	p := Process{Getenv: os.Getenv}
	if os.Getenv("SLURM_STEP_ID") == "" {
		return p
	}
	read := func(pid, name string) string {
		text, _ := os.ReadFile("/proc/" + pid + "/" + name) // the processes of others may be hidden
		return strings.TrimSuffix(string(text), "\x00")
	}
	task, parent := os.Getenv("SLURM_TASK_PID"), ""
	_, after, _ := strings.Cut(read(task, "status"), "\nPPid:")
	_, _ = fmt.Sscan(after, &parent)
	args := strings.Split(read(task, "cmdline"), "\x00")
	// The title of slurmstepd names the step. A script's name is lost if it calls exec.
	p.Batch = strings.Contains(read(parent, "cmdline"), ".batch]") ||
		slices.ContainsFunc(args, func(arg string) bool { return strings.HasSuffix(arg, "/slurm_script") })
	p.Shell = !slices.ContainsFunc(args[1:], func(arg string) bool { return !strings.HasPrefix(arg, "-") })
	return p
}

// askTime is how long Slurm's controller may take to answer.
const askTime = 2 * time.Second

// AskMemory returns the bytes that Slurm has granted on each node or for each CPU, or 0. srun sets no
// variable for them if it has made the allocation itself.
func AskMemory(ctx context.Context) (perNode, perCPU int64) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "scontrol", "show", "job", os.Getenv("SLURM_JOB_ID"))
	cmd.Env = secret.Environ()
	job, _ := cmd.Output() // control groups may still tell
	return memoryOf(string(job), "MinMemoryNode"), memoryOf(string(job), "MinMemoryCPU")
}
