// Package transport is how the launcher reaches the agent of a host.
//
//	ssh/          logs in
//	srun.go       starts a step of a Slurm job
//	join.go       uses a connection that the host has opened
//	handshake.go  for all of them: one attempt, its deadline, the agent's first messages
//	turns.go      how many logins a busy head begins at a time
//	stage.go      the script that a host's shell runs; sending the program to a host that lacks it
//	pass.go       hosts pass the program on to each other
//	files.go      the same for the files of a job, after the agent has answered
//	holder.go     an agent as their receiver and source
//	sources.go    which host gets the program or the files from where
package transport

import (
	"context"
	"time"

	"halorun/hostfiles"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// Transport is a way to the agents of hosts. Its methods are safe for concurrent use.
type Transport interface {
	// IsHere reports whether the launcher itself starts the ranks of a host.
	IsHere(ctx context.Context, h hostfiles.Host) bool
	// Reach starts an agent on a host, and returns when it answers. After an error nothing runs.
	Reach(ctx context.Context, s *Setup, h hostfiles.Host) (*Agent, error)
}

// Setup is what transports need to know about a job.
type Setup struct {
	Args             []string      // with which the program runs an agent
	Version          string        // that agents must have
	RemotePath       string        // where users have installed the program on the hosts; "" sends it
	Timeout          time.Duration // how long a host may be silent before its agent answers
	Ports, Interface string        // where agents may listen
	Spawner          process.Spawner
	Notice           func(text string)

	// A copy of the Setup for one host may replace these. OnLogin is called when the script runs
	// there, and OnWaiting if that takes unusually long. Each attempt may call them.
	OnLogin, OnWaiting func()
	// Patience is for how long failed logins are repeated if a connection has broken before the agent answered.
	Patience time.Duration

	turns    *turns
	binaries *binaries
	sources  *sources
}

// Sending returns s with the program for hosts that lack it.
func (s Setup) Sending(executable string) *Setup {
	s.binaries, s.sources = findBinaries(executable), newSources(seeds)
	s.turns = newTurns(platform.CPUs() + 1)
	s.OnLogin, s.OnWaiting = func() {}, func() {}
	return &s
}

// Start starts ssh or srun on this machine, in its turn. env is nil for secret.Environ.
func (s *Setup) Start(ctx context.Context, args, env []string) (*process.Local, error) {
	cmd := process.Detached(args)
	if env != nil {
		cmd.Env = env
	}
	if err := s.turns.await(ctx); err != nil {
		return nil, err
	}
	defer s.turns.pass()

	p, err := s.Spawner.Start(cmd)
	if err == nil {
		s.turns.add(platform.Process(p.PID()).Runs)
	}
	return p, err
}

// Agent is an agent that has answered.
type Agent struct {
	Program   process.Program
	Conn      *control.Conn
	Stderr    *StderrTail
	Holder    *Holder
	Machine   control.Machine
	Connected time.Duration // how long it took to start
	Sent      int           // bytes of the program that the launcher sent to the host
	Fetched   bool          // the program came from another host instead
}

// Broken is the exit status of a Program whose connection failed, as in ssh. ssh also exits with it
// if a signal kills the remote command.
const Broken = 255
