package join

import (
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// maxPending limits the unfinished handshakes, so that strangers cannot use up the job's files.
	maxPending = 256
	// quietTime is the least time between two reports of wrong keys, which strangers can cause.
	quietTime = time.Second
)

// Server accepts hosts for a launcher. It calls its functions in a goroutine for each connection.
type Server struct {
	Key      []byte
	Version  string
	Accepted func(host Peer, conn net.Conn)
	Refused  func(from string, why error)

	mu       sync.Mutex
	pending  []pending // oldest first
	reported time.Time
	greeting sync.WaitGroup
}

// pending is a connection during its handshake.
type pending struct {
	net.Conn
	from string // without the port
}

// Serve returns when l is closed, and the calls for all its connections have returned. Accepted
// connections stay open.
func (s *Server) Serve(l net.Listener) {
	defer s.greeting.Wait()
	for {
		raw, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // such as too many open files
			// Pause, because Accept would fail again at once, and no event says when it can succeed.
			time.Sleep(100 * time.Millisecond)
			continue
		}
		p := pending{Conn: raw}
		p.from, _, _ = net.SplitHostPort(raw.RemoteAddr().String())
		s.admit(p)
		s.greeting.Go(func() { s.greet(p) })
	}
}

// admit makes room for a handshake by ending the oldest one of the address that has the most.
func (s *Server) admit(p pending) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pending = append(s.pending, p); len(s.pending) <= maxPending {
		return
	}
	count, most := make(map[string]int), 0
	for _, o := range s.pending {
		count[o.from]++
		most = max(most, count[o.from])
	}
	i := slices.IndexFunc(s.pending, func(o pending) bool { return count[o.from] == most })
	s.pending[i].Close()
	s.pending = slices.Delete(s.pending, i, i+1)
}

func (s *Server) greet(p pending) {
	conn, host, err := handshake(p.Conn, s.Key, Peer{Version: s.Version}, false)
	s.mu.Lock()
	s.pending = slices.DeleteFunc(s.pending, func(o pending) bool { return o == p })
	quiet := err == errStranger || err == errKey && time.Since(s.reported) < quietTime
	if err == errKey && !quiet {
		s.reported = time.Now()
	}
	s.mu.Unlock()
	if err == nil {
		s.Accepted(host, conn)
		return
	}
	p.Close()
	if !quiet {
		s.Refused(p.from, err)
	}
}
