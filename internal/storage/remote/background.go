package remote

import (
	"context"
	"io/fs"
	"maps"
	"slices"
	"sync"
)

// background has the requests that a writer sends while its caller continues. The first error ends them all.
type background struct {
	life context.Context // its cause is that error
	fail context.CancelCauseFunc

	mu      sync.Mutex
	running map[chan struct{}]bool
}

func newBackground(ctx context.Context) *background {
	b := &background{running: make(map[chan struct{}]bool)}
	b.life, b.fail = context.WithCancelCause(ctx)
	return b
}

// check returns the error with which a call must fail.
func (b *background) check(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return context.Cause(b.life)
}

// begin counts a request from now on, until the result is called.
func (b *background) begin() (end func(error)) {
	done := make(chan struct{})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running[done] = true
	return func(err error) {
		if err != nil {
			b.fail(err)
		}
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.running, done)
		close(done)
	}
}

// wait waits only for the requests that have begun, so that later ones cannot keep it waiting.
func (b *background) wait(ctx context.Context) error {
	b.mu.Lock()
	running := slices.Collect(maps.Keys(b.running))
	b.mu.Unlock()
	for _, done := range running {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	return b.check(ctx)
}

// stop ends all requests, and refuses later calls.
func (b *background) stop() {
	b.fail(fs.ErrClosed)
	_ = b.wait(context.Background())
}
