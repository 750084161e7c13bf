package launcher

import (
	"context"
	"sync"
)

// reporter calls the functions of a Config in its own goroutine, one at a time and in order. A
// terminal that blocks their output cannot keep the user from stopping the job.
type reporter struct {
	calls   chan func()   // never closed, since an agent may still print after the job has ended
	closing chan struct{} // closed by close
	updated chan struct{} // signals that states has changed; has room for one value
	done    chan struct{} // closed after the last call

	mu     sync.Mutex
	states map[uint32]func() // pending calls of reportLatest, by member
}

func newReporter() *reporter {
	r := &reporter{
		calls: make(chan func(), 64), closing: make(chan struct{}), updated: make(chan struct{}, 1),
		done: make(chan struct{}), states: make(map[uint32]func()),
	}
	go r.run()
	return r
}

func (r *reporter) run() {
	defer close(r.done)
	for {
		select {
		case call := <-r.calls:
			call()
		case <-r.closing:
			for range len(r.calls) {
				(<-r.calls)()
			}
			r.callLatest()
			return
		case <-r.updated:
			r.callLatest()
		}
	}
}

// reportLatest queues f. A later call for the same member replaces f if it has not run yet. It
// never blocks.
func (r *reporter) reportLatest(member uint32, f func()) {
	r.mu.Lock()
	r.states[member] = f
	r.mu.Unlock()
	select {
	case r.updated <- struct{}{}:
	default:
	}
}

func (r *reporter) callLatest() {
	r.mu.Lock()
	states := r.states
	r.states = make(map[uint32]func())
	r.mu.Unlock()
	for _, f := range states {
		f()
	}
}

// report queues f. If the queue is full it waits, but drops f when ctx ends or after close.
func (r *reporter) report(ctx context.Context, f func()) {
	select {
	case r.calls <- f:
		return
	default:
	}
	select {
	case r.calls <- f:
	case <-r.closing:
	case <-ctx.Done():
	}
}

// close waits until the last call has returned, or until both contexts have ended.
func (r *reporter) close(ctx, limit context.Context) {
	close(r.closing)
	select {
	case <-r.done:
		return
	case <-ctx.Done():
	}
	select {
	case <-r.done:
	case <-limit.Done():
	}
}
