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
	if l.config.Engine != nil {
		if t := l.config.Engine.Via(h); t != nil {
			return t
		}
	}
	return l.ssh
}

// localTime is the least time that an agent on this machine gets to start.
const localTime = 2 * time.Second

// local starts the agent of this machine.
func (l *launch) local(ctx context.Context, h hostfiles.Host) (*agentProcess, error) {
	c, a := l.config, &agentProcess{host: h, local: true}
	files := agent.Files{Inherited: c.Files, Remove: c.Remove, Keep: c.Keep}
	p, err := agent.Here(c.System, l.setup.Spawner, c.Executable, c.Version, files)
	if err == nil {
		a.Agent, err = l.setup.Greet(ctx, h.Name, p, min(c.LaunchTimeout, max(localTime, c.Heartbeat)))
	}
	if err != nil {
		return nil, &roster.StartError{Rank: roster.AgentRank, Host: h.Name, Err: err}
	}
	return l.deliver(ctx, a.begin(l))
}

// remote starts an agent on another host, from this machine.
func (l *launch) remote(ctx context.Context, h hostfiles.Host, via transport.Transport) (*agentProcess, error) {
	a, err := l.reachDirectly(ctx, *l.setup, h, via)
	return l.prepare(ctx, h, a, err)
}

// prepare takes the outcome of a transport, and returns when the host can start ranks.
func (l *launch) prepare(ctx context.Context, h hostfiles.Host, a *transport.Agent, err error) (*agentProcess, error) {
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
	a.delivered, err = l.files.Deliver(ctx, a.Holder, a.local)
	// A head without slots may have another processor, or little space. If it must take over, its
	// ranks unpack.
	if err == nil && (!a.local || (a.host.Slots > 0 && !l.config.Send.NotForHead)) {
		err = l.files.Unpack(ctx, a.Holder)
	}
	if err == nil {
		return a, nil
	}
	stop := new(control.Stop)
	switch {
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

// reachDirectly opens at most Fanout connections at a time. Those that only wait do not count.
func (l *launch) reachDirectly(ctx context.Context, setup transport.Setup, h hostfiles.Host, via transport.Transport) (*transport.Agent, error) {
	if _, connected := via.(transport.Joined); connected {
		return via.Reach(ctx, &setup, h)
	}
	select {
	case l.connecting <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	leave := sync.OnceFunc(func() { <-l.connecting })
	defer leave()

	tell := setup.OnWaiting
	setup.OnWaiting = func() {
		leave()
		tell()
	}
	return via.Reach(ctx, &setup, h)
}

func (l *launch) notice(ctx context.Context, format string, args ...any) {
	if f := l.config.Notices; f != nil {
		text := notice.Textf(format, args...)
		l.reporter.report(ctx, func() { f(text) })
	}
}
