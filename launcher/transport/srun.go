package transport

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/secret"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// Srun is the Transport to one node of the Slurm job in which this process runs. Its agent is a step.
type Srun struct {
	CPUs int // that the job has there
	GPUs int // that the step must ask for; with 0 it repeats the job's request
}

// IsHere is false also for this node: only a step gets the node's share of the job, and its signals.
func (Srun) IsHere(context.Context, hostfiles.Host) bool { return false }

// stepVariables begin the names of variables from which srun would take the shape or the streams of a step.
var stepVariables = []string{
	"SLURM_NTASKS", "SLURM_NPROCS", "SLURM_CPUS_PER_TASK", "SLURM_TRES_PER_TASK", "SLURM_CPU_BIND", "SLURM_DISTRIBUTION",
	"SLURM_LABELIO", "SLURM_STD", "SRUN_INPUT", "SRUN_OUTPUT", "SRUN_ERROR", "SLURM_EXCLUSIVE", "SLURM_DEBUG",
	"SLURM_GPUS", "SLURM_GPU_BIND", "SLURM_TRES_BIND", "SLURM_CPUS_PER_GPU", "SLURM_MEM_PER_GPU",
}

// Reach falls back to this program's own path on a node without a cache folder. Home folders are often
// read-only on nodes, and programs on a shared file system.
func (t Srun) Reach(ctx context.Context, s *Setup, h hostfiles.Host) (*Agent, error) {
	a, err := t.reach(ctx, s, h)
	if !errors.Is(err, errCache) {
		return a, err
	}
	installed := *s
	installed.RemotePath, _ = filepath.EvalSymlinks(s.binaries.executable)
	if installed.RemotePath != "" && !strings.ContainsAny(installed.RemotePath, "\"$`\\") {
		if a, failed := t.reach(ctx, &installed, h); failed == nil {
			return a, nil
		}
	}
	return nil, err
}

func (t Srun) reach(ctx context.Context, s *Setup, h hostfiles.Host) (*Agent, error) {
	env := slices.DeleteFunc(secret.Environ(), func(v string) bool {
		return slices.ContainsFunc(stepVariables, func(name string) bool { return strings.HasPrefix(v, name) })
	})
	srun := []string{
		"srun", "--nodelist=" + h.Name, "--nodes=1", "--ntasks=1", fmt.Sprint("--cpus-per-task=", t.CPUs), "--overlap",
		"--unbuffered", "--quiet", "--mpi=none", "--export=ALL", "--job-name=halorun",
	}
	if t.GPUs > 0 { // Slurm refuses --gres=gpu:N if another node of the job has fewer
		srun = append(srun, fmt.Sprint("--gpus=", t.GPUs))
	}
	a, err := s.RunScript(ctx, h.Name, func(script string) (process.Program, error) {
		p, err := s.Start(ctx, append(srun, "/bin/sh", "-c", script), append(env, control.StepVariable+"=1"))
		if err != nil {
			return nil, &NotRun{[]string{err.Error()}}
		}
		return step{p}, nil
	}, func() {})
	if errors.As(err, new(*NotRun)) {
		err = notice.Errorf("%w; try 'srun --overlap -N1 -n1 -w %s true'; a busy Slurm needs more time (option launch-timeout)", err, h.Name)
	}
	return a, err
}

// step is srun.
type step struct{ *process.Local }

// Kill gives srun a moment to cancel its step.
func (s step) Kill() {
	s.Signal(syscall.SIGTERM)
	time.AfterFunc(process.KillTime/2, s.Local.Kill)
}

// isEpilogue reports whether a line is Slurm's report that a step has ended, which does not say why.
func isEpilogue(line string) bool {
	has := func(part string) bool { return strings.Contains(line, part) }
	return (has("srun: ") || has("slurmstepd")) && slices.ContainsFunc([]string{": task ", "erminat", "step aborted", "*** STEP "}, has)
}
