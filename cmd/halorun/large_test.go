package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/jobs"
)

// stoppedFolder starts a job on a folder with one large image, and ends it with a signal when its rank
// has finished the 25 tiles of the first stage and 10 of the second.
func stoppedFolder(t *testing.T, format string, signal syscall.Signal) (f *faultyJob, id string) {
	t.Helper()
	f = newFaultyJob(t, format)
	content := f.copyInput()
	f.in = filepath.Join(t.TempDir(), "out.ppm")
	cmd := exec.Command(f.program, append([]string{
		"run", "--checkpoint-dir", f.ledger(), "--checkpoint", "60", "--tile-rows", "16", "-n", "1", "--threads", "1", "--heartbeat-timeout", "1m",
		"--split-pixels", "1000", "--output-name", "{stem}." + format, "--inject", "stop:rank=0,at=compute,stage=1,tile=10", filepath.Dir(f.in), f.dir,
	}, faultyArgs(f.out)...)...)
	cmd.Dir = f.dir
	if err := errors.Join(os.WriteFile(f.in, content, 0o666), cmd.Start()); err != nil {
		t.Fatal(err)
	}
	f.stoppedRank(0)
	_ = cmd.Process.Signal(signal)
	_ = cmd.Wait()
	harness.Eventually(t, "the ranks are gone", func() bool { return len(f.processes()) == 0 })
	all, err := jobs.List(f.ledger())
	if len(all) != 1 {
		t.Fatalf("%d jobs can be resumed, %v", len(all), err)
	}
	return f, all[0].ID
}

// A resumed large image has the bytes of an undisturbed job on it alone, and keeps its tiles.
func TestLargeResume(t *testing.T) {
	t.Parallel()
	for format, signal := range map[string]syscall.Signal{"ppm": syscall.SIGKILL, "tif": syscall.SIGINT, "png": syscall.SIGTERM} {
		t.Run(fmt.Sprint(format, " ", signal), func(t *testing.T) {
			t.Parallel()
			f, id := stoppedFolder(t, format, signal)
			status, r := f.command("resume", "--checkpoint-dir", f.ledger(), "--report", "r.json", "-n", "2", id)
			f.mustBeDone(status)
			// The kernel continues a stopped orphan. If it finishes, the first stage is not needed again.
			least := int64(35)
			if format == "png" || len(r.Ranks) == 2 && r.Ranks[0].Tiles+r.Ranks[1].Tiles == 0 { // a PNG keeps only whole segments
				least = 25
			}
			if harness.Restored(r) < least {
				t.Errorf("%d tiles were restored, want at least %d", harness.Restored(r), least)
			}
		})
	}
}

// One other byte in a file of the same size and time makes its tiles useless.
func TestLargeChanged(t *testing.T) {
	t.Parallel()
	f, id := stoppedFolder(t, "ppm", syscall.SIGKILL)
	st, _ := os.Stat(f.in)
	content, err := os.ReadFile(f.in)
	content = bytes.Replace(content, []byte("\n"), []byte(" "), 1) // the pixels stay
	if err := errors.Join(err, os.WriteFile(f.in, content, 0o666), os.Chtimes(f.in, st.ModTime(), st.ModTime())); err != nil {
		t.Fatal(err)
	}
	status, r := f.command("resume", "--checkpoint-dir", f.ledger(), "--report", "r.json", id)
	f.mustBeDone(status)
	if harness.Restored(r) > 0 {
		t.Errorf("%d tiles were restored", harness.Restored(r))
	}
}

func TestLargeRemoved(t *testing.T) {
	t.Parallel()
	f, id := stoppedFolder(t, "ppm", syscall.SIGKILL)
	status, _ := f.command("jobs", "--checkpoint-dir", f.ledger(), "--remove", id)
	if left, _ := os.ReadDir(f.ledger()); status != 0 || len(left)+len(harness.Temporaries(t, f.dir)) > 0 {
		t.Errorf("status %d; left behind: %v, %v", status, left, harness.Temporaries(t, f.dir))
	}
}
