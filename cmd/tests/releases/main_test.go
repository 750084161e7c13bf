// Package releases checks that what each release has stored still opens, as docs/stability.md promises.
//
//	a release's program ─► TestRecord ─► testdata/N-COMMIT.tsv, testdata/N-COMMIT.tar.zst
//
// The archive has what the release has stored. The table has the checksums of the results that the
// release has added. The law is:
//
//	today's result = the release's result, read today = its unfinished job, resumed today
package releases

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

func TestMain(m *testing.M) { harness.Run(m) }

// A release is named by its number and its commit, as in 01-4260c46.
type release string

func releases() (all []release) {
	tables, _ := filepath.Glob("testdata/*.tsv") // the pattern is valid
	for _, table := range tables {
		all = append(all, release(strings.TrimSuffix(filepath.Base(table), ".tsv")))
	}
	return all
}

func (r release) table() string   { return "testdata/" + string(r) + ".tsv" }
func (r release) archive() string { return "testdata/" + string(r) + ".tar.zst" }

func (r release) number() int {
	digits, _, _ := strings.Cut(string(r), "-")
	n, _ := strconv.Atoi(digits)
	return n
}

// A workspace is the working folder of a release, in which a program runs.
type workspace struct {
	harness.Folder
	release
	program string
}

// newWorkspace returns the release's folder, empty, with today's program. Journals and indexes hold
// absolute paths, so the folder has a fixed name, and tests take turns.
func newWorkspace(t *testing.T, r release) workspace {
	t.Helper()
	testsample.Linux(t) // on macOS, /tmp is a link
	w := workspace{harness.Folder{T: t, Dir: "/tmp/halorun-" + string(r)}, r, harness.Program(t)}

	lock, err := os.Open(w.Dir + ".lock") // O_CREATE would refuse the file of another user
	if err != nil {
		lock, err = os.OpenFile(w.Dir+".lock", os.O_CREATE|os.O_RDONLY, 0o444)
	}
	w.Check(err)
	t.Cleanup(func() { lock.Close() })
	w.Check(unix.Flock(int(lock.Fd()), unix.LOCK_EX))

	w.Check(os.RemoveAll(w.Dir))
	w.Check(os.Mkdir(w.Dir, 0o700))
	t.Cleanup(func() { w.Check(os.RemoveAll(w.Dir)) })
	return w
}

// subtest runs a test in the same folder.
func (w workspace) subtest(name string, test func(workspace)) {
	w.T.Run(name, func(t *testing.T) {
		w.T = t
		test(w)
	})
}

const python = "/usr/bin/python3"

// command prepares a command that gets no settings from the user's variables.
func (w workspace) command(program string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(w.Context(), harness.HangTime)
	w.Cleanup(cancel)
	c := exec.CommandContext(ctx, program, args...)
	c.Dir = w.Dir
	if program == w.program {
		c.Args[0] = "halorun" // keeps the path of the checkout out of the history
	}
	c.Env = append([]string{
		"PATH=" + filepath.Dir(w.program) + ":" + os.Getenv("PATH"), "HOME=" + harness.TestsDir, "XDG_STATE_HOME=" + w.Path("state"),
		"HALORUN_PYTHON=" + python, harness.Unhurried,
	}, slices.Concat(harness.Instruments(), w.Env)...)
	return c
}

// try runs the program with the words of a line.
func (w workspace) try(line string) (status int, stdout, stderr string) {
	w.Helper()
	var out, messages strings.Builder
	c := w.command(w.program, strings.Fields(line)...)
	c.Stdout, c.Stderr = &out, &messages
	if err := c.Run(); c.ProcessState == nil {
		w.Fatal(err)
	}
	return c.ProcessState.ExitCode(), out.String(), messages.String()
}

// must runs a line that must succeed, and returns its stdout.
func (w workspace) must(line string) []byte {
	w.Helper()
	status, stdout, stderr := w.try(line)
	if status != 0 {
		w.Fatalf("%s: status %d: %s", line, status, stderr)
	}
	return []byte(stdout)
}

func decode[T any](w workspace, text []byte) (value T) {
	w.Helper()
	w.Check(json.Unmarshal(text, &value))
	return value
}

// report runs a job that must succeed.
func (w workspace) report(line string) job.Report {
	w.Helper()
	return decode[job.Report](w, w.must(line+" --report -"))
}
