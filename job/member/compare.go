package member

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"halorun/internal/secret"
	"halorun/internal/sleep"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/launcher/control"
)

// A host is slow if its call takes slowCall times as long as a copy on another host, and slowCallMargin more.
const slowCall, slowCallMargin = 4, 500 * time.Millisecond

// compare has an idle rank make a copy of a call that runs here, and tells the launcher if this host is
// slow. Only the copy's time is used.
func (r *retryingWorkers) compare() {
	if !r.retryLock.TryAcquire(1) {
		return
	}
	defer r.retryLock.Release(1)
	own, ok := r.running.oldest()
	if !ok {
		return
	}

	r.forgetRetriers()
	_ = r.self.Called(control.Called{Running: true}) // an error means that the agent is gone
	o := r.callOnOtherRank(own.lasts, own.call, nil)

	// The copy has an idle host to itself, but usual calls share their host with other ranks.
	limit := slowCall*max(o.Took, o.Usual) + slowCallMargin
	if own.loads {
		limit += 2 * r.loadTime()
	}
	isSlow := !o.Failed && sleep.For(own.lasts, time.Until(own.began.Add(limit)))

	const text = "%s is slow there: a call has run for %.1f s, and a copy took %.1f s on host %s"
	why := fmt.Sprintf(text, worker.NameOf(own.Code), time.Since(own.began).Seconds(), o.Took.Seconds(), o.host)
	_ = r.self.Retried(control.Retried{Slow: isSlow, Failure: secret.Hide(why)})
}

// usualCall returns the mean time of this process's calls of python and exec, or 0.
func usualCall() time.Duration {
	var all worker.Pace
	for _, p := range worker.Paces() {
		if !p.Reader {
			all.Done, all.Sum = all.Done+p.Done, all.Sum+p.Sum
		}
	}
	return all.Sum / time.Duration(max(1, all.Done))
}

// runningCall is a call whose turn has come.
type runningCall struct {
	call
	loads bool // it has to start its process first
	began time.Time
	lasts context.Context // ends with the call
}

// runningCalls is safe for concurrent use.
type runningCalls struct {
	mu  sync.Mutex
	all []*runningCall // the oldest first
}

// begin implements worker.Pool.Calling.
func (rs *runningCalls) begin(code kernels.UserCode, blocks []worker.Block, trial, loads bool) (end func()) {
	lasts, cancel := context.WithCancel(context.Background())
	c := &runningCall{call{code, blocks, trial}, loads, time.Now(), lasts}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.all = append(rs.all, c)

	return func() {
		cancel()
		rs.mu.Lock()
		defer rs.mu.Unlock()
		rs.all = slices.DeleteFunc(rs.all, func(o *runningCall) bool { return o == c })
	}
}

func (rs *runningCalls) any() bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return len(rs.all) > 0
}

// oldest returns a copy of the call that has run longest. It leaves out calls for other ranks.
func (rs *runningCalls) oldest() (c runningCall, ok bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	i := slices.IndexFunc(rs.all, func(o *runningCall) bool { return !o.Blocks[0].Once })
	if i < 0 {
		return c, false
	}

	c = *rs.all[i]
	c.Blocks = slices.Clone(c.Blocks)
	for i, b := range c.Blocks {
		c.Blocks[i].Samples = bytes.Clone(b.Samples)
	}
	return c, true
}
