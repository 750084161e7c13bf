// Package ssh is the transport that logs in to hosts with the system's ssh.
package ssh

import (
	"cmp"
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

	logins *logins
	names  func() machineNames
	survey *survey // nil unless Together has made the Transport
}

// New returns a Transport. An empty program is ssh.
func New(program, args []string, timeout time.Duration) *Transport {
	if len(program) == 0 {
		program = []string{"ssh"}
	}
	return &Transport{Program: program, Args: args, Timeout: timeout, logins: new(logins), names: sync.OnceValue(thisMachineNames)}
}

// Together returns a Transport for hosts that all log in now. It asks ssh about them as rarely as
// possible, and so misses later changes of the configuration.
func (t *Transport) Together() *Transport {
	together := *t
	together.survey = new(survey)
	return &together
}

func (t *Transport) IsHere(ctx context.Context, h hostfiles.Host) bool {
	names := t.names()
	return names.isThisMachine(ctx, h)
}

func (t *Transport) Reach(ctx context.Context, s *transport.Setup, h hostfiles.Host) (*transport.Agent, error) {
	return t.here(ctx, s).login(ctx, s, h, t.routeTo(ctx, s, h))
}

func (t *Transport) routeTo(ctx context.Context, s *transport.Setup, h hostfiles.Host) route {
	return cmp.Or(t.survey, new(survey)).routeTo(ctx, t.here(ctx, s), h)
}

// here returns the ssh of this machine.
func (t *Transport) here(ctx context.Context, s *transport.Setup) client {
	return client{t, func(args []string) (process.Program, error) {
		p, err := s.Start(ctx, args, nil)
		if errors.As(err, new(*exec.Error)) {
			err = notice.Errorf("%w; install it, or choose another program with option ssh", err)
		}
		return p, err
	}}
}

// Starter runs an ssh command, on this or another host.
type Starter func(args []string) (process.Program, error)

// ReachFrom starts an agent on h with the ssh of another host, which start runs.
func (t *Transport) ReachFrom(ctx context.Context, s *transport.Setup, h hostfiles.Host, start Starter) (*transport.Agent, error) {
	// That ssh may have another version and configuration. A choice of key exchanges on either machine counts.
	there := client{t, start}
	var r route
	if t.routeTo(ctx, s, h).kex != nil {
		settings, _ := there.settingsFor(ctx, h)
		r.kex = settings.kexOption(there.defaults(ctx))
	}
	return there.reachWithRetries(ctx, s, h, r, func() {})
}

// reach starts an agent with the given options, and calls onLogin when ssh has logged in.
func (c client) reach(ctx context.Context, s *transport.Setup, h hostfiles.Host, options []string, onLogin func()) (*transport.Agent, error) {
	for old := c.Old; ; old = true {
		a, err := s.RunScript(ctx, h.Name, func(script string) (process.Program, error) {
			return c.start(c.args(h, options, old, "exec /bin/sh -c "+readable.Quote(script)))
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
