package launcher

import (
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/control"
)

// agentProcess is an agent, as the launcher knows it.
type agentProcess struct {
	host    hostfiles.Host
	label   string // the host's name for ranks and messages
	local   bool   // on this machine, without ssh
	offered bool   // it has connected to the launcher, without ssh
	program program
	conn    *control.Conn
	in      *inbox
	out     *outbox     // writes to conn
	stderr  *stderrTail // the end of its stderr
	relayed relayed
	links   links
	done    chan struct{} // closed when its stream has ended

	loggedIn  bool   // ssh has connected and logged in
	onLogin   func() // is called then; nil without ssh
	machine   control.Machine
	connected time.Duration // how long it took to start
	sent      int           // bytes of the program that was sent to the host
	patience  atomic.Int64  // how long it may be silent, in ns; 0 means no limit
	silent    atomic.Bool   // it was silent for longer than patience
	killed    atomic.Bool   // by the launcher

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
func (a *agentProcess) begin(c *Config, events chan<- event) {
	a.in, a.out = newInbox(a.conn), newOutbox(a.conn)
	a.done = make(chan struct{})
	go a.in.run()
	go a.out.run()
	go a.listen(events)
	a.patience.Store(int64(c.Heartbeat))
	a.ping(a.heartbeat(c))
	go a.sendPings(c)
	go a.in.watch(&a.patience, a.done, func() {
		a.silent.Store(true)
		a.kill()
	})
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
		p.Timeout = int64(fenceTimeout(c.Heartbeat))
	}
	return p
}

func (a *agentProcess) ping(p *control.Ping) {
	a.mu.Lock()
	a.asked = time.Now()
	a.mu.Unlock()
	a.out.post(p)
}

// ponged measures the agent's clock. The quickest answer gives the best estimate.
func (a *agentProcess) ponged(p *control.Pong) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	trip := now.Sub(a.asked)
	if a.trip == 0 || trip < a.trip {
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

func (a *agentProcess) listen(events chan<- event) {
	for m := range a.in.messages {
		switch m := m.(type) {
		case *control.Pong:
			a.ponged(m)
		case *control.Output, *control.Ended:
			a.relayed.handle(m)
		case *control.Data:
			a.checkLink(a.links.handle(m.Member, m))
		case *control.Credit:
			a.checkLink(a.links.handle(m.Member, m))
		default:
			events <- event{a, m}
		}
	}
	a.relayed.agentLost()
	close(a.done)
	events <- event{a, nil}
}

// checkLink gives up an agent whose message breaks the rules of a link.
func (a *agentProcess) checkLink(err error) {
	if err != nil {
		a.conn.Close()
	}
}

// kill ends the agent, or the connection to it. Its ranks then end as well.
func (a *agentProcess) kill() {
	a.killed.Store(true)
	a.program.Kill()
}

// wait waits until the agent's process has ended. Its stream must have ended, or it must have been
// told to stop or killed.
func (a *agentProcess) wait() exit {
	e := a.program.Wait()
	a.conn.Close()
	a.out.close()
	a.program.Stderr().Close()
	return e
}

// stderrTail keeps the last lines that a program writes to stderr, until forward is called.
type stderrTail struct {
	mu     sync.Mutex
	lines  []string
	listen func(line string)
	ended  chan struct{}
}

const keptLines = 40

// readStderr reads lines from r until it ends.
func readStderr(r io.Reader) *stderrTail {
	n := &stderrTail{ended: make(chan struct{})}
	go func() {
		defer close(n.ended)
		lines := &lineWriter{emit: func(b []byte) { n.add(strings.TrimRight(string(b), "\r ")) }}
		_, _ = io.Copy(lines, r) // an error ends the stream, too
		lines.flush()
	}()
	return n
}

func (n *stderrTail) add(line string) {
	n.mu.Lock()
	listen := n.listen
	if line != "" {
		n.lines = append(n.lines, line)
		n.lines = n.lines[max(0, len(n.lines)-keptLines):]
	}
	n.mu.Unlock()
	if listen != nil {
		listen(line)
	}
}

// forward calls f with every further line. Earlier lines are dropped: they are a login shell's
// messages.
func (n *stderrTail) forward(f func(line string)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listen, n.lines = f, nil
}

// text returns the lines. It waits for the end of the stream, but not for long: a descendant of the
// program may keep stderr open.
func (n *stderrTail) text() []string {
	select {
	case <-n.ended:
	case <-time.After(100 * time.Millisecond):
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lines
}
