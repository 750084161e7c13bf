package group

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
)

// WaitWith runs work in g, whose other goroutines support it, and waits for all of them. It returns
// the error that RootCause chooses.
func WaitWith(g *errgroup.Group, work func() error) (err error) {
	g.Go(func() error {
		err = work()
		return err
	})
	first := g.Wait()
	return RootCause(first, err)
}

// RootCause returns the first error, unless that only says that failing work has abandoned a connection.
func RootCause(first, work error) error {
	if first == nil || work != nil && errors.Is(first, comm.ErrGivenUp) && !errors.Is(work, context.Canceled) {
		return work
	}
	return first
}

// UnlessWithdrawn returns err unless it only says that ctx was withdrawn.
func UnlessWithdrawn(ctx context.Context, err error) error {
	if context.Cause(ctx) == comm.ErrWithdrawn && (errors.Is(err, comm.ErrWithdrawn) || errors.Is(err, context.Canceled)) {
		return nil
	}
	return err
}

// Lasting returns a context that ends with ctx, unless that is withdrawn. Its calls then still end with their world.
func Lasting(ctx context.Context) (_ context.Context, cancel func()) {
	lasting, end := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if why := context.Cause(ctx); why != comm.ErrWithdrawn {
			end(why)
		}
	})
	return lasting, func() {
		stop()
		end(nil)
	}
}
