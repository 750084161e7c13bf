package process

import (
	"context"
	"io"
	"sync"
	"syscall"
	"time"

	"halorun/internal/platform"
)

// Program is the process through which the launcher talks to an agent: the agent itself, srun, or ssh on
// this or another host.
type Program interface {
	Stdin() io.WriteCloser
	Stdout() io.ReadCloser
	Stderr() io.ReadCloser
	// Kill ends the program. Wait then returns.
	Kill()
	// Wait returns how the program ended, after its Stdout has been read.
	Wait() Exit
}

// Local is a program on this machine.
type Local struct {
	Child
	Streams
}

// Streams are our ends of a process's three streams.
type Streams [3]Stream

func (s *Streams) Close() {
	for _, c := range s {
		if c != nil {
			c.Close()
		}
	}
}

func (p *Local) Stdin() io.WriteCloser { return HalfClosing{p.Streams[0]} }
func (p *Local) Stdout() io.ReadCloser { return p.Streams[1] }
func (p *Local) Stderr() io.ReadCloser { return p.Streams[2] }
func (p *Local) Kill()                 { p.Signal(syscall.SIGKILL) }

// HalfClosing is a stdin. After Close, the program can still read what was written before.
type HalfClosing struct{ Stream }

func (h HalfClosing) Close() error { return h.CloseWrite() }

// Detached prepares ssh or srun in a session of its own. BatchMode does not hold for jump hosts, and without a
// terminal ssh fails instead of asking. Linux also shares busy processors by session, so ranks cannot starve it.
func Detached(args []string) platform.Child {
	cmd := Command(args[0], args, syscall.SIGTERM)
	cmd.SysProcAttr.Setpgid, cmd.SysProcAttr.Setsid = false, true
	return cmd
}

// Queued returns how long the program has waited for a processor, or 0 if the kernel does not count.
func (p *Local) Queued() time.Duration { return platform.Process(p.PID()).Queued() }

// maxOutput limits what Output reads from each stream, in bytes.
const maxOutput = 16 << 20

// Output gives a program its input, and waits for its end. It kills the program when ctx ends.
func Output(ctx context.Context, p Program, input []byte) (stdout, stderr []byte, _ Exit) {
	defer context.AfterFunc(ctx, p.Kill)()
	if local, ok := p.(*Local); ok {
		defer local.Streams.Close()
	}
	read := func(stream io.ReadCloser) []byte {
		defer stream.Close()
		defer context.AfterFunc(ctx, func() { stream.Close() })()
		text, _ := io.ReadAll(io.LimitReader(stream, maxOutput))
		return text
	}

	var reading sync.WaitGroup
	reading.Go(func() {
		stdout = read(p.Stdout())
		time.AfterFunc(time.Second, func() { p.Stderr().Close() }) // a daemon may have inherited it
	})
	reading.Go(func() { stderr = read(p.Stderr()) })
	_, _ = p.Stdin().Write(input) // an error means that the program has ended
	reading.Wait()
	return stdout, stderr, p.Wait()
}
