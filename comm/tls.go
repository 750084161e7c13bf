package comm

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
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
	raw := &rawConn{Link: l}
	raw.in = bufio.NewReaderSize(countingReader{l, &raw.received}, tlsBuffer)
	config := keytls.Config(own, t)
	link := &tlsLink{Link: l, raw: raw, plain: make([]byte, 0, tlsRecord)}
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

const (
	tlsRecord = 16 << 10  // the most bytes in a record
	tlsBuffer = 64 << 10  // bytes that are received at a time
	tlsBatch  = 256 << 10 // bytes that are sent at a time
)

// batches holds buffers for encrypted bytes, so that idle links need none.
var batches = sync.Pool{New: func() any { return new(bytes.Buffer) }}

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
	batch := 0
	for _, p := range parts {
		for len(p) > 0 {
			record := p[:min(len(p), tlsRecord-len(l.plain))]
			p = p[len(record):]
			if len(record) < tlsRecord { // a whole record needs no copy
				if l.plain = append(l.plain, record...); len(l.plain) < tlsRecord {
					continue
				}
				record, l.plain = l.plain, l.plain[:0]
			}
			if batch == tlsBatch {
				if err := l.raw.flush(ctx); err != nil {
					return err
				}
				batch = 0
			}
			if _, err := l.conn.Write(record); err != nil {
				return err
			}
			batch += tlsRecord
		}
	}
	_, err := l.conn.Write(l.plain)
	l.plain = l.plain[:0]
	if err != nil {
		return err
	}
	return l.raw.flush(ctx)
}

// SetReadDeadline forwards the call to the underlying link. TLS can go on reading after a timeout.
func (l *tlsLink) SetReadDeadline(t time.Time) error { return setReadDeadline(l.Link, t) }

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
	in       *bufio.Reader
	received atomic.Int64
	through  bool

	mu  sync.Mutex    // TLS may also write an alert from the reader's goroutine
	out *bytes.Buffer // nil if empty
}

func (c *rawConn) Read(p []byte) (int, error) { return c.in.Read(p) }

func (c *rawConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	if c.out == nil {
		c.out = batches.Get().(*bytes.Buffer)
	}
	c.out.Write(p)
	c.mu.Unlock()
	if c.through {
		return len(p), c.flush(context.Background())
	}
	return len(p), nil
}

func (c *rawConn) flush(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.out == nil {
		return nil
	}
	err := c.Link.WriteFrame(ctx, net.Buffers{c.out.Bytes()})
	c.out.Reset()
	batches.Put(c.out)
	c.out = nil
	return err
}

// crypto/tls does not use the addresses. Contexts and Close replace deadlines.
func (*rawConn) LocalAddr() net.Addr              { return nil }
func (*rawConn) RemoteAddr() net.Addr             { return nil }
func (*rawConn) SetDeadline(time.Time) error      { return nil }
func (*rawConn) SetReadDeadline(time.Time) error  { return nil }
func (*rawConn) SetWriteDeadline(time.Time) error { return nil }
