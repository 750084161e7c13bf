package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { Run(m) }

func serverOf(t *testing.T, script string) *Server {
	return &Server{T: t, Cmd: exec.Command("sh", "-c", script), said: make(chan string, 1)}
}

func TestServerMayLogBeforeItsAddress(t *testing.T) {
	s := serverOf(t, "echo asking http://provider >&2; echo serving http://here with data >&2; echo bye >&2")
	s.Await()
	said, err := s.Wait()
	if s.URL != "http://here" || said != "asking http://provider\nbye\n" || err != nil {
		t.Errorf("the address is %s, and the rest %q (%v)", s.URL, said, err)
	}
}

// hangingScript starts a child that ignores SIGTERM and holds stderr, and writes its ID to a file.
const hangingScript = `trap '' TERM; sleep 1000 & echo $! >"$PID_FILE.new"; mv "$PID_FILE.new" "$PID_FILE"; wait`

// hangs has waits that never end by themselves.
var hangs = map[string]func(*testing.T){
	"address": func(t *testing.T) { serverOf(t, hangingScript).Await() },
	"end": func(t *testing.T) {
		s := serverOf(t, "trap '' TERM; echo serving http://here >&2; "+hangingScript)
		s.Await()
		s.End()
	},
	"line":    func(t *testing.T) { Follow(t, exec.Command("sh", "-c", hangingScript)).Await("never", "") },
	"command": func(t *testing.T) { _, _ = bounded(t, hangTime, "sh", "-c", hangingScript).CombinedOutput() },
	"limit": func(t *testing.T) {
		if err := exec.Command("sh", "-c", hangingScript).Run(); err != nil {
			t.Error(err)
		}
	},
}

// A wait that hangs fails its test by name, and leaves no process. Each runs in a process of its own.
func TestHangs(t *testing.T) {
	if name := os.Getenv("HALORUN_TEST_HANG"); name != "" {
		hangTime, _ = time.ParseDuration(os.Getenv("HALORUN_TEST_HANG_TIME"))
		t.Run(name, hangs[name])
		return
	}

	testsample.Linux(t)
	for name := range hangs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// On a busy machine, the limit may come before the child has started.
			for limit := time.Second; limit < HangTime; limit *= 2 {
				pid, out := hang(t, name, limit)
				if pid > 0 && strings.Contains(out, "--- FAIL: TestHangs/"+name) {
					Eventually(t, "the child has ended", func() bool { return len(Stat(pid)) == 0 || Stat(pid)[0] == "Z" })
					return
				}
				t.Log(out)
				if pid > 0 {
					_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
				}
			}
			t.Error("the test was not named")
		})
	}
}

// hang runs one of hangs with a limit. It returns the ID of its child, or 0, and what the test has printed.
func hang(t *testing.T, name string, limit time.Duration) (pid int, out string) {
	c, file := bounded(t, hangTime, os.Args[0], "-test.run=^TestHangs$"), filepath.Join(t.TempDir(), "pid")
	if name == "limit" {
		c.Args = append(c.Args, fmt.Sprint("-test.timeout=", 2*limit))
	}
	c.Env = append(os.Environ(), "HALORUN_TEST_HANG="+name, fmt.Sprint("HALORUN_TEST_HANG_TIME=", limit), "PID_FILE="+file)
	printed, _ := c.CombinedOutput()
	text, _ := os.ReadFile(file)
	pid, _ = strconv.Atoi(strings.TrimSpace(string(text)))
	return pid, string(printed)
}
