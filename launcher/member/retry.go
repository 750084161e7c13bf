package member

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync"

	"golang.org/x/sync/semaphore"

	"halorun/internal/recipe"
	"halorun/internal/secret"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/launcher/control"
)

// retrying is a rank's processes for user code. A block that fails there is sent to another rank, which the launcher
// chooses. So the code above it sees only errors that have occurred twice, in any kind of job.
type retrying struct {
	recipe.Workers
	self *client.Rank
	many bool                // the job has many pictures
	turn *semaphore.Weighted // held during a retry
	// blamed says that a failure since the last success here did not recur on the other rank. turn guards it.
	blamed bool

	mu        sync.Mutex
	successes int // since the previous failure
}

// call is a call of user code.
type call struct {
	Code  kernels.UserCode
	Block worker.Block
	Trial bool
}

// outcome is how a call has ended on the other rank. The samples of its result follow it.
type outcome struct {
	Result worker.Result
	Failed bool          // with or without an Error
	Error  *worker.Error // nil if the code could not be started
	host   string        // "" if no rank was there to try it
}

// shareRetries makes other ranks retry the blocks that fail in the pool, and this rank theirs. pool may be nil.
func (s *Spec) shareRetries(self *client.Rank, pool *worker.Pool) {
	if pool == nil {
		return
	}
	r := &retrying{Workers: pool, self: self, many: s.Folder != nil, turn: semaphore.NewWeighted(1)}
	s.Job.Caller.Workers = r
	if s.Folder != nil {
		s.Folder.Workers = r
	}
	go r.serve(self.Context())
}

// isLate reports whether this process has started while the job ran. If it cannot start the code, its host is to
// blame, because others could.
func (r *retrying) isLate() bool { return r.self.Epoch > 1 }

func (r *retrying) Start(ctx context.Context, code []kernels.UserCode) error {
	err := r.Workers.Start(ctx, code)
	if r.isLate() && errors.As(err, new(*worker.StartError)) {
		return nil // its blocks will fail in the same way, and be retried
	}
	return err
}

func (r *retrying) Try(ctx context.Context, code kernels.UserCode, b worker.Block) (worker.Result, error) {
	return r.compute(ctx, call{code, b, true}, nil)
}

func (r *retrying) Call(ctx context.Context, code kernels.UserCode, b worker.Block, result []byte) (worker.Result, error) {
	return r.compute(ctx, call{code, b, false}, result)
}

// here makes a call on this rank.
func (r *retrying) here(ctx context.Context, c call, result []byte) (worker.Result, error) {
	if c.Trial {
		return r.Workers.Try(ctx, c.Code, c.Block)
	}
	return r.Workers.Call(ctx, c.Code, c.Block, result)
}

func (r *retrying) compute(ctx context.Context, c call, result []byte) (worker.Result, error) {
	found, err := r.here(ctx, c, result)
	failure, failed := errors.AsType[*worker.Error](err)
	switch {
	case err == nil:
		r.countSuccess()
	case failed && !failure.Differs:
		return r.retry(ctx, c, result, err)
	case errors.As(err, new(*worker.StartError)) && (c.Code.Op == "python" || r.isLate()):
		// Python has loaded the file before. A missing program of exec only shows at its first block.
		return r.retry(ctx, c, result, err)
	}
	return found, err
}

func (r *retrying) countSuccess() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.successes++
	if r.successes == 1 {
		_ = r.self.Called(false) // an error means that the agent is gone
	}
}

// countFailure asks for a retry, and returns the number of successes since the previous failure.
func (r *retrying) countFailure() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	successes := r.successes
	r.successes = 0
	_ = r.self.Called(true) // an error means that the agent is gone
	return successes
}

// retry has another rank make a call that has ended with failure here.
func (r *retrying) retry(ctx context.Context, c call, result []byte, failure error) (worker.Result, error) {
	if r.turn.Acquire(ctx, 1) != nil {
		return worker.Result{}, context.Cause(ctx)
	}
	defer r.turn.Release(1)
	select {
	case <-r.self.Retriers(): // for a retry that was cancelled
	default:
	}
	successes := r.countFailure()
	r.blamed = r.blamed && successes == 0
	o := r.elsewhere(ctx, c, result)
	line, _, _ := strings.Cut(failure.Error(), "\n")
	told := line
	if r.many {
		told = c.Block.Name + ": " + line
	}
	_ = r.self.Retried(control.Retried{Succeeded: !o.Failed, Failure: secret.Hide(told), Successes: successes}) // as above
	switch {
	case ctx.Err() != nil:
		return o.Result, context.Cause(ctx)
	case !o.Failed:
		r.blamed = true
		return o.Result, nil
	case o.Error != nil && (o.Error.Differs || r.blamed):
		return o.Result, o.Error // this host's error would hide the real one
	}
	if e, ok := errors.AsType[*worker.Error](failure); ok && o.host != "" && o.host != r.self.Host {
		e.Text = line + " (it also fails on " + o.host + ")" + e.Text[len(line):]
	}
	return o.Result, failure
}

// elsewhere returns the outcome of a call on the first other rank that stays alive.
func (r *retrying) elsewhere(ctx context.Context, c call, result []byte) outcome {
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
		if o, err := send(ctx, pipe, c, result); err == nil {
			o.host = pipe.Host
			return o
		}
	}
}

// send sends a call through a pipe, and receives its outcome and its result.
func send(ctx context.Context, pipe *client.Pipe, c call, result []byte) (o outcome, err error) {
	samples := c.Block.Samples
	c.Block.Samples = nil
	b, _ := json.Marshal(c) // it has only numbers and texts
	if err := pipe.Send(ctx, b, samples); err != nil {
		return o, err
	}
	if b, err = pipe.Recv(ctx, nil); err != nil {
		return o, err
	}
	if samples, err = pipe.Recv(ctx, result[:0:len(result)]); err != nil {
		return o, err
	}
	if json.Unmarshal(b, &o) != nil || len(samples) != len(result) {
		o.Failed = true
	}
	return o, nil
}

// serve makes the calls that have failed on other ranks.
func (r *retrying) serve(ctx context.Context) {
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

// answer is the other end of send.
func (r *retrying) answer(ctx context.Context, pipe *client.Pipe) error {
	var c call
	b, err := pipe.Recv(ctx, nil)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(b, &c); err != nil {
		return err
	}
	pixels := c.Block.Height * c.Block.Width
	c.Block.Samples, err = pipe.Recv(ctx, make([]byte, 0, pixels*(c.Block.Bands*c.Block.Type.Bytes()+c.Block.With.Bytes())))
	if err != nil {
		return err
	}
	var result []byte
	if !c.Trial {
		result = make([]byte, pixels*c.Code.Bands*c.Code.Type.Bytes())
	}
	var o outcome
	c.Block.Once = true
	o.Result, err = r.here(ctx, c, result)
	if ctx.Err() != nil {
		return err
	}
	if err != nil {
		o.Failed, result = true, nil
		o.Error, _ = errors.AsType[*worker.Error](err)
	}
	b, _ = json.Marshal(o)
	return pipe.Send(ctx, b, result)
}
