package harness

import (
	"context"
	"flag"
	"io"
	"log"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// Patience is how long tests wait for a condition, and HangTime how long for a command. Only a test that fails waits
// so long, even on a busy machine.
const Patience, HangTime = time.Minute, 5 * time.Minute

// hangTime is HangTime, except in the tests of this package.
var hangTime = HangTime

// watch limits a wait for a command: after HangTime, it fails the test, and kills the command with
// all its descendants. An orphan may hold its stderr open, so that is closed, too. The caller calls done
// after the wait.
func watch(t testing.TB, c *exec.Cmd, awaited string, stderr io.Closer) (done func()) {
	fired := make(chan struct{})
	timer := time.AfterFunc(hangTime, func() {
		defer close(fired)
		t.Errorf("after %v, still waiting for %s of %.300q", hangTime, awaited, c.Args)
		killAll(c)
		stderr.Close()
	})
	return func() {
		if !timer.Stop() {
			<-fired
		}
	}
}

// bounded returns a command that may run up to a limit, and not longer than the test.
func bounded(t testing.TB, limit time.Duration, program string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	c := exec.CommandContext(ctx, program, args...)
	c.WaitDelay = Patience // an orphan may hold its output open
	c.Cancel = func() error {
		if ctx.Err() == context.DeadlineExceeded {
			t.Errorf("after %v, still waiting for the end of %.300q", limit, c.Args)
		}
		killAll(c)
		return nil
	}
	t.Cleanup(func() {
		killAll(c)
		cancel()
	})
	return c
}

// killAll kills a command and its descendants, if it is running.
func killAll(c *exec.Cmd) {
	if c.Process != nil && c.Process.Signal(syscall.SIGSTOP) == nil {
		killDescendants(c.Process.Pid)
		_ = c.Process.Kill() // it may have ended
	}
}

func killDescendants(parent int) {
	for _, pid := range ChildrenOf(parent) {
		_ = syscall.Kill(pid, syscall.SIGSTOP) // so that it starts no others; it may have ended
		killDescendants(pid)
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

// killBeforeTimeout kills all processes of the tests shortly before the limit of 'go test -timeout',
// which would leave them running. A test that waits for one of them then fails under its own name.
func killBeforeTimeout() {
	limit := flag.Lookup("test.timeout").Value.(flag.Getter).Get().(time.Duration)
	if limit == 0 || flag.Lookup("test.bench").Value.String()+flag.Lookup("test.fuzz").Value.String() != "" { // these have no limit
		return
	}
	time.AfterFunc(limit-min(limit/10, 10*time.Second), func() {
		log.Printf("the limit of %v is nearly reached; killing the processes of all tests", limit)
		for range time.Tick(100 * time.Millisecond) {
			killDescendants(os.Getpid())
		}
	})
}
