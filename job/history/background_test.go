package history

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/platform"
	"halorun/launcher/observe"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == CourierName {
		_ = Deliver(os.Args[2:])
		return
	}
	m.Run()
}

func shortJob(target Target, run string, warn func(string)) {
	b := newBoard(run)
	r := Record(b, target, warn)
	b.Log(slog.LevelInfo, "hello")
	b.Finish(observe.End{Time: begin, State: observe.Done})
	r.Close()
}

// eventually polls for the work of another process.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) { // because a detached process cannot notify us
		if time.Since(began) > time.Minute {
			t.Fatal("timed out waiting for ", what)
		}
	}
}

func awaitCourier(t *testing.T, target Target) {
	t.Helper()
	dir, _ := target.spoolFolder()
	lock, err := noteOf(dir, false).open()
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	eventually(t, "the courier", func() bool {
		left, _ := spools(dir)
		return len(left) == 0 && !platform.IsLocked(lock)
	})
}

// slowProxy returns the address of a proxy that delays each request, and passes none until open is closed.
func slowProxy(t *testing.T, network, server string, delay time.Duration, open <-chan struct{}) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	forward := func(client net.Conn) {
		defer client.Close()
		<-open
		to, err := net.Dial(network, server)
		if err != nil {
			return
		}
		defer to.Close()
		go io.Copy(client, to)
		for b := make([]byte, 1<<20); ; {
			n, err := client.Read(b)
			time.Sleep(delay) // the latency that this proxy simulates
			if _, failed := to.Write(b[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go forward(client)
		}
	}()
	return l.Addr().String()
}

// Jobs that end before a server has answered arrive without any further command. far leads to the
// same database as near, after open is closed.
func testRemote(t *testing.T, near, far Target, open chan struct{}) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	const jobs = 12
	var warnings atomic.Int32
	for i := range jobs {
		shortJob(far, fmt.Sprint("r", i), func(string) { warnings.Add(1) })
	}
	close(open)
	awaitCourier(t, far)
	got, err := opened(t, near).Attempts(t.Context(), Query{Latest: true, States: []string{observe.Done}, Text: "hello"})
	if err != nil || len(got) != jobs || warnings.Load() > 0 {
		t.Errorf("%d jobs, %d warnings, %v", len(got), warnings.Load(), err)
	}
}

// lockedByOther makes a database wait until the returned function is called.
func lockedByOther(t *testing.T, target Target) (unlock func()) {
	tx, err := opened(t, target).(*sqlStore).db.Begin()
	if err != nil {
		t.Fatal(err)
	}
	return func() { _ = tx.Rollback() }
}

// A file that answers only after the job has ended gets the record, and the job says nothing.
func TestLateFile(t *testing.T) {
	t.Setenv("XDG_STATE_HOME", t.TempDir())
	target := fileIn(t, "h.db")
	target.own = false
	unlock := lockedByOther(t, target)
	shortJob(target, "r1", func(text string) { t.Error(text) })
	unlock()
	awaitCourier(t, target)
	if got, err := opened(t, target).Attempts(t.Context(), Query{States: []string{observe.Done}}); err != nil || len(got) != 1 {
		t.Errorf("%s, %v", texted(got), err)
	}
}

// A job warns about the default database only if it stays locked, or if earlier records have stayed undelivered.
func TestLateDefault(t *testing.T) {
	for _, c := range []struct {
		spools   int
		locked   *error
		warnings int
	}{{1, nil, 0}, {manySpools, nil, 0}, {maxWaiting / 2, nil, 1}, {1, new(io.EOF), 1}} {
		var runs []string
		for i := range c.spools {
			runs = append(runs, fmt.Sprint(i))
		}
		dir, warnings := leftSpools(t, runs...), 0
		synctest.Test(t, func(t *testing.T) {
			r := &Recorder{target: Target{kind: "sqlite", own: true}, dir: dir, tell: func(string) { warnings++ }}
			r.locked.Store(c.locked)
			if r.await() || warnings != c.warnings {
				t.Errorf("%+v: %d warnings, or a courier", c, warnings)
			}
		})
	}
}
