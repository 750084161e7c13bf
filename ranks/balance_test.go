package ranks

import (
	"io"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
)

func TestWhenToPlanAgain(t *testing.T) {
	idle, slow := pace{Done: 100, Busy: 10e9}, pace{Done: 50, Left: 50, Busy: 10e9}
	near, starved := pace{Done: 95, Left: 5, Busy: 10e9}, pace{Done: 30, Left: 70, Busy: 10e9, Starved: 7e9}
	for name, c := range map[string]struct {
		paces []pace // the head comes first
		want  bool
	}{
		"a slow host":          {[]pace{idle, idle, idle, slow}, true},
		"others finish soon":   {[]pace{idle, near, near, slow}, false},
		"one slow link":        {[]pace{idle, idle, starved}, true},
		"the head's network":   {[]pace{idle, starved, starved, starved}, true},
		"the head's processor": {[]pace{{Done: 30, Busy: 10e9}, starved, starved}, false},
	} {
		if got := ripe(c.paces, 10) && !headBound(c.paces, 0); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

// A closed pipe or a full disk is not blamed on the rank whose message it has interrupted.
func TestRootCause(t *testing.T) {
	g, ctx := errgroup.WithContext(t.Context())
	g.Go(func() error { return &comm.RankError{Err: comm.ErrGivenUp} })
	if err := waitWith(g, func() error { <-ctx.Done(); return syscall.EPIPE }); err != syscall.EPIPE {
		t.Error(err)
	}
	if err := rootCause(comm.ErrLost, io.ErrUnexpectedEOF); err != comm.ErrLost {
		t.Error(err)
	}
}

func TestWhenToSteal(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		left         int64
		moving, idle time.Duration
		want         bool
	}{
		{20, 0, 0, true},
		{10, 0, time.Hour, false}, // its only row has begun
		{20, 20 * s, 0, false},    // files take half of the time
		{80, 20 * s, 0, true},
		{20, 20 * s, 20 * s, true},
	} {
		paces := []pace{{Done: 40, Busy: 40 * s, Moving: c.moving}, {Done: 30, Left: c.left, Busy: 40 * s, Moving: c.moving}}
		if got := worthStealing(paces, 10, c.idle, leastGain); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
