package agent

import (
	"cmp"
	"io"
	"sync"

	"halorun/internal/backlog"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// relayProcess is a program that an agent runs for its launcher.
type relayProcess struct {
	*process.Local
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
	m.Args[0] = cmp.Or(m.Args[0], r.agent.executable)
	cmd := process.Detached(m.Args)
	cmd.Env = append(cmd.Env, r.agent.stock.env()...) // for the check of a spare
	started, err := r.agent.spawner.Start(cmd)
	if err != nil {
		ended.Error = err.Error()
		r.agent.send(ended)
		return
	}
	if r.running == nil {
		r.running = make(map[uint32]*relayProcess)
	}
	p := &relayProcess{started, backlog.New[[]byte]()}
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
		p.Streams.Close()
		ended.Status, ended.Signal = e.Status, platform.Signal(e.Signal)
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
