// Package ssh is the transport that logs in to hosts with the system's ssh.
package ssh

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/launcher/process"
	"halorun/launcher/transport"
)

// Transport starts agents over ssh.
type Transport struct {
	Program []string      // that connects, and its first arguments
	Args    []string      // more arguments, placed before our own
	Timeout time.Duration // for connecting
	Old     bool          // ssh is older than 7.6, and refuses the option RemoteCommand

	logins   logins
	names    func() machineNames
	defaults func() settings
}

// New returns a Transport. An empty program is ssh.
func New(program, args []string, timeout time.Duration) *Transport {
	if len(program) == 0 {
		program = []string{"ssh"}
	}
	t := &Transport{Program: program, Args: args, Timeout: timeout, names: sync.OnceValue(thisMachineNames)}
	t.defaults = sync.OnceValue(func() settings { return t.askSSH(context.Background(), "-F", "none", "--", "host") })
	return t
}

func (t *Transport) IsHere(ctx context.Context, h hostfiles.Host) bool {
	names := t.names()
	return names.isThisMachine(ctx, h)
}

func (t *Transport) Reach(ctx context.Context, s *transport.Setup, h hostfiles.Host) (*transport.Agent, error) {
	return t.login(ctx, s, h, t.settingsFor(ctx, destinationArgs(h)...), func(args []string) (process.Program, error) {
		p, err := s.Start(args, nil)
		if errors.As(err, new(*exec.Error)) {
			err = notice.Errorf("%w; install it, or choose another program with option ssh", err)
		}
		return p, err
	})
}

// Starter runs an ssh command, on this or another host.
type Starter func(args []string) (process.Program, error)

// ReachFrom starts an agent on h with the ssh of another host, which start runs.
func (t *Transport) ReachFrom(ctx context.Context, s *transport.Setup, h hostfiles.Host, start Starter) (*transport.Agent, error) {
	return t.login(ctx, s, h, nil, start)
}

// reach starts an agent with the given options, and calls onLogin when ssh has logged in.
func (t *Transport) reach(ctx context.Context, s *transport.Setup, h hostfiles.Host, options []string, start Starter, onLogin func()) (*transport.Agent, error) {
	for old := t.Old; ; old = true {
		a, err := s.RunScript(ctx, h.Name, func(script string) (process.Program, error) {
			return start(t.args(h, options, old, "exec /bin/sh -c "+readable.Quote(script)))
		}, onLogin)
		if e, ok := errors.AsType[*transport.NotRun](err); ok {
			err = &Error{host: h, stderr: e.Stderr}
		}
		if old || !IsOld(err) {
			return a, err
		}
	}
}

// args returns the ssh command, with the program's name, that runs a command line on a host. For
// ssh the first value of an option counts: ours for BatchMode, and the user's for all other
// options. The configuration may be for people who log in, so no connection is shared, which would end
// with the job, and no command is replaced.
func (t *Transport) args(h hostfiles.Host, options []string, old bool, commandLine string) []string {
	args := append([]string{}, t.Program...)
	args = append(args, "-o", "BatchMode=yes")
	args = append(args, t.Args...)
	seconds := max(1, int((t.Timeout-500*time.Millisecond)/time.Second))
	args = append(args, "-T", "-x", "-e", "none", "-o", "RequestTTY=no", "-o", "ControlMaster=no", "-o", "ClearAllForwardings=yes", "-o", "LogLevel=ERROR",
		"-o", fmt.Sprintf("ConnectTimeout=%d", seconds))
	if !old {
		args = append(args, "-o", "RemoteCommand=none")
	}
	args = append(args, options...)
	return append(append(args, destinationArgs(h)...), commandLine)
}

// destinationArgs returns the ssh arguments that name a host.
func destinationArgs(h hostfiles.Host) []string {
	var args []string
	if h.Port != 0 {
		args = append(args, "-p", fmt.Sprint(h.Port))
	}
	if h.User != "" {
		args = append(args, "-l", h.User)
	}
	return append(args, "--", h.Name)
}

// Command returns the command that runs words on a host, with the same ssh options as for agents.
func (t *Transport) Command(h hostfiles.Host, words ...string) []string {
	var line []string
	for _, w := range words {
		line = append(line, readable.Quote(w))
	}
	return t.args(h, nil, t.Old, strings.Join(line, " "))
}
