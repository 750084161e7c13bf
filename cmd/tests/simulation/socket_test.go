package simulation

import (
	"bytes"
	"cmp"
	"io"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// These follow Linux.
const (
	firstRetry, longestRetry = 200 * time.Millisecond, 2 * time.Minute
	defaultTimeout           = 15 * time.Minute // tcp_retries2
)

// socket is one end of a TCP connection, or of a socket pair. cluster.mu guards it.
//
// Each end fails on its own. The other one learns of that only if it sends something that is
// answered with a reset.
type socket struct {
	net.Conn // for the methods that Halorun does not call

	owner   *proc
	peer    *socket
	control bool // ssh or a socket pair, whose buffers never fill
	changed sync.Cond

	unread bytes.Buffer
	eof    bool
	closed bool  // by its process; the kernel still sends the rest
	err    error // why the kernel has given up

	unacked   [][]byte // nil is a FIN
	queued    int      // bytes in unacked
	delivered int      // segments of unacked that the peer has
	arrived   int      // bytes that the peer has got in all
	inFlight  bool
	since     time.Time // from when the first segment has waited
	retryAt   time.Time

	userTimeout time.Duration
	keepAlive   net.KeepAliveConfig
	heard       time.Time
	probes      int  // without an answer
	forgotten   bool // by a firewall

	readExpired, writeExpired bool
}

// connect returns a connection between two processes. The caller holds cluster.mu.
func connect(a, b *proc, control bool) (near, far *socket) {
	end := func(p *proc) *socket {
		s := &socket{owner: p, control: control, changed: sync.Cond{L: &p.mu}, heard: time.Now(), closed: p.ctx.Err() != nil}
		p.sockets = append(p.sockets, s)
		return s
	}
	near, far = end(a), end(b)
	near.peer, far.peer = far, near
	if a.host != b.host || !control {
		a.open = append(a.open, near, far)
	}
	return near, far
}

// change runs f under the lock, and wakes the calls that wait.
func (s *socket) change(f func()) error {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	f()
	s.changed.Broadcast()
	return nil
}

func (s *socket) Read(b []byte) (int, error) {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	for ; ; s.changed.Wait() {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case s.readExpired:
			return 0, os.ErrDeadlineExceeded
		case s.owner.stopped:
		case s.unread.Len() > 0:
			if s.isFull(s.unread.Len()) {
				defer s.peer.transmit() // the window opens
			}
			s.count(&s.owner.work.Read, min(len(b), s.unread.Len()))
			return s.unread.Read(b)
		case s.eof:
			return 0, io.EOF
		case s.err != nil:
			return 0, s.err
		}
	}
}

func (s *socket) isFull(bytes int) bool { return !s.control && bytes >= s.owner.Buffer }

func (s *socket) Write(b []byte) (int, error) {
	s.cross(len(b))
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	for ; ; s.changed.Wait() {
		switch {
		case s.closed:
			return 0, net.ErrClosed
		case s.writeExpired:
			return 0, os.ErrDeadlineExceeded
		case s.err != nil:
			return 0, s.err
		case !s.isFull(s.queued):
			s.count(&s.owner.work.Written, len(b))
			if rate := s.linkRate(); rate > 0 {
				for packet := range slices.Chunk(b, rate/packetsPerSecond) {
					s.send(bytes.Clone(packet))
				}
			} else {
				s.send(append([]byte{}, b...))
			}
			return len(b), nil
		}
	}
}

// packetsPerSecond is how many packets a slow link carries.
const packetsPerSecond = 4

func (s *socket) count(sum *int64, bytes int) {
	if !s.control {
		*sum += int64(bytes)
	}
}

func (s *socket) CloseWrite() error { return s.change(func() { s.send(nil) }) }

func (s *socket) Close() error { return s.change(s.close) }

func (s *socket) close() {
	if !s.closed {
		s.closed = true
		s.send(nil)
		s.changed.Broadcast()
	}
}

// Halorun sets deadlines on these sockets only to interrupt calls.

func (s *socket) SetReadDeadline(t time.Time) error {
	return s.change(func() { s.readExpired = !t.IsZero() })
}

func (s *socket) SetWriteDeadline(t time.Time) error {
	return s.change(func() { s.writeExpired = !t.IsZero() })
}

func (s *socket) SetKeepAliveConfig(c net.KeepAliveConfig) error {
	return s.change(func() { s.keepAlive = c })
}

func (s *socket) fail(why syscall.Errno) {
	if s.err == nil {
		s.err, s.unacked, s.delivered = os.NewSyscallError("tcp", why), nil, 0
		s.changed.Broadcast()
	}
}

func (s *socket) send(segment []byte) {
	if s.err != nil {
		return
	}
	s.unacked, s.queued = append(s.unacked, segment), s.queued+len(segment)
	if len(s.unacked) == 1 {
		s.since = time.Now()
		s.transmit()
	}
}

// transmit sends all segments that lack their acknowledgement.
func (s *socket) transmit() {
	switch {
	case s.inFlight || s.owner.stopped || len(s.unacked) == 0:
	case s.owner.host == s.peer.owner.host:
		s.arrive()
	default:
		s.inFlight = true
		delay := s.owner.delay(s.owner.host, s.peer.owner.host)
		if s.slowLink().Rate > 0 {
			delay = time.Second / packetsPerSecond
		}
		time.AfterFunc(delay, func() { s.change(s.arrive) })
	}
}

func (s *socket) arrive() {
	s.inFlight = false
	to := s.peer
	budget := cmp.Or(s.linkRate()/packetsPerSecond, math.MaxInt)
	for _, segment := range s.unacked[s.delivered:] {
		if budget <= 0 {
			defer s.transmit()
			break
		}
		if !s.reaches(len(segment)) || to.isFull(to.unread.Len()) {
			break
		}
		budget -= len(segment)
		s.arrived += len(segment)
		to.unread.Write(segment)
		to.eof = to.eof || segment == nil
		to.changed.Broadcast()
		s.delivered++
	}

	if s.delivered > 0 && s.isAnswered() {
		for _, segment := range s.unacked[:s.delivered] {
			s.queued -= len(segment)
		}
		s.unacked, s.delivered, s.since = s.unacked[s.delivered:], 0, time.Now()
		s.changed.Broadcast()
	}
	s.retryAt = time.Now().Add(min(firstRetry+time.Since(s.since), longestRetry))
}

func (s *socket) fate(size int) fate {
	if s.forgotten {
		return dropped
	}
	return s.owner.fate(s.owner.host, s.peer.owner.host, s.control, size)
}

// reaches sends a packet, and reports whether the peer's socket takes it.
func (s *socket) reaches(size int) bool {
	to := s.peer
	gone := to.err != nil || (to.closed && !to.owner.stopped && (size > 0 || len(to.unacked) == 0))
	switch fate := s.fate(size); {
	case fate == passed && !gone:
		to.heard, to.probes = time.Now(), 0
		return true
	case fate == rejected, fate == passed && to.fate(0) == passed && !to.inFlight:
		s.fail(syscall.ECONNRESET)
	}
	return false
}

func (s *socket) isAnswered() bool { return s.reaches(0) && s.peer.reaches(0) && s.err == nil }

// runTimers does what the kernel's timers would, and reports whether the socket has ended.
func (s *socket) runTimers() (ended bool) {
	idle, k := time.Since(s.heard), s.keepAlive
	if limit := s.owner.ForgetAfter; limit > 0 && idle > limit && s.owner.host != s.peer.owner.host {
		s.forgotten = true
	}

	switch {
	case len(s.unacked) > 0 && s.owner.stopped: // a real process would not have written yet
		s.since = time.Now()
	case len(s.unacked) > 0 && time.Since(s.since) >= cmp.Or(s.userTimeout, defaultTimeout):
		s.fail(syscall.ETIMEDOUT)
	case len(s.unacked) > 0:
		if time.Now().After(s.retryAt) {
			s.transmit()
		}
	case s.err != nil || s.closed:
		return true
	case !k.Enable || idle < k.Idle+time.Duration(s.probes)*k.Interval:
	case s.userTimeout > 0 && idle >= s.userTimeout && s.probes > 0, s.userTimeout == 0 && s.probes >= k.Count:
		s.fail(syscall.ETIMEDOUT)
	case !s.isAnswered():
		s.probes++
	}
	return false
}

// listener is a listening socket.
type listener struct {
	owner   *proc
	address netip.AddrPort
	backlog chan *socket
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }

func (l *listener) Accept() (net.Conn, error) {
	if s, open := <-l.backlog; open {
		return s, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.owner.mu.Lock()
	defer l.owner.mu.Unlock()
	l.close()
	return nil
}

func (l *listener) close() {
	if listeners := l.owner.host.listeners; listeners[l.address] == l {
		delete(listeners, l.address)
		close(l.backlog)
		for s := range l.backlog {
			s.close()
		}
	}
}
