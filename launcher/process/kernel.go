package process

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/netstack"
	"halorun/internal/platform"
)

// Kernel is the System of this process.
type Kernel struct{ netstack.Kernel }

func (Kernel) NetworkID() string { return platform.NetworkID() }

func (Kernel) Demand() platform.Demand { return platform.OwnDemand() }

func (Kernel) Speed(threads int) float64 { return platform.Speed(threads) }

func (Kernel) Runnable() int {
	_, runnable := platform.Load()
	return runnable
}

func (Kernel) SocketPair() (Stream, Stream, error) {
	ours, file, err := socketPair()
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()
	theirs, err := net.FileConn(file)
	if err != nil {
		ours.Close()
		return nil, nil, err
	}
	return ours, theirs.(Stream), nil
}

// socketPair returns the two ends of a stream: one for this process and one for a new process.
func socketPair() (ours Stream, theirs *os.File, err error) {
	file, theirs, err := platform.SocketPair()
	if err != nil {
		return nil, nil, err
	}
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		theirs.Close()
		return nil, nil, err
	}
	return conn.(Stream), theirs, nil
}

// spawner starts processes from a thread that outlives them. The kernel treats the end of the
// thread that started a process as the death of its parent.
type spawner struct {
	calls  chan func() // never closed, since an agent may still be starting ranks when its job ends
	closed chan struct{}
}

// ErrClosed is the error of a process that was to start after Spawner.Close.
var ErrClosed = errors.New("the job has ended")

func (Kernel) NewSpawner() Spawner {
	k := &spawner{calls: make(chan func()), closed: make(chan struct{})}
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
func (k *spawner) start(c platform.Child, cpus []int) error {
	result := make(chan error)
	call := func() {
		select {
		case <-k.closed:
			result <- ErrClosed
			return
		default:
		}
		if slices.Contains(c.Environ(), "GOMAXPROCS=1") {
			platform.SetTimerSlack(slack)
			defer platform.SetTimerSlack(0)
		}
		result <- c.StartBound(cpus)
	}
	select {
	case k.calls <- call:
		return <-result
	case <-k.closed:
		return ErrClosed
	}
}

func (k *spawner) Start(c platform.Child) (_ *Local, err error) {
	if c.Path, err = exec.LookPath(c.Path); err != nil {
		return nil, err
	}
	return k.spawn(c, nil, func(first *os.File) { c.Stdin = first })
}

func (k *spawner) StartRank(c platform.Child, cpus []int) (*Local, error) {
	return k.spawn(c, cpus, func(first *os.File) { c.ExtraFiles = append([]*os.File{first}, c.ExtraFiles...) })
}

// spawn starts c with three streams, of which connect assigns the first. They are sockets, not
// pipes, so that reading can end even if a descendant keeps the other end open.
func (k *spawner) spawn(c platform.Child, cpus []int, connect func(first *os.File)) (*Local, error) {
	var ours Streams
	var theirs [len(ours)]*os.File
	for i := range ours {
		var err error
		if ours[i], theirs[i], err = socketPair(); err != nil {
			ours.Close()
			return nil, fmt.Errorf("make a socket pair: %w", err)
		}
		defer theirs[i].Close()
	}
	connect(theirs[0])
	c.Stdout, c.Stderr = theirs[1], theirs[2]
	if err := k.start(c, cpus); err != nil {
		ours.Close()
		return nil, err
	}

	p := &child{cmd: c, ended: make(chan struct{})}
	go p.reap(ours)
	return &Local{p, ours}, nil
}

func (k *spawner) Close() { close(k.closed) }

// child implements Child.
type child struct {
	cmd   platform.Child
	ended chan struct{}

	mu     sync.Mutex
	reaped bool // its ID may belong to another process
}

func (p *child) PID() int { return p.cmd.Process.Pid }

func (p *child) Signal(s syscall.Signal) { _ = p.cmd.Process.Signal(s) }

func (p *child) SignalGroup(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.reaped {
		_ = unix.Kill(-p.PID(), s) // fails only if the group is empty
	}
}

func (p *child) reap(streams Streams) {
	defer close(p.ended)
	platform.AwaitExit(p.PID())
	p.SignalGroup(syscall.SIGKILL)
	p.mu.Lock()
	p.reaped = true
	p.mu.Unlock()

	_ = p.cmd.Wait() // ProcessState has the result
	for _, s := range streams {
		platform.EndReading(s.(*net.UnixConn))
	}
}

func (p *child) Wait() Exit {
	<-p.ended
	e := Exit{MaxRSSBytes: platform.MaxRSSOf(p.cmd.ProcessState)}
	if ws := p.cmd.ProcessState.Sys().(syscall.WaitStatus); ws.Signaled() {
		e.Signal = ws.Signal()
	} else {
		e.Status = ws.ExitStatus()
	}
	return e
}
