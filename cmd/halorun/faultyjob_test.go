package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/jobs"
)

// faultyFormats are the formats of OUTPUT. All ranks write a PPM or TIFF; only the head writes the
// other formats.
var faultyFormats = []string{"ppm", "png", "tif", "jpg"}

// faultyArgs returns the operations and flags of a faulty job with a certain OUTPUT.
func faultyArgs(output string) []string {
	if filepath.Ext(output) == ".tif" { // only without compression do all ranks write their rows in place
		return append([]string{"--format", "tif", "--compression", "none"}, harness.FaultyOps...)
	}
	return harness.FaultyOps
}

// faultyFiles creates the input files of faulty jobs once and returns their folder. It has the same
// image as in.ppm and in.png, of which only one rank can read rows, and want.FORMAT, written by
// one undisturbed rank.
var faultyFiles = sync.OnceValues(func() (string, error) {
	program, err := harness.Build()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(harness.TestsDir, "faulty")
	if err := os.Mkdir(dir, 0o777); err != nil {
		return "", err
	}
	if err := os.WriteFile(filepath.Join(dir, "in.ppm"), harness.Image(310, 400, 3), 0o666); err != nil {
		return "", err
	}
	jobs := [][]string{{"in.png", "blur:size=1"}}
	for _, format := range faultyFormats {
		jobs = append(jobs, append([]string{"want." + format}, faultyArgs("want."+format)...))
	}
	for _, job := range jobs {
		cmd := exec.Command(program, append([]string{"run", "-n", "1", "--checkpoint", "off", "in.ppm"}, job...)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", fmt.Errorf("%v: %w: %s", job, err, out)
		}
	}
	return dir, nil
})

// faultyJob is a job with faults, in its own folder.
type faultyJob struct {
	*testing.T
	program      string
	dir, in, out string
	want         []byte // the OUTPUT of an undisturbed job
	stderr       string // output of the last command
}

// newFaultyJob prepares a job that writes a file in the given format.
func newFaultyJob(t *testing.T, format string) *faultyJob {
	t.Helper()
	program := harness.Built(t)
	files, err := faultyFiles()
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(filepath.Join(files, "want."+format))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	return &faultyJob{T: t, program: program, dir: dir, in: filepath.Join(files, "in.ppm"), out: filepath.Join(dir, "out."+format), want: want}
}

// copyInput gives the job its own copy of INPUT, and returns its content.
func (f *faultyJob) copyInput() []byte {
	f.Helper()
	content, err := os.ReadFile(f.in)
	if err != nil {
		f.Fatal(err)
	}
	f.in = filepath.Join(f.dir, "in.ppm")
	if err := os.WriteFile(f.in, content, 0o666); err != nil {
		f.Fatal(err)
	}
	return content
}

// ledger returns the folder of the job's checkpoints.
func (f *faultyJob) ledger() string { return filepath.Join(f.dir, "ledger") }

// run runs the job and returns its exit status and report.
func (f *faultyJob) run(flags ...string) (int, report) {
	f.Helper()
	args := append([]string{"run", "--report", filepath.Join(f.dir, "r.json"), "--checkpoint-dir", f.ledger(), f.in, f.out}, faultyArgs(f.out)...)
	return f.command(append(args, flags...)...)
}

// command runs a command in the job's folder.
func (f *faultyJob) command(args ...string) (int, report) {
	f.Helper()
	cmd := exec.Command(f.program, args...)
	cmd.Dir = f.dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		f.Fatal(err)
	}
	hangs := time.AfterFunc(harness.HangTime, func() { _ = cmd.Process.Kill() })
	_ = cmd.Wait() // the exit status is in ProcessState
	f.stderr = stderr.String()
	if !hangs.Stop() {
		f.Fatalf("%v hangs: %s", args, f.stderr)
	}
	var r report
	if text, err := os.ReadFile(filepath.Join(f.dir, "r.json")); err == nil {
		if err := json.Unmarshal(text, &r); err != nil {
			f.Errorf("the report: %v", err)
		}
	}
	return cmd.ProcessState.ExitCode(), r
}

// mustBeDone checks that the job succeeded with the right file and left nothing behind.
func (f *faultyJob) mustBeDone(status int) {
	f.Helper()
	got, err := os.ReadFile(f.out)
	if status != 0 || err != nil || !bytes.Equal(got, f.want) {
		f.Errorf("status %d, %v, the right bytes: %t; %s", status, err, bytes.Equal(got, f.want), f.stderr)
	}
	if left := harness.Temporaries(f.T, f.dir); len(left) > 0 {
		f.Errorf("left behind: %v", left)
	}
	left, _ := os.ReadDir(f.ledger())
	if left = slices.DeleteFunc(left, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), jobs.ReceiptPrefix) }); len(left) > 0 {
		f.Errorf("ledger files left behind: %v", left)
	}
	if left := f.processes(); len(left) > 0 {
		f.Errorf("processes left behind: %v", left)
	}
}

// mustSay checks that the last command printed one line with all facts.
func (f *faultyJob) mustSay(facts ...string) {
	f.Helper()
	if strings.Count(f.stderr, "\n") != 1 {
		f.Errorf("want one line: %q", f.stderr)
	}
	f.mustMention(facts...)
}

// mustMention checks that the last command printed all facts.
func (f *faultyJob) mustMention(facts ...string) {
	f.Helper()
	for _, fact := range facts {
		if !strings.Contains(f.stderr, fact) {
			f.Errorf("%q lacks %q", f.stderr, fact)
		}
	}
}

// processes returns the IDs of the job's processes, which are those that work in its folder.
func (f *faultyJob) processes() (pids []int) {
	folders, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, folder := range folders {
		if to, err := os.Readlink(folder); err == nil && to == f.dir {
			pid, _ := strconv.Atoi(strings.Split(folder, "/")[2])
			pids = append(pids, pid)
		}
	}
	return pids
}

// stoppedRank waits until a rank of the job has stopped itself, and returns its process ID.
func (f *faultyJob) stoppedRank(rank int) (pid int) {
	f.Helper()
	testsample.Linux(f.T)
	harness.Eventually(f.T, fmt.Sprintf("rank %d has stopped", rank), func() bool {
		for _, p := range f.processes() {
			name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", p))
			if state := harness.Stat(p); string(name) == fmt.Sprintf("halorun rank %d\n", rank) && len(state) > 0 && state[0] == "T" {
				pid = p
			}
		}
		return pid != 0
	})
	return pid
}
