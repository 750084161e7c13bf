// Package process starts processes so that none outlives its parent, and reads their streams.
package process

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/secret"
)

// Self is the running program, even if its file has been replaced.
const Self = "/proc/self/exe"

// Command prepares a command in its own process group, without credentials in its environment. args
// starts with the process's name. The process gets the signal parentDeath when its parent dies.
func Command(executable string, args []string, parentDeath syscall.Signal) *exec.Cmd {
	return &exec.Cmd{
		Path:        executable,
		Args:        args,
		Env:         secret.Environ(),
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: parentDeath},
	}
}

// Spawner starts processes from a thread that outlives them. The kernel treats the end of the
// thread that started a process as the death of its parent.
type Spawner struct {
	calls  chan func() // never closed, since an agent may still be starting ranks when its job ends
	closed chan struct{}
}

// ErrClosed is the error of a process that was to start after Spawner.Close.
var ErrClosed = errors.New("the job has ended")

func NewSpawner() *Spawner {
	k := &Spawner{calls: make(chan func()), closed: make(chan struct{})}
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for {
			select {
			case call := <-k.calls:
				call()
			case <-k.closed:
				return
			}
		}
	}()
	return k
}

// slack is by how much the timers of a process with one thread may be late. Otherwise the monitor of
// Go's runtime wakes every 70 µs while the process starts, and adds threads for short system calls.
const slack = 500 * time.Microsecond

// start starts c, bound to the given CPUs, if any.
func (k *Spawner) start(c *exec.Cmd, cpus []int) error {
	result := make(chan error)
	call := func() {
		select {
		case <-k.closed:
			result <- ErrClosed
			return
		default:
		}
		if slices.Contains(c.Environ(), "GOMAXPROCS=1") {
			// The process inherits the slack. An error only costs time.
			_ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(slack), 0, 0, 0)
			defer unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0) // 0 is the default
		}
		result <- startBound(cpus, c.Start)
	}
	select {
	case k.calls <- call:
		return <-result
	case <-k.closed:
		return ErrClosed
	}
}

// Streams are our ends of a process's three streams. They are sockets, not pipes: after the process
// has ended, CloseRead lets readers get the remaining data and then EOF, even if a descendant keeps
// the other end open.
type Streams [3]*net.UnixConn

// Spawn starts c with three streams. connect assigns their other ends to c.
func (k *Spawner) Spawn(c *exec.Cmd, cpus []int, connect func(theirs [3]*os.File)) (Streams, error) {
	var ours Streams
	var theirs [len(ours)]*os.File
	for i := range ours {
		var err error
		if ours[i], theirs[i], err = SocketPair(); err != nil {
			ours.Close()
			return ours, fmt.Errorf("make a socket pair: %w", err)
		}
		defer theirs[i].Close()
	}
	connect(theirs)
	if err := k.start(c, cpus); err != nil {
		ours.Close()
		return ours, err
	}
	return ours, nil
}

func (s *Streams) Close() {
	for _, c := range s {
		if c != nil {
			c.Close()
		}
	}
}

// CloseRead lets readers get the data that has arrived, and then EOF.
func (s *Streams) CloseRead() {
	for _, c := range s {
		_ = c.CloseRead() // it may already be closed
	}
}

// SocketPair returns the two ends of a stream: one for this process and one for a new process.
func SocketPair() (ours *net.UnixConn, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	file := os.NewFile(uintptr(fds[0]), "socket")
	defer file.Close()
	theirs = os.NewFile(uintptr(fds[1]), "socket")
	conn, err := net.FileConn(file)
	if err != nil {
		theirs.Close()
		return nil, nil, err
	}
	return conn.(*net.UnixConn), theirs, nil
}

// Close releases the thread, whose processes should have ended. Later calls of Spawn return ErrClosed.
func (k *Spawner) Close() { close(k.closed) }

// AwaitExit waits until the process has ended. The process ID stays reserved until Wait is called.
func AwaitExit(pid int) {
	for errors.Is(unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil), unix.EINTR) {
	}
}

// SignalGroup sends a signal to a process and to its descendants in the same process group. It must
// be called before Wait, after which the ID may belong to another process.
func SignalGroup(pid int, s syscall.Signal) {
	// It fails only if the group is empty.
	_ = unix.Kill(-pid, s)
}

// Exit says how a process ended.
type Exit struct {
	Status      int
	Signal      syscall.Signal // 0 if it exited normally
	MaxRSSBytes int64
}

// ExitOf returns how a command ended, after Wait.
func ExitOf(c *exec.Cmd) Exit {
	var e Exit
	if ru, ok := c.ProcessState.SysUsage().(*syscall.Rusage); ok {
		e.MaxRSSBytes = ru.Maxrss << 10
	}
	if ws := c.ProcessState.Sys().(syscall.WaitStatus); ws.Signaled() {
		e.Signal = ws.Signal()
	} else {
		e.Status = ws.ExitStatus()
	}
	return e
}

// SetName sets the name that ps and top show for this process. Otherwise it is "exe" for a
// process started as /proc/self/exe. The kernel keeps 15 bytes.
func SetName(name string) {
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0) // the name is not essential
}

// TakeDescriptor moves an inherited stream to another descriptor. Child processes do not
// inherit that one, and Close interrupts its pending reads and writes.
func TakeDescriptor(fd int, name string) (*os.File, error) {
	taken, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if err := unix.SetNonblock(taken, true); err != nil {
		unix.Close(taken)
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return os.NewFile(uintptr(taken), name), nil
}

// AwaitEnd waits until a process has ended, at most for limit. The process need not be a child of
// this one.
func AwaitEnd(pid int, limit time.Duration) {
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return
	}
	if err != nil {
		pollEnd(pid, limit)
		return
	}
	defer unix.Close(fd)
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); {
		// A zombie counts as ended.
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(time.Until(deadline).Milliseconds())+1)
		if n > 0 {
			return
		}
	}
}

// pollEnd waits until a process has ended, at most for limit. It polls, since kernels before 5.3
// cannot report the end of a process that is not a child.
func pollEnd(pid int, limit time.Duration) {
	const pause = 5 * time.Millisecond // between checks; there is no event to wait for
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); time.Sleep(pause) {
		b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if err != nil {
			return
		}
		// The state follows the name, which is in parentheses. A zombie counts as ended.
		if state := bytes.TrimSpace(b[bytes.LastIndexByte(b, ')')+1:]); len(state) == 0 || state[0] == 'Z' || state[0] == 'X' {
			return
		}
	}
}

// ErrByHand is the error of an agent or a rank that Halorun did not start.
var ErrByHand = errors.New("only Halorun itself can run this command")

// KillTime is how long a killed process may take to end. One that waits for a broken disk may never end.
const KillTime = 500 * time.Millisecond

// startBound calls start on a thread that is bound to the given CPUs, so that the new process is
// bound as well. The caller must own the thread.
func startBound(cpus []int, start func() error) error {
	if len(cpus) == 0 {
		return start()
	}
	var before, set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return fmt.Errorf("bind to CPUs %v: %w", cpus, err)
	}
	for _, c := range cpus {
		set.Set(c)
	}
	if err := unix.SchedSetaffinity(0, &set); err != nil {
		return fmt.Errorf("bind to CPUs %v: %w", cpus, err)
	}
	defer unix.SchedSetaffinity(0, &before)
	return start()
}
