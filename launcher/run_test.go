package launcher_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/testutil/testsample"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/roster"
)

// soon is much longer than any step of these tests takes, even on a busy machine.
const soon = time.Minute

func config(t testing.TB, size int, s spec) launcher.Config {
	t.Helper()
	b, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	return launcher.Config{AgentArgs: []string{"agent"}, RankArgs: []string{"rank"}, Setup: launcher.Setup{Size: size}, Threads: 2, Job: "test", Spec: b, Version: "test"}
}

// elsewhere moves all ranks except the first to an agent of another host. In place of ssh, a shell
// on this machine starts the agent.
func elsewhere(t testing.TB, c *launcher.Config, agent string) {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	c.Hosts = []hostfiles.Host{{Name: name}, {Name: "elsewhere", User: "somebody", Origin: "a test"}}
	c.Placement = make([]int, c.Size)
	for i := range c.Placement[1:] {
		c.Placement[i+1] = 1
	}
	c.SSH = []string{"/bin/sh", "-c", `for command; do :; done; eval "$command"`, "ssh"}
	c.RemotePath, c.AgentArgs = exe, []string{agent}
}

// run runs the job, and fails the test if that takes longer than soon.
func run(t *testing.T, c launcher.Config) (*launcher.Result, error) {
	t.Helper()
	hangs := errors.New("it hangs")
	ctx, cancel := context.WithTimeoutCause(t.Context(), soon, hangs)
	defer cancel()
	result, err := launcher.Run(ctx, c)
	if errors.Is(err, hangs) {
		t.Fatal(err)
	}
	if result == nil || result.Epochs != 1 || len(result.Ranks) != c.Size {
		t.Fatalf("result %+v of %d ranks", result, c.Size)
	}
	return result, err
}

// A job does not depend on its spare hosts: if one refuses the connection, the launcher still waits
// for the host that has ranks. If one does not answer, the job starts without it.
func TestSpareIsDown(t *testing.T) {
	// These addresses are reserved for documentation. The script below never connects to them.
	const slow, spare, silent = "198.51.100.71", "203.0.113.72", "203.0.113.73"
	ssh := filepath.Join(t.TempDir(), "connect")
	script := `#!/bin/sh
for last; do host=$command; command=$last; done
case $host in
` + slow + `) sleep 1; exec sh -c "$command" ;;
` + silent + `) exec sleep 1000 ;;
*) echo no route to host >&2; exit 255 ;;
esac
`
	if err := os.WriteFile(ssh, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := config(t, 1, spec{Act: "nothing"})
	c.Hosts = []hostfiles.Host{{Name: slow, Slots: 1, Origin: "test"}, {Name: spare, Slots: 1, Origin: "test"}, {Name: silent, Slots: 1, Origin: "test"}}
	c.LaunchTimeout = time.Hour
	c.Placement, c.Spares, c.SSH, c.RemotePath, c.MaxRestarts = []int{0}, []int{1, 2}, []string{ssh}, exe, 3
	var notices []string
	c.Notices = func(text notice.Text) { notices = append(notices, text.String()) }
	result, err := run(t, c)
	if err != nil || result.Restarts != 0 {
		t.Errorf("%d restarts, %v", result.Restarts, err)
	}
	if len(notices) != 2 || !strings.Contains(notices[0], spare) || !strings.Contains(notices[1], silent) {
		t.Errorf("notices %q", notices)
	}
}

// gathered holds the lines that ranks printed, by stream.
type gathered struct {
	mu    sync.Mutex
	lines map[string][]string
}

func (g *gathered) add(_ int, _, stream, line string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lines == nil {
		g.lines = make(map[string][]string)
	}
	g.lines[stream] = append(g.lines[stream], line)
}

func hostname(t *testing.T) string {
	t.Helper()
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	return host
}

func TestRanksMeet(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, 2, 7} {
		c := config(t, n, spec{Act: "meet"})
		result, err := run(t, c)
		if err != nil {
			t.Fatalf("%d ranks: %v", n, err)
		}
		if len(result.Events) != 0 {
			t.Errorf("%d ranks: unexpected events %v", n, result.Events)
		}
		pids := make(map[int]bool)
		var key []byte
		for i, r := range result.Ranks {
			var m met
			if err := json.Unmarshal(r.Result, &m); err != nil {
				t.Fatal(err)
			}
			want := met{
				Job: "test", Rank: i, Size: n, Member: r.Member, Epoch: 1, Threads: 2, Host: hostname(t),
				PID: r.PID, Group: r.PID, Agent: os.Getpid(), AGrp: syscall.Getpgrp(), Key: m.Key,
			}
			for peer := range n {
				want.Hosts = append(want.Hosts, want.Host)
				want.First = append(want.First, fmt.Sprintf("0 of %d", peer))
				want.Later = append(want.Later, fmt.Sprintf("2 of %d", peer))
			}
			if got, want := fmt.Sprintf("%+v", m), fmt.Sprintf("%+v", want); got != want {
				t.Errorf("rank %d of %d learned\n%s; want\n%s", i, n, got, want)
			}
			if r.Rank != i || r.Host != want.Host || r.Threads != 2 || r.Status != 0 || r.Signal != 0 {
				t.Errorf("rank %d of %d: result %+v", i, n, r)
			}
			if r.MaxRSSBytes < 1<<20 || r.MaxRSSBytes > 1<<30 {
				t.Errorf("rank %d of %d: %d bytes resident", i, n, r.MaxRSSBytes)
			}
			if i > 0 && !bytes.Equal(m.Key, key) {
				t.Errorf("rank %d of %d has another key", i, n)
			}
			key = m.Key
			pids[r.PID] = true
		}
		if len(pids) != n {
			t.Errorf("%d ranks are %d processes", n, len(pids))
		}
	}
}

// Links carry large messages both ways, to ranks on this machine and on other hosts. If a rank is
// lost, the other links stay, and a new process gets a new one.
func TestLinks(t *testing.T) {
	t.Parallel()
	const messages, size = 100, 70_000
	c := config(t, 3, spec{Act: "echo", Rank: 1, Args: []string{strings.Repeat("x", messages/2)}})
	elsewhere(t, &c, "agent")
	c.MaxRestarts = 1
	var mu sync.Mutex
	ends := make(map[uint32]int) // how many messages came back, by member
	c.Serve = func(member uint32, link *control.Link) {
		message := func(i int) []byte { return bytes.Repeat([]byte{byte(i), byte(member)}, size/2) }
		go func() {
			for i := range messages {
				if link.Send(t.Context(), message(i)) != nil {
					return
				}
			}
			_ = link.Send(t.Context(), nil) // the counts show whether it arrived
		}()
		for i := 0; ; i++ {
			b, err := link.Recv(t.Context())
			if err != nil {
				mu.Lock()
				ends[member] = i
				mu.Unlock()
				if lost := new(roster.RankDied); errors.As(err, &lost) != (member == 1) {
					t.Errorf("the link to member %d ended: %v", member, err)
				}
				return
			}
			if !bytes.Equal(b, message(i)) {
				t.Errorf("message %d of member %d is another one", i, member)
			}
		}
	}
	result, err := launcher.Run(t.Context(), c)
	if err != nil || result.Restarts != 1 {
		t.Fatalf("%d restarts, %v", result.Restarts, err)
	}
	if want := map[uint32]int{0: messages, 1: messages / 2, 2: messages, 3: messages}; !maps.Equal(ends, want) {
		t.Errorf("messages by member: %v; want %v", ends, want)
	}
}

func TestNoRanks(t *testing.T) {
	for _, n := range []int{0, -1} {
		var start *roster.StartError
		if _, err := launcher.Run(t.Context(), launcher.Config{Setup: launcher.Setup{Size: n}}); !errors.As(err, &start) {
			t.Errorf("%d ranks: %v; want a StartError", n, err)
		}
	}
}

// Only the ranks get the key, the control stream and the inherited files.
func TestNothingLeaks(t *testing.T) {
	testsample.Linux(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "in"), []byte("the input"), 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := os.Open(filepath.Join(dir, "in"))
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := os.Create(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	passed, err := passedOn()
	if err != nil {
		t.Fatal(err)
	}
	c := config(t, 1, spec{Act: "inspect", Args: passed})
	c.Files = []*os.File{in, out}
	result, err := run(t, c)
	if err != nil {
		t.Fatal(err)
	}
	if problems := string(result.Ranks[0].Result); problems != "" {
		t.Error(problems)
	}
	if b, err := os.ReadFile(out.Name()); err != nil || string(b) != "rank 0 read the input" {
		t.Errorf("the ranks wrote %q, %v", b, err)
	}
}

func TestLinesAreWhole(t *testing.T) {
	t.Parallel()
	var got gathered
	const n = 3
	c := config(t, n, spec{Act: "print"})
	c.Lines = got.add
	if _, err := run(t, c); err != nil {
		t.Fatal(err)
	}
	for _, stream := range []string{"stdout", "stderr"} {
		next := make([]int, n)
		for _, l := range got.lines[stream] {
			var rank, i int
			if _, err := fmt.Sscanf(l, "%d %d", &rank, &i); err != nil || l != line(rank, i) {
				t.Fatalf("%s: no rank printed %q", stream, l)
			}
			if i != next[rank] {
				t.Fatalf("%s: line %d of rank %d came when %d was due", stream, i, rank, next[rank])
			}
			next[rank]++
		}
		if slices.Min(next) != linesEach {
			t.Errorf("%s: %v lines came; want %d of each rank", stream, next, linesEach)
		}
	}
}

func TestNoNewlines(t *testing.T) {
	t.Parallel()
	var got gathered
	c := config(t, 1, spec{Act: "print 10 MB"})
	c.Lines = got.add
	if _, err := run(t, c); err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, piece := range got.lines["stdout"] {
		if len(piece) > 64<<10 {
			t.Errorf("a piece of %d bytes", len(piece))
		}
		total += len(piece)
	}
	if total != longLine {
		t.Errorf("%d bytes came; want %d", total, longLine)
	}
}

func TestFailures(t *testing.T) {
	host := hostname(t)
	for name, c := range map[string]struct {
		size   int
		spec   spec
		args   []string
		start  time.Duration // how long ranks may take to attach
		want   error
		fact   string // that the error must contain
		stdout string // that a rank must have printed
	}{
		"a rank reports an error": {
			size: 3, spec: spec{Act: "fail", Rank: 1},
			want: &roster.RankFailed{Rank: 1, Host: host, Status: 3, Message: "the input is damaged"},
		},
		"an error that causes other errors": {
			size: 3, spec: spec{Act: "fail after", Rank: 2},
			want: &roster.RankFailed{Rank: 2, Host: host, Status: 1, Message: "this is why"},
		},
		"a rank panics": {
			size: 3, spec: spec{Act: "panic", Rank: 0},
			want:   &roster.RankDied{Rank: 0, Host: host, Cause: roster.Exited},
			fact:   "2",
			stdout: "last words",
		},
		"a rank is killed": {
			size: 3, spec: spec{Act: "kill yourself", Rank: 2},
			want:   &roster.RankDied{Rank: 2, Host: host, Cause: roster.Killed},
			fact:   "SIGKILL",
			stdout: "last words",
		},
		"a rank exits with 0 and says nothing": {
			size: 1, spec: spec{Act: "exit"},
			want: &roster.RankDied{Rank: 0, Host: host, Cause: roster.Exited},
		},
		"a rank exits before it attaches": {
			size: 1, args: []string{"exits-at-once"},
			want: &roster.StartError{Rank: 0, Host: host}, fact: "1",
		},
		"a rank never attaches": {
			size: 1, args: []string{"never-attaches"}, start: 100 * time.Millisecond,
			want: &roster.StartError{Rank: 0, Host: host, Err: &control.NoAnswer{Limit: 120 * time.Millisecond}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var got gathered
			config := config(t, c.size, c.spec)
			config.Lines = got.add
			config.StartTimeout = cmp.Or(c.start, soon)
			if c.args != nil {
				config.RankArgs = c.args
			}
			var events []roster.Event
			config.Events = func(e roster.Event) { events = append(events, e) }
			result, err := run(t, config)
			if !launcher.Alike(err, c.want) || !strings.Contains(err.Error(), c.fact) {
				t.Errorf("%#v: %v; want %#v with %q", err, err, c.want, c.fact)
			}
			if c.stdout != "" && !slices.Contains(got.lines["stdout"], c.stdout) {
				t.Errorf("%q is missing in what was printed: %q", c.stdout, got.lines["stdout"])
			}
			if len(events) == 0 || events[len(events)-1].What != err.Error() || events[len(events)-1].Kind != roster.JobFailed || len(events) != len(result.Events) {
				t.Errorf("events %+v, in the result %+v", events, result.Events)
			}
		})
	}
}

// The result includes what the failed rank gave to Fail, and what the other ranks reported when
// they were stopped.
func TestResultsOfAFailedJob(t *testing.T) {
	result, err := run(t, config(t, 2, spec{Act: "fail", Rank: 1}))
	if err == nil {
		t.Fatal("no error")
	}
	if got := string(result.Ranks[1].Result); got != "half" {
		t.Errorf("rank 1 gave %q", got)
	}
	// Rank 0 may be stopped before it attaches.
	if got := string(result.Ranks[0].Result); got != "" && got != "how far rank 0 came" {
		t.Errorf("rank 0 gave %q", got)
	}
}

func TestAgentCannotStart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("no program"), 0o600); err != nil {
		t.Fatal(err)
	}
	notOurs := func(name string) string {
		path, err := exec.LookPath(name)
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	nonsense := func(err error) bool { return errors.Is(err, control.ErrProtocol) }
	for name, c := range map[string]struct {
		path    string
		agent   string
		timeout time.Duration
		is      func(error) bool
		fact    string // that the error must contain
	}{
		"missing":            {path: file + "-none", is: launcher.IsAgentEnded, fact: file + "-none"},
		"not executable":     {path: file, is: launcher.IsAgentEnded, fact: file},
		"says nothing":       {path: notOurs("true"), is: launcher.IsAgentEnded},
		"fails":              {path: notOurs("false"), is: launcher.IsAgentEnded, fact: "1"},
		"answers with trash": {agent: "trash-agent", is: nonsense},
		"never answers":      {path: notOurs("sleep"), agent: "1000", timeout: 100 * time.Millisecond, is: launcher.IsAgentEnded, fact: "100ms"},
		"babbles":            {agent: "babbling-agent", is: nonsense, fact: "65536"},
		"another build":      {agent: "old-agent", is: launcher.IsOtherBuild, fact: "0.1.0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			config := config(t, 2, spec{Act: "nothing"})
			elsewhere(t, &config, c.agent)
			config.LaunchTimeout = c.timeout
			if c.path != "" {
				config.RemotePath = c.path
			}
			_, err := run(t, config)
			var host *roster.HostError
			if !errors.As(err, &host) || host.Host != "elsewhere" || !c.is(err) || !strings.Contains(err.Error(), c.fact) {
				t.Errorf("%v; want a HostError with %q", err, c.fact)
			}
		})
	}
}

func TestRankCannotStart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("no program"), 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]syscall.Errno{file + "-none": syscall.ENOENT, file: syscall.EACCES} {
		c := config(t, 1, spec{Act: "nothing"})
		c.Executable = path
		_, err := run(t, c)
		var start *roster.StartError
		if !errors.As(err, &start) || start.Rank != 0 || start.Host != hostname(t) || !strings.Contains(err.Error(), want.Error()) {
			t.Errorf("%v; want a StartError of rank 0: %v", err, want)
		}
	}
}

// A login shell may print text before the agent's first message.
func TestNoisyAgent(t *testing.T) {
	c := config(t, 2, spec{Act: "nothing"})
	elsewhere(t, &c, "noisy-agent")
	if _, err := run(t, c); err != nil {
		t.Error(err)
	}
}

func TestAgentCannotStartARank(t *testing.T) {
	c := config(t, 40, spec{Act: "wait"})
	elsewhere(t, &c, "poor-agent")
	_, err := run(t, c)
	var start *roster.StartError
	if !errors.As(err, &start) || start.Rank < 1 || !strings.Contains(err.Error(), syscall.EMFILE.Error()) {
		t.Errorf("%v; want a StartError of a rank for too many open files", err)
	}
}

// Whatever ranks do when the job is stopped, Run returns the context's cause, and all ranks end.
func TestStop(t *testing.T) {
	for name, c := range map[string]struct {
		spec    spec
		results bool // ranks report their progress
	}{
		"ranks listen":           {spec{Act: "wait"}, true},
		"ranks ignore it":        {spec{Act: "stay"}, false},
		"a rank is suspended":    {spec{Act: "stop yourself", Rank: 1}, false},
		"a rank hangs when done": {spec{Act: "done, but stay"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancelCause(t.Context())
			why := errors.New("enough")
			const n = 3
			w := newWatch(t)
			config := config(t, n, c.spec)
			config.Lines = func(_ int, _, _, line string) {
				if w.announced(line) == n {
					cancel(why)
				}
			}
			result, err := launcher.Run(ctx, config)
			if err != why {
				t.Errorf("%v; want the context's cause", err)
			}
			w.mustBeGone()
			if len(result.Events) > 0 {
				t.Errorf("unexpected events %+v", result.Events)
			}
			for i, r := range result.Ranks {
				if want := fmt.Sprintf("how far rank %d came", i); c.results && string(r.Result) != want {
					t.Errorf("rank %d gave %q; want %q", i, r.Result, want)
				}
			}
		})
	}
}

// A rank that does not exit does not delay a finished job for long.
func TestDoneButNotGone(t *testing.T) {
	t.Parallel()
	w := newWatch(t)
	c := config(t, 1, spec{Act: "done, but stay"})
	c.Lines = func(_ int, _, _, line string) { w.announced(line) }
	result, err := run(t, c)
	if err != nil || string(result.Ranks[0].Result) != "done" || result.Ranks[0].Signal != syscall.SIGKILL {
		t.Errorf("%+v, %v", result.Ranks[0], err)
	}
	w.mustBeGone()
}

// The context can end the job even while Config.Lines blocks.
func TestStopWhilePrintingBlocks(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancelCause(t.Context())
	why := errors.New("enough")
	c := config(t, 1, spec{Act: "print 10 MB"})
	unblock := make(chan struct{})
	defer close(unblock)
	var once sync.Once
	c.Lines = func(int, string, string, string) {
		once.Do(func() { cancel(why) })
		<-unblock
	}
	if _, err := launcher.Run(ctx, c); err != why {
		t.Errorf("%v; want the context's cause", err)
	}
}

func TestAlreadyStopped(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	why := errors.New("enough")
	cancel(why)
	if _, err := launcher.Run(ctx, config(t, 2, spec{Act: "wait"})); err != why {
		t.Errorf("%v; want the context's cause", err)
	}
}

// A process that a rank leaves behind, with the rank's output open, is killed if it is in the
// rank's process group. If it is not, it does not delay the job.
func TestChildLeftBehind(t *testing.T) {
	for _, where := range []string{"rank's group", "own group"} {
		w := newWatch(t)
		c := config(t, 1, spec{Act: "leave a child", Args: []string{where}})
		var pid int
		c.Lines = func(_ int, _, _, line string) {
			if _, err := fmt.Sscanf(line, "child %d", &pid); err != nil {
				t.Errorf("printed %q", line)
			}
			w.add(pid)
		}
		if _, err := run(t, c); err != nil {
			t.Errorf("%s: %v", where, err)
		}
		if where == "own group" {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Errorf("the child with its own group: %v", err)
			}
		}
		w.mustBeGone()
	}
}

func TestStartedByHand(t *testing.T) {
	for _, role := range []string{"rank", "agent"} {
		cmd := exec.Command(platform.Self, role)
		out, _ := cmd.CombinedOutput() // cmd.ProcessState has the exit status
		if cmd.ProcessState.ExitCode() != byHand || bytes.Count(out, []byte("\n")) != 1 {
			t.Errorf("%s: %v, %q; want status %d and one line", role, cmd.ProcessState, out, byHand)
		}
	}
}

func BenchmarkRun(b *testing.B) {
	for _, n := range []int{1, 4, 16} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			c := config(b, n, spec{Act: "nothing"})
			for b.Loop() {
				if _, err := launcher.Run(b.Context(), c); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
