// Package tunnel connects ranks through their control streams, for a head that reaches its hosts
// only over ssh.
//
//	rank on the head ── launcher (Router) ══ssh══ agent ── rank on a host
//
// A tunnel is the last address of a rank, so comm tries it only if TCP has not connected by then.
// The handshake, the encryption and all traffic are the same as over TCP.
package tunnel

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync"

	"halorun/launcher/control"
)

const (
	// window is how many bytes a sender may be ahead of the reader. It bounds the memory of all
	// processes on the way.
	window      = 512 << 10
	creditBytes = window / 4
	// pieceBytes is small, because only whole messages count as signs of life on a slow line.
	pieceBytes = 32 << 10
)

// Ends are the tunnels and listeners of one rank process.
type Ends struct {
	member uint32
	send   func(control.Message) error

	mu    sync.Mutex // also guards the fields of all links
	links map[control.TunnelEnd]*link
	ports map[uint32]*listener
}

// NewEnds returns the Ends of a member. send must not keep its message.
func NewEnds(member uint32, send func(control.Message) error) *Ends {
	return &Ends{member: member, send: send, links: make(map[control.TunnelEnd]*link), ports: make(map[uint32]*listener)}
}

// Deliver handles a message from another member. It never blocks.
func (e *Ends) Deliver(m *control.Tunnel) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if m.Step == control.TunnelOpen {
		go e.ports[m.Port].offer(e.add(m.TunnelEnd), nil)
	}
	l := e.links[m.TunnelEnd]
	if l == nil {
		return // this end has closed it
	}

	switch m.Step {
	case control.TunnelData:
		l.unread.Write(m.Body)
	case control.TunnelCredit:
		l.ahead -= creditBytes
	case control.TunnelClose:
		l.closed = true
	}
	l.changed.Broadcast()
}

// Close ends the tunnels, because the control stream has ended.
func (e *Ends) Close() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, l := range e.links {
		l.closed = true
		l.changed.Broadcast()
	}
}

// add registers a new link. The caller must hold e.mu.
func (e *Ends) add(end control.TunnelEnd) *link {
	e.links[end] = &link{ends: e, end: end, changed: sync.NewCond(&e.mu)}
	return e.links[end]
}

// link is one end of a tunnel. It implements comm.Link.
type link struct {
	ends    *Ends
	end     control.TunnelEnd
	changed *sync.Cond
	unread  bytes.Buffer
	ahead   int // bytes that were sent, and have not been credited
	owed    int // bytes that were read, and have not been credited
	closed  bool
}

// SharesStream tells comm that a handshake may wait behind the data of other tunnels.
func (*link) SharesStream() {}

func (l *link) send(step control.TunnelStep, body []byte) error {
	return l.ends.send(&control.Tunnel{TunnelEnd: l.end, Step: step, Body: body})
}

func (l *link) Read(p []byte) (int, error) {
	l.ends.mu.Lock()
	defer l.ends.mu.Unlock()
	for l.unread.Len() == 0 && !l.closed {
		l.changed.Wait()
	}

	n, err := l.unread.Read(p)
	for l.owed += n; l.owed >= creditBytes; l.owed -= creditBytes {
		go l.send(control.TunnelCredit, nil) // a reader must not wait for a full stream
	}
	return n, err
}

func (l *link) WriteFrame(ctx context.Context, parts net.Buffers) error {
	defer context.AfterFunc(ctx, l.wake)()
	for frame := bytes.NewBuffer(bytes.Join(parts, nil)); frame.Len() > 0; {
		piece := frame.Next(pieceBytes)
		open := l.reserve(ctx, len(piece))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !open || l.send(control.TunnelData, piece) != nil {
			return io.ErrUnexpectedEOF
		}
	}
	return nil
}

func (l *link) wake() {
	l.ends.mu.Lock()
	defer l.ends.mu.Unlock()
	l.changed.Broadcast()
}

// reserve waits for room in the window, and reports whether the tunnel is still open.
func (l *link) reserve(ctx context.Context, size int) bool {
	l.ends.mu.Lock()
	defer l.ends.mu.Unlock()
	for l.ahead+size > window && !l.closed && ctx.Err() == nil {
		l.changed.Wait()
	}
	l.ahead += size
	return !l.closed
}

func (l *link) Close() error {
	l.ends.mu.Lock()
	defer l.ends.mu.Unlock()
	if !l.closed {
		go l.send(control.TunnelClose, nil) // a broken stream ends the process
	}
	l.closed = true
	l.changed.Broadcast()
	delete(l.ends.links, l.end)
	return nil
}
