package orders

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/launcher/sockets"
)

const (
	// listTime limits how long a list waits for a job's description.
	listTime = 500 * time.Millisecond
	// findTime is how long Find waits for a job that has only just started.
	findTime = time.Second
	// silentTime is the silence after which a job counts as suspended.
	silentTime = 5 * time.Second
)

var (
	ErrNoJob     = errors.New("no such job or server is running on this machine")
	ErrAmbiguous = errors.New("several IDs begin like this")

	errSilent = errors.New("it does not answer; if it is suspended, continue it with 'fg' or SIGCONT")
	errGone   = errors.New("it has ended or was killed")
)

// Process is a running job or server. If it does not answer, only its IDs and Began are known.
type Process struct {
	About
	socket string
}

// Running returns the jobs and servers of this user on this machine.
func Running(ctx context.Context) []*Process {
	var all []*Process
	for name, path := range sockets.Orders.Paths() {
		if st, err := os.Stat(path); err == nil {
			p := &Process{socket: path}
			p.ID, p.Run, _ = strings.Cut(name, ".")
			p.Began = st.ModTime()
			all = append(all, p)
		}
	}
	var asked sync.WaitGroup
	for i, p := range all {
		asked.Go(func() {
			if about, err := p.describe(ctx, listTime); err == nil {
				p.About = about
			} else if errors.Is(err, errGone) {
				all[i] = nil
			}
		})
	}
	asked.Wait()
	return slices.DeleteFunc(all, func(p *Process) bool { return p == nil })
}

// Find returns the process whose job ID or run ID begins with id.
func Find(ctx context.Context, id string) (*Process, error) {
	for began := time.Now(); ctx.Err() == nil; time.Sleep(findTime / 40) {
		found := slices.DeleteFunc(Running(ctx), func(p *Process) bool { return !strings.HasPrefix(p.ID, id) && !strings.HasPrefix(p.Run, id) })
		switch {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return nil, ErrAmbiguous
		case time.Since(began) > findTime:
			return nil, ErrNoJob
		}
	}
	return nil, context.Cause(ctx)
}

// Send gives an order and waits until it is carried out. If ctx ends, the change goes on.
func (p *Process) Send(ctx context.Context, o Order) error {
	// A suspended job must not find an order later that was reported as failed.
	if _, err := p.describe(ctx, silentTime); err != nil {
		return err
	}
	var refusal *Refusal
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := make(chan error, 1)
	go func() { answered <- p.call(ctx, "/order", o, &refusal) }()
	for {
		select {
		case err := <-answered:
			switch {
			case refusal != nil:
				return refusal
			case err != nil && ctx.Err() != nil:
				return fmt.Errorf("%w; the change goes on", err)
			}
			return err
		case <-time.After(time.Second):
			if _, err := p.describe(ctx, silentTime); errors.Is(err, errSilent) && len(answered) == 0 {
				return fmt.Errorf("%w; the change then goes on", err)
			}
		}
	}
}

// Stop does what ^C does, and waits for the end of the process.
func (p *Process) Stop(ctx context.Context) error {
	about, err := p.describe(ctx, silentTime)
	if err == nil {
		err = p.call(ctx, "/stop", nil, new(any))
	}
	if err != nil && err != errGone {
		return err
	}
	for about.PID > 0 && !platform.Process(about.PID).HasEnded() {
		if !sleep.For(ctx, findTime/40) { // polling, because only its parent can wait for a process
			return context.Cause(ctx)
		}
	}
	return nil
}

func (p *Process) describe(ctx context.Context, limit time.Duration) (about About, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errSilent)
	defer cancel()
	err = p.call(ctx, "/about", nil, &about)
	return about, err
}

// call sends a question and reads the answer, both in JSON.
func (p *Process) call(ctx context.Context, route string, question, answer any) error {
	body, err := json.Marshal(question)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://localhost"+route, bytes.NewReader(body))
	if err != nil {
		return err
	}
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return sockets.Dial(ctx, p.socket) }
	response, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("it answered %q; use the version of halorun that started it", response.Status)
		}
		err = json.NewDecoder(response.Body).Decode(answer)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, syscall.EAGAIN): // its queue of connections is full
		return errSilent
	}
	return errGone
}
