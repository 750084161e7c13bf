package launcher

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/readable"
	"halorun/launcher/control"
)

func TestShares(t *testing.T) {
	cores := [][]int{{0, 4}, {1, 5}, {2, 6}}
	for _, c := range []struct {
		ranks, threads int
		want           [][]int
	}{
		{1, 1, [][]int{{0, 4}}},
		{3, 1, [][]int{{0, 4}, {1, 5}, {2, 6}}},
		{2, 2, [][]int{{0, 1, 4, 5}, {0, 2, 4, 6}}}, // there are too few cores
		{4, 1, [][]int{{0, 4}, {1, 5}, {2, 6}, {0, 4}}},
		{1, 9, [][]int{{0, 1, 2, 4, 5, 6}}},
	} {
		if got := assignCores(cores, c.ranks, c.threads); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%d ranks of %d threads: %v; want %v", c.ranks, c.threads, got, c.want)
		}
	}
	if got := assignCores(nil, 2, 1); len(got) != 2 || got[0] != nil {
		t.Errorf("of no cores: %v", got)
	}
}

// Every host has at most Fanout children, and the tree has no cycles.
func TestTree(t *testing.T) {
	for _, fanout := range []int{1, 2, 3, 32} {
		l := &launch{config: &Config{Fanout: fanout}}
		connections := make([]*connection, 100)
		for i := range connections {
			connections[i] = new(connection)
		}
		children := make(map[*connection]int)
		for i := range connections {
			p := l.parent(connections, i)
			children[p]++
			if p != nil && slices.Index(connections, p) >= i {
				t.Errorf("fan-out %d: the parent of %d comes after it", fanout, i)
			}
		}
		for p, n := range children {
			if n > fanout {
				t.Errorf("fan-out %d: %d has %d children", fanout, slices.Index(connections, p), n)
			}
		}
	}
}

// Time counts as silence only while this process reads.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := io.Pipe()
		defer there.Close()
		in := newInbox(control.NewConn(here, &nowhere{}))
		out := control.NewConn(io.NopCloser(strings.NewReader("")), there)
		var limit atomic.Int64
		limit.Store(int64(time.Second))
		done, expired := make(chan struct{}), make(chan time.Time, 1)
		go in.run()
		go in.watch(&limit, done, func() { expired <- time.Now() })
		defer close(done)
		for range 10 { // the other end sends messages
			time.Sleep(900 * time.Millisecond) // on synctest's clock, which takes no real time
			if err := out.Send(&control.Ping{}); err != nil {
				t.Fatal(err)
			}
			<-in.messages
		}
		for range cap(in.messages) + 1 { // the other end sends more than this one reads
			if err := out.Send(&control.Ping{}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Hour) // on synctest's clock
		select {
		case <-expired:
			t.Fatal("time without reading counted as silence")
		default:
		}
		for range cap(in.messages) + 1 {
			<-in.messages
		}
		limit.Store(0)
		time.Sleep(time.Hour) // on synctest's clock
		limit.Store(int64(time.Second))
		began := time.Now()
		if took := (<-expired).Sub(began); took < time.Second || took > 1200*time.Millisecond {
			t.Errorf("silence was noticed after %v", took)
		}
	})
}

// Any login shell can pass the script on to sh, and sh can parse it.
func TestAgentScript(t *testing.T) {
	b := findBinaries("/proc/self/exe")
	b.list = append(b.list, newBinary("arm64", "/proc/self/exe"))
	for _, script := range []func() (string, error){
		func() (string, error) { return b.agentScript([]string{"agent"}, false) },
		func() (string, error) { return b.agentScript([]string{"agent"}, true) },
		func() (string, error) { return findBinaries("/proc/self/exe").agentScript([]string{"agent"}, false) },
		func() (string, error) { return remoteScript("/opt/h/halorun", []string{"agent"}), nil },
	} {
		text, err := script()
		if err != nil {
			t.Fatal(err)
		}
		if strings.ContainsAny(text, "\n'!") {
			t.Errorf("%s", text)
		}
		for _, shell := range []string{"sh", "bash"} {
			if out, err := exec.Command(shell, "-n", "-c", text).CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", shell, err, out)
			}
		}
	}
}

func TestQuoted(t *testing.T) {
	for _, s := range []string{"", "a b", "it's", `"$HOME" \n`, "'"} {
		out, err := exec.Command("sh", "-c", "printf %s "+readable.Quote(s)).Output()
		if err != nil || string(out) != s {
			t.Errorf("%q becomes %q, %v", s, out, err)
		}
	}
}

func TestTogether(t *testing.T) {
	var failed []error
	for i := range 14 {
		failed = append(failed, &HostError{Host: fmt.Sprintf("h%d", i), Err: errors.New("why")})
	}
	if got := joinHostErrors(failed[:1]); got != failed[0] {
		t.Error(got)
	}
	all := joinHostErrors(failed)
	if !errors.Is(all, failed[0]) {
		t.Errorf("%v; want %v in it", all, failed[0])
	}
	for i := range failed {
		if name := fmt.Sprintf("h%d", i); strings.Contains(all.Error(), name) != (i <= 10) {
			t.Errorf("%v; want 11 names, and not %s", all, name)
		}
	}
	if !strings.Contains(all.Error(), "3") || !strings.Contains(all.Error(), "halorun hosts check") {
		t.Errorf("%v; want the number of further hosts, and the command that shows the reasons", all)
	}
}

// TestAwaitEnd checks that awaitEnd and pollEnd notice the end of a process, even before Wait, and
// that they return after their limit.
func TestAwaitEnd(t *testing.T) {
	for name, await := range map[string]func(pid int, limit time.Duration){"told": awaitEnd, "looked for": pollEnd} {
		cmd := exec.Command("sleep", "1000")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		await(cmd.Process.Pid, 20*time.Millisecond)
		if time.Since(began) < 20*time.Millisecond {
			t.Errorf("%s: the wait ended before its limit, although the process runs", name)
		}
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		began = time.Now()
		await(cmd.Process.Pid, time.Hour)
		_ = cmd.Wait() // the error says that it was killed
		await(cmd.Process.Pid, time.Hour)
		if took := time.Since(began); took > time.Minute {
			t.Errorf("%s: the end was noticed after %v", name, took)
		}
	}
}

func TestOverload(t *testing.T) {
	for loadavg, want := range map[string]int{"": 1, "99.00 9.00 1.00 31/900 7\n": 1, "0.10 0.10 0.10 64/900 7\n": 4, "1 1 1 9000/9999 7": 10} {
		if got := overload(loadavg, 2); got != want {
			t.Errorf("%q: %d, want %d", loadavg, got, want)
		}
	}
}

func TestMissingLibraryIsNamed(t *testing.T) {
	for e, want := range map[*agentEnded]bool{
		{status: 1, stderr: []string{"/lib64/libc.so.6: version `GLIBC_2.34' not found"}}: true,
		{status: notFound, stderr: []string{"sh: halorun: not found"}, sent: true}:        true,
		{status: notFound, stderr: []string{"sh: /opt/halorun: not found"}}:               false,
		{status: notExecutable, stderr: []string{"Permission denied"}, sent: true}:        false,
	} {
		if strings.Contains(e.Error(), "make build") != want {
			t.Error(e)
		}
	}
}
