package launcher

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/agent"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/roster"
	"halorun/launcher/transport"
	"halorun/launcher/transport/ssh"
	"halorun/launcher/tunnel"
)

// launch starts the agents of a job.
type launch struct {
	config     *Config
	setup      *transport.Setup
	files      *transport.Files // nil without Config.Send
	ssh        *ssh.Transport
	head       int           // the roster's index of this machine
	connecting chan struct{} // limits how many connections are being opened from here
	events     chan event    // from all agents
	links      links
	tunnels    *tunnel.Router
	reporter   *reporter
}

func newLaunch(ctx context.Context, c *Config) *launch {
	l := &launch{
		config: c, ssh: ssh.New(c.SSH, c.SSHArgs, c.LaunchTimeout), reporter: newReporter(), links: links{of: make(map[uint32]*control.Link)},
		tunnels:    tunnel.NewRouter(),
		connecting: make(chan struct{}, c.Fanout), events: make(chan event, 4*len(c.Hosts)+64),
	}
	l.setup = transport.Setup{
		Args: c.AgentArgs, Version: c.Version, RemotePath: c.RemotePath, Timeout: c.LaunchTimeout, Spawner: c.System.NewSpawner(),
		Ports: c.Ports, Interface: c.Interface, Notice: func(text string) { l.notice(ctx, "%s", text) },
	}.Sending(c.Executable)
	if c.Send != nil {
		l.files = l.setup.Files(c.Send)
	}
	return l
}

func (l *launch) transportTo(h hostfiles.Host) transport.Transport {
	if l.config.Via != nil {
		if t := l.config.Via(h); t != nil {
			return t
		}
	}
	return l.ssh
}

// connection is an attempt to start an agent on a host.
type connection struct {
	agent *agentProcess // nil if err is set
	err   error
	done  chan struct{} // closed when agent and err are set
}

// moreErrorsTime is how long the launcher continues to connect after a host has failed, so that it
// can report other failing hosts as well.
const moreErrorsTime = 500 * time.Millisecond

// leastSpareTime is the least time that connect waits for spare hosts after all others have answered. Most
// logins take less.
const leastSpareTime = 250 * time.Millisecond

// connect starts an agent on each host; the first host is this machine. It returns agents and
// errors by host. If a host that the job needs fails, connect does not wait for all other hosts. Spare
// hosts get little more time than the others: the job connects again when it needs them.
func (l *launch) connect(ctx context.Context, hosts []hostfiles.Host) ([]*agentProcess, []error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	connections := make([]*connection, len(hosts))
	for i := range connections {
		connections[i] = &connection{done: make(chan struct{})}
	}
	toSpares, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	began := time.Now()
	var needed, spares sync.WaitGroup
	var failed sync.Once
	for i, h := range hosts {
		g, ctx := &needed, ctx
		if i > 0 && l.isSpare(h) {
			g, ctx = &spares, toSpares
		}
		g.Go(func() {
			c := connections[i]
			defer close(c.done)
			if i == 0 {
				c.agent, c.err = l.local(ctx, h)
			} else {
				c.agent, c.err = l.remote(ctx, h, l.transportTo(h), l.parent(connections[1:], i-1))
			}
			if c.err != nil && !l.config.SkipUnreachable && g == &needed {
				failed.Do(func() {
					time.AfterFunc(moreErrorsTime, func() { cancel(errGivenUp) })
				})
			}
		})
	}
	needed.Wait()
	late := time.AfterFunc(max(leastSpareTime, time.Since(began)), func() { stop(errLate) })
	spares.Wait()
	late.Stop()
	agents, errs := make([]*agentProcess, len(hosts)), make([]error, len(hosts))
	for i, c := range connections {
		agents[i], errs[i] = c.agent, c.err
	}
	return agents, errs
}

// parent returns the connection through which the i-th remote host is reached, or nil if this
// machine connects directly. Every host has up to Fanout children, and hosts are numbered level by
// level.
func (l *launch) parent(connections []*connection, i int) *connection {
	if i < l.config.Fanout || l.config.NoticeURL != "" { // an evicted host must not take others with it
		return nil
	}
	return connections[i/l.config.Fanout-1]
}

// localTime is the least time that an agent on this machine gets to start.
const localTime = 2 * time.Second

// errGivenUp is the error of a host for which connect did not wait.
var errGivenUp = errors.New("given up")

// errLate is the error of a spare host that has not answered when the job starts.
var errLate = errors.New("no answer yet")

// errLacksFiles is the error of a spare host that has answered, but still lacks the sent files when
// the job starts.
var errLacksFiles = errors.New("the sent files have not arrived yet")

// local starts the agent of this machine.
func (l *launch) local(ctx context.Context, h hostfiles.Host) (*agentProcess, error) {
	c, a := l.config, &agentProcess{host: h, local: true}
	files := agent.Files{Inherited: c.Files, Remove: c.Remove, Keep: c.Keep}
	p, err := agent.Here(c.System, l.setup.Spawner, c.Executable, c.Version, files)
	if err == nil {
		a.Agent, err = l.setup.Greet(ctx, p, min(c.LaunchTimeout, max(localTime, c.Heartbeat)))
	}
	if err != nil {
		return nil, &roster.StartError{Rank: roster.AgentRank, Host: h.Name, Err: err}
	}
	return l.deliver(ctx, a.begin(l))
}

// remote starts an agent on another host.
func (l *launch) remote(ctx context.Context, h hostfiles.Host, via transport.Transport, parent *connection) (*agentProcess, error) {
	a, err := l.reachThrough(ctx, h, via, parent)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), roster.OfHost(h, err))
	}
	return l.deliver(ctx, (&agentProcess{Agent: a, host: h}).begin(l))
}

// deliver returns an agent when its host has the files of Config.Send. After an error the agent has ended.
func (l *launch) deliver(ctx context.Context, a *agentProcess) (_ *agentProcess, err error) {
	if l.files == nil {
		return a, nil
	}
	a.delivered, err = l.files.Deliver(ctx, a.holder, a.local)
	// A head without slots may have another processor, or little space. If it must take over, its
	// ranks unpack.
	if err == nil && (!a.local || (a.host.Slots > 0 && !l.config.Send.NotForHead)) {
		err = l.files.Unpack(ctx, a.holder)
	}
	if err == nil {
		return a, nil
	}
	stop := new(control.Stop)
	switch {
	case context.Cause(ctx) == errLate:
		err = errLacksFiles
	case ctx.Err() != nil:
		err = context.Cause(ctx)
	case errors.Is(err, transport.ErrLost):
		err = roster.OfHost(a.host, notice.Errorf("the files of option send did not arrive: it %s", a.loss(l.config.Heartbeat).How))
	default:
		stop.Refused, err = notice.TextOf(err), roster.OfHost(a.host, err)
	}
	a.out.Post(stop)
	a.end(stopTime)
	return nil, err
}

// reachThrough reaches a host directly or, with ssh, through its parent in the tree.
func (l *launch) reachThrough(ctx context.Context, h hostfiles.Host, via transport.Transport, parent *connection) (*transport.Agent, error) {
	if _, connected := via.(transport.Joined); connected {
		return via.Reach(ctx, l.setup, h)
	}
	if login, ok := via.(*ssh.Transport); ok && parent != nil {
		select {
		case <-parent.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if from := parent.agent; from != nil {
			a, err := login.ReachFrom(ctx, l.setup, h, func(args []string) (process.Program, error) { return from.relayed.start(from.Conn, args, true) })
			if !errors.As(err, new(*ssh.Error)) {
				return a, err
			}
			// Hosts may not be allowed to log in to each other.
			l.notice(ctx, "host %s cannot be reached from host %s (%v); connecting from this machine instead", h.Name, from.host.Name, err)
		}
	}
	select {
	case l.connecting <- struct{}{}:
		defer func() { <-l.connecting }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return via.Reach(ctx, l.setup, h)
}

func (l *launch) notice(ctx context.Context, format string, args ...any) {
	if f := l.config.Notices; f != nil {
		text := notice.Textf(format, args...)
		l.reporter.report(ctx, func() { f(text) })
	}
}
