package listing

import (
	"cmp"
	"context"
)

// A listing has requestsAhead requests under way, and stepsAhead answers may wait for an earlier
// one. So the retries of several bad URLs run side by side.
const requestsAhead, stepsAhead = 32, 1 << 13

// sequence takes steps in the order in which they were added, while the requests for later steps are under way.
// Until the first request, the caller's goroutine takes them.
type sequence struct {
	ctx    context.Context
	cancel context.CancelCauseFunc // with the error of a step
	steps  chan func() error       // nil until the first request
	slots  chan struct{}           // has a value for each request under way
	done   chan struct{}
}

func newSequence(ctx context.Context) *sequence {
	o := new(sequence)
	o.ctx, o.cancel = context.WithCancelCause(ctx)
	return o
}

// then adds a step. It returns the error of this or an earlier one.
func (o *sequence) then(step func() error) error {
	if o.steps == nil {
		return step()
	}
	select {
	case o.steps <- step:
	case <-o.ctx.Done():
	}
	return context.Cause(o.ctx)
}

// after starts a request, and adds a step that waits for it.
func (o *sequence) after(request func(context.Context), step func() error) error {
	if o.steps == nil {
		o.steps, o.done = make(chan func() error, stepsAhead), make(chan struct{})
		o.slots = make(chan struct{}, requestsAhead)
		go o.run()
	}
	o.slots <- struct{}{}
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		request(o.ctx)
		<-o.slots
	}()
	return o.then(func() error {
		<-answered
		if o.ctx.Err() != nil {
			return context.Cause(o.ctx)
		}
		return step()
	})
}

func (o *sequence) run() {
	defer close(o.done)
	for step := range o.steps {
		if err := step(); err != nil {
			o.cancel(err)
			return
		}
	}
}

// wait takes the remaining steps, unless the caller has met an error. It returns the first error.
func (o *sequence) wait(err error) error {
	defer o.cancel(nil)
	if o.steps == nil {
		return err
	}
	if err != nil {
		o.cancel(err)
	}
	close(o.steps)
	<-o.done
	return cmp.Or(context.Cause(o.ctx), err)
}
