package comm

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"time"

	"halorun/internal/keytls"
)

// Links between hosts use TLS 1.3 (RFC 8446), after both ends have proved that they have the key.
// So unknown peers never reach the TLS code. There is a single certificate for the job. All ranks
// derive it from the job's key, and accept no other. The negotiated protocol (ALPN, RFC 7301)
// contains the transcript of the handshake, which binds the encrypted link to these two ranks.

// encrypt returns an encrypted link on top of l. Both ends must call it after the handshake with
// this transcript.
func (w *World) encrypt(ctx context.Context, l Link, t transcript, dialed bool) (Link, error) {
	own, err := w.certificate()
	if err != nil {
		return nil, err
	}
	raw := &rawConn{Link: l, in: bufio.NewReaderSize(l, tlsBuffer), ctx: context.Background()}
	config := keytls.Config(own, t)
	link := &tlsLink{Link: l, raw: raw, plain: make([]byte, 0, tlsBuffer)}
	if dialed {
		link.conn = tls.Client(raw, config)
	} else {
		link.conn = tls.Server(raw, config)
	}
	raw.through = true
	// The caller closes l when ctx ends, which also ends the handshake.
	if err := link.conn.HandshakeContext(context.WithoutCancel(ctx)); err != nil {
		return nil, fmt.Errorf("%w: TLS: %w", ErrHandshake, dropped(err))
	}
	raw.through = false
	return link, nil
}

// tlsBuffer is the number of bytes that are encrypted, sent or received at a time.
const tlsBuffer = 64 << 10

// tlsLink is an encrypted link on top of another link.
type tlsLink struct {
	Link
	conn  *tls.Conn
	raw   *rawConn
	plain []byte // waits for encryption
}

func (l *tlsLink) Read(p []byte) (int, error) { return l.conn.Read(p) }

// WriteFrame combines the parts, which may be many short rows, to save records and system calls.
func (l *tlsLink) WriteFrame(ctx context.Context, parts net.Buffers) error {
	l.raw.context(ctx)
	defer l.raw.context(context.Background())
	for _, p := range parts {
		for len(p) > 0 {
			n := copy(l.plain[len(l.plain):cap(l.plain)], p)
			l.plain, p = l.plain[:len(l.plain)+n], p[n:]
			if len(l.plain) == cap(l.plain) {
				if err := l.flush(ctx); err != nil {
					return err
				}
			}
		}
	}
	return l.flush(ctx)
}

func (l *tlsLink) flush(ctx context.Context) error {
	_, err := l.conn.Write(l.plain)
	l.plain = l.plain[:0]
	if err == nil {
		err = l.raw.flush()
	}
	if err != nil && ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// Suspend forwards the call to the underlying link.
func (l *tlsLink) Suspend(on bool) error {
	if s, ok := l.Link.(interface{ Suspend(bool) error }); ok {
		return s.Suspend(on)
	}
	return nil
}

// rawConn adapts a link to the net.Conn that crypto/tls needs. Writes are buffered until flush,
// except while through is set.
type rawConn struct {
	Link
	in      *bufio.Reader
	through bool

	mu  sync.Mutex // TLS may also write an alert from the reader's goroutine
	out []byte
	ctx context.Context
}

func (c *rawConn) context(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ctx = ctx
}

func (c *rawConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (c *rawConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	c.out = append(c.out, p...)
	c.mu.Unlock()
	if c.through {
		return len(p), c.flush()
	}
	return len(p), nil
}

func (c *rawConn) flush() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.Link.WriteFrame(c.ctx, net.Buffers{c.out})
	c.out = c.out[:0]
	return err
}

// crypto/tls does not use the addresses. Contexts and Close replace deadlines.
func (*rawConn) LocalAddr() net.Addr              { return nil }
func (*rawConn) RemoteAddr() net.Addr             { return nil }
func (*rawConn) SetDeadline(time.Time) error      { return nil }
func (*rawConn) SetReadDeadline(time.Time) error  { return nil }
func (*rawConn) SetWriteDeadline(time.Time) error { return nil }
