package comm

import (
	"net"
	"os"
	"runtime"
	"syscall"
	"time"
)

// poller reads a socket again and again, since waking a thread takes longer than a short message.
// It belongs to the goroutine that reads the link.
//
// Polling is wasted if the peer is far behind, or waits for the same core. So each poll that
// times out doubles the number of reads that skip polling.
type poller struct {
	limit   time.Duration // 0 unless a call reads
	skips   int           // reads until the next poll
	penalty int           // the skips after the next poll that times out
}

const mostSkips = 1024

// setPoll sets how long the following reads of a link poll, if they can.
func setPoll(conn Link, limit time.Duration) {
	switch l := conn.(type) {
	case *tlsLink:
		setPoll(l.Link, limit)
	case *tcpLink:
		if _, isSocket := l.Conn.(*net.TCPConn); isSocket {
			l.poller.limit = limit
		}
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
	return l.Conn.Read(b)
}

// pollAndRead leaves the end of the stream and deadlines to the ordinary read.
func (l *tcpLink) pollAndRead(b []byte) (n int, _ error) {
	var failure error
	if raw, err := l.Conn.(*net.TCPConn).SyscallConn(); err == nil {
		_ = raw.Read(func(fd uintptr) bool {
			n, failure = l.poller.read(int(fd), b)
			return true
		})
	}
	if n > 0 {
		return n, nil
	}
	if failure != nil && failure != syscall.EINTR { // a socket reports an error only once
		return 0, os.NewSyscallError("read", failure)
	}
	return l.Conn.Read(b)
}

func (p *poller) read(fd int, b []byte) (int, error) {
	n, err := syscall.Read(fd, b)
	if err != syscall.EAGAIN {
		return n, err
	}
	for began := time.Now(); time.Since(began) < p.limit; {
		runtime.Gosched() // the peer may wait for an answer of the flusher
		n, err = syscall.Read(fd, b)
		if err != syscall.EAGAIN {
			p.penalty = 0
			return n, err
		}
	}
	p.skips, p.penalty = p.penalty, min(2*p.penalty+1, mostSkips)
	return 0, nil
}
