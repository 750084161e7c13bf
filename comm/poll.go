package comm

import (
	"runtime"
	"syscall"
	"time"
)

// poller reads a socket again and again, since waking a thread takes longer than a short message.
// It belongs to the goroutine that reads the link.
//
// Polling is wasted if the peer is far behind, or waits for the same core. So after each poll in
// vain, twice as many reads sleep at once.
type poller struct {
	limit   time.Duration // 0 unless a call reads
	skips   int           // reads until the next poll
	penalty int           // the skips after the next poll in vain
}

const mostSkips = 1024

// setPoll sets how long the following reads of a link poll, if they can.
func setPoll(conn Link, limit time.Duration) {
	switch l := conn.(type) {
	case *tlsLink:
		setPoll(l.Link, limit)
	case *tcpLink:
		l.poller.limit = limit
	}
}

func (l *tcpLink) Read(b []byte) (int, error) {
	switch p := &l.poller; {
	case p.limit <= 0:
	case p.skips > 0:
		p.skips--
	default:
		return l.pollAndRead(b)
	}
	return l.TCPConn.Read(b)
}

// pollAndRead leaves errors to the ordinary read, which finds the socket closed or past its deadline.
func (l *tcpLink) pollAndRead(b []byte) (n int, _ error) {
	if raw, err := l.SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			n = l.poller.read(int(fd), b)
			return true
		})
	}
	if n > 0 {
		return n, nil
	}
	return l.TCPConn.Read(b)
}

func (p *poller) read(fd int, b []byte) int {
	n, err := syscall.Read(fd, b)
	if err != syscall.EAGAIN {
		return n
	}
	for began := time.Now(); time.Since(began) < p.limit; {
		runtime.Gosched() // the peer may wait for an answer of the flusher
		n, err = syscall.Read(fd, b)
		if err != syscall.EAGAIN {
			p.penalty = 0
			return n
		}
	}
	p.skips, p.penalty = p.penalty, min(2*p.penalty+1, mostSkips)
	return 0
}
