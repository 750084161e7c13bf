package harness

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// WriteProgram writes a program in another process. If this process wrote it, children started at
// the same time would inherit the open file, and Linux does not run a program that is open for
// writing.
func WriteProgram(t testing.TB, path string, program []byte) {
	t.Helper()
	cmd := bounded(t, hangTime, "sh", "-c", `rm -f "$0" && cat >"$0" && chmod 755 "$0"`, path)
	cmd.Stdin = bytes.NewReader(program)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// ShareProgram gives a program a second name, or else copies it. Tests must not write to either.
func ShareProgram(t testing.TB, from, to string) {
	t.Helper()
	if os.Link(from, to) == nil {
		return
	}
	out, err := bounded(t, hangTime, "install", "-m", "755", from, to).CombinedOutput() // see WriteProgram
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// Followed is a running command whose messages a test reads.
type Followed struct {
	*exec.Cmd
	T      *testing.T
	stderr io.Closer
	lines  *bufio.Scanner
	Said   []string
}

func Follow(t *testing.T, cmd *exec.Cmd) *Followed {
	t.Helper()
	cmd.WaitDelay = Patience
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		killAll(cmd)
		_ = cmd.Wait() // the test may have waited
	})
	return &Followed{Cmd: cmd, T: t, stderr: stderr, lines: bufio.NewScanner(stderr)}
}

// Scan adds the next line to Said, and reports whether there was one.
func (f *Followed) Scan() bool {
	defer watch(f.T, f.Cmd, "a line", f.stderr)()
	more := f.lines.Scan()
	f.Said = append(f.Said, f.lines.Text())
	return more
}

// Await returns the first line that has both facts.
func (f *Followed) Await(one, other string) string {
	f.T.Helper()
	defer watch(f.T, f.Cmd, "a line with "+one, f.stderr)()
	for i := 0; i < len(f.Said) || f.Scan(); i++ {
		if strings.Contains(f.Said[i], one) && strings.Contains(f.Said[i], other) {
			return f.Said[i]
		}
	}
	f.T.Fatalf("no line with %q and %q: %q", one, other, f.Said)
	return ""
}

// Wait is exec.Cmd.Wait with a deadline.
func (f *Followed) Wait() error {
	defer watch(f.T, f.Cmd, "the end", f.stderr)()
	return f.Cmd.Wait()
}

func (f *Followed) MustExit(status int) {
	f.T.Helper()
	defer watch(f.T, f.Cmd, "the end", f.stderr)()
	for f.Scan() {
	}
	f.T.Log(strings.Join(f.Said, "\n"))
	err := f.Wait()
	if f.ProcessState.ExitCode() != status {
		f.T.Fatalf("%v: %v, want status %d", f.Args, err, status)
	}
}

// Alternate runs commands in turn, once to warm up and then the given number of rounds, and returns
// their medians in milliseconds.
func Alternate(b *testing.B, rounds int, commands map[string]string, run func(command string)) {
	b.Helper()
	took := make(map[string][]time.Duration)
	for i := range rounds + 1 {
		for name, command := range commands {
			began := time.Now()
			run(command)
			if i > 0 {
				took[name] = append(took[name], time.Since(began))
			}
		}
	}
	for name, all := range took {
		slices.Sort(all)
		b.ReportMetric(1000*all[len(all)/2].Seconds(), name+"-ms")
	}
	b.ReportMetric(0, "ns/op")
}

// Command returns a command that runs the program, for at most HangTime. If the test fails, the
// program's stderr is logged.
func Command(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	return DelayedCommand(t, 0, args...)
}

// DelayedCommand is Command for a program that the test holds up for some time.
func DelayedCommand(t *testing.T, delay time.Duration, args ...string) *exec.Cmd {
	t.Helper()
	c := bounded(t, delay+hangTime, Program(t), args...)
	c.Args[0] = "halorun"
	var stderr bytes.Buffer
	c.Stderr = &stderr
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%v: %s", args, stderr.String())
		}
	})
	return c
}

// ResultOf returns what 'halorun convert' makes of an image.
func ResultOf(t *testing.T, in []byte, format string, ops ...string) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/in", in, 0o666); err != nil {
		t.Fatal(err)
	}
	if err := Command(t, append([]string{"run", dir + "/in", dir + "/out." + format}, ops...)...).Run(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(dir + "/out." + format)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
