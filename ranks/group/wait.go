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
