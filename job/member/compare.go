package member

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"halorun/internal/secret"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/launcher/control"
)

// overtaken ends a call whose copy has ended first.
type overtaken struct {
	returned []worker.Result
	results  [][]byte
}

func (*overtaken) Error() string { return "a copy of the call has ended first" }

// copyOldestCall has an idle rank make a copy of a call that has run here for more than two usual ones. The first
// result counts.
func (r *retryingWorkers) copyOldestCall(usual time.Duration) {
	if !r.retryLock.TryAcquire(1) {
		return
	}
	defer r.retryLock.Release(1)
	own, ok := r.running.oldest()
	least := 2 * usual
	if own.loads {
		least += 2 * r.loadTime()
	}
	if !ok || time.Since(own.began) < least {
		return
	}

	results := make([][]byte, len(own.Blocks))
	for i := range results {
		results[i] = make([]byte, own.resultBytes())
	}
	r.forgetRetriers()
	_ = r.self.Called(control.Called{Running: true}) // an error means that the agent is gone
	o := r.callOnOtherRank(own.lasts, own.call, results)

	var verdict control.Retried
	if !o.Failed && own.lasts.Err() == nil {
		const text = "%s is slow there: a call has run for %.1f s, and a copy took %.1f s on host %s"
		why := fmt.Sprintf(text, worker.NameOf(own.Code), time.Since(own.began).Seconds(), o.Took.Seconds(), o.host)
		verdict = control.Retried{Succeeded: true, Failure: secret.Hide(why), Successes: r.takeSuccesses()}
		own.abort(&overtaken{o.Results, results})
	}
	_ = r.self.Retried(verdict)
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
	abort func(error)
}

// runningCalls is safe for concurrent use.
type runningCalls struct {
	mu  sync.Mutex
	all []*runningCall // the oldest first
}

// begin implements worker.Pool.Calling.
func (rs *runningCalls) begin(code kernels.UserCode, blocks []worker.Block, trial, loads bool, abort func(error)) (end func()) {
	lasts, cancel := context.WithCancel(context.Background())
	c := &runningCall{call{code, blocks, trial}, loads, time.Now(), lasts, abort}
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
