package monitor

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"halorun/launcher/observe"
	"halorun/launcher/sockets"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// home sets the folder for the program's state.
func home(t *testing.T, dir string) {
	t.Helper()
	t.Setenv("XDG_STATE_HOME", dir)
	t.Setenv("TMPDIR", t.TempDir())
}

func board(run string) *observe.Board {
	b := observe.NewBoard(observe.Job{ID: run, Run: run, Began: time.Now(), Size: 2})
	b.Describe(run, observe.Image{Width: 10, Height: 20}, []string{"invert"})
	b.Progress(reported(0, 0, "h1", []byte(`{"epoch":1,"all":20,"left":20,"since":5,"computed":5}`)))
	return b
}

// serving serves a board without the delay of Serve.
func serving(t *testing.T, b *observe.Board) *Server {
	t.Helper()
	l, path, err := sockets.Status.Listen(b.Snapshot().Run)
	if err != nil {
		t.Fatal(err)
	}
	s, ctx := newServer(b)
	s.done.Go(func() {
		if err := s.serve(ctx, l, path); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(s.Close)
	return s
}

func look(t *testing.T, l *Local, name string) []*observe.Status {
	t.Helper()
	all, err := l.Look(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Only the user can reach the socket, which disappears with the job. The beginning of its ID finds
// a job.
func TestServe(t *testing.T) {
	dir := t.TempDir()
	home(t, dir)
	s := serving(t, board("aabbccdd"))
	serving(t, board("aa001122"))
	paths := sockets.Status.Paths()
	if len(paths) != 2 {
		t.Fatalf("%v", paths)
	}
	path := paths["aabbccdd"]
	for file, want := range map[string]os.FileMode{filepath.Dir(path): os.ModeDir | 0o700, path: os.ModeSocket | 0o600} {
		if st, err := os.Stat(file); err != nil || st.Mode() != want {
			t.Errorf("%s: %v, %v; want %v", file, st.Mode(), err, want)
		}
	}
	l := new(Local)
	defer l.Close()
	for name, want := range map[string]int{"": 2, "aa": 2, "aab": 1, "aabbccdd": 1, "b": 0} {
		if got := look(t, l, name); len(got) != want {
			t.Errorf("%q is the name of %d jobs, want %d", name, len(got), want)
		}
	}
	if got := look(t, l, "aabb")[0]; got.ID != "aabbccdd" || got.Image.Height != 20 || got.Ranks[0].Part.Computed != 5 {
		t.Errorf("%+v", got)
	}
	s.Close()
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the socket is left: %v", err)
	}
	if got := look(t, l, ""); len(got) != 1 {
		t.Errorf("%d jobs run", len(got))
	}
}

// The socket of a killed job is removed by the next look or the next job. Other files stay.
func TestStale(t *testing.T) {
	home(t, t.TempDir())
	s := serving(t, board("aabbccdd"))
	dir := filepath.Dir(sockets.Status.Paths()["aabbccdd"])
	stale := func(name string) string {
		path := filepath.Join(dir, name)
		l, err := net.Listen("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		l.(*net.UnixListener).SetUnlinkOnClose(false)
		l.Close()
		return path
	}
	other := filepath.Join(dir, "other.sock")
	if err := os.WriteFile(other, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	first := stale("00000000.sock")
	l := new(Local)
	defer l.Close()
	if got := look(t, l, ""); len(got) != 1 || got[0].Run != "aabbccdd" {
		t.Errorf("%d jobs run", len(got))
	}
	second := stale("11111111.sock")
	sockets.Status.Sweep(t.Context())
	for _, path := range []string{first, second} {
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := os.Lstat(other); err != nil {
		t.Error(err)
	}
	s.Close()
}

// A path may be longer than the address of a socket. A job without any folder says so.
func TestLongPath(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("a-long-name/", 12))
	home(t, long)
	s := serving(t, board("aabbccdd"))
	l := new(Local)
	defer l.Close()
	if got := look(t, l, "aabbccdd"); len(got) != 1 {
		t.Errorf("%d jobs", len(got))
	}
	s.Close()
	home(t, os.DevNull)
	t.Setenv("TMPDIR", os.DevNull)
	told := make(chan error, 1)
	failed := Serve(board("aabbccdd"), func(err error) { told <- err })
	if err := <-told; err == nil || !strings.Contains(err.Error(), os.DevNull) {
		t.Errorf("%v", err)
	}
	failed.Close()
}

// Many clients can ask at the same time. Clients that do not read, or are silent, block neither the
// others nor the end of the job.
func TestWatchers(t *testing.T) {
	home(t, t.TempDir())
	b := board("aabbccdd")
	s := serving(t, b)
	path := sockets.Status.Paths()["aabbccdd"]
	for range 5 {
		mute, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		defer mute.Close()
		go func() { _, _ = mute.Write([]byte(strings.Repeat("status\n", 1<<18))) }()
		silent, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
	}
	var all sync.WaitGroup
	for i := range 10 {
		all.Go(func() {
			l := new(Local)
			defer l.Close()
			for range 10 {
				b.Progress(reported(i%3, 0, "h1", []byte(fmt.Sprintf(`{"computed":%d}`, i))))
				if got := look(t, l, ""); len(got) != 1 || got[0].State != observe.Running {
					t.Errorf("%+v", got)
				}
			}
		})
	}
	all.Wait()
	s.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.clients) != 0 {
		t.Errorf("%d clients are left", len(s.clients))
	}
}

// Requests that are too long and clients beyond the limit are disconnected.
func TestTurnedAway(t *testing.T) {
	home(t, t.TempDir())
	serving(t, board("aabbccdd"))
	path := sockets.Status.Paths()["aabbccdd"]
	c, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = c.Write([]byte(strings.Repeat("x", 100)))
	if n, err := c.Read(make([]byte, 1)); n != 0 || err == nil {
		t.Errorf("%d bytes, %v", n, err)
	}
	var held []net.Conn
	defer func() {
		for _, c := range held {
			c.Close()
		}
	}()
	for {
		c, err := net.Dial("unix", path)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, c)
		_, _ = c.Write([]byte("status\n"))
		if n, err := c.Read(make([]byte, 1)); n == 0 {
			if !errors.Is(err, syscall.ECONNRESET) && err.Error() != "EOF" {
				t.Error(err)
			}
			break
		}
	}
	if len(held) < maxClients-1 || len(held) > maxClients+1 {
		t.Errorf("%d clients were taken", len(held)-1)
	}
}

// A job that ends within readyTime has no socket.
func TestShortJob(t *testing.T) {
	dir := t.TempDir()
	home(t, dir)
	Serve(board("aabbccdd"), func(err error) { t.Error(err) }).Close()
	if entries, _ := os.ReadDir(dir); len(entries) != 0 {
		t.Errorf("%v", entries)
	}
}

// failing is a listener that returns each of these errors in turn, then a connection, and then
// always the last error.
type failing struct {
	net.Listener
	before []error
	after  error
	let    bool
}

func (f *failing) Accept() (net.Conn, error) {
	if len(f.before) > 0 {
		err := f.before[0]
		f.before = f.before[1:]
		return nil, err
	}
	if f.let {
		return nil, f.after
	}
	f.let = true
	return f.Listener.Accept()
}

// The server survives a lack of file descriptors. After a permanent error, a silent client does not
// delay the end of the job.
func TestAcceptFails(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s, ctx := newServer(board("aabbccdd"))
	lack := func(e syscall.Errno) error { return &net.OpError{Op: "accept", Err: os.NewSyscallError("accept4", e)} }
	failed := make(chan error, 1)
	s.done.Go(func() {
		failed <- s.accept(ctx, &failing{Listener: l, before: []error{lack(syscall.EMFILE), lack(syscall.ENFILE)}, after: lack(syscall.EINVAL)})
	})
	c, err := newClient(ctx, path)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := <-failed; !errors.Is(err, syscall.EINVAL) {
		t.Errorf("%v", err)
	}
	if got, err := c.Ask(ctx); err != nil || got.ID != "aabbccdd" {
		t.Errorf("an earlier client got %+v, %v", got, err)
	}
	if _, err := net.Dial("unix", path); err == nil {
		t.Error("the socket is still open")
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.Close()
	}()
	select {
	case <-closed:
	case <-time.After(20 * time.Second):
		t.Error("a silent client keeps the server open")
		c.Close()
		<-closed
	}
}

// reported returns the report of a rank that has sent result.
func reported(rank int, member uint32, host string, result []byte) observe.Rank {
	r := observe.Rank{Rank: rank, Member: member, Host: host, Result: result}
	_ = json.Unmarshal(result, &r.Part) // the test sees what is missing
	return r
}
