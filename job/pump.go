package job

import (
	"context"
	"errors"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// pump copies OUTPUT from the rank that is the sink to a stream. Data that a stream has taken
// cannot be taken back. If the sink is lost, its replacement writes OUTPUT from the beginning, and
// the pump skips the bytes that the stream already has. The bytes are always the same.
type pump struct {
	in  *os.File // the read end of the pipe
	out *os.File // the write end, which ranks inherit
	to  *os.File
	raw syscall.RawConn

	mu      sync.Mutex
	changed *sync.Cond
	pos     int64    // how many bytes the current sink has written
	emitted int64    // how many bytes of OUTPUT have been queued or sent
	queue   [][]byte // data to be sent
	busy    bool     // data is being sent
	ended   bool
	err     error
}

// newPump returns a pump that writes to a duplicate of a file.
func newPump(to *os.File) (*pump, error) {
	// The Go runtime ends the program if a write to standard output fails with EPIPE. It does not
	// do so for a duplicate.
	fd, err := unix.FcntlInt(to.Fd(), unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return nil, err
	}
	p := &pump{to: os.NewFile(uintptr(fd), to.Name())}
	p.changed = sync.NewCond(&p.mu)
	if p.in, p.out, err = os.Pipe(); err == nil {
		p.raw, err = p.in.SyscallConn()
	}
	if err != nil {
		p.to.Close()
		return nil, err
	}
	go p.receive()
	go p.send()
	return p, nil
}

const pumpBytes = 256 << 10

// receive reads from the pipe until it is closed.
func (p *pump) receive() {
	buf := make([]byte, pumpBytes)
	for {
		p.mu.Lock()
		for len(p.queue) > 4 && p.err == nil {
			p.changed.Wait() // the sink must wait for the stream
		}
		p.mu.Unlock()
		n, err := 0, error(nil)
		readErr := p.raw.Read(func(fd uintptr) bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			n, err = p.take(int(fd), buf)
			return !errors.Is(err, unix.EAGAIN)
		})
		if readErr != nil || err != nil && !errors.Is(err, unix.EINTR) || err == nil && n == 0 {
			break
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	p.changed.Broadcast()
}

// take reads once. p.mu is held, so that restart cannot run between reading and counting.
func (p *pump) take(fd int, buf []byte) (int, error) {
	n, err := unix.Read(fd, buf)
	if n <= 0 {
		return n, err
	}
	b := buf[:n]
	if had := p.emitted - p.pos; had > 0 {
		b = b[min(had, int64(n)):]
	}
	p.pos += int64(n)
	if len(b) > 0 {
		p.emitted += int64(len(b))
		p.queue = append(p.queue, append([]byte(nil), b...))
	}
	p.changed.Broadcast()
	return n, nil
}

// send writes to the stream. If that fails, it closes the pipe, and the sink gets an error.
func (p *pump) send() {
	defer p.to.Close()
	for {
		p.mu.Lock()
		for len(p.queue) == 0 && !p.ended {
			p.changed.Wait()
		}
		if len(p.queue) == 0 {
			p.mu.Unlock()
			return
		}
		b := p.queue[0]
		p.queue, p.busy = p.queue[1:], true
		p.mu.Unlock()
		_, err := p.to.Write(b)
		p.mu.Lock()
		p.busy = false
		if p.err == nil {
			p.err = err
		}
		p.changed.Broadcast()
		p.mu.Unlock()
		if err != nil {
			p.in.Close() // without p.mu: Close waits for take, which needs it
			return
		}
	}
}

// restart prepares for a new sink, which writes from the beginning. The old one must have ended.
func (p *pump) restart() {
	if p == nil {
		return
	}
	buf := make([]byte, pumpBytes)
	_ = p.raw.Control(func(fd uintptr) {
		p.mu.Lock()
		defer p.mu.Unlock()
		for n := 1; n > 0; {
			n, _ = p.take(int(fd), buf)
		}
		p.pos = 0
	})
}

// flush waits until all data has been sent, or until ctx ends.
func (p *pump) flush(ctx context.Context) error {
	if p == nil {
		return nil
	}
	defer context.AfterFunc(ctx, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.changed.Broadcast()
	})()
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.err == nil && ctx.Err() == nil && (len(p.queue) > 0 || p.busy || platform.Unread(p.in) > 0) {
		p.changed.Wait()
	}
	if p.err == nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if p.err == nil {
		p.err = files.CheckClose(p.to)
	}
	return p.err
}

// failure returns the error of the stream, if it has failed.
func (p *pump) failure() error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// close ends the pump, without waiting for a blocked stream.
func (p *pump) close() {
	if p == nil {
		return
	}
	p.out.Close()
	p.in.Close()
}
