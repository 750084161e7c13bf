package launcher

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"halorun/hostfiles"
	"halorun/internal/readable"
	"halorun/launcher/control"
)

// launch starts the agents of a job.
type launch struct {
	config      *Config
	spawner     *spawner
	binaries    *binaries
	reporter    *reporter
	names       machineNames
	logins      logins
	sshDefaults func() sshSettings
	connecting  chan struct{} // limits how many connections are being opened from here
	events      chan event    // from all agents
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
				c.agent, c.err = l.remote(ctx, h, l.parent(connections[1:], i-1))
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

func (l *launch) local(ctx context.Context, h hostfiles.Host) (*agentProcess, error) {
	p, err := l.startLocalAgent()
	if err != nil {
		return nil, &StartError{Rank: AgentRank, Host: h.Name, Err: err}
	}
	a, err := l.handshake(ctx, &agentProcess{host: h, label: h.Name, local: true, program: p})
	if err != nil {
		return nil, &StartError{Rank: AgentRank, Host: h.Name, Err: err}
	}
	return a, nil
}

// remote starts an agent on another host, through its parent in the tree or directly.
func (l *launch) remote(ctx context.Context, h hostfiles.Host, parent *connection) (*agentProcess, error) {
	if parent != nil {
		select {
		case <-parent.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if via := parent.agent; via != nil {
			a, err := l.login(ctx, h, nil, func(args []string) (program, error) {
				p, err := via.relayed.start(via.conn, args)
				if err != nil {
					return nil, &sshError{host: h, stderr: []string{err.Error()}}
				}
				return p, nil
			})
			var failed *sshError
			if !errors.As(err, &failed) {
				return a, err
			}
			// Hosts may not be allowed to log in to each other.
			l.notice(ctx, "host %s cannot be reached from host %s (%v); connecting from this machine instead", h.Name, via.label, failed)
		}
	}
	select {
	case l.connecting <- struct{}{}:
		defer func() { <-l.connecting }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return l.login(ctx, h, l.config.settingsFor(ctx, destinationArgs(h)...), func(args []string) (program, error) {
		path, err := exec.LookPath(args[0])
		if err != nil {
			return nil, fmt.Errorf("%w; install it, or choose another program with option ssh", err)
		}
		return startProgram(l.spawner, sshCommand(path, args), nil)
	})
}

func (l *launch) notice(ctx context.Context, format string, args ...any) {
	if f := l.config.Notices; f != nil {
		text := fmt.Sprintf(format, args...)
		l.reporter.report(ctx, func() { f(text) })
	}
}

// starter runs an ssh command, on this or another host.
type starter func(args []string) (program, error)

// reach starts an agent over ssh with the given options, and calls onLogin when ssh has logged in. If
// the program on the host fails, reach tries again, verifies the program's checksum, and replaces a
// damaged program.
func (l *launch) reach(ctx context.Context, h hostfiles.Host, options []string, start starter, onLogin func()) (*agentProcess, error) {
	var first error
	config := *l.config
	for verify := false; ; {
		script, err := l.script(verify)
		if err != nil {
			return nil, &HostError{Host: h.Name, Err: err}
		}
		p, err := start(config.sshArgs(h, options, "exec /bin/sh -c "+readable.Quote(script)))
		if err != nil {
			return nil, &HostError{Host: h.Name, Err: err}
		}
		a, err := l.handshake(ctx, &agentProcess{host: h, label: h.Name, program: p, onLogin: onLogin})
		var ended *agentEnded
		switch {
		case err == nil && verify && a.sent > 0:
			l.notice(ctx, "host %s: the program there was damaged (%v) and has been sent again", h.Name, first)
			return a, nil
		case err == nil:
			return a, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case IsOldSSH(err) && !config.OldSSH:
			config.OldSSH = true
		case errors.As(err, &ended) && ended.damaged() && !verify && config.RemotePath == "":
			first, verify = err, true
		default:
			return nil, &HostError{Host: h.Name, Err: err}
		}
	}
}

func (l *launch) script(verify bool) (string, error) {
	if l.config.RemotePath != "" {
		return remoteScript(l.config.RemotePath, l.config.AgentArgs), nil
	}
	return l.binaries.agentScript(l.config.AgentArgs, verify)
}

// handshake waits for the agent's Hello, and sends the program if the host lacks it.
func (l *launch) handshake(ctx context.Context, a *agentProcess) (*agentProcess, error) {
	began := time.Now()
	timeout := l.config.LaunchTimeout
	if a.local {
		timeout = min(timeout, max(localTime, l.config.Heartbeat))
	}
	var late atomic.Bool
	timer := time.NewTimer(timeout)
	waiting, answered := context.WithCancel(ctx)
	defer answered()
	go func() {
		if expires(waiting, timer, a.program, timeout/4) {
			late.Store(true)
			a.program.Kill()
		}
	}()
	defer context.AfterFunc(ctx, a.program.Kill)()

	a.stderr = readStderr(a.program.Stderr())
	a.conn = control.NewConn(a.program.Stdout(), a.program.Stdin())
	err := l.readHello(a, func() { timer.Reset(timeout) })
	if theirs, ours := a.machine.Version, l.config.Version; err == nil && theirs != ours {
		err = &otherBuild{path: l.config.RemotePath, theirs: theirs, ours: ours}
		if sent, _ := l.binaries.forMachine(machines[a.machine.Arch]); sent != nil && l.config.RemotePath == "" {
			err = &otherBuild{path: sent.path, here: true, theirs: theirs, ours: ours}
		}
	}
	if err != nil {
		// The program has closed its stream and will end soon. Its exit status tells why it failed.
		kill := time.AfterFunc(killTime, a.program.Kill)
		unfit := errors.Is(err, control.ErrProtocol) || errors.As(err, new(*stagingError)) || errors.As(err, new(*otherBuild))
		if unfit {
			a.program.Kill()
		}
		e := a.program.Wait()
		kill.Stop()
		a.conn.Close()
		stderr := a.stderr.text()
		a.program.Stderr().Close()
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case late.Load() && a.local:
			return nil, &NoAnswer{timeout}
		case late.Load() && a.loggedIn && a.sent == 0:
			return nil, &agentEnded{how: fmt.Sprintf("did not answer within %v", timeout), stderr: stderr}
		case late.Load():
			return nil, &sshError{host: a.host, stderr: append(stderr, fmt.Sprint(noAnswer, " ", timeout))}
		case err == errCache:
			return nil, fmt.Errorf("%w; %s", withLast(err, stderr), elsewhere)
		case unfit:
			return nil, withLast(err, stderr)
		case e.status == sshFailed && !a.local && !a.loggedIn:
			return nil, &sshError{host: a.host, stderr: stderr}
		case e.status == sshFailed && !a.local:
			// If a signal kills the remote command, ssh exits with 255, as it does for its own
			// errors.
			return nil, &agentEnded{how: "was killed, or the connection broke", stderr: stderr}
		case !a.loggedIn && !a.local: // the login shell has not run our script
			return nil, &sshError{host: a.host, stderr: append(stderr, a.conn.Skipped()...)}
		}
		return nil, &agentEnded{how: howEnded(e.status, e.signal), status: e.status, stderr: stderr, sent: !a.local && l.config.RemotePath == ""}
	}
	a.connected = time.Since(began)
	a.stderr.forward(func(line string) { l.notice(context.Background(), "the agent on host %s: %s", a.label, line) })
	a.begin(l.config, l.events)
	return a, nil
}

// expires reports whether a program's timer ends before ctx. If the program has waited longer than
// least for a processor, the timer is extended by that time: many key exchanges can overload a small head.
func expires(ctx context.Context, timer *time.Timer, p program, least time.Duration) bool {
	for added := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return false
		case <-timer.C:
		}
		var ran, queued time.Duration
		if p, ok := p.(*localProgram); ok {
			b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", p.cmd.Process.Pid))
			_, _ = fmt.Sscan(string(b), &ran, &queued) // zero if the kernel does not count
		}
		if queued-added <= least {
			return true
		}
		timer.Reset(queued - added)
		added = queued
	}
}

// readHello reads up to the agent's Hello. It calls progress whenever the host has taken a part of
// the program.
func (l *launch) readHello(a *agentProcess, progress func()) error {
	for {
		line, err := a.conn.Await()
		if err != nil {
			return err
		}
		words := strings.Fields(line + " .") // ensures that there is a first word
		switch {
		case words[0] == "control":
			m, err := a.conn.Recv()
			if err != nil {
				return err
			}
			h, ok := m.(*control.Hello)
			if !ok {
				return fmt.Errorf("%w: expected Hello, got %T", control.ErrProtocol, m)
			}
			a.machine = h.Machine
			return nil
		case line == "login" && a.onLogin != nil:
			a.loggedIn = true
			a.onLogin()
		case line == "staging failed":
			return errCache
		case words[0] == "staging" && len(words) == 4:
			progress()
			if a.sent, err = l.binaries.send(a.program.Stdin(), words[1], words[2], progress); err != nil && !errors.Is(err, io.ErrClosedPipe) {
				return l.sendFailed(a, err)
			}
			progress()
		}
	}
}

// sendFailed returns why a program could not be sent. The host's own error says more than a broken
// pipe.
func (l *launch) sendFailed(a *agentProcess, err error) error {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		if line, awaitErr := a.conn.Await(); awaitErr == nil && line == "staging failed" {
			return errCache
		}
	}
	return &stagingError{err}
}
