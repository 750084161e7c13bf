package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/jobs"
)

// The tests in this file stand in for engines by their variables. cmd/tests/engines has real ones.

// task starts the job with the variables of a task of srun. Later variables win.
func (f *faultyJob) task(index, count int, env []string, flags ...string) *harness.Followed {
	f.Helper()
	cmd := exec.Command(f.program, slices.Concat([]string{"run", "--tile-rows", "8", "--report", "r.json"}, flags, []string{f.in, f.out}, harness.FaultyOps)...)
	cmd.Dir = f.dir
	cmd.Env = slices.Concat(os.Environ(), []string{
		harness.Unhurried, "XDG_STATE_HOME=" + f.ledger(), "SLURM_JOB_ID=7", "SLURM_STEP_ID=0", fmt.Sprint("SLURM_PROCID=", index),
		fmt.Sprint("SLURM_STEP_NUM_TASKS=", count), fmt.Sprint("SLURM_STEP_TASKS_PER_NODE=", count),
	}, env)
	return harness.Follow(f.T, cmd)
}

func (f *faultyJob) tasks(count int, env []string, flags ...string) (all []*harness.Followed) {
	for i := range count {
		all = append(all, f.task(i, count, env, append([]string{"--cluster", "auto"}, flags...)...))
	}
	return all
}

// endAlike checks that all tasks end with a status, and that only task 0 prints. It returns that text.
func endAlike(status int, all ...*harness.Followed) string {
	for i, task := range all {
		task.MustExit(status)
		if i > 0 && len(task.Said) > 1 {
			task.T.Errorf("task %d prints %q", i, task.Said)
		}
	}
	return strings.TrimSpace(strings.Join(all[0].Said, "\n"))
}

// done checks OUTPUT, and that nothing is left beside it. It returns the report.
func (f *faultyJob) done() report {
	f.Helper()
	if got, err := os.ReadFile(f.out); !bytes.Equal(got, f.want) || len(harness.Temporaries(f, f.dir)) > 0 {
		f.Errorf("OUTPUT differs (%v), or %v is left", err, harness.Temporaries(f, f.dir))
	}
	_, r := f.command("version") // reads the report
	return r
}

// unfinished waits until the job has stored a part of its work.
func (f *faultyJob) unfinished() {
	f.Helper()
	harness.Eventually(f.T, "a part is done", func() bool {
		all, _ := jobs.List(filepath.Join(f.ledger(), "halorun", "jobs"))
		return len(all) > 0 && all[0].Computed != nil && *all[0].Computed > 0.05
	})
}

func TestTasksFormOneJob(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "png")
	endAlike(0, f.tasks(3, nil)...)
	if r := f.done(); r.Size != 3 || harness.Redone(r) > 0 || slices.ContainsFunc(r.Ranks, func(r rankReport) bool { return r.Tiles == 0 }) {
		t.Errorf("%+v", r)
	}
	endAlike(0, f.tasks(3, []string{"SLURM_MEM_PER_NODE=300"}, "--inject", "kill:rank=2,at=compute,tile=3")...)
	if r := f.done(); r.Size != 3 || r.Restarts != 1 {
		t.Errorf("%+v", r)
	}
}

func TestTasksThatDoNotFit(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	mustSay := func(text string, facts ...string) {
		t.Helper()
		if !testfacts.StateEach([]string{text}, strings.Join(facts, " ")) {
			t.Errorf("%q is not one line with %q", text, facts)
		}
	}
	mustSay(endAlike(exitUsage, f.tasks(3, nil, "-n", "2")...), "--np", "3")
	mustSay(endAlike(exitUsage, f.tasks(2, nil, "--host", "a")...), "--host")
	mustSay(endAlike(exitUsage, f.task(0, 2, nil, "--cluster=auto", "--fanout=3"), f.task(1, 2, nil, "--cluster=auto", "--fanout=4")), "--fanout=3", "--fanout=4")
	mustSay(endAlike(exitStart, f.task(0, 3, nil, "--cluster=slurm", "--launch-timeout=100ms")), "1-2", "--launch-timeout", "--rendezvous")
	mustSay(endAlike(exitUsage, f.task(0, 3, nil, "--cluster=pbs")), "PBS_NODEFILE")
	mustSay(endAlike(exitUsage, f.task(1, 3, []string{"JOB_COMPLETION_INDEX=1"}, "--cluster=kubernetes")), "--np")
	// Three tasks have 64 MiB each.
	mustSay(endAlike(exitUsage, f.tasks(3, []string{"SLURM_MEM_PER_NODE=200"}, "--threads", "64")...), "--mem,", "64")
}

// A requeued job continues if it sees its checkpoints. Either way, its earlier starts leave nothing.
func TestRequeue(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	for _, shared := range []bool{true, false} {
		f := newFaultyJob(t, "ppm")
		first := f.tasks(2, nil, "--resume", "--inject", "slow:at=compute", "--tile-rows", "1")
		f.unfinished()
		_ = first[0].Process.Kill()
		first[0].MustExit(-1)
		first[1].MustExit(exitFailed)
		env := []string{"SLURM_RESTART_COUNT=1"}
		if !shared {
			env = append(env, "XDG_STATE_HOME="+t.TempDir())
		}
		endAlike(0, f.tasks(3, env, "--resume")...)
		if r := f.done(); shared != (harness.Restored(r) > 0) {
			t.Errorf("shared %v: %+v", shared, r)
		}
	}
}

// After SIGUSR1, a job goes on and can be resumed. 'halorun jobs' counts its first stage.
func TestSaveSignal(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	job := f.task(0, 1, nil, "-n", "1", "--tile-rows", "1", "--inject", "slow:at=compute", "--progress", "json")
	job.Await(`"fraction":0.`, "")
	_ = job.Process.Signal(syscall.SIGUSR1)
	job.Await("SIGUSR1", "")
	f.unfinished()
	_ = job.Process.Signal(syscall.SIGTERM)
	job.MustExit(exitSignalBase + int(syscall.SIGTERM))
	list := harness.Command(t, "jobs", "--checkpoint-dir", filepath.Join(f.ledger(), "halorun", "jobs"), "--state", "resumable")
	if out, err := list.Output(); err != nil || !bytes.Contains(out, []byte(" %")) || bytes.Contains(out, []byte(" 0 %")) {
		t.Errorf("%s, %v", out, err)
	}
	f.task(0, 1, nil, "--resume").MustExit(0)
	if r := f.done(); harness.Restored(r) == 0 {
		t.Errorf("%+v", r)
	}
}

// Without --cluster, tasks and allocations work as single jobs, but one line names the flag.
func TestFlagIsNamed(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	named := func(all ...*harness.Followed) (lines int) {
		for _, task := range all {
			task.MustExit(0)
			lines += strings.Count(strings.Join(task.Said, "\n"), "--cluster")
		}
		f.done()
		return lines
	}
	// Task 0 is stopped while it claims OUTPUT.
	first := f.task(0, 3, nil, "-n", "1", "--inject", "slow:at=compute")
	harness.Eventually(t, "task 0 has begun", func() bool { return len(harness.Temporaries(t, f.dir)) > 0 })
	_ = first.Process.Signal(syscall.SIGSTOP)
	other := newFaultyJob(t, "ppm")
	second, third, apart := f.task(1, 3, nil), f.task(2, 3, nil), other.task(1, 3, nil)
	second.Await("--cluster", f.out)
	_ = first.Process.Signal(syscall.SIGCONT)
	if n := named(first, second, third, apart); n != 1 {
		t.Errorf("%d lines", n)
	}
	for env, want := range map[string]int{"SLURM_JOB_NODELIST=h[1-3]": 1, "SLURM_JOB_NODELIST=h1": 0, "SLURM_JOB_NODELIST=h[1-3] HALORUN_CLUSTER=off": 0} {
		if n := named(f.task(0, 1, strings.Fields("SLURM_STEP_ID= "+env))); n != want {
			t.Errorf("%s: %d lines", env, n)
		}
	}
	if named(f.task(0, 1, []string{"SLURM_JOB_ID="}, "--cluster", "auto")) != 0 {
		t.Error("auto outside any engine is not a plain job")
	}
}

// With --wait, a host outlasts a head that is late or killed. A short job keeps its port open for hosts.
func TestJoinWaits(t *testing.T) {
	t.Parallel()
	f := newFaultyJob(t, "ppm")
	key := filepath.Join(f.dir, "key")
	if err := os.WriteFile(key, []byte("0123456789abcdef"), 0o600); err != nil {
		t.Fatal(err)
	}
	// Other tests cannot take the port on this address.
	free, err := net.Listen("tcp", "127.0.33.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	free.Close()
	host := harness.Follow(t, exec.Command(f.program, "join", address, "--key-file", key, "--slots", "1", "--wait", "1m"))
	listen := []string{"-n", "1", "--join-listen", address, "--key-file", key}
	killed := f.task(0, 1, nil, append(listen, "--tile-rows", "1", "--inject", "slow:at=compute")...)
	killed.Await("joined", "")
	_ = killed.Process.Kill()
	killed.MustExit(-1)
	host.Await(address, "again")
	next := f.task(0, 1, nil, append(listen, "--tile-rows", "1", "--inject", "slow:at=compute")...)
	next.Await("joined", "")
	_ = next.Process.Signal(syscall.SIGTERM)
	host.MustExit(0)
	next.MustExit(exitSignalBase + int(syscall.SIGTERM))
	began := time.Now()
	f.task(0, 1, nil, listen...).MustExit(0)
	if time.Since(began) < leastOpen {
		t.Error("the job has not waited for hosts")
	}
}
