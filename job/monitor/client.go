package monitor

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"halorun/launcher/observe"
	"halorun/launcher/sockets"
)

// askTime limits the wait for an answer of a job.
const askTime = 2 * time.Second

// Mute is the state of a job that does not answer, for example because it is suspended.
const Mute = "no answer"

// maxAnswer limits the size of an answer; thousands of ranks need less.
const maxAnswer = 64 << 20

// client asks one job for its state.
type client struct {
	conn    net.Conn
	answers *bufio.Scanner
}

func newClient(ctx context.Context, path string) (*client, error) {
	conn, err := sockets.Dial(ctx, path)
	if err != nil {
		return nil, err
	}
	c := &client{conn: conn, answers: bufio.NewScanner(conn)}
	c.answers.Buffer(nil, maxAnswer)
	return c, nil
}

// Ask asks for the state. An error means that the job has ended or is about to.
func (c *client) Ask(ctx context.Context) (*observe.Status, error) {
	_ = c.conn.SetDeadline(time.Now().Add(askTime))
	defer context.AfterFunc(ctx, func() { _ = c.conn.SetDeadline(time.Now()) })()
	if _, err := c.conn.Write([]byte("status\n")); err != nil {
		return nil, err
	}
	if !c.answers.Scan() {
		return nil, errors.Join(c.answers.Err(), errors.New("the job has ended"))
	}
	s := new(observe.Status)
	if err := json.Unmarshal(c.answers.Bytes(), s); err != nil {
		return nil, fmt.Errorf("the job sent an invalid status: %w", err)
	}
	return s, nil
}

// Close closes the connection.
func (c *client) Close() { c.conn.Close() }

// Local watches the jobs that this user runs on this host.
type Local struct {
	known map[string]*known // by run
}

// known is a job that was found.
type known struct {
	client *client
	status *observe.Status // latest
}

// Look returns the running jobs, latest first. A name selects jobs by the beginning of their job ID
// or run ID.
func (l *Local) Look(ctx context.Context, name string) ([]*observe.Status, error) {
	paths := sockets.Status.Paths()
	if l.known == nil {
		l.known = make(map[string]*known)
	}
	var asked sync.WaitGroup
	for run, path := range paths {
		k := l.known[run]
		if k == nil {
			k = new(known)
			l.known[run] = k
		}
		asked.Go(func() { k.ask(ctx, run, path) })
	}
	asked.Wait()
	var all []*observe.Status
	for run, k := range l.known {
		switch s := k.status; {
		case s == nil || paths[run] == "":
			k.forget()
			delete(l.known, run)
		case name == "" || strings.HasPrefix(s.Run, name) || strings.HasPrefix(s.ID, name):
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b *observe.Status) int { return cmp.Or(b.Began.Compare(a.Began), strings.Compare(a.Run, b.Run)) })
	return all, nil
}

// ask updates the status. It is nil if the job has ended.
func (k *known) ask(ctx context.Context, run, path string) {
	if k.client == nil {
		var err error
		if k.client, err = newClient(ctx, path); err != nil {
			k.client, k.status = nil, nil
			return
		}
	}
	s, err := k.client.Ask(ctx)
	var slow net.Error
	switch {
	case err == nil:
		k.status = s
	case errors.As(err, &slow) && slow.Timeout():
		k.client.Close()
		k.client = nil
		if k.status == nil {
			k.status = &observe.Status{ID: run, Run: run}
		}
		k.status.State = Mute
	default:
		k.forget()
	}
}

func (k *known) forget() {
	if k.client != nil {
		k.client.Close()
	}
	k.client, k.status = nil, nil
}

// Close closes all connections.
func (l *Local) Close() {
	for _, k := range l.known {
		k.forget()
	}
}
