package launcher

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/roster"
	"halorun/launcher/transport"
	"halorun/launcher/tunnel"
)

// agentProcess is an agent, as the launcher knows it.
type agentProcess struct {
	started bool // it has got a control.Start

	*transport.Agent
	host    hostfiles.Host
	id      int  // the roster's index of its host
	local   bool // it runs in this process
	in      *control.Inbox
	out     *control.Outbox
	relayed relayed
	done    chan struct{} // closed when its stream has ended

	delivered transport.Delivered

	patience atomic.Int64 // how long it may be silent, in ns; 0 means no limit
	silent   atomic.Bool  // it was silent for longer than patience

	mu    sync.Mutex
	asked time.Time     // when the last ping was sent
	skew  time.Duration // its clock minus ours, as measured by the quickest ping
	trip  time.Duration // the round trip of that ping
}

// event is a message from an agent. A nil message means that the agent's stream has ended.
type event struct {
	from    *agentProcess
	message control.Message
}

// begin starts the goroutines that serve the agent.
func (a *agentProcess) begin(l *launch) *agentProcess {
	c := l.config
	a.Stderr.Forward(func(line string) { l.notice(context.Background(), "the agent on host %s: %s", a.host.Name, line) })
	a.in, a.out = control.NewInbox(a.Conn, c.System.Runnable), control.NewOutbox(a.Conn)
	a.done = make(chan struct{})
	go a.in.Run()
	go a.out.Run()
	go a.listen(l.events, &l.links, l.tunnels, c.Answer)
	a.patience.Store(int64(c.Heartbeat))
	a.ping(a.heartbeat(c))
	go a.sendPings(c)
	go a.in.Watch(&a.patience, a.done, func() {
		a.silent.Store(true)
		a.Program.Kill()
	})
	return a
}

// sendPings tells the agent regularly that the launcher is alive.
func (a *agentProcess) sendPings(c *Config) {
	tick := time.NewTicker(c.Heartbeat / 5)
	defer tick.Stop()
	for {
		select {
		case <-a.done:
			return
		case <-tick.C:
			if a.patience.Load() != 0 {
				a.ping(a.heartbeat(c))
			}
		}
	}
}

// heartbeat returns a Ping. An agent on this machine needs no timeout, because the kernel reports
// the launcher's death.
func (a *agentProcess) heartbeat(c *Config) *control.Ping {
	p := &control.Ping{Ranks: int64(c.Heartbeat)}
	if !a.local {
		p.Timeout = int64(control.FenceTimeout(c.Heartbeat))
	}
	return p
}

func (a *agentProcess) ping(p *control.Ping) {
	a.mu.Lock()
	a.asked = time.Now()
	a.mu.Unlock()
	a.out.Post(p)
}

// ponged measures the agent's clock. The quickest answer gives the best estimate.
func (a *agentProcess) ponged(p *control.Pong) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	trip := now.Sub(a.asked)
	answersPing := p.Clock != 0
	if answersPing && (a.trip == 0 || trip < a.trip) {
		a.trip = trip
		a.skew = time.Unix(0, p.Clock).Sub(now.Add(-trip / 2))
	}
}

func (a *agentProcess) clockSkew() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.skew
}

// hasEnded reports whether the agent's stream has ended.
func (a *agentProcess) hasEnded() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

func (a *agentProcess) listen(events chan<- event, links *links, tunnels *tunnel.Router, answer func(context.Context, []byte) []byte) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for m := range a.in.Messages {
		if a.Holder.Take(m) {
			continue
		}
		switch m := m.(type) {
		case *control.Pong:
			a.ponged(m)
			if len(events) < cap(events)/2 { // nobody reads while the job starts
				events <- event{a, m}
			}
		case *control.Output, *control.Ended:
			a.relayed.handle(m)
		case *control.Data, *control.Credit:
			if link := links.get(*control.MemberOf(m)); link != nil && link.Deliver(m) != nil {
				a.Conn.Close() // it has broken the rules of a link
			}
		case *control.Tunnel:
			tunnels.Pass(m)
		case *control.Question:
			if answer != nil {
				go func() { a.out.Post(&control.Answer{Member: m.Member, ID: m.ID, Body: answer(ctx, m.Body)}) }()
			}
		default:
			events <- event{a, m}
		}
	}
	a.relayed.agentLost()
	a.Holder.Close()
	close(a.done)
	events <- event{a, nil}
}

// loss says why the agent's stream has ended.
func (a *agentProcess) loss(heartbeat time.Duration) roster.Disconnected {
	lost := func(cause roster.Cause, format string, args ...any) roster.Disconnected {
		what := "is lost: "
		if strings.HasPrefix(a.host.Origin, "task ") { // its node may have others
			what = "has lost " + a.host.Origin + ": "
		}
		return roster.Disconnected{Host: a.id, Cause: cause, How: notice.Quote(what) + notice.Textf(format, args...)}
	}
	switch {
	case errors.Is(a.in.Broken, control.ErrProtocol):
		return roster.Invalid(a.id, a.in.Broken)
	case a.silent.Load() && a.local:
		return lost(roster.Silent, "no sign of life from its agent for %v", heartbeat)
	case a.silent.Load():
		return lost(roster.Silent, "no sign of life for %v (the host or the network is down or frozen)", heartbeat)
	}
	// The process ends soon. Its exit status gives the best reason.
	ended := make(chan process.Exit, 1)
	go func() { ended <- a.Program.Wait() }()
	select {
	case e := <-ended:
		cause, how := roster.Exited, "its agent "+control.HowEnded(e.Status, e.Signal)
		if e.Status == transport.Broken {
			cause, how = roster.Unconnected, "its agent was killed, or the connection broke"
		} else if e.Signal != 0 {
			cause, how = roster.Unconnected, "the connection to "+how
		}
		return lost(cause, "%v", transport.WithReason(errors.New(how), a.Stderr.Text()))
	case <-time.After(process.KillTime):
		return lost(roster.Unconnected, "its agent closed the connection")
	}
}

// end waits until the agent has ended. After grace it kills the agent, or the connection to it.
func (a *agentProcess) end(grace time.Duration) {
	defer time.AfterFunc(grace, a.Program.Kill).Stop()
	<-a.done
	a.Program.Wait()
	a.Conn.Close()
	a.out.Close()
	a.Program.Stderr().Close()
}
