package launcher

import (
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"syscall"

	"halorun/internal/backlog"
	"halorun/launcher/control"
)

// program is the process through which the launcher talks to an agent: the agent itself, or ssh on
// this or another host.
type program interface {
	Stdin() io.WriteCloser
	Stdout() io.ReadCloser
	Stderr() io.ReadCloser
	// Kill ends the program. Wait then returns.
	Kill()
	// Wait returns how the program ended, after its Stdout has been read.
	Wait() exit
}

// localProgram is a program on this machine.
type localProgram struct {
	cmd     *exec.Cmd
	streams           // stdin, stdout and stderr
	ended   chan exit // holds how it ended
}

// startProgram starts cmd, which inherits files from descriptor 3 on. If cmd has a Stderr, the
// program's Stderr is empty.
func startProgram(k *spawner, cmd *exec.Cmd, files []*os.File) (*localProgram, error) {
	p := &localProgram{cmd: cmd, ended: make(chan exit, 1)}
	var err error
	p.streams, err = k.spawn(cmd, nil, func(theirs [3]*os.File) {
		cmd.Stdin, cmd.Stdout = theirs[0], theirs[1]
		if cmd.Stderr == nil {
			cmd.Stderr = theirs[2]
		}
		cmd.ExtraFiles = files
	})
	if err != nil {
		return nil, err
	}
	go func() {
		awaitExit(cmd.Process.Pid)
		signalGroup(cmd.Process.Pid, syscall.SIGKILL) // the processes that it started
		_ = cmd.Wait()                                // exitOf returns what the error says
		p.closeRead()
		p.ended <- exitOf(cmd)
	}()
	return p, nil
}

func (p *localProgram) Stdin() io.WriteCloser { return halfClosing{p.streams[0]} }
func (p *localProgram) Stdout() io.ReadCloser { return p.streams[1] }
func (p *localProgram) Stderr() io.ReadCloser { return p.streams[2] }

// Kill may be called after the process has ended: os.Process never signals a reused ID.
func (p *localProgram) Kill() { _ = p.cmd.Process.Kill() }

func (p *localProgram) Wait() exit {
	e := <-p.ended
	p.ended <- e
	return e
}

// halfClosing is a stdin. After Close, the program can still read what was written before.
type halfClosing struct{ *net.UnixConn }

func (h halfClosing) Close() error { return h.CloseWrite() }

// relayProcess is a program that an agent runs for its launcher.
type relayProcess struct {
	*localProgram
	// input has what the program has not read yet, so that the agent never waits for the program. The
	// launcher sends little to another agent, except for the program itself. An empty item is the end.
	input *backlog.Backlog[[]byte]
}

// passInput writes the input to the program's stdin until the program ends.
func (p *relayProcess) passInput() {
	stdin := p.Stdin()
	for b, ok := p.input.Take(); ok; b, ok = p.input.Take() {
		if len(b) == 0 {
			_ = stdin.Close()
		} else if _, err := stdin.Write(b); err != nil {
			return // the program has ended
		}
	}
}

// relays are the programs that an agent runs for its launcher.
type relays struct {
	agent   *agent
	mu      sync.Mutex
	running map[uint32]*relayProcess
	ending  sync.WaitGroup
}

func (r *relays) handle(m control.Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch m := m.(type) {
	case *control.Open:
		r.open(m)
	case *control.Input:
		if p := r.running[m.ID]; p != nil {
			p.input.Put(m.Data)
		}
	case *control.Kill:
		if p := r.running[m.ID]; p != nil {
			p.Kill()
		}
	}
}

func (r *relays) open(m *control.Open) {
	ended := &control.Ended{ID: m.ID}
	path, err := exec.LookPath(m.Args[0])
	p := &relayProcess{input: backlog.New[[]byte]()}
	if err == nil {
		p.localProgram, err = startProgram(r.agent.spawner, sshCommand(path, m.Args), nil)
	}
	if err != nil {
		ended.Error = err.Error()
		r.agent.send(ended)
		return
	}
	if r.running == nil {
		r.running = make(map[uint32]*relayProcess)
	}
	r.running[m.ID] = p
	var reading sync.WaitGroup
	forward := func(stream string, from io.Reader) {
		b := make([]byte, 32<<10)
		for {
			n, err := from.Read(b)
			if n > 0 {
				r.agent.send(&control.Output{ID: m.ID, Stream: stream, Data: b[:n]})
			}
			if err != nil {
				return
			}
		}
	}
	reading.Go(func() { forward("stdout", p.Stdout()) })
	reading.Go(func() { forward("stderr", p.Stderr()) })
	reading.Go(p.passInput)
	r.ending.Go(func() {
		e := p.Wait()
		p.input.Close()
		reading.Wait()
		p.streams.close()
		ended.Status, ended.Signal = e.status, int(e.signal)
		r.mu.Lock()
		delete(r.running, m.ID)
		r.mu.Unlock()
		r.agent.send(ended)
	})
}

func (r *relays) kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.running {
		p.Kill()
	}
}

func (r *relays) wait() { r.ending.Wait() }

// relayedProgram is a program that the agent on another host runs for this launcher.
type relayedProgram struct {
	id       uint32
	via      *control.Conn // the connection to that agent
	out, err *io.PipeReader
	toOut    *io.PipeWriter
	toErr    *io.PipeWriter
	ended    chan exit
}

// relayed are all programs that one agent runs for this launcher.
type relayed struct {
	mu       sync.Mutex
	gone     bool // the agent is gone
	programs map[uint32]*relayedProgram
	lastID   uint32
}

// start starts a program through the agent at the other end of via.
func (r *relayed) start(via *control.Conn, args []string) (program, error) {
	p := &relayedProgram{via: via, ended: make(chan exit, 1)}
	p.out, p.toOut = io.Pipe()
	p.err, p.toErr = io.Pipe()
	r.mu.Lock()
	if r.gone {
		r.mu.Unlock()
		return nil, io.ErrClosedPipe
	}
	if r.programs == nil {
		r.programs = make(map[uint32]*relayedProgram)
	}
	r.lastID++
	p.id = r.lastID
	r.programs[p.id] = p
	r.mu.Unlock()
	return p, via.Send(&control.Open{ID: p.id, Args: args})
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
				m.Status = sshFailed
			}
			p.end(exit{status: m.Status, signal: syscall.Signal(m.Signal)})
		}
	}
}

// inUse reports whether connections to other hosts pass through the agent.
func (r *relayed) inUse() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.programs) > 0
}

// agentLost ends all programs, because their agent is gone.
func (r *relayed) agentLost() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.gone = true
	for id, p := range r.programs {
		delete(r.programs, id)
		p.end(exit{status: sshFailed})
	}
}

func (p *relayedProgram) end(e exit) {
	p.ended <- e
	p.toOut.Close()
	p.toErr.Close()
}

func (p *relayedProgram) Stdin() io.WriteCloser { return relayedInput{p} }
func (p *relayedProgram) Stdout() io.ReadCloser { return p.out }
func (p *relayedProgram) Stderr() io.ReadCloser { return p.err }
func (p *relayedProgram) Kill()                 { go func() { _ = p.via.Send(&control.Kill{ID: p.id}) }() }

func (p *relayedProgram) Wait() exit {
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
