package comm_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"halorun/comm"
)

var (
	fourRows = comm.Rect{Y1: 4, X1: 5}
	halves   = []comm.Placed{{Rect: comm.Rect{Y1: 2, X1: 5}}, {Rect: comm.Rect{Y0: 2, Y1: 4, X1: 5}}}
)

func TestMoverStopsAtRowsThatItCannotGet(t *testing.T) {
	for name, c := range map[string]struct {
		rows comm.Rect
		err  error
		done int
	}{
		"good rows":     {rows: halves[0].Rect, done: 2},
		"an error":      {rows: halves[0].Rect, err: syscall.EIO},
		"another shape": {rows: comm.Rect{Y1: 5, X1: 2}},
		"long rows":     {rows: comm.Rect{Y1: 2, X1: 6}},
	} {
		for receiver := range 2 {
			onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
				w, leave := n.join(t)
				defer leave()
				flow := comm.Flow{Have: halves, Need: []comm.Placed{{Rank: receiver, Rect: fourRows}}}
				m := w[0].NewMover(1, flow, func(context.Context, comm.Rect) ([][]byte, error) { return rowsOf(c.rows, true), c.err })
				done := 0
				m.Done = func([][]byte) { done++ }
				served := m.Serve(t.Context())
				if receiver == 1 {
					m = w[1].NewMover(1, flow, nil)
				}
				fetched := m.Fetch(t.Context(), 0, rowsOf(fourRows, false))

				lenderErr := []error{fetched, served}[receiver]
				if works := c.done > 0; done != c.done || (fetched == nil) != works || (lenderErr == nil) != works {
					t.Errorf("%s for rank %d: %d pieces done; Serve: %v; Fetch: %v", name, receiver, done, served, fetched)
				}
				if c.err != nil && !errors.Is(lenderErr, c.err) {
					t.Errorf("%s for rank %d: %v", name, receiver, lenderErr)
				}
			})
		}
	}
}

func TestServeWithoutAReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		ask         bool
		eagerLimit  int
		lendErr     error // after the context has ended
		cause, want error
	}{
		"asked pieces wait":       {ask: true, cause: comm.ErrWithdrawn, want: comm.ErrWithdrawn},
		"long pieces wait":        {eagerLimit: 9, want: context.Canceled},
		"withdrawn while lending": {lendErr: context.Canceled, cause: comm.ErrWithdrawn, want: comm.ErrWithdrawn},
		"a failure is not hidden": {lendErr: syscall.EIO, cause: comm.ErrWithdrawn, want: syscall.EIO},
	} {
		onNetwork(t, 2, func(t *testing.T, n *fakeNet) {
			w, leave := n.join(t, func(cfg *comm.Config) { cfg.EagerLimit = c.eagerLimit })
			defer leave()
			ctx, cancel := context.WithCancelCause(t.Context())
			time.AfterFunc(time.Second, func() { cancel(c.cause) })
			flow := comm.Flow{Have: halves, Need: []comm.Placed{{Rank: 1, Rect: fourRows}}}
			m := w[0].NewMover(1, flow, func(ctx context.Context, r comm.Rect) ([][]byte, error) {
				if c.lendErr != nil {
					<-ctx.Done()
				}
				return rowsOf(r, true), c.lendErr
			})
			m.Ask = c.ask

			err := m.Serve(ctx)
			if !errors.Is(err, c.want) || errors.Is(err, comm.ErrWithdrawn) != (c.want == comm.ErrWithdrawn) {
				t.Errorf("%s: %v", name, err)
			}
			if sent := w[0].Stats().Sent; sent > 48 {
				t.Errorf("%s: %d bytes sent, more than an announcement", name, sent)
			}
		})
	}
}

func TestFetchChecksItsFlow(t *testing.T) {
	w, err := comm.Join(t.Context(), comm.Config{Size: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	lend := func(_ context.Context, r comm.Rect) ([][]byte, error) { return rowsOf(r, true), nil }

	overlap := comm.Flow{Have: []comm.Placed{halves[0], {Rect: fourRows}}, Need: []comm.Placed{{Rect: fourRows}}}
	if w.NewMover(1, overlap, lend).Fetch(t.Context(), 0, rowsOf(fourRows, false)) == nil {
		t.Error("no error for rows that exist twice")
	}
	if w.NewMover(1, comm.Flow{Have: halves, Need: halves}, lend).Fetch(t.Context(), 1, rowsOf(halves[1].Rect, false)) == nil {
		t.Error("no error for the second rectangle before the first")
	}
	for _, empty := range []comm.Rect{{Y1: 4}, {Y0: 3, Y1: 2, X1: 5}} {
		if err := w.NewMover(1, comm.Flow{Need: []comm.Placed{{Rect: empty}}}, lend).Fetch(t.Context(), 0, nil); err != nil {
			t.Errorf("%v: %v", empty, err)
		}
	}
}
