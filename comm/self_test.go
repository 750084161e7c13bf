package comm_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/testutil/testfacts"
)

func alone(t *testing.T, test func(*testing.T, *comm.World)) {
	synctest.Test(t, func(t *testing.T) {
		commtest.Run(t, 1, commtest.Options{Memory: true}, func(_ context.Context, w *comm.World) error {
			test(t, w)
			return nil
		})
	})
}

func TestEndedContextTakesNoMessage(t *testing.T) {
	alone(t, func(t *testing.T, w *comm.World) {
		w.Send(t.Context(), 0, 1, []byte("kept"))
		synctest.Wait()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := w.RecvBytes(ended, 0, 1, 9); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		if b, err := w.RecvBytes(t.Context(), 0, 1, 9); string(b) != "kept" {
			t.Errorf("%q, %v", b, err)
		}
		if w.Connections() != 0 {
			t.Error("the link to itself counts as a connection")
		}
	})
}

func TestDeadlineMayExceedCallTimeout(t *testing.T) {
	alone(t, func(t *testing.T, w *comm.World) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if _, err := w.Recv(ctx, 0, 1); ctx.Err() == nil {
			t.Errorf("before the deadline: %v", err)
		}
	})
}

func TestMessageBeyondTheLimitKeepsItsLink(t *testing.T) {
	alone(t, func(t *testing.T, w *comm.World) {
		rows := slices.Repeat([][]byte{make([]byte, 1<<24)}, 1<<18+1)
		if err := w.Send(t.Context(), 0, 1, rows...); !testfacts.States(err, "4398046511104") {
			t.Error(err)
		}
		if err := w.Send(t.Context(), 0, 1); err != nil {
			t.Error(err)
		}
	})
}
