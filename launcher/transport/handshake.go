package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"halorun/internal/notice"
	"halorun/internal/sleep"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// attempt is an agent that has not answered yet.
type attempt struct {
	Agent
	host     string
	onLogin  func()    // called when the script runs on the host; nil without a script
	loggedIn bool      // that has happened
	greeted  bool      // the agent's first line has arrived
	transfer *transfer // set if the host has asked for the program
}

// Greet waits until an agent answers that needs no script to start.
func (s *Setup) Greet(ctx context.Context, host string, p process.Program, timeout time.Duration) (*Agent, error) {
	return s.handshake(ctx, &attempt{Program: p, host: host}, timeout)
}

// waitingTime is longer than almost any login to a healthy host.
const waitingTime = 2 * time.Second

// RunScript starts an agent with a script for /bin/sh, which start must run on the host. It calls
// onLogin when the script runs. If the connection then breaks, or the program on the host fails, RunScript
// tries again, verifies the program's checksum, and replaces a damaged program.
func (s *Setup) RunScript(ctx context.Context, host string, start func(script string) (process.Program, error), onLogin func()) (*Agent, error) {
	first := &attempt{host: host, onLogin: onLogin}
	a, err := s.try(ctx, first, start, false)
	ended, ok := errors.AsType[*AgentEnded](err)
	if !ok || !ended.damaged() || s.RemotePath != "" {
		return a, err
	}

	giveUp := time.Now().Add(s.Patience)
	for pause := time.Second; ; pause *= 2 {
		next := &attempt{host: host, onLogin: onLogin}
		a, err = s.try(ctx, next, start, true)
		if err == nil && first.transfer == nil && next.transfer != nil {
			s.Notice(fmt.Sprintf("host %s: the program there was damaged (%v) and has been sent again", host, ended))
		}
		// Without a Program, ssh itself has not started.
		if next.loggedIn || next.Program == nil || err == nil || !time.Now().Before(giveUp) {
			return a, err
		}
		s.OnWaiting()
		if !sleep.For(ctx, min(pause, time.Until(giveUp))) {
			return nil, context.Cause(ctx)
		}
	}
}

// try runs the script once.
func (s *Setup) try(ctx context.Context, a *attempt, start func(script string) (process.Program, error), verify bool) (*Agent, error) {
	script, err := s.script(verify)
	if err != nil {
		return nil, err
	}
	p, err := start(script)
	if err != nil {
		return nil, err
	}

	waits := time.AfterFunc(waitingTime, s.OnWaiting)
	defer waits.Stop()
	tell := a.onLogin
	a.Program = p
	a.onLogin = func() {
		waits.Stop()
		tell()
		s.OnLogin()
	}
	return s.handshake(ctx, a, s.Timeout)
}

func (s *Setup) script(verify bool) (string, error) {
	if s.RemotePath != "" {
		return remoteScript(s.RemotePath, s.Args), nil
	}
	return s.binaries.agentScript(s.Args, verify)
}

// handshake waits until the agent answers, and sends the program if the host lacks it.
func (s *Setup) handshake(ctx context.Context, a *attempt, timeout time.Duration) (*Agent, error) {
	began := time.Now()
	var late atomic.Bool
	timer := time.NewTimer(timeout)
	waiting, answered := context.WithCancel(ctx)
	defer answered()
	go func() {
		if expires(waiting, timer, a.Program, timeout/4) {
			late.Store(true)
			a.Program.Kill()
		}
	}()
	defer context.AfterFunc(ctx, a.Program.Kill)()

	a.Stderr = readStderr(a.Program.Stderr())
	a.Conn = control.NewConn(a.Program.Stdout(), a.Program.Stdin())
	err := s.readHello(ctx, a, timer)
	if err == nil {
		err = s.checkBuild(a.Machine)
	}
	if err == nil && a.onLogin != nil {
		// A Pong proves that messages pass in both directions. A Hello does not: output that is held
		// back arrives when the agent gives up.
		_, err = ask[*control.Pong](a.Conn, &control.Ping{Timeout: int64(timeout)})
	}

	a.Holder = newHolder(a.host, &a.Agent)
	if err == nil && a.onLogin != nil && s.RemotePath == "" {
		s.sources.add(machineOf(a.Machine), a.Holder)
	}
	a.transfer.end(err == nil)
	a.Connected = time.Since(began)
	if err == nil {
		return &a.Agent, nil
	}
	err = s.explain(a, err, late.Load(), timeout)
	return nil, cmp.Or(context.Cause(ctx), err)
}

func (s *Setup) checkBuild(m control.Machine) error {
	if m.Version == s.Version {
		return nil
	}
	if sent, _ := s.binaries.forMachine(machineOf(m)); sent != nil && s.RemotePath == "" {
		return &OtherBuild{path: sent.path, here: true, theirs: m.Version, ours: s.Version}
	}
	return &OtherBuild{path: s.RemotePath, theirs: m.Version, ours: s.Version}
}

// ask sends a message, and waits for an answer of type T.
func ask[T control.Message](conn *control.Conn, question control.Message) (answer T, err error) {
	err = conn.Send(question)
	for answered := false; err == nil && !answered; {
		var m control.Message
		m, err = conn.Recv()
		answer, answered = m.(T)
	}
	return answer, err
}

// explain ends the program of a handshake that failed with err, and returns the best reason.
func (s *Setup) explain(a *attempt, err error, late bool, timeout time.Duration) error {
	// The program has closed its stream and will end soon. Its exit status tells why it failed.
	kill := time.AfterFunc(process.KillTime, a.Program.Kill)
	unfit := errors.Is(err, control.ErrProtocol) || errors.As(err, new(*stagingError)) || errors.As(err, new(*OtherBuild))
	if unfit {
		a.Program.Kill()
	}
	e := a.Program.Wait()
	kill.Stop()
	a.Conn.Close()
	stderr := a.Stderr.Text()
	a.Program.Stderr().Close()
	switch scripted := a.onLogin != nil; {
	case late && !scripted:
		return &control.NoAnswer{Limit: timeout}
	case scripted && a.greeted && (late || a.Connected >= control.FirstWord):
		return ErrHeldBack
	case late && a.loggedIn && a.Sent == 0 && !a.Fetched:
		return &AgentEnded{how: fmt.Sprintf("did not answer within %v", timeout), stderr: stderr}
	case late:
		return &NotRun{append(stderr, (&control.NoAnswer{Limit: timeout}).Error())}
	case err == errCache:
		return notice.Errorf("%w; %s", WithReason(err, stderr), elsewhere)
	case unfit:
		return WithReason(err, stderr)
	case scripted && !a.loggedIn && e.Status == Broken:
		return &NotRun{stderr}
	case scripted && !a.loggedIn: // the login shell has not run our script
		return &NotRun{append(stderr, a.Conn.Skipped()...)}
	case e.Status == Broken:
		return &AgentEnded{how: "was killed, or the connection broke", stderr: stderr}
	}
	return &AgentEnded{how: control.HowEnded(e.Status, e.Signal), status: e.Status, stderr: stderr, sent: a.loggedIn && s.RemotePath == ""}
}

// expires reports whether a program's timer ends before ctx. If the program has waited longer than
// least for a processor, the timer is extended by that time: many key exchanges can overload a small head.
func expires(ctx context.Context, timer *time.Timer, p process.Program, least time.Duration) bool {
	for added := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return false
		case <-timer.C:
		}
		var queued time.Duration
		if p, ok := p.(interface{ Queued() time.Duration }); ok {
			queued = p.Queued()
		}
		if queued-added <= least {
			return true
		}
		timer.Reset(queued - added)
		added = queued
	}
}

// readHello reads up to the agent's Hello. timer limits the host's silence.
func (s *Setup) readHello(ctx context.Context, a *attempt, timer *time.Timer) error {
	for {
		line, err := a.Conn.Await()
		if err != nil {
			return err
		}
		words := strings.Fields(line + " .") // ensures that there is a first word
		switch {
		case words[0] == "control":
			a.greeted = true
			m, err := a.Conn.Recv()
			if err != nil {
				return err
			}
			h, ok := m.(*control.Hello)
			if !ok {
				return fmt.Errorf("%w: expected Hello, got %T", control.ErrProtocol, m)
			}
			a.Machine = h.Machine
			return nil
		case line == "login" && a.onLogin != nil:
			a.loggedIn = true
			a.onLogin()
		case line == "receiving":
			timer.Reset(s.Timeout)
		case line == "fetching":
			timer.Reset(fetchTime + s.Timeout)
		case line == "staging failed":
			return errCache
		case words[0] == "staging" && len(words) == 5:
			if err := s.supply(ctx, a, words[1], words[2], words[3] == "fetch", timer); err != nil {
				return err
			}
		}
	}
}
