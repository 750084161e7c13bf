package group

import (
	"io"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
)

// A closed pipe or a full disk is not blamed on the rank whose message it has interrupted.
func TestRootCause(t *testing.T) {
	g, ctx := errgroup.WithContext(t.Context())
	g.Go(func() error { return &comm.RankError{Err: comm.ErrGivenUp} })
	if err := WaitWith(g, func() error { <-ctx.Done(); return syscall.EPIPE }); err != syscall.EPIPE {
		t.Error(err)
	}
	if err := RootCause(comm.ErrLost, io.ErrUnexpectedEOF); err != comm.ErrLost {
		t.Error(err)
	}
}
