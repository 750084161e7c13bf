package tasks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"halorun/internal/notice"
	"halorun/launcher/control"
	"halorun/launcher/join"
)

// Follower is any task but task 0.
type Follower struct {
	Config
	// Agent runs an agent until the launcher ends it or conn breaks. It drains the host when leave ends.
	Agent func(leave context.Context, conn net.Conn) error

	address string // of task 0
	key     []byte
}

const (
	// lateTime is how much longer than task 0 the others wait, so that it can say what is wrong.
	lateTime = 2 * time.Second
	// wordTime is how long a task waits for an order after its agent has lost the launcher. Then it
	// begins another session, and joins as a new host.
	wordTime = time.Second
	// statusStopped is the exit status after SIGTERM.
	statusStopped = 128 + int(syscall.SIGTERM)
)

// errBroken says that a session has ended without an exit status.
var errBroken = errors.New("the connection broke")

// Follow serves task 0 until the command ends, and returns the exit status. An error is for this task
// to print. When leave ends, the task hands over its work.
func (f *Follower) Follow(leave context.Context) (status int, err error) {
	for met := false; ; met = true {
		conn, err := f.meet(leave, met)
		if err == nil {
			status, err = f.serve(leave, conn)
		}
		switch {
		case leave.Err() != nil && f.Restarted && (err != nil || status != 0):
			return statusStopped, nil // so that another pod takes its place
		case leave.Err() != nil && err != nil:
			return 0, nil // otherwise mpirun would end the job
		case err == errBroken, f.Restarted && status == statusStopped: // the next task 0 resumes
		case met && errors.Is(err, syscall.ECONNREFUSED) && !f.Restarted && f.Index > 1:
			return control.StatusFailed, nil // task 1 says it for all
		case met && conn == nil:
			return control.StatusFailed, fmt.Errorf("task %d has lost task 0, which was killed or cannot be reached: %w", f.Index, err)
		case conn == nil:
			return control.StatusStart, err
		default:
			return status, err
		}
	}
}

// meet begins a session. again says that there was one before.
func (f *Follower) meet(leave context.Context, again bool) (conn net.Conn, err error) {
	ctx, cancel := context.WithTimeout(leave, f.Wait+lateTime)
	defer cancel()
	same := again && !f.Restarted // task 0 is still the process that it was
	final := func(err error) bool { return join.IsFinal(err) || same && errors.Is(err, syscall.ECONNREFUSED) }
	var why error // of the last attempt that was not cut short
	_ = join.Retry(ctx, f.Wait+lateTime, final, func() error {
		in := Invitation{Addresses: []string{f.address}, Key: f.key}
		err = nil
		if !same {
			in, err = f.Rendezvous.Find(ctx)
		}
		if err == nil {
			conn, err = f.dialAny(ctx, in)
		}
		if ctx.Err() == nil {
			why = err
		}
		return err
	})
	switch {
	case err == nil:
		return conn, nil
	case why == nil:
		why = &control.NoAnswer{Limit: f.Wait}
	}
	if again {
		return nil, why
	} else if final(why) {
		return nil, fmt.Errorf("task %d cannot join task 0: %w", f.Index, why)
	}
	return nil, notice.Errorf("task %d did not reach task 0 within %v (option launch-timeout): %w; %s", f.Index, f.Wait, why, f.Rendezvous.Remedy())
}

// dialAny tries all addresses at once, since some may lead nowhere from here.
func (f *Follower) dialAny(ctx context.Context, in Invitation) (won net.Conn, failed error) {
	if in.Loopback != "" && in.Machine == f.Machine {
		in.Addresses = []string{in.Loopback}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed = errors.New("it has no address")
	var mu sync.Mutex
	var dials sync.WaitGroup
	for _, address := range in.Addresses {
		dials.Go(func() {
			conn, err := join.Dial(ctx, address, in.Key, join.Peer{Version: f.Version, Task: f.Index})
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil && won == nil:
				won, failed, f.address, f.key = conn, nil, address, in.Key
				cancel()
			case err == nil:
				conn.Close()
			case won == nil && !join.IsFinal(failed):
				failed = err
			}
		})
	}
	dials.Wait()
	return won, failed
}

// serve follows the orders of a session. No agent runs when it returns.
func (f *Follower) serve(leave context.Context, conn net.Conn) (status int, err error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer conn.Close()
	_ = json.NewEncoder(conn).Encode(f.About) // an error ends the orders
	orders := readOrders(ctx, conn)
	var agent <-chan error // nil unless one runs
	var orphaned <-chan time.Time
	stop := func() {}
	defer func() { stop() }()
	for {
		left := leave.Done()
		if agent != nil {
			left = nil // it hands over its work first
		}
		select {
		case <-left:
			return 0, context.Cause(leave)
		case <-orphaned:
			return 0, errBroken
		case err := <-agent:
			agent = nil
			if err != nil {
				orphaned = time.After(wordTime)
			}
		case o, ok := <-orders:
			switch {
			case !ok:
				return 0, errBroken
			case o.Why != "" && o.Exit != nil:
				return *o.Exit, o.Why.Err()
			case o.Exit != nil:
				return *o.Exit, nil
			}
			stop()
			agent, stop = f.startAgent(leave)
			orphaned = nil
		}
	}
}

// readOrders passes on the orders of a session, and closes the channel at its end.
func readOrders(ctx context.Context, conn net.Conn) <-chan order {
	orders := make(chan order)
	go func() {
		defer close(orders)
		for from := json.NewDecoder(conn); ; {
			var o order
			if from.Decode(&o) != nil {
				return
			}
			select {
			case orders <- o:
			case <-ctx.Done():
				return
			}
		}
	}()
	return orders
}

// startAgent connects and runs an agent. stop ends it and its rank, and waits for that.
func (f *Follower) startAgent(leave context.Context) (ended <-chan error, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() {
		defer close(result)
		conn, err := join.Dial(ctx, f.address, f.key, join.Peer{Version: f.Version, Task: f.Index, Agent: true})
		if err == nil {
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			err = f.Agent(leave, conn)
		}
		result <- err
	}()
	return result, func() {
		cancel()
		<-result
	}
}
