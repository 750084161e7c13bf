package tasks

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"time"

	"halorun/hostfiles"
	"halorun/internal/notice"
	"halorun/launcher/control"
	"halorun/launcher/transport"
)

// Config describes a task.
type Config struct {
	Index, Count int
	Rendezvous   Rendezvous
	Wait         time.Duration // for the other tasks, or for task 0
	Restarted    bool          // the engine starts a task again that has failed
	Version      string
	About
}

// About is what a task says about itself when its session begins.
type About struct {
	Name    string   `json:"name"`    // of its host
	Machine string   `json:"machine"` // its platform.NetworkID
	Command []string `json:"command"`
	Memory  int64    `json:"memory"` // that the engine has granted it, in bytes; 0 if unknown
}

// order is a message of task 0 in a session. Without Exit, it asks for an agent.
type order struct {
	Exit *int        `json:"exit,omitempty"`
	Why  notice.Text `json:"why,omitempty"` // for the task to print
}

// Error says why tasks do not form a job.
type Error struct {
	Status int
	Text   notice.Text
}

func (e *Error) Error() string { return e.Words().String() }

func (e *Error) Words() notice.Text { return e.Text }

func (e *Error) ExitStatus() int { return e.Status }

// orderTime is how long an order may take to leave, and a task to say who it is.
const orderTime = 5 * time.Second

// session is another task, as task 0 knows it. It is the Transport to the task's agent.
type session struct {
	About
	index  int
	conn   net.Conn
	agents chan net.Conn // the connection that an order has asked for
	ended  chan struct{}
}

func (s *session) send(o order) {
	_ = s.conn.SetWriteDeadline(time.Now().Add(orderTime))
	_ = json.NewEncoder(s.conn).Encode(o) // an error ends the session
}

func (s *session) IsHere(context.Context, hostfiles.Host) bool { return s.index == 0 }

func (s *session) Reach(ctx context.Context, setup *transport.Setup, h hostfiles.Host) (*transport.Agent, error) {
	conn, err := s.agent(ctx, setup.Timeout)
	if err != nil {
		return nil, err
	}
	return transport.Joined{Conn: conn}.Reach(ctx, setup, h)
}

// agent makes the task connect an agent.
func (s *session) agent(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	go s.send(order{})
	select {
	case conn := <-s.agents:
		return conn, nil
	case <-s.ended:
		return nil, fmt.Errorf("task %d has ended", s.index)
	case <-time.After(timeout):
		return nil, fmt.Errorf("task %d: %w", s.index, &control.NoAnswer{Limit: timeout})
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// difference says how the command line of a task differs from that of task 0, or returns nil.
func (s *session) difference(own []string) error {
	word := func(command []string, i int) string {
		if i >= len(command) {
			return "nothing"
		}
		return fmt.Sprintf("%.100q", command[i])
	}
	for i := range max(len(own), len(s.Command)) {
		if i >= min(len(own), len(s.Command)) || own[i] != s.Command[i] {
			return &Error{control.StatusUsage, notice.Textf("the tasks have different command lines: task %d on host %s has %s where task 0 has %s; "+
				"give all the same, or omit option cluster to run separate jobs", s.index, s.Name, word(s.Command, i), word(own, i))}
		}
	}
	return nil
}
