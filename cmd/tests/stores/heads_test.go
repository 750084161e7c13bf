//go:build services

package stores

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/job"
	"halorun/launcher/jobs"
)

// storeHead is a command on a machine of its own, whose home is empty.
type storeHead struct {
	*exec.Cmd
	t      *testing.T
	said   bytes.Buffer
	stdout bytes.Buffer
}

func startHead(t *testing.T, s *cloudtest.Store, args ...string) *storeHead {
	t.Helper()
	return startAsHead(t, s, harness.Command(t, args...))
}

func startAsHead(t *testing.T, s *cloudtest.Store, cmd *exec.Cmd) *storeHead {
	t.Helper()
	h := &storeHead{Cmd: cmd, t: t}
	h.Dir, h.Stdout, h.Stderr = t.TempDir(), &h.stdout, &h.said
	h.Env = slices.Concat(os.Environ(), s.Env(), []string{harness.Unhurried, "XDG_STATE_HOME=" + h.Dir, "HALORUN_CHECKPOINT_DIR=" + s.Address("jobs/"), "HALORUN_REPORT=report.json"})
	if err := h.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if h.ProcessState == nil {
			h.kill()
		}
	})
	return h
}

// kill ends the head and its ranks, some of which may be stopped.
func (h *storeHead) kill() {
	for _, pid := range append([]int{h.Process.Pid}, harness.ChildrenOf(h.Process.Pid)...) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
	_ = h.Wait()
}

func (h *storeHead) ends(status int) (r job.Report) {
	h.t.Helper()
	_ = h.Wait()
	if h.ProcessState.ExitCode() != status {
		h.t.Fatalf("%v: %v: %s", h.Args, h.ProcessState, &h.said)
	}
	b, _ := os.ReadFile(filepath.Join(h.Dir, "report.json")) // only jobs have one
	_ = json.Unmarshal(b, &r)
	return r
}

// stuck makes a job of two ranks stay unfinished, with some checkpoints.
var stuck = []string{"run", "-n", "2", "--checkpoint", "all", "--tile-rows", "64", "--heartbeat-timeout", "1m", "--inject", "stop:rank=1,at=compute,tile=2"}

func awaitLedger(t *testing.T, s *cloudtest.Store) {
	t.Helper()
	harness.Eventually(t, "the store has checkpoints", func() bool {
		return len(slices.DeleteFunc(s.List("jobs/"), func(name string) bool { return !strings.Contains(name, ".seg.") })) >= 3
	})
}

func mustBeClean(t *testing.T, s *cloudtest.Store) {
	t.Helper()
	left := slices.DeleteFunc(s.List("jobs/"), func(name string) bool { return strings.Contains(name, jobs.ReceiptPrefix) })
	if len(left) > 0 || s.Scheme == "s3" && len(s.Unfinished()) > 0 {
		t.Errorf("left are %q and the uploads %q", left, s.Unfinished())
	}
}

func onlyJob(t *testing.T, s *cloudtest.Store) string {
	t.Helper()
	h := startHead(t, s, "jobs", "--json", "--state", "resumable")
	var all []struct{ Job string }
	h.ends(0)
	if json.Unmarshal(h.stdout.Bytes(), &all) != nil || len(all) != 1 {
		t.Fatalf("the jobs are %s", &h.stdout)
	}
	return all[0].Job
}

// Another machine finishes the job of a killed head, and runs no command that the store names.
func TestServiceHeadDies(t *testing.T) {
	t.Parallel()
	in := harness.NoisyImage(900, 2400, 1)
	want := harness.ResultOf(t, in, "png", "blur")
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		trace := filepath.Join(t.TempDir(), "trace")
		first := startHead(t, s, append(slices.Clip(stuck), "--on-end", "touch "+trace, s.Put("in.ppm", in), s.Address("out.png"), "blur")...)
		awaitLedger(t, s)
		first.kill()
		r := startHead(t, s, "resume", "-n", "3", "--report", "report.json", onlyJob(t, s)).ends(0)
		var restored int64
		for _, rank := range r.Ranks {
			restored += rank.TilesRestored
		}
		if _, err := os.Stat(trace); restored < 2 || !bytes.Equal(s.Get("out.png"), want) || err == nil {
			t.Errorf("%d tiles were restored; --on-end has run: %v; or OUTPUT differs", restored, err == nil)
		}
		mustBeClean(t, s)
	})
}

// A running head keeps its job. A stopped one loses it to one of several successors, and harms nothing when it wakes.
func TestServiceHeadWakes(t *testing.T) {
	t.Parallel()
	in := harness.NoisyImage(900, 2400, 2)
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		output, read := s.Address("out.png"), func() []byte { return s.Get("out.png") }
		replace := func() { s.Put("out.png", []byte("newer")) }
		if s.Scheme == "az" {
			output = filepath.Join(t.TempDir(), "out.ppm")
			read = func() []byte { b, _ := os.ReadFile(output); return b }
			replace = func() { _ = os.WriteFile(output, []byte("newer"), 0o666) }
		}
		want := harness.ResultOf(t, in, filepath.Ext(output)[1:], "blur")
		names := []string{s.Put("in.ppm", in), output, "blur"}
		resume := append([]string{"run", "-n", "2", "--resume"}, names...)
		first := startHead(t, s, slices.Concat(stuck, names)...)
		awaitLedger(t, s)
		startHead(t, s, resume...).ends(job.StatusOptions)
		_ = first.Process.Signal(syscall.SIGSTOP)
		id := filepath.Base(filepath.Dir(slices.Max(s.List("jobs/"))))
		a, b := startHead(t, s, "resume", id), startHead(t, s, "resume", id)
		_, _ = a.Wait(), b.Wait()
		if x, y := a.ProcessState.ExitCode(), b.ProcessState.ExitCode(); min(x, y) != 0 || max(x, y) != job.StatusOptions || !bytes.Equal(read(), want) {
			t.Fatalf("the successors ended with %d and %d, or OUTPUT differs: %s %s", x, y, &a.said, &b.said)
		}
		replace()
		for _, pid := range append(harness.ChildrenOf(first.Process.Pid), first.Process.Pid) {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
		first.ends(job.StatusFailed)
		if strings.Count(first.said.String(), "\n") != 1 || !strings.Contains(first.said.String(), id) || string(read()) != "newer" {
			t.Errorf("the former head has changed OUTPUT, or said: %s", &first.said)
		}
		mustBeClean(t, s)
	})
}

// One standby finishes the job of a silent head, and the other learns of that.
func TestServiceStandby(t *testing.T) {
	t.Parallel()
	in := harness.NoisyImage(900, 2400, 2)
	want := harness.ResultOf(t, in, "png", "blur")
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		names := []string{"--standby", s.Put("in.ppm", in), s.Address("out.png"), "blur"}
		first := startHead(t, s, slices.Concat(stuck, names)...)
		awaitLedger(t, s)
		a, b := startHead(t, s, slices.Concat(stuck[:3], names)...), startHead(t, s, slices.Concat(stuck[:3], names)...)
		harness.Eventually(t, "both wait", func() bool { return strings.Count(fmt.Sprint(s.List("jobs/")), "standby") == 2 })
		_ = first.Process.Signal(syscall.SIGSTOP)
		ranks := append(a.ends(0).Ranks, b.ends(0).Ranks...)
		if len(ranks) != 2 || ranks[0].TilesRestored+ranks[1].TilesRestored == 0 || !bytes.Equal(s.Get("out.png"), want) {
			t.Errorf("the ranks were %+v, or OUTPUT differs: %s %s", ranks, &a.said, &b.said)
		}
		mustBeClean(t, s)
	})
}

// The record of an upload stays until the upload is aborted.
func TestServiceRemoveAborts(t *testing.T) {
	t.Parallel()
	s := cloudtest.S3(t)
	dir := t.TempDir()
	local := "--checkpoint-dir=" + dir
	startHead(t, s, "run", "-n", "2", local, "--inject=kill:at=rename", s.Put("in.ppm", harness.NoisyImage(2000, 2000, 3)), s.Address("out.ppm"), "invert").ends(-1)
	found, _ := filepath.Glob(dir + "/[^.]*")
	if len(found) != 1 {
		t.Fatalf("the jobs are %v", found)
	}
	id := filepath.Base(found[0])
	startHead(t, s, "jobs", local, "--login", "anonymous", "--remove", id).ends(job.StatusFailed)
	if len(s.Unfinished()) != 1 {
		t.Errorf("the uploads are %q", s.Unfinished())
	}
	startHead(t, s, "jobs", local, "--remove", id).ends(0)
	mustBeClean(t, s)
}

// The journal of a folder survives its head, in the store of checkpoints or, with --update, in OUTPUT.
func TestServiceJournalSurvives(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--resume", "--update"} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
				const images = 6
				for i := range images {
					s.Put(fmt.Sprintf("in/%d.ppm", i), harness.NoisyImage(20, 20, uint64(i)))
				}
				args := []string{"run", flag, "-n", "2", "--checkpoint", "all", s.Address("in/"), s.Address("out/"), "invert"}
				startHead(t, s, slices.Insert(slices.Clone(args), 1, "--inject=kill:at=rename")...).ends(-1)
				args[1] = "--resume"
				if flag == "--update" {
					args = slices.Insert(args, 1, flag)
				}
				if p := startHead(t, s, args...).ends(0).Images; p.Resumed != images || p.Done != 0 {
					t.Errorf("the second job reports %+v", p)
				}
				mustBeClean(t, s)
			})
		})
	}
}
