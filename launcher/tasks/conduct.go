package tasks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/launcher/control"
	"halorun/launcher/join"
	"halorun/launcher/transport"
)

// Conductor is task 0.
type Conductor struct {
	Config
	Network Network
	Warn    func(text string)

	listener net.Listener
	complete chan struct{} // closed when all tasks have arrived
	late     chan *session // tasks that arrive after Gather
	ended    chan struct{} // closed by End

	mu       sync.Mutex
	hosts    map[hostfiles.Host]int // the task of each
	sessions map[int]*session       // the latest of each task
	gathered bool
	status   *int // once the command has ended
}

// Gather waits for the other tasks. With partly, it is no error if some do not come. End must be called,
// also after an error.
func (c *Conductor) Gather(ctx context.Context, partly bool) error {
	c.sessions = map[int]*session{0: {About: c.About}}
	c.complete, c.late, c.ended = make(chan struct{}), make(chan *session), make(chan struct{})
	if c.Count == 1 {
		return nil
	}
	in, err := c.listen()
	if err != nil {
		return &Error{control.StatusStart, "listen for the other tasks: " + notice.TextOf(err)}
	}
	go (&join.Server{Key: in.Key, Version: c.Version, Accepted: c.accept, Refused: func(from string, why error) {
		c.Warn(fmt.Sprintf("host %s cannot join: %v", from, why))
	}}).Serve(c.listener)

	waiting, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	if err = c.Rendezvous.Announce(waiting, in); err == nil {
		select {
		case <-c.complete:
			if !c.Restarted { // no other task will come
				c.Rendezvous.Withdraw()
			}
		case <-waiting.Done():
		}
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, context.DeadlineExceeded): // PMI does not say who is missing
		return c.timedOut(fmt.Sprintf("some of the %d tasks", c.Count))
	case err != nil:
		return &Error{control.StatusStart, notice.TextOf(err)}
	}
	return c.check(partly)
}

// check ends the gathering, and returns an error unless the tasks can run the command together.
func (c *Conductor) check(partly bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gathered = true
	var missing []int
	for i := range c.Count {
		if s := c.sessions[i]; s == nil {
			missing = append(missing, i)
		} else if err := s.difference(c.Command); err != nil {
			return err
		}
	}
	who := "task " + readable.Ranges(missing)
	if len(missing) > 1 {
		who = fmt.Sprintf("tasks %.200s", readable.Ranges(missing))
	}
	if len(missing) > 0 && !partly {
		return c.timedOut(fmt.Sprintf("%s of %d", who, c.Count))
	} else if len(missing) > 0 {
		c.Warn(fmt.Sprintf("%s did not arrive within %v; the job starts without", who, c.Wait))
	}
	return nil
}

func (c *Config) timedOut(who string) error {
	return &Error{control.StatusStart, notice.Textf("%s did not arrive within %v (option launch-timeout); %s", who, c.Wait, c.Rendezvous.Remedy())}
}

// accept handles a connection whose other end has the key.
func (c *Conductor) accept(p join.Peer, conn net.Conn) {
	c.mu.Lock()
	s := c.sessions[p.Task]
	c.mu.Unlock()
	switch {
	case p.Task <= 0 || p.Task >= c.Count:
		transport.Joined{Conn: conn}.Decline(fmt.Sprintf("this address is for the %d tasks of a job", c.Count))
	case !p.Agent:
		c.serve(&session{index: p.Task, conn: conn, agents: make(chan net.Conn), ended: make(chan struct{})})
	case s == nil:
		conn.Close()
	default:
		select {
		case s.agents <- conn:
		case <-time.After(orderTime): // nobody waits for it any more
			transport.Joined{Conn: conn}.Decline("")
		}
	}
}

// serve runs a session until it ends. A task may try several addresses, but speaks on only one.
func (c *Conductor) serve(s *session) {
	defer s.conn.Close()
	_ = s.conn.SetReadDeadline(time.Now().Add(orderTime))
	if json.NewDecoder(io.LimitReader(s.conn, 16<<20)).Decode(&s.About) != nil {
		return
	}
	_ = s.conn.SetReadDeadline(time.Time{})
	c.enter(s)
	_, _ = io.Copy(io.Discard, s.conn) // an error ends the session, too
	close(s.ended)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gathered && c.sessions[s.index] == s { // its successor may still come
		delete(c.sessions, s.index)
	}
}

func (c *Conductor) enter(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch err := s.difference(c.Command); {
	case c.status != nil:
		s.send(order{Exit: c.status})
	case c.gathered && err != nil:
		s.send(order{Exit: new(control.StatusUsage), Why: notice.TextOf(err)})
	case c.gathered:
		c.sessions[s.index] = s
		go func() {
			select {
			case c.late <- s:
			case <-c.ended:
			}
		}()
	default:
		c.sessions[s.index] = s
		if len(c.sessions) == c.Count {
			c.gathered = true
			close(c.complete)
		}
	}
}

// Hosts returns a host with one slot for each task, and the least memory that the engine has granted to
// one, or 0. It may be called once, after Gather.
func (c *Conductor) Hosts() (hosts []hostfiles.Host, memory int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts = make(map[hostfiles.Host]int)
	machines := make(map[string][]string) // by hostname
	for i := range c.Count {
		s := c.sessions[i]
		if s == nil {
			continue
		}
		// Ranks on hosts of one name would look for each other on loopback.
		if !slices.Contains(machines[s.Name], s.Machine) {
			machines[s.Name] = append(machines[s.Name], s.Machine)
		}
		h := s.host()
		if n := slices.Index(machines[s.Name], s.Machine); n > 0 {
			h.Name = fmt.Sprintf("%s-%d", h.Name, n+1)
		}
		hosts, c.hosts[h] = append(hosts, h), i
		memory = min(cmp.Or(memory, s.Memory), cmp.Or(s.Memory, memory))
	}
	return hosts, memory
}

func (s *session) host() hostfiles.Host {
	return hostfiles.Host{Name: s.Name, Slots: 1, Origin: fmt.Sprint("task ", s.index)}
}

// Via returns the transport to one of Hosts, and nil for other hosts.
func (c *Conductor) Via(h hostfiles.Host) transport.Transport {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i, ok := c.hosts[h]; ok {
		return c.sessions[i]
	}
	return nil
}

// Admit offers the agents of tasks that come late or come back, until ctx ends.
func (c *Conductor) Admit(ctx context.Context, offer func(hostfiles.Host, net.Conn) error) {
	for {
		select {
		case <-ctx.Done():
			return
		case s := <-c.late:
			go func() {
				if conn, err := s.agent(ctx, orderTime); err == nil {
					_ = offer(s.host(), conn) // the job's events report errors
				}
			}()
		}
	}
}

// End tells the other tasks the exit status of the command.
func (c *Conductor) End(status int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.status = &status
	if c.listener == nil {
		return
	}
	close(c.ended)
	c.listener.Close()
	c.Rendezvous.Withdraw() // before the next command of the same tasks looks for it
	for _, s := range c.sessions {
		if s.index > 0 {
			s.send(order{Exit: c.status})
		}
	}
}
