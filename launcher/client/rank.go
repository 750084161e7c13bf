// Package client is a rank process's side of the control protocol: the rank learns its place in each
// epoch, meets the other ranks, and reports its result.
package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/comm"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/storage/local"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/tunnel"
)

const (
	// controlFD is the descriptor of a rank's control stream.
	controlFD = 3
	// welcomeTime is how long a rank waits for its agent's first message.
	welcomeTime = 30 * time.Second
)

// Rank is a rank process's connection to its launcher, and the job's data. Its methods are safe for
// concurrent use.
type Rank struct {
	*Membership // in the first epoch
	Job         string
	Files       int // how many of launcher.Config.Files this process inherited
	Member      uint32
	control.Seat
	Threads int
	Spec    []byte        // describes the job; the launcher only passes it on
	Save    chan struct{} // gets a value when the rank must write its checkpoints to the disk
	Tunnels *tunnel.Ends
	System  process.System

	link    *control.Link
	conn    *control.Conn
	ctx     context.Context
	ponging atomic.Bool
	watched sync.Once
	expiry  atomic.Int64 // how long the agent may be silent, in ns
	exit    func()       // ends the process of an abandoned rank

	world         atomic.Pointer[comm.World]
	surveys       surveys
	questions     questions
	first, second role // in retries: as the rank whose call failed, and as the one that repeats it

	remove []string // temporary files to remove if the launcher dies
	keep   string   // if this file exists, the job can be resumed, and the files in remove stay

	mu      sync.Mutex
	current *Membership
}

// Attach connects a rank process to the agent that started it, over descriptor 3.
func Attach(ctx context.Context) (*Rank, error) {
	return AttachWith(ctx, func() { os.Exit(control.StatusAbandoned) })
}

// AttachWith is like Attach. exit must end the process when the launcher or the agent has died.
func AttachWith(ctx context.Context, exit func()) (*Rank, error) {
	// Otherwise the descriptor may belong to the Go runtime, which must keep it.
	address, _ := unix.Getsockname(controlFD)
	if _, isLocal := address.(*unix.SockaddrUnix); !isLocal {
		return nil, fmt.Errorf("attach: %w", process.ErrByHand)
	}
	// The end of the stream reports the launcher's death. The kernel also sends SIGHUP to stopped
	// ranks then. Catching that signal would cost two threads.
	signal.Ignore(syscall.SIGHUP)
	file := os.NewFile(controlFD, "control")
	socket, err := net.FileConn(file) // a duplicate that child processes do not inherit
	file.Close()
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	r, err := AttachTo(ctx, process.Kernel{}, socket, exit)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	platform.SetName("halorun rank " + strconv.Itoa(r.Rank))
	return r, nil
}

// AttachTo connects a rank to the agent at the other end of a socket. It calls abandoned when the
// launcher or the agent has died.
func AttachTo(ctx context.Context, system process.System, socket io.ReadWriteCloser, abandoned func()) (*Rank, error) {
	conn := control.NewConn(socket, socket)
	welcomed, stop := context.WithTimeoutCause(ctx, welcomeTime, &control.NoAnswer{Limit: welcomeTime})
	defer stop()
	unhook := context.AfterFunc(welcomed, conn.Close)
	_ = conn.Send(&control.Attached{}) // ignore errors: a Welcome may already have arrived
	m, err := conn.Recv()
	if !unhook() {
		return nil, context.Cause(welcomed)
	}
	w, ok := m.(*control.Welcome)
	if err == nil && !ok {
		err = fmt.Errorf("expected Welcome from the agent, got %T", m)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var first *Membership
	if err == nil {
		first, err = newMembership(ctx, conn, w, nil)
	}
	if err != nil {
		cancel(err)
		conn.Close()
		return nil, err
	}
	r := &Rank{
		Membership: first, Job: w.Job, Files: w.Files, Member: w.Member, Seat: w.Seat, Threads: w.Threads, Spec: w.Spec, Save: make(chan struct{}, 1),
		System: system, link: control.NewLink(w.Member, conn.Send), conn: conn, ctx: ctx, current: first, remove: w.Remove, keep: w.Keep,
		first: role{next: make(chan *Pipe, 1)}, second: role{next: make(chan *Pipe, 1)}, Tunnels: tunnel.NewEnds(w.Member, conn.Send),
		exit: abandoned,
	}
	context.AfterFunc(ctx, func() { r.link.Close(context.Cause(ctx)) })
	go func() {
		r.listen(cancel)
		abandoned()
	}()
	return r, nil
}

var (
	// ErrReleased is the cause of a Rank's context when all ranks have finished.
	ErrReleased = fmt.Errorf("all ranks have finished: %w", context.Canceled)
	// ErrAbandoned is the cause of a Rank's context when the launcher or the agent has died.
	ErrAbandoned = fmt.Errorf("the launcher or the agent has died: %w", context.Canceled)
)

// Context is derived from Attach's. It also ends when the launcher stops the job or the agent is
// gone; its cause then wraps context.Canceled.
func (r *Rank) Context() context.Context { return r.ctx }

// Detach must precede the exit of the process. If the launcher dies, a failed message may end the rank's
// work before listen has removed the temporary files. Detach then waits for that. It does not return
// to an abandoned rank.
func (r *Rank) Detach() {
	if r.conn.Broken() {
		r.conn.Close()
		<-r.ctx.Done()
	}
	if errors.Is(context.Cause(r.ctx), ErrAbandoned) {
		r.exit()
	}
}

// Link returns the link to launcher.Config.Serve. It ends with r's context.
func (r *Rank) Link() *control.Link { return r.link }

// listen handles the agent's messages until the agent closes the stream or is silent for too long.
// It never blocks on anything else.
func (r *Rank) listen(cancel context.CancelCauseFunc) {
	in := control.NewInbox(r.conn, r.System.Runnable)
	go in.Run()
	for m := range in.Messages {
		switch m := m.(type) {
		case *control.Ping:
			r.pong(in, m)
		case *control.Survey:
			go r.answerSurvey(*m)
		case *control.Welcome:
			r.enterEpoch(m)
		case *control.Gone:
			r.rankLost(m)
		case *control.Table:
			if c := r.latest(); c.Epoch == m.Epoch {
				c.leaveFence(m)
			}
		case *control.Suspend:
			r.expiry.Store(0)
			r.suspend(true)
			_ = r.conn.Send(&control.Suspended{}) // a broken stream ends listen as well
		case *control.Resume:
			r.suspend(false)
		case *control.Save:
			select {
			case r.Save <- struct{}{}:
			default: // one is pending
			}
		case *control.Data, *control.Credit:
			if r.link.Deliver(m) != nil {
				r.conn.Close()
			}
		case *control.Tunnel:
			r.Tunnels.Deliver(m)
		case *control.Answer:
			if to := r.questions.take(m.ID); to != nil {
				to <- m.Body
			}
		case *control.Paired:
			r.pair(m)
		case *control.Piece:
			r.deliver(m)
		case *control.Release:
			cancel(ErrReleased)
		case *control.Stop:
			cancel(control.ErrStopped)
		}
	}
	if r.ctx.Err() == nil {
		RemoveTemporary(r.remove, r.keep)
	}
	cancel(ErrAbandoned)
	r.Tunnels.Close()
}

// pong answers a ping. From then on the agent must send pings within the ping's timeout.
func (r *Rank) pong(in *control.Inbox, p *control.Ping) {
	r.expiry.Store(p.Timeout)
	// If the agent and this host were frozen together, another host may have taken over meanwhile.
	r.watched.Do(func() { go in.Watch(&r.expiry, r.ctx.Done(), r.conn.Close) })
	if r.ponging.CompareAndSwap(false, true) {
		go func() {
			_ = r.conn.Send(&control.Pong{}) // a broken stream ends listen as well
			r.ponging.Store(false)
		}()
	}
}

// latest returns the membership of the latest epoch.
func (r *Rank) latest() *Membership {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

// enterEpoch makes this rank a member of the next epoch.
func (r *Rank) enterEpoch(w *control.Welcome) {
	next, err := newMembership(r.ctx, r.conn, w, r.latest())
	if err != nil {
		r.conn.Close()
		return
	}
	r.mu.Lock()
	last := r.current
	r.current = next
	r.mu.Unlock()
	last.setNext(next)
}

func (r *Rank) rankLost(g *control.Gone) {
	if c := r.latest(); c.Epoch == g.Epoch {
		c.cancel(&Gone{Rank: g.Rank, Why: g.Why})
	}
}

// Progress sends the launcher the result that this rank would have if it ended now.
func (r *Rank) Progress(result []byte) error { return r.conn.Send(&control.Progress{Result: result}) }

// Drained tells the launcher that this rank, which leaves, has handed over its work.
func (r *Rank) Drained(result []byte) error {
	return r.conn.Send(&control.Drained{Result: result, MaxRSSBytes: platform.This.MaxRSS()})
}

// Stalled tells the launcher that this rank has been waiting for a file.
func (r *Rank) Stalled(file string, lasted time.Duration) error {
	return r.conn.Send(&control.Stalled{File: file, Lasted: lasted})
}

// Loading tells the launcher which files of user code this rank loads, until done is called.
func (r *Rank) Loading(files string) (done func()) {
	_ = r.conn.Send(&control.Loading{Files: files}) // a broken stream ends listen as well
	return func() { _ = r.conn.Send(&control.Loading{}) }
}

// CutOff tells the launcher that this rank goes on without a store that its host cannot reach.
func (r *Rank) CutOff(why string) error { return r.conn.Send(&control.CutOff{Why: why}) }

// Use names the rank's latest world, which learns of suspensions, and whose calls surveys report.
func (r *Rank) Use(world *comm.World) { r.world.Store(world) }

func (r *Rank) suspend(on bool) {
	if world := r.world.Load(); world != nil {
		world.Suspend(on)
	}
}

// RemoveTemporary removes the temporary files of a job whose launcher has died. If the file keep
// exists, the job can be resumed, and the files stay.
func RemoveTemporary(paths []string, keep string) {
	if _, err := files.Stat(keep); keep != "" && !errors.Is(err, fs.ErrNotExist) {
		return
	}
	for _, path := range paths {
		local.DiscardOwn(path) // another rank may have removed it first
	}
}
