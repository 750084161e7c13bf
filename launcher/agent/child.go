package agent

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/launcher/control"
	"halorun/launcher/process"
)

// child is a rank process, as its agent knows it.
type child struct {
	member         uint32
	conn           *control.Conn
	in             *control.Inbox
	out            *control.Outbox // writes to conn
	*process.Local                 // its streams are control, stdout and stderr
	reading        sync.WaitGroup  // the goroutines that read the streams
	ended          chan struct{}   // closed when the process has ended
	hung           atomic.Int64    // how long it was silent when it was killed for that, in ns
	told           sync.Once       // makes sure that its end is reported once
	ooms           int             // platform.OOMKills when the process started
	outOfAddresses bool            // Go's runtime has said so; the reader of stderr sets it
}

// startRank starts a rank process, and goroutines that serve it until it ends.
func (a *agent) startRank(s *control.Start, r control.Assigned, cpus []int) error {
	c := &child{member: r.Member, ended: make(chan struct{}), ooms: platform.OOMKills()}
	cmd := process.Command(a.executable, append([]string{"halorun"}, s.Args...), a.parentDeath)
	cmd.ExtraFiles = a.files.Inherited
	cmd.Env = slices.Concat(cmd.Env, s.Env, a.stock.env())
	// A head that is not a rank needs files relative to the launcher's working folder.
	if s.Dir != "" && r.Rank < s.Size {
		cmd.Dir = s.Dir
		// Check the folder first: exec reports a missing folder as a missing program.
		if _, err := os.Stat(s.Dir); err != nil {
			return fmt.Errorf("working folder: %w", err)
		}
	}
	var err error
	if c.Local, err = a.spawner.StartRank(cmd, cpus); err != nil {
		return err
	}
	c.conn = control.NewConn(c.Streams[0], c.Streams[0])
	c.in, c.out = control.NewInbox(c.conn, a.system.Runnable), control.NewOutbox(c.conn)
	a.send(&control.Started{Member: c.member, PID: c.PID(), CPUs: cpus})
	c.out.Post(a.welcome(s, r))
	a.mu.Lock()
	a.children[c.member] = c
	a.mu.Unlock()
	c.reading.Go(c.in.Run)
	c.reading.Go(func() { a.listen(c) })
	a.running.Go(func() { a.sendPings(c) })
	forward := a.forwardLines
	if s.Unsplit {
		forward = a.forwardBytes
	}
	c.reading.Go(func() { forward(c, c.Streams[1], "stdout") })
	c.reading.Go(func() { forward(c, c.Streams[2], "stderr") })
	a.running.Go(c.out.Run)
	a.running.Go(func() { a.awaitChild(c) })
	return nil
}

// forwardBytes sends the launcher what a rank writes, at once.
func (a *agent) forwardBytes(c *child, from io.Reader, stream string) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			a.send(&control.Line{Member: c.member, Stream: stream, Text: slices.Clone(buffer[:n])})
		}
		if err != nil {
			return
		}
	}
}

// forwardLines sends the launcher each line that a rank prints.
func (a *agent) forwardLines(c *child, from io.Reader, stream string) {
	lines := &process.LineWriter{Emit: func(line []byte) {
		if stream == "stderr" && (c.outOfAddresses || isOutOfAddresses(line)) {
			c.outOfAddresses = true
			return
		}
		a.send(&control.Line{Member: c.member, Stream: stream, Text: line})
	}}
	_, _ = io.Copy(lines, from) // an error ends the stream, too
	lines.Flush()
}

// sendPings tells a rank regularly that its agent is alive.
func (a *agent) sendPings(c *child) {
	for {
		limit := time.Duration(a.limit.Load())
		wait := limit / 5
		if limit == 0 {
			wait = idleBeat
		} else {
			p := new(control.Ping)
			// If patience is 0, this agent runs in the launcher, which users may stop for a while.
			// The kernel tells these ranks when the launcher dies.
			if a.patience.Load() != 0 {
				p.Timeout = int64(control.FenceTimeout(limit))
			}
			c.out.Post(p)
		}
		select {
		case <-time.After(wait):
		case <-c.ended:
			return
		}
	}
}

// watch kills a rank that is silent for too long, because it hangs or was stopped.
func (a *agent) watch(c *child) {
	c.in.Watch(&a.limit, c.ended, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.children[c.member] == c {
			c.hung.Store(a.limit.Load())
			c.SignalGroup(syscall.SIGKILL)
			a.running.Go(func() { a.reportKilled(c) })
		}
	})
}

// reportKilled reports the end of a killed rank even if its process does not end. A process that
// waits for a disk or for memory does no more work, but may never end.
func (a *agent) reportKilled(c *child) {
	select {
	case <-c.ended:
	case <-time.After(process.KillTime):
		a.reportExit(c, &control.Exited{Member: c.member, Signal: platform.Signal(syscall.SIGKILL), Hung: c.hung.Load()})
	}
}

// reportExit reports a rank's end, once.
func (a *agent) reportExit(c *child, e *control.Exited) { c.told.Do(func() { a.send(e) }) }

// idleBeat is how often sendPings checks whether heartbeats are wanted.
const idleBeat = 50 * time.Millisecond

// listen forwards a rank's messages and fills in its member ID.
func (a *agent) listen(c *child) {
	for m := range c.in.Messages {
		switch m := m.(type) {
		case *control.Pong:
			continue
		case *control.Suspended:
			a.readyToPause(c)
			continue
		case *control.Attached:
			a.running.Go(func() { a.watch(c) })
		case *control.Progress, *control.Drained, *control.Stuck, *control.Fence, *control.Joined, *control.Finished, *control.Data, *control.Credit, *control.Question:
		case *control.Called, *control.Piece, *control.Retried, *control.CutOff, *control.Stalled, *control.Tunnel, *control.Activity, *control.Loading:
		default:
			a.rejectRank(c, fmt.Errorf("unexpected %T", m))
			return
		}
		*control.MemberOf(m) = c.member
		a.send(m)
	}
	if errors.Is(c.in.Broken, control.ErrProtocol) {
		a.rejectRank(c, c.in.Broken)
	}
}

// rejectRank reports a rank that has sent an invalid message, and closes its stream. Later messages
// are ignored.
func (a *agent) rejectRank(c *child, err error) {
	a.send(&control.Finished{Member: c.member, Status: 1, Message: notice.Textf("sent an invalid message: %v", err)})
	c.conn.Close()
	for range c.in.Messages {
	}
}

// awaitChild waits until a rank has ended and reports that, after all its other messages.
func (a *agent) awaitChild(c *child) {
	e := c.Wait()
	close(c.ended)
	a.mu.Lock()
	delete(a.children, c.member)
	a.mu.Unlock()
	c.out.Close()
	c.reading.Wait()
	c.Streams.Close()
	a.reportExit(c, &control.Exited{
		Member: c.member, Status: e.Status, Signal: platform.Signal(e.Signal), MaxRSSBytes: e.MaxRSSBytes, Hung: c.hung.Load(),
		Memory: c.outOfAddresses && e.Status != 0 || e.Signal == syscall.SIGKILL && c.hung.Load() == 0 && a.ranOutOfMemory(c),
	})
}

// ranOutOfMemory reports whether the kernel has killed a process for lack of memory since c
// started. Each such kill counts for one rank only.
func (a *agent) ranOutOfMemory(c *child) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ooms = max(a.ooms, c.ooms)
	if platform.OOMKills() <= a.ooms {
		return false
	}
	a.ooms++
	return true
}
