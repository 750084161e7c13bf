package client

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/launcher/control"
	"halorun/launcher/process"
)

// agentOf returns the agent's end of a rank's control stream, after the rank's first message.
func agentOf(t *testing.T, socket net.Conn) *control.Conn {
	t.Helper()
	conn := control.NewConn(socket, socket)
	if m, err := conn.Recv(); err != nil {
		t.Fatal(err)
	} else if _, ok := m.(*control.Attached); !ok {
		t.Fatalf("a rank began with a %T", m)
	}
	return conn
}

// attached returns a rank, and its agent's end of the control stream.
func attached(t *testing.T, temporary ...string) (*Rank, *control.Conn) {
	t.Helper()
	ours, theirs := net.Pipe()
	ranks := make(chan *Rank)
	go func() {
		r, err := AttachTo(t.Context(), process.Kernel{}, theirs, func() {})
		if err != nil {
			t.Error(err)
		}
		ranks <- r
	}()
	agent := agentOf(t, ours)
	if err := agent.Send(&control.Welcome{Hosts: []string{"h"}, Spec: []byte("spec"), Remove: temporary}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(agent.Close)
	return <-ranks, agent
}

func TestDetachWaitsForTemporaryFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), ".out.ppm.halorun-01234567")
	for range 100 {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		r, agent := attached(t, path)
		agent.Close()
		if r.Joined() == nil {
			t.Fatal("a dead agent got a message")
		}
		r.Detach()
		if _, err := os.Stat(path); !os.IsNotExist(err) {
			t.Fatalf("the file is left: %v", err)
		}
	}
}

func TestAttachFails(t *testing.T) {
	for name, c := range map[string]struct {
		agent func(*control.Conn) error
		fact  string // that the error must contain
	}{
		"other message": {func(c *control.Conn) error { return c.Send(&control.Table{}) }, "Table"},
		"no such rank":  {func(c *control.Conn) error { return c.Send(&control.Welcome{Rank: 1, Hosts: []string{"h"}}) }, "1"},
		"negative rank": {func(c *control.Conn) error { return c.Send(&control.Welcome{Rank: -1, Hosts: []string{"h"}}) }, "-1"},
		"gone":          {func(c *control.Conn) error { c.Close(); return nil }, "EOF"},
		"silent":        {func(c *control.Conn) error { return nil }, welcomeTime.String()},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ours, theirs := net.Pipe()
				errs := make(chan error)
				go func() {
					_, err := AttachTo(t.Context(), process.Kernel{}, theirs, func() {})
					errs <- err
				}()
				conn := agentOf(t, ours)
				defer conn.Close()
				if err := c.agent(conn); err != nil {
					t.Error(err)
				}
				if err := <-errs; err == nil || !strings.Contains(err.Error(), c.fact) {
					t.Errorf("%v; want %q", err, c.fact)
				}
			})
		})
	}
}

func TestAttachIsCancelled(t *testing.T) {
	ours, theirs := net.Pipe()
	defer ours.Close()
	why := errors.New("enough")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(why)
	if _, err := AttachTo(ctx, process.Kernel{}, theirs, func() {}); err != why {
		t.Errorf("%v; want the context's cause", err)
	}
}

func TestRankContext(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*control.Conn) error
		want error
	}{
		"stop": {func(c *control.Conn) error { return c.Send(&control.Stop{}) }, control.ErrStopped},
		"gone": {func(c *control.Conn) error { c.Close(); return nil }, ErrAbandoned},
	} {
		r, agent := attached(t)
		if err := r.Context().Err(); err != nil {
			t.Errorf("%s: %v before", name, err)
		}
		if err := c.end(agent); err != nil {
			t.Error(err)
		}
		<-r.Context().Done()
		if err := context.Cause(r.Context()); err != c.want || !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v; want %v", name, err, c.want)
		}
	}
}

// Fence returns an error if its context ends or if the agent is gone.
func TestFenceFails(t *testing.T) {
	r, agent := attached(t)
	why := errors.New("enough")
	ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, why)
	defer cancel()
	fences := make(chan error)
	fence := func(ctx context.Context) { fences <- r.Fence(ctx) }
	go fence(ctx)
	if _, err := agent.Recv(); err != nil {
		t.Fatal(err)
	}
	if err := <-fences; !errors.Is(err, why) {
		t.Errorf("%v; want the context's cause", err)
	}
	if err := r.Fence(t.Context()); !errors.Is(err, errAtFence) {
		t.Errorf("a second fence: %v", err)
	}
	// Now the other ranks reach the first fence.
	if err := agent.Send(&control.Table{Values: map[string][]byte{"k": {1}}}); err != nil {
		t.Fatal(err)
	}
	// The rank answers in order, so the Pong shows that it has handled the table.
	if err := agent.Send(&control.Ping{}); err != nil {
		t.Fatal(err)
	}
	if m, err := agent.Recv(); err != nil {
		t.Fatal(err)
	} else if _, ok := m.(*control.Pong); !ok {
		t.Fatalf("a ping was answered by a %T", m)
	}
	if v, err := r.Get(t.Context(), "k"); err != nil || len(v) != 1 {
		t.Errorf("got %v, %v", v, err)
	}
	if _, err := r.Get(t.Context(), "none"); err == nil || !strings.Contains(err.Error(), "none") {
		t.Errorf("%v", err)
	}
	go fence(t.Context())
	if _, err := agent.Recv(); err != nil {
		t.Fatal(err)
	}
	agent.Close()
	if err := <-fences; !errors.Is(err, ErrAbandoned) {
		t.Errorf("%v; want %v", err, ErrAbandoned)
	}
	if err := r.Fence(t.Context()); err == nil {
		t.Error("a fence without an agent")
	}
}

func TestFinishWithoutAgent(t *testing.T) {
	r, agent := attached(t)
	agent.Close()
	if err := r.Done(nil); err == nil {
		t.Error("done without an agent")
	}
	if err := r.Fail(1, "why", nil, false); err == nil {
		t.Error("failed without an agent")
	}
}
