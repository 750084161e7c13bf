package cluster

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/launcher/control"
)

// buildProgram builds a user of launcher/spmd in a folder, and returns its path.
func buildProgram(t *testing.T, dir, source string) string {
	path := filepath.Join(dir, filepath.Base(source))
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", path, source).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

func TestHeatIsTheSameOnAnyRanks(t *testing.T) {
	t.Parallel()
	heat := buildProgram(t, t.TempDir(), "halorun/launcher/spmd/heat")
	var want []byte
	for _, ranks := range []string{"1", "3", "19"} {
		harness.Follow(t, exec.Command(heat, "-n", ranks, "-size", "40", "-steps", "30", "-out", heat+ranks)).MustExit(0)
		got, err := os.ReadFile(heat + ranks)
		if err != nil || (want != nil && !bytes.Equal(got, want)) {
			t.Errorf("%s ranks give another picture: %v", ranks, err)
		}
		want = got
	}

	unwritable := exec.Command("sh", "-c", `"$0" -n 1 -size 9 -steps 1 -out "$0.png" 1</dev/null`, heat)
	harness.Follow(t, unwritable).MustExit(control.StatusFailed)

	linked, err := exec.Command("go", "list", "-deps", "halorun/launcher/spmd").Output()
	heavy := regexp.MustCompile(`.*(codec|kernels|Azure|aws|minio).*`).Find(linked)
	if err != nil || heavy != nil {
		t.Errorf("spmd links %q: %v", heavy, err)
	}
}

// The example gives the pixels of 'halorun convert', also after it has lost a host.
func TestFilterEqualsConvert(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	filter := buildProgram(t, l.Dir, "halorun/launcher/spmd/filter")
	convert := func(args ...string) []byte {
		if e := l.Halorun("h1", append([]string{"convert", "--overwrite", "--keep-alpha=false"}, args...)...); e.Status != 0 {
			t.Fatalf("%v: %+v", args, e)
		}
		result, _ := os.ReadFile(args[1])
		return result
	}
	in, out := l.Shared("in.png"), l.Shared("out.png")
	l.Write(l.Shared("in.ppm"), harness.Image(200, 301, 3), 0o644)
	convert(l.Shared("in.ppm"), in)
	start := func(hosts string, passes int) *harness.Followed {
		return harness.Follow(t, l.Command("h1", filter, "--host", hosts, "-passes", fmt.Sprint(passes), in, out))
	}
	mustBeRight := func(job *harness.Followed, passes int) {
		job.MustExit(0)
		want := convert(append([]string{in, l.Shared("want.ppm")}, slices.Repeat([]string{"blur:size=5"}, passes)...)...)
		if got := convert(out, l.Shared("got.ppm")); len(got) == 0 || !bytes.Equal(got, want) {
			t.Fatalf("%v: the pixels differ from those of halorun convert", job.Args)
		}
	}
	mustBeRight(start("h1", 3), 3)

	// A job may finish its passes before the cable is cut. The next one then has more.
	for passes := 150; ; passes *= 2 {
		job := start("h1:2,h2:2,h3:3", passes)
		job.Await("7 ranks", "pass 0")
		l.Cut("h3")
		mustBeRight(job, passes)
		if strings.Count(strings.Join(job.Said, "\n"), "have begun at pass") > 1 {
			return
		}
		if passes > 2000 {
			t.Fatal("no job has begun again after the loss")
		}
		l.Heal("h3")
	}
}

// A reader may give the example another kernel. Its colours are then those of conv, and alpha stays.
func TestFilterWithOtherKernels(t *testing.T) {
	t.Parallel()
	example, dir := filepath.Join(harness.Root, "launcher/spmd/filter/main.go"), t.TempDir()
	source, err := os.ReadFile(example)
	if err != nil {
		t.Fatal(err)
	}
	run := func(program string, args ...string) {
		c := exec.CommandContext(t.Context(), program, args...)
		c.Dir = dir
		harness.Follow(t, c).MustExit(0)
	}
	convert := func(args ...string) []byte {
		run(harness.Program(t), append([]string{"convert", "--no-history", "--overwrite"}, args...)...)
		result, _ := os.ReadFile(filepath.Join(dir, args[1]))
		return result
	}
	convert(filepath.Join(harness.Root, "testdata/coffee.png"), "in.png", "resize:90")
	build := func(matrix, shift string) string {
		changed := strings.Replace(string(source), "world, kernel, 8)", "world, mat.NewDense("+matrix+"), "+shift+")", 1)
		if err := os.WriteFile(dir+"/main.go", []byte(changed), 0o600); err != nil {
			t.Fatal(err)
		}
		return buildProgram(t, t.TempDir(), dir+"/main.go")
	}

	out, err := exec.CommandContext(t.Context(), build("1, 3, []float64{1, -2, 1}", "8"), dir+"/in.png", dir+"/out.png").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "would darken") {
		t.Errorf("with the shift of the blur: %v: %s", err, out)
	}
	for conv, matrix := range map[string]string{
		"0 1 0;1 -4 1;0 1 0": "3, 3, []float64{0, 1, 0, 1, -4, 1, 0, 1, 0}",
		"-1 0 2":             "1, 3, []float64{-1, 0, 2}",
		"3;0;0;-1;0;0;-1":    "7, 1, []float64{3, 0, 0, -1, 0, 0, -1}",
	} {
		run(build(matrix, "0"), "-n", "3", "in.png", "out.png")
		if !bytes.Equal(convert("out.png", "got.pam"), convert("in.png", "want.pam", "conv:kernel="+conv)) {
			t.Errorf("%s: the pixels differ from those of conv", conv)
		}
	}
}

func TestOwnProgram(t *testing.T) {
	t.Parallel()
	l := harness.NewLab(t, 3)
	counter := buildProgram(t, l.Dir, "./testdata/counter")
	start := func(line string) *harness.Followed {
		return harness.Follow(t, l.Command("h1", counter, strings.Fields(line)...))
	}

	for _, c := range []struct {
		line, says string
		status     int
	}{
		{"--host h1,h2 -fault error", "rank 1 on host h2: no luck", control.StatusFailed},
		{"--host h1:2 -fault panic", "rank 1 on host h1: panic: no luck", control.StatusFailed},
		{"-n 2 -fault return", "the peer has said goodbye", control.StatusFailed},
		{"-n 2 -fault order", "save steps in ascending order", control.StatusFailed},
		{"-n 2 -fault exit", "replaced 3 times", control.StatusRanks},
		{"-n 1 \xff", "use valid UTF-8", control.StatusUsage},
		{"-n 3 --host h1,h2", "on 2 hosts; add slots, or use --oversubscribe", control.StatusUsage},
		{"--port-range 9-1", "ports from 1 to 65535", control.StatusUsage},
		{"--cluster slurm", "or use --cluster auto", control.StatusUsage},
		{"-n 2 print -n 3", "put flags first", 0},
	} {
		job := start(c.line)
		line := job.Await("counter: ", c.says)
		if !strings.HasSuffix(line, c.says) {
			t.Errorf("%s: %q advises more than the program can do", c.line, line)
		}
		job.MustExit(c.status)
	}

	printing := l.Command("h1", counter, strings.Fields("--host h2 -n 2 -x WORD=a -iface b --port-range 27000-27003 print")...)
	printing.Env = append(printing.Env, "HALORUN_OVERSUBSCRIBE=true")
	if out, err := printing.Output(); err != nil || string(out) != fmt.Sprintf("%300000s", "ab") {
		t.Errorf("stdout has %d bytes, and ends with %q: %v", len(out), bytes.TrimLeft(out, " "), err)
	}

	job := start("--host h2,h3:2 -fault wait")
	job.Await("waiting", "step 4")
	l.Kill("h2", "halorun rank 0", syscall.SIGKILL)
	job.Await("waiting", "step 8")
	l.Cut("h3")
	for rank := range 3 {
		job.Await(fmt.Sprintf("rank %d of 3", rank), "30 from step 8")
	}
	job.MustExit(0)
	l.MustBeClean("h1", "h2", "h3")
}

func TestOnlyDeadlocksEndAProgram(t *testing.T) {
	t.Parallel()
	counter := buildProgram(t, t.TempDir(), "./testdata/counter")
	command := func(ranks, pattern string) *exec.Cmd {
		return exec.Command(counter, "--heartbeat-timeout", "1m", "-n", ranks, pattern)
	}
	var jobs sync.WaitGroup
	defer jobs.Wait()

	for _, c := range []struct{ ranks, pattern, says string }{
		{"1", "all receive", `rank 0 is waiting in Recv at patterns.go:\d+\n.*for rank 0 in recv \(tag 1\)`},
		{"19", "all receive", `ranks 0-18 are waiting in Recv at patterns.go`},
		{"3", "all send", `in Send at patterns.go.*rank 2 .* for rank 0 in send \(tag 1\)`},
		{"2", "roots", `ranks 0-1 are waiting in Bcast at patterns.go`},
		{"2", "own roots", `bcast number 1.*(unlike|same) roots`},
		{"2", "tag", `recv \(tag 8\); no call receives the message from rank 0 \(tag 7\)`},
		{"2", "collectives", `rank 0 is waiting in Allreduce at patterns.go.*rank 1 is waiting in Barrier at`},
		{"2", "return", `returned too early: recv from rank 0 .*\(tag 8\) at patterns.go:\d+`},
		{"19", "return", `rank 0 is done, since the function has returned; ranks 1-18 are waiting in Recv`},
		{"2", "goexit", `runtime.Goexit.*patterns.go:\d+`},
		{"2", "group receives", `for rank 1 in recv \(tag 3\)`},
	} {
		jobs.Go(func() {
			job := command(c.ranks, c.pattern)
			out, _ := job.CombinedOutput()
			if job.ProcessState.ExitCode() != control.StatusFailed || !regexp.MustCompile("(?s)"+c.says).Match(out) {
				t.Errorf("%s on %s ranks: %v\n%s", c.pattern, c.ranks, job.ProcessState, out)
			}
		})
	}

	for _, right := range []string{"slow", "goroutine", "group", "timer", "channel", "child", "pending", "deadline", "cancel", "after context"} {
		jobs.Go(func() {
			if out, err := command("2", right).CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", right, err, out)
			}
		})
	}

	for _, sleep := range []string{"select", "Done by a timer"} {
		jobs.Go(func() {
			if out, err := command("2", sleep).CombinedOutput(); err != nil || bytes.Contains(out, []byte("deadlock")) {
				t.Errorf("%s: %v\n%s", sleep, err, out)
			}
		})
	}

	for pattern, says := range map[string]string{
		"idle goroutine": "rank 0 has a goroutine at patterns.go",
		"forgotten Done": "ranks 0-1 are waiting in sync.WaitGroup.Wait at patterns.go",
	} {
		unsure := command("2", pattern)
		job := harness.Follow(t, unsure)
		job.Await("possible deadlock", says)
		unsure.Process.Signal(syscall.SIGTERM)
		job.MustExit(128 + int(syscall.SIGTERM))
	}
}
