package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/platform"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/observe/progress/terminaltest"
)

// pseudoTerminal is a terminal that keeps its text.
type pseudoTerminal struct {
	*os.File
	keyboard io.Writer

	mu   sync.Mutex
	text bytes.Buffer
}

func newPseudoTerminal(t *testing.T, columns, rows int) *pseudoTerminal {
	t.Helper()
	screen, terminal := terminaltest.Open(t, columns, rows)
	p := &pseudoTerminal{File: terminal, keyboard: screen}
	go func() {
		b := make([]byte, 4096)
		for {
			n, err := screen.Read(b)
			if err != nil {
				return
			}
			p.mu.Lock()
			p.text.Write(b[:n])
			p.mu.Unlock()
		}
	}()
	return p
}

func (p *pseudoTerminal) shown() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

// afterBar returns the text after the last progress bar.
func (p *pseudoTerminal) afterBar() string {
	text := p.shown()
	return text[strings.LastIndex(text, "[=")+1:]
}

// heldHere starts a job on its own terminal that blocks until its OUTPUT is read. It returns when
// the progress bar is visible.
func heldHere(t *testing.T, state string, flags ...string) (*exec.Cmd, *pseudoTerminal, *os.File) {
	t.Helper()
	in := filepath.Join(t.TempDir(), "in.pgm")
	if err := os.WriteFile(in, harness.Image(3000, 3000, 1), 0o666); err != nil {
		t.Fatal(err)
	}
	terminal := newPseudoTerminal(t, 80, 24)
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { read.Close() })
	job := harness.Command(t, append([]string{"run", "-n", "2", "--format", "pgm", in, "-", "invert"}, flags...)...)
	job.Stdout, job.Stdin, job.Stderr = write, terminal.File, terminal.File
	job.Env = append(os.Environ(), "TERM=xterm", "HALORUN_PROGRESS=", "XDG_STATE_HOME="+state, "TMPDIR="+state)
	job.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	write.Close()
	t.Cleanup(func() {
		_ = job.Process.Kill()
		_ = job.Wait()
	})
	harness.Eventually(t, "there is a bar", func() bool { return strings.Contains(terminal.shown(), "[=") })
	return job, terminal, read
}

// When a job is suspended or ends, its progress bar disappears and the terminal has its old
// settings.
func TestLiveView(t *testing.T) {
	testsample.Linux(t)
	t.Parallel()
	for _, end := range []string{"done", "interrupted"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			state := t.TempDir()
			job, terminal, output := heldHere(t, state)
			before, err := platform.Terminal(int(terminal.Fd()))
			if err != nil {
				t.Fatal(err)
			}
			signal := func(s syscall.Signal) {
				if err := job.Process.Signal(s); err != nil {
					t.Fatal(err)
				}
			}
			signal(syscall.SIGTSTP)
			harness.Eventually(t, "it is suspended, without a bar", func() bool {
				fields := harness.Stat(job.Process.Pid)
				return len(fields) > 0 && fields[0] == "T" && strings.HasSuffix(terminal.shown(), "\x1b[J")
			})
			shown := len(terminal.shown())
			signal(syscall.SIGCONT)
			harness.Eventually(t, "the job continues, with a bar", func() bool { return strings.Contains(terminal.shown()[shown:], "[=") })
			fact := ""
			if end == "done" {
				if n, err := io.Copy(io.Discard, output); err != nil || n < 9_000_000 {
					t.Errorf("%d bytes, %v", n, err)
				}
				_ = job.Wait()
			} else {
				signal(syscall.SIGINT)
				_ = job.Wait()
				fact = "SIGINT"
			}
			if got := job.ProcessState.ExitCode(); got != map[string]int{"done": 0, "interrupted": 130}[end] {
				t.Errorf("exit status %d", got)
			}
			harness.Eventually(t, "the bar is gone, and at most one line follows", func() bool {
				_, after, gone := strings.Cut(terminal.afterBar(), "\x1b[J")
				return gone && strings.Contains(after, fact) && (after == "") == (fact == "") && (after == "" || strings.Index(after, "\r\n") == len(after)-2)
			})
			if after, err := platform.Terminal(int(terminal.Fd())); err != nil || *after != *before {
				t.Errorf("the terminal was %+v and is %+v, %v", before, after, err)
			}
			if strings.Contains(terminal.shown(), "\x1b[?") {
				t.Errorf("modes of the terminal were changed: %q", terminal.shown())
			}
		})
	}
}

// 'halorun top' and --metrics show a running job. A killed job no longer counts as running.
func TestTopAndMetrics(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	job, terminal, _ := heldHere(t, state, "--metrics", ":0")
	top := func(args ...string) string {
		t.Helper()
		cmd := harness.Command(t, append([]string{"top"}, args...)...)
		cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+state, "TMPDIR="+state) // other jobs may have sockets in both
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v", args, err)
		}
		return string(out)
	}
	var snap struct {
		Jobs []struct {
			Job, State string
			Ranks      []struct{ Result map[string]any }
		}
	}
	if err := json.Unmarshal([]byte(top("--json")), &snap); err != nil {
		t.Fatal(err)
	}
	if len(snap.Jobs) != 1 || snap.Jobs[0].State != "running" || len(snap.Jobs[0].Ranks) != 2 {
		t.Fatalf("%+v", snap)
	}
	if r := snap.Jobs[0].Ranks[1].Result; r["resident_bytes"].(float64) < 1<<20 || r["cpu_seconds"].(float64) <= 0 {
		t.Errorf("a rank says %v", r)
	}
	if text := top(snap.Jobs[0].Job[:4]); !strings.Contains(text, "running") || !strings.Contains(text, "RECEIVED/S") {
		t.Errorf("%s", text)
	}

	// On a terminal, the view is updated until q is pressed.
	other := newPseudoTerminal(t, 100, 30)
	before, _ := platform.Terminal(int(other.Fd()))
	live := harness.Command(t, "top", "--interval", "100ms")
	live.Stdin, live.Stdout, live.Stderr = other.File, other.File, other.File
	live.Env = append(os.Environ(), "TERM=xterm", "HALORUN_PROGRESS=", "XDG_STATE_HOME="+state, "TMPDIR="+state)
	live.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := live.Start(); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "it is drawn thrice", func() bool { return strings.Count(other.shown(), "RANK  HOST") > 2 })
	if _, err := other.keyboard.Write([]byte("q")); err != nil {
		t.Fatal(err)
	}
	if err := live.Wait(); err != nil {
		t.Errorf("%v: %s", err, other.shown())
	}
	if after, _ := platform.Terminal(int(other.Fd())); *after != *before {
		t.Errorf("the terminal was %+v and is %+v", before, after)
	}

	url := regexp.MustCompile(`http://\S+/`).FindString(terminal.shown())
	get := func(path string) string {
		t.Helper()
		r, err := http.Get(url + path)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		if err != nil || r.StatusCode != http.StatusOK {
			t.Errorf("%s: %s %s %v", path, r.Status, b, err)
		}
		return string(b)
	}
	if m := get("metrics"); !strings.Contains(m, "halorun_job_ranks 2\n") || !strings.Contains(m, `halorun_rank_cpu_seconds_total{rank="1"`) {
		t.Errorf("%s", m)
	}
	if h := get("healthz"); !strings.Contains(h, `"heard":2`) {
		t.Errorf("%s", h)
	}
	second := harness.Command(t, "run", "--metrics", strings.TrimSuffix(strings.TrimPrefix(url, "http://"), "/"), "../../testdata/camera.png", filepath.Join(t.TempDir(), "out.png"), "invert")
	second.Stderr = nil
	var exit *exec.ExitError
	if _, err := second.Output(); !asExit(err, &exit) || exit.ExitCode() != exitStart || !strings.Contains(string(exit.Stderr), syscall.EADDRINUSE.Error()) {
		t.Errorf("a second job at the same address: %v", err)
	}
	if err := job.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = job.Wait()
	if text := top("--json"); !strings.Contains(text, `"jobs":[]`) {
		t.Errorf("%s", text)
	}
	if left, _ := filepath.Glob(filepath.Join(state, "halorun", "run", "*", "*.sock")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// q quits 'halorun top --host' at once, even if the other host sends nothing.
func TestTopQuit(t *testing.T) {
	t.Parallel()
	ssh := filepath.Join(t.TempDir(), "ssh")
	script := `#!/bin/sh
echo '{"jobs":[{"job":"aabbccdd","run":"aabbccdd","state":"running","size":1}]}'
exec sleep 300
`
	if err := os.WriteFile(ssh, []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	terminal := newPseudoTerminal(t, 100, 30)
	top := harness.Command(t, "top", "--host", "far", "--ssh", ssh, "--interval", "5m")
	top.Stdin, top.Stdout, top.Stderr = terminal.File, terminal.File, terminal.File
	top.Env = append(os.Environ(), "TERM=xterm")
	top.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := top.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- top.Wait() }()
	defer top.Process.Kill()
	harness.Eventually(t, "the job is shown", func() bool { return strings.Contains(terminal.shown(), "aabbccdd") })
	if _, err := terminal.keyboard.Write([]byte("q")); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("%v: %s", err, terminal.shown())
		}
	case <-time.After(20 * time.Second):
		t.Errorf("top still waits for the other host: %s", terminal.shown())
	}
}

// Ranks do not count as silent while OUTPUT is put in place, when no heartbeats are read.
func TestLiveCommit(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	in := filepath.Join(state, "in.pgm")
	if err := os.WriteFile(in, harness.Image(300, 700, 1), 0o666); err != nil { // larger than a pipe's buffer, smaller than the output queue
		t.Fatal(err)
	}
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	job := harness.Command(t, "run", "-n", "2", "--metrics", ":0", "--heartbeat-timeout", "1s", "--format", "pgm", in, "-", "invert")
	job.Stdout, job.Stderr = write, nil
	job.Env = append(os.Environ(), "XDG_STATE_HOME="+state)
	stderr, err := job.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	write.Close()
	defer job.Wait()
	defer job.Process.Kill()
	lines := bufio.NewScanner(stderr)
	lines.Scan()
	url := regexp.MustCompile(`http://\S+/`).FindString(lines.Text())
	harness.Eventually(t, "no rank is heard any more", func() bool {
		cmd := harness.Command(t, "top", "--json")
		cmd.Env = job.Env
		out, err := cmd.Output()
		var snap struct {
			Jobs []struct {
				Time       time.Time
				Committing *time.Time
				Ranks      []struct{ Heard time.Time }
			}
		}
		if err != nil || json.Unmarshal(out, &snap) != nil || len(snap.Jobs) == 0 || snap.Jobs[0].Committing == nil {
			return false
		}
		for _, r := range snap.Jobs[0].Ranks {
			if snap.Jobs[0].Time.Sub(r.Heard) < 2*time.Second {
				return false
			}
		}
		return true
	})
	r, err := http.Get(url + "healthz")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if b, err := io.ReadAll(r.Body); err != nil || r.StatusCode != http.StatusOK || !strings.Contains(string(b), `"heard":2`) {
		t.Errorf("%s: %s %v", r.Status, b, err)
	}
	if n, err := io.Copy(io.Discard, read); err != nil || n < 210_000 {
		t.Errorf("%d bytes, %v", n, err)
	}
	if err := job.Wait(); err != nil {
		t.Error(err)
	}
}

func asExit(err error, exit **exec.ExitError) bool {
	e, ok := err.(*exec.ExitError)
	*exit = e
	return ok
}

// The progress in the JSON stream never decreases, even after losses, and is complete only at the
// end. Each line is JSON.
func TestProgressOverLosses(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	dir := t.TempDir()
	in := filepath.Join(dir, "in.ppm")
	if err := os.WriteFile(in, harness.Image(900, 700, 3), 0o666); err != nil {
		t.Fatal(err)
	}
	job := harness.Command(t, "run", "-n", "3", "--progress", "json", "-x", "HALORUN_KERNELS=go", "--inject", "kill:rank=1,at=compute,tile=3", "--inject", "kill:rank=2,at=compute,tile=0,epoch=2", "--tile-rows", "20",
		in, filepath.Join(dir, "out.ppm"), "bilateral", "blur:size=31", "edges")
	job.Env = append(os.Environ(), "XDG_STATE_HOME="+dir)
	job.Stderr = nil
	stderr, err := job.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := job.Start(); err != nil {
		t.Fatal(err)
	}
	last, kinds := 0.0, make(map[string]int)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		var line struct {
			Time     time.Time
			Kind     string
			Fraction *float64
			State    string
		}
		if err := json.Unmarshal(lines.Bytes(), &line); err != nil {
			t.Fatalf("%s: %v", lines.Text(), err)
		}
		kinds[line.Kind]++
		if f := line.Fraction; f != nil {
			if *f < last || *f >= 1 {
				t.Errorf("%s after %v", lines.Text(), last)
			}
			last = *f
		}
	}
	if err := job.Wait(); err != nil {
		t.Error(err)
	}
	if kinds["begin"] != 1 || kinds["end"] != 1 || kinds["event"] < 2 {
		t.Errorf("%v", kinds)
	}
}
