package launcher

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"halorun/hostfiles"
	"halorun/launcher/process"
	"halorun/launcher/transport"
	"halorun/launcher/transport/ssh"
)

// tree makes the first logins of a job. This machine logs in to Fanout hosts, and those share the
// logins to the next ones. If a host cannot do its part, this machine does.
type tree struct {
	*launch
	together *ssh.Transport
	relaying ssh.Trial   // whether hosts can log in to each other
	relayed  atomic.Bool // one has; later failures then concern single hosts
	told     sync.Once
}

// login is the first attempt to start an agent on a host.
type login struct {
	id     int // the roster's index of the host
	host   hostfiles.Host
	spare  bool
	parent *login // nil for this machine

	answered atomic.Bool                  // the host has let it in
	agent    atomic.Pointer[agentProcess] // once it is ready
	// settled ends when the attempt does, or only waits. The children then go on.
	settled context.Context
	settle  context.CancelFunc

	result *HostResult // nil until the job has taken the outcome
}

// parentOf returns the host through which the i-th remote host is reached, or -1 for this machine. Hosts are
// numbered level by level, and the hosts of a level take turns.
func parentOf(i, fanout int) int {
	parents, firstParent := 1, -1
	for i >= firstParent+parents+parents*fanout {
		firstParent += parents
		parents *= fanout
	}
	return firstParent + (i-firstParent)%parents
}

// connect begins all logins; the first is that of this machine. Each sends its outcome.
func (l *launch) connect(ctx context.Context, logins []*login, outcomes chan<- reached) {
	t := &tree{launch: l, together: l.ssh.Together()}
	for i, in := range logins {
		in.settled, in.settle = context.WithCancel(ctx)
		if i > l.config.Fanout && l.config.NoticeURL == "" { // an evicted host must not take others with it
			in.parent = logins[1+parentOf(i-1, l.config.Fanout)]
		}

		go func() {
			out := reached{Host: in.id, Entry: in.host, login: in}
			if i == 0 {
				out.agent, out.err = l.local(ctx, in.host)
			} else {
				a, err := t.reach(ctx, in)
				out.agent, out.err = l.prepare(ctx, in.host, a, err)
			}
			in.agent.Store(out.agent)
			in.settle()
			outcomes <- out
		}()
	}
}

// reach reaches a host through its parent if it can, and otherwise directly.
func (t *tree) reach(ctx context.Context, in *login) (*transport.Agent, error) {
	setup := *t.setup
	setup.OnLogin, setup.OnWaiting = func() { in.answered.Store(true) }, in.settle
	if !in.spare && !t.config.SkipUnreachable { // its failure would end the job, in which other hosts may already work
		setup.Patience = t.config.LaunchTimeout
	}
	if via := t.transportTo(in.host); via != t.ssh {
		return t.reachDirectly(ctx, setup, in.host, via)
	}

	if in.parent != nil {
		<-in.parent.settled.Done()
		if from := in.parent.agent.Load(); from != nil {
			if end, err := t.relaying.Begin(ctx); err == nil {
				defer end()
				return t.relay(ctx, setup, in, from)
			}
		}
	}
	return t.reachDirectly(ctx, setup, in.host, t.together)
}

// relay lets another host log in, and then this machine if that fails.
func (t *tree) relay(ctx context.Context, setup transport.Setup, in *login, from *agentProcess) (*transport.Agent, error) {
	setup.OnLogin = func() {
		in.answered.Store(true)
		t.relayed.Store(true)
		t.relaying.Decide(nil)
	}
	a, err := t.together.ReachFrom(ctx, &setup, in.host, func(args []string) (process.Program, error) {
		return from.relayed.start(from.Conn, args, true)
	})
	failed, ok := errors.AsType[*ssh.Error](err)
	if !ok {
		return a, err
	}

	if t.relayed.Load() {
		return t.reachDirectly(ctx, setup, in.host, t.together)
	}
	// Other errors may only mean that the host is down.
	if failed.IsAboutKeys() {
		t.relaying.Decide(failed)
	}
	setup.OnLogin = func() {
		in.answered.Store(true)
		t.relaying.Decide(failed)
		t.told.Do(func() {
			why, _ := failed.Words().Cut("; ")
			t.notice(ctx, "host %s cannot be reached from host %s (%s); this machine connects to the remaining hosts", in.host.Name, from.host.Name, why)
		})
	}
	return t.reachDirectly(ctx, setup, in.host, t.together)
}
