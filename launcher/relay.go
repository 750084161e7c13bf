package launcher

import (
	"io"
	"sync"
	"syscall"

	"halorun/launcher/control"
	"halorun/launcher/process"
	"halorun/launcher/transport"
)

// relayedProgram is a program that the agent on another host runs for this launcher.
type relayedProgram struct {
	id       uint32
	login    bool          // it connects to another host
	via      *control.Conn // the connection to that agent
	out, err *io.PipeReader
	toOut    *io.PipeWriter
	toErr    *io.PipeWriter
	ended    chan process.Exit
}

// relayed are all programs that one agent runs for this launcher.
type relayed struct {
	mu       sync.Mutex
	gone     bool // the agent is gone
	programs map[uint32]*relayedProgram
	lastID   uint32
}

// start starts a program through the agent at the other end of via.
func (r *relayed) start(via *control.Conn, args []string, login bool) (process.Program, error) {
	p := &relayedProgram{login: login, via: via, ended: make(chan process.Exit, 1)}
	p.out, p.toOut = io.Pipe()
	p.err, p.toErr = io.Pipe()
	r.mu.Lock()
	if r.gone {
		r.mu.Unlock()
		return nil, &transport.NotRun{Stderr: []string{"the connection to that host has ended"}}
	}
	if r.programs == nil {
		r.programs = make(map[uint32]*relayedProgram)
	}
	r.lastID++
	p.id = r.lastID
	r.programs[p.id] = p
	r.mu.Unlock()
	_ = via.Send(&control.Open{ID: p.id, Args: args}) // after an error, agentLost ends the program
	return p, nil
}

// handle handles an agent's message about its programs.
func (r *relayed) handle(m control.Message) {
	switch m := m.(type) {
	case *control.Output:
		r.mu.Lock()
		p := r.programs[m.ID]
		r.mu.Unlock()
		switch {
		case p == nil:
		case m.Stream == "stdout":
			_, _ = p.toOut.Write(m.Data) // an error means that the reader has closed the stream
		default:
			_, _ = p.toErr.Write(m.Data)
		}
	case *control.Ended:
		r.mu.Lock()
		p := r.programs[m.ID]
		delete(r.programs, m.ID)
		r.mu.Unlock()
		if p != nil {
			if m.Error != "" {
				_, _ = io.WriteString(p.toErr, m.Error+"\n")
				m.Status = transport.Broken
			}
			p.end(process.Exit{Status: m.Status, Signal: syscall.Signal(m.Signal)})
		}
	}
}

// inUse reports whether connections to other hosts pass through the agent.
func (r *relayed) inUse() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.programs {
		if p.login {
			return true
		}
	}
	return false
}

// agentLost ends all programs, because their agent is gone.
func (r *relayed) agentLost() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gone = true
	for id, p := range r.programs {
		delete(r.programs, id)
		p.end(process.Exit{Status: transport.Broken})
	}
}

func (p *relayedProgram) end(e process.Exit) {
	p.ended <- e
	p.toOut.Close()
	p.toErr.Close()
}

func (p *relayedProgram) Stdin() io.WriteCloser { return relayedInput{p} }
func (p *relayedProgram) Stdout() io.ReadCloser { return p.out }
func (p *relayedProgram) Stderr() io.ReadCloser { return p.err }
func (p *relayedProgram) Kill()                 { go func() { _ = p.via.Send(&control.Kill{ID: p.id}) }() }

func (p *relayedProgram) Wait() process.Exit {
	e := <-p.ended
	p.ended <- e
	return e
}

type relayedInput struct{ p *relayedProgram }

func (i relayedInput) Write(b []byte) (int, error) {
	const piece = 64 << 10
	sent := 0
	for sent < len(b) {
		next := b[sent:min(sent+piece, len(b))]
		if err := i.p.via.Send(&control.Input{ID: i.p.id, Data: next}); err != nil {
			return sent, err
		}
		sent += len(next)
	}
	return sent, nil
}

func (i relayedInput) Close() error {
	return i.p.via.Send(&control.Input{ID: i.p.id})
}
