package member

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"halorun/internal/secret"
	"halorun/internal/sleep"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// retryingWorkers is a rank's processes for user code. A call that fails there is sent to another rank, which the launcher
// chooses. So the code above it sees only errors that have occurred twice, in any kind of job.
type retryingWorkers struct {
	pool       *worker.Pool
	running    runningCalls
	self       *client.Rank
	manyImages bool                // the job has many images
	retryLock  *semaphore.Weighted // held during a retry
	// hostSuspect says that this host seems faulty: since the last success here, a call has failed here
	// and then succeeded on another rank. retryLock guards it.
	hostSuspect bool

	mu          sync.Mutex
	successes   int           // since the previous failure
	longestLoad time.Duration // of the code
}

// call is a call of user code.
type call struct {
	Code   kernels.UserCode
	Blocks []worker.Block
	Trial  bool
}

// outcome is how a call has ended on the other rank. The samples of its results follow it.
type outcome struct {
	Results []worker.Result
	Failed  bool          // with or without an Error
	Error   *worker.Error // nil if the code could not be started
	Took    time.Duration
	host    string // "" if no rank was there to try it
}

// shareRetries makes other ranks retry the blocks that fail in the pool. It returns nil without a pool.
func (s *Spec) shareRetries(self *client.Rank, pool *worker.Pool) *retryingWorkers {
	if pool == nil {
		return nil
	}
	r := &retryingWorkers{pool: pool, self: self, manyImages: s.Folder != nil, retryLock: semaphore.NewWeighted(1)}
	s.Job.Caller.Workers = r
	if s.Folder != nil {
		s.Folder.Workers = r
	}
	pool.Calling = r.running.begin
	return r
}

// joinedLate reports whether this process has started while the job ran. If it cannot start the code, its host is to
// blame, because others could.
func (r *retryingWorkers) joinedLate() bool { return r.self.Epoch > 1 }

// load loads the code, and tells the launcher for what this rank waits.
func (r *retryingWorkers) load(ctx context.Context, code []kernels.UserCode) error {
	var files []string
	for _, c := range code {
		if name := filepath.Base(c.Path); c.Op == "python" && !slices.Contains(files, name) {
			files = append(files, name)
		}
	}
	defer r.self.Loading(strings.Join(files, " and "))()
	defer func(began time.Time) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.longestLoad = max(r.longestLoad, time.Since(began))
	}(time.Now())

	start := func() error { return r.pool.Start(ctx, code) }
	if r.self.Ranks == 1 {
		return start()
	}
	return startTwice(ctx, start)
}

func (r *retryingWorkers) loadTime() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.longestLoad
}

func (r *retryingWorkers) Start(ctx context.Context, code []kernels.UserCode) error {
	err := r.load(ctx, code)
	if r.joinedLate() && errors.As(err, new(*worker.StartError)) {
		return nil // its blocks will fail in the same way, and be retried
	}
	return err
}

func (r *retryingWorkers) Try(ctx context.Context, code kernels.UserCode, b worker.Block) (worker.Result, error) {
	found, err := r.compute(ctx, call{code, []worker.Block{b}, true}, nil)
	if err != nil {
		return worker.Result{}, err
	}
	return found[0], nil
}

func (r *retryingWorkers) Call(ctx context.Context, code kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	return r.compute(ctx, call{code, blocks, false}, results)
}

// callLocally makes a call on this rank.
func (r *retryingWorkers) callLocally(ctx context.Context, c call, results [][]byte) ([]worker.Result, error) {
	if c.Trial {
		found, err := r.pool.Try(ctx, c.Code, c.Blocks[0])
		return []worker.Result{found}, err
	}
	return r.pool.Call(ctx, c.Code, c.Blocks, results)
}

func (r *retryingWorkers) compute(ctx context.Context, c call, results [][]byte) ([]worker.Result, error) {
	found, err := r.callLocally(ctx, c, results)
	if first, ok := errors.AsType[*overtaken](err); ok {
		for i, result := range results {
			copy(result, first.results[i])
		}
		return first.returned, nil
	}
	failure, failed := errors.AsType[*worker.Error](err)
	switch {
	case err == nil:
		r.countSuccess()
	case failed && !failure.Differs:
		return r.retry(ctx, c, results, err)
	case errors.As(err, new(*worker.StartError)) && (c.Code.Op == "python" || r.joinedLate()):
		// Python has loaded the file before. A missing program of exec only shows at its first block.
		return r.retry(ctx, c, results, err)
	}
	return found, err
}

func (r *retryingWorkers) countSuccess() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.successes++
	if r.successes == 1 {
		_ = r.self.Called(control.Called{}) // an error means that the agent is gone
	}
}

// countFailure asks for a retry, and returns the number of successes since the previous failure.
func (r *retryingWorkers) countFailure() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	successes := r.successes
	r.successes = 0
	_ = r.self.Called(control.Called{Failed: true}) // an error means that the agent is gone
	return successes
}

// takeSuccesses is countFailure for a call that needs no retry.
func (r *retryingWorkers) takeSuccesses() (successes int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	successes, r.successes = r.successes, 0
	return successes
}

// retry has another rank make a call that has ended with failure here.
func (r *retryingWorkers) retry(ctx context.Context, c call, results [][]byte, failure error) ([]worker.Result, error) {
	if r.retryLock.Acquire(ctx, 1) != nil {
		return nil, context.Cause(ctx)
	}
	defer r.retryLock.Release(1)
	r.forgetRetriers()
	successes := r.countFailure()
	r.hostSuspect = r.hostSuspect && successes == 0
	o := r.callOnOtherRank(ctx, c, results)
	line, _, _ := strings.Cut(failure.Error(), "\n")
	message := line
	if r.manyImages {
		message = c.Blocks[0].Name + ": " + line
	}
	// An error means that the agent is gone.
	_ = r.self.Retried(control.Retried{Succeeded: !o.Failed, Failure: secret.Hide(message), Successes: successes})
	switch {
	case ctx.Err() != nil:
		return o.Results, context.Cause(ctx)
	case !o.Failed:
		r.hostSuspect = true
		return o.Results, nil
	case o.Error != nil && (o.Error.Differs || r.hostSuspect):
		return o.Results, o.Error // this host's error would hide the real one
	}
	if e, ok := errors.AsType[*worker.Error](failure); ok && o.host != "" && o.host != r.self.Host {
		e.Remark("it also fails on " + o.host)
	}
	return o.Results, failure
}

// forgetRetriers drops the pipe of a retry that was cancelled.
func (r *retryingWorkers) forgetRetriers() {
	select {
	case <-r.self.Retriers():
	default:
	}
}

// callOnOtherRank returns the outcome of a call on the first other rank that stays alive.
func (r *retryingWorkers) callOnOtherRank(ctx context.Context, c call, results [][]byte) outcome {
	for {
		var pipe *client.Pipe
		select {
		case pipe = <-r.self.Retriers():
		case <-ctx.Done():
		case <-r.self.Context().Done():
		}
		if pipe == nil {
			return outcome{Failed: true}
		}
		if o, err := send(ctx, pipe, c, results); err == nil {
			o.host = pipe.Host
			return o
		}
	}
}

// resultBytes returns the size of the samples that the call returns for each block.
func (c call) resultBytes() int {
	if c.Trial {
		return 0
	}
	return worker.ResultBytes(c.Code, c.Blocks[0])
}

// send sends a call through a pipe, and receives its outcome and its results.
func send(ctx context.Context, pipe *client.Pipe, c call, results [][]byte) (o outcome, err error) {
	var samples []byte // in one message, since each message waits for a confirmation
	c.Blocks = slices.Clone(c.Blocks)
	for i, b := range c.Blocks {
		samples, c.Blocks[i].Samples = append(samples, b.Samples...), nil
	}
	b, _ := json.Marshal(c) // it has only numbers and texts
	if err := pipe.Send(ctx, b, samples); err != nil {
		return o, err
	}
	if b, err = pipe.Recv(ctx, nil); err != nil {
		return o, err
	}
	if samples, err = pipe.Recv(ctx, samples[:0]); err != nil {
		return o, err
	}
	size := c.resultBytes()
	if json.Unmarshal(b, &o) != nil || len(o.Results) != len(c.Blocks) || len(samples) != size*len(c.Blocks) {
		o.Failed = true
		return o, nil
	}
	for i, result := range results {
		copy(result, samples[i*size:][:size])
	}
	return o, nil
}

// serve makes the calls that have failed on other ranks.
func (r *retryingWorkers) serve(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case pipe := <-r.self.Retries():
			if pipe != nil {
				_ = r.answer(ctx, pipe) // an error means that the other rank no longer waits
			}
		}
	}
}

// answer receives a call that has failed on another rank, makes it here, and sends back its outcome
// and its results.
func (r *retryingWorkers) answer(ctx context.Context, pipe *client.Pipe) error {
	var c call
	b, err := pipe.Recv(ctx, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, &c); err != nil {
		return err
	}
	samples, err := pipe.Recv(ctx, nil)
	if err != nil {
		return err
	}
	n, size := len(c.Blocks), c.resultBytes()
	all, results := make([]byte, n*size), make([][]byte, n)
	for i := range c.Blocks {
		c.Blocks[i].Samples, c.Blocks[i].Once = samples[i*(len(samples)/n):][:len(samples)/n], true
		results[i] = all[i*size:][:size]
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go r.cancelIfUnwanted(ctx, pipe, cancel)

	var o outcome
	began := time.Now()
	o.Results, err = r.callLocally(ctx, c, results)
	o.Took = time.Since(began)
	if ctx.Err() != nil {
		return err
	}
	if err != nil {
		o.Failed, all = true, nil
		o.Error, _ = errors.AsType[*worker.Error](err)
	}
	b, _ = json.Marshal(o)
	return pipe.Send(ctx, b, all)
}

// cancelIfUnwanted ends a call for which the other rank no longer waits. The code must then be loaded
// again, so the call first gets as long as that takes.
func (r *retryingWorkers) cancelIfUnwanted(ctx context.Context, pipe *client.Pipe, cancel func()) {
	select {
	case <-pipe.Closed():
	case <-ctx.Done():
	}
	sleep.For(ctx, r.loadTime())
	cancel()
}
