package monitor

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/sleep"
	"halorun/launcher/observe"
	"halorun/launcher/sockets"
)

const (
	// readyTime is the age at which a job opens its socket; shorter jobs end before anybody could
	// look.
	readyTime = 400 * time.Millisecond
	// answerTime limits the time in which a client must read an answer.
	answerTime = 3 * time.Second
	// idleTime limits the time between two requests of a client.
	idleTime = 10 * time.Minute
	// maxClients limits the connections to the socket, and those to the metrics.
	maxClients = 64
	// After a temporary error of Accept, the server waits from minRest, doubled each time, to
	// maxRest.
	minRest, maxRest = 5 * time.Millisecond, time.Second
)

// Server answers requests about a job on a Unix socket. For each line from a client it sends a line
// with an observe.Status in JSON.
type Server struct {
	board  *observe.Board
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu      sync.Mutex
	clients map[net.Conn]bool
}

// Serve lets other processes of the user watch a job once it is older than readyTime. On an error
// it calls failed, and the job continues.
func Serve(b *observe.Board, failed func(error)) *Server {
	s, ctx := newServer(b)
	s.done.Go(func() {
		if !sleep.For(ctx, readyTime) {
			return
		}
		l, path, err := sockets.Status.Listen(b.Snapshot().Run)
		if err == nil {
			err = s.serve(ctx, l, path)
		}
		if err != nil {
			failed(err)
		}
	})
	return s
}

// newServer returns a server that has no listener yet, and a context that ends when the server is
// closed.
func newServer(b *observe.Board) (*Server, context.Context) {
	ctx, cancel := context.WithCancel(context.Background())
	return &Server{board: b, cancel: cancel, clients: make(map[net.Conn]bool)}, ctx
}

// Close stops the server and removes the socket. It does nothing on nil.
func (s *Server) Close() {
	if s != nil {
		s.cancel()
		s.done.Wait()
	}
}

// serve answers clients until ctx ends, and then removes the socket.
func (s *Server) serve(ctx context.Context, l net.Listener, path string) error {
	defer os.Remove(path)
	s.done.Go(func() { sockets.Status.Sweep(ctx) })
	return s.accept(ctx, l)
}

// accept answers clients until ctx ends or Accept fails permanently.
func (s *Server) accept(ctx context.Context, l net.Listener) error {
	defer l.Close()
	// needed after accept has returned, too, since earlier clients are still connected
	context.AfterFunc(ctx, func() {
		l.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		for c := range s.clients {
			c.Close()
		}
	})
	var rest time.Duration
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			if err == nil {
				c.Close()
			}
			return nil
		}
		if err != nil {
			if !isTemporary(err) {
				return err
			}
			rest = min(max(2*rest, minRest), maxRest)
			sleep.For(ctx, rest) // ctx ending also closes the listener, which ends the loop
			continue
		}
		rest = 0
		s.mu.Lock()
		if len(s.clients) >= maxClients || ctx.Err() != nil {
			c.Close()
		} else {
			s.clients[c] = true
			s.done.Go(func() { s.talk(c) })
		}
		s.mu.Unlock()
	}
}

// isTemporary reports whether the system only lacks a resource for a while, such as file
// descriptors.
func isTemporary(err error) bool {
	return slices.ContainsFunc([]error{unix.EMFILE, unix.ENFILE, unix.ENOBUFS, unix.ENOMEM, unix.ECONNABORTED}, func(e error) bool { return errors.Is(err, e) })
}

// talk answers a client until the client disconnects, sends too long a line, or does not read.
func (s *Server) talk(c net.Conn) {
	defer func() {
		c.Close()
		s.mu.Lock()
		delete(s.clients, c)
		s.mu.Unlock()
	}()
	requests := bufio.NewReaderSize(c, 64)
	for {
		_ = c.SetReadDeadline(time.Now().Add(idleTime))
		if _, err := requests.ReadSlice('\n'); err != nil {
			return
		}
		answer, err := json.Marshal(s.board.Snapshot())
		if err != nil {
			return
		}
		_ = c.SetWriteDeadline(time.Now().Add(answerTime))
		if _, err := c.Write(append(answer, '\n')); err != nil {
			return
		}
	}
}
