package simulation

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/version"
	"halorun/launcher/agent"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/transport"
)

// proc is a process. It is the process.System and process.Spawner of its own code, and the
// process.Child of its parent.
//
// Goroutines cannot be killed or stopped. So a killed process loses its sockets and its context,
// and has ended when its code returns. A stopped one neither reads, sends nor computes.
type proc struct {
	*cluster
	host   *host
	role   string // launcher, ssh, agent or rank
	parent *proc  // with which it dies; may be nil
	ctx    context.Context
	cancel context.CancelFunc
	ended  chan struct{}

	// Guarded by cluster.mu:
	sockets   []*socket
	stopped   bool
	exit      process.Exit
	epoch     uint32 // the latest one that a rank knows
	work      work
	wroteLate bool // to a file, while the job was in a later epoch
}

// newProc adds a process to a host. The caller holds c.mu.
func (c *cluster) newProc(h *host, role string, parent *proc) *proc {
	p := &proc{cluster: c, host: h, role: role, parent: parent, ended: make(chan struct{})}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	h.procs = append(h.procs, p)
	return p
}

// run runs the process's code, which returns the exit status.
func (p *proc) run(main func() int) {
	defer close(p.ended)
	p.exitWith(main())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.host.procs = slices.DeleteFunc(p.host.procs, func(o *proc) bool { return o == p })
}

func (p *proc) exitWith(status int) {
	p.await(func() bool { return !p.stopped })
	p.mu.Lock()
	defer p.mu.Unlock()
	p.end(process.Exit{Status: status})
}

// await waits until a condition holds, or the process has ended. It calls holds under cluster.mu.
func (p *proc) await(holds func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for !holds() && p.ctx.Err() == nil {
		p.changed.Wait()
	}
}

// end does what the kernel does at the end of a process. The caller holds cluster.mu.
func (p *proc) end(how process.Exit) {
	if p.ctx.Err() != nil {
		return
	}
	p.exit = how
	p.cancel()
	for _, s := range p.sockets {
		if p.stopped { // it has not really written this
			s.unacked, s.closed = s.unacked[:s.delivered], false
		}
		s.close()
	}
	p.signal(syscall.SIGCONT)

	for _, l := range p.host.listeners {
		if l.owner == p {
			l.close()
		}
	}
	for _, child := range p.host.procs {
		if child.parent == p {
			child.signal(syscall.SIGKILL)
		}
	}
}

func (p *proc) signal(s syscall.Signal) {
	switch s {
	case syscall.SIGSTOP:
		p.stopped = p.ctx.Err() == nil
	case syscall.SIGCONT:
		p.stopped = false
		p.changed.Broadcast()
		for _, s := range p.sockets {
			s.transmit()
			s.changed.Broadcast()
		}
	default:
		p.end(process.Exit{Signal: s})
	}
}

func (p *proc) Signal(s syscall.Signal) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signal(s)
}

func (p *proc) Wait() process.Exit {
	<-p.ended
	return p.exit
}

func (p *proc) SignalGroup(s syscall.Signal) { p.Signal(s) }
func (p *proc) PID() int                     { return 0 } // names no real process
func (p *proc) NetworkID() string            { return p.host.name }
func (p *proc) Runnable() int                { return 1 }
func (p *proc) NewSpawner() process.Spawner  { return p }
func (p *proc) Close()                       {}

func (p *proc) SocketPair() (process.Stream, process.Stream, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a, b := connect(p, p, true)
	return a, b, nil
}

func (p *proc) spawn(role string, main func(child *proc, streams process.Streams) int) (*process.Local, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx.Err() != nil {
		return nil, process.ErrClosed
	}
	child := p.newProc(p.host, role, p)
	var ours, theirs process.Streams
	for i := range ours {
		ours[i], theirs[i] = connect(p, child, true)
	}

	loading := between(p.random, time.Millisecond, 200*time.Millisecond)
	go child.run(func() int {
		sleep.For(child.ctx, loading)
		return main(child, theirs)
	})
	return &process.Local{Child: child, Streams: ours}, nil
}

func (p *proc) StartRank(platform.Child, []int) (*process.Local, error) {
	start := p.Starts[p.host.number]
	if start.Broken {
		return nil, syscall.ENOENT
	}
	p.mu.Lock()
	p.firstRank = cmp.Or(p.firstRank, time.Since(p.began))
	p.mu.Unlock()

	return p.spawn("rank", func(rank *proc, streams process.Streams) int {
		if p.isFirst("rank", p.host) {
			sleep.For(rank.ctx, start.Rank)
		}
		self, err := client.AttachTo(rank.ctx, rank, streams[0], func() { rank.exitWith(control.StatusAbandoned) })
		if err == nil {
			defer self.Detach()
			rank.reach("attached")
			if self.Epoch == 1 {
				rank.reach("first epoch on " + p.host.name)
			}
			err = kinds[p.Kind].rank(rank, self)
		}
		if err != nil {
			fmt.Fprintln(streams[2], err)
			return control.StatusFailed
		}
		return 0
	})
}

// Start starts ssh, which is the only program besides ranks.
func (p *proc) Start(c platform.Child) (*process.Local, error) {
	name := c.Args[slices.Index(c.Args, "--")+1]
	to := p.hosts[slices.IndexFunc(p.hosts, func(h *host) bool { return h.name == name })]
	return p.spawn("ssh", func(ssh *proc, streams process.Streams) int {
		start := p.Starts[to.number]
		if p.isFirst("login", to) || start.Dead {
			sleep.For(ssh.ctx, start.Login)
		}
		if self := p.candidateOn(p.host); self != nil && self.Unfit {
			fmt.Fprintln(streams[2], "Host key verification failed.")
			return transport.Broken
		}
		if start.Dead || ssh.ctx.Err() != nil || ssh.knock(ssh.ctx, to, true) != nil {
			fmt.Fprintf(streams[2], "ssh: connect to host %s port 22: Connection refused\n", name)
			return transport.Broken
		}
		conn := ssh.login(to)
		go io.CopyBuffer(conn, streams[0], make([]byte, 4096))
		io.CopyBuffer(streams[1], conn, make([]byte, 4096))
		return transport.Broken
	})
}

// login starts an agent on a host, and returns the connection to it.
func (p *proc) login(to *host) *socket {
	p.mu.Lock()
	defer p.mu.Unlock()
	remote := p.newProc(to, "agent", nil)
	near, far := connect(p, remote, true)
	go remote.run(func() int {
		io.WriteString(far, "\nhalorun login\n")
		_ = agent.Serve(remote, control.NewConn(far, far), version.Build(), nil) // the launcher notices its end
		return 0
	})
	return near
}
