package transport

import (
	"context"
	"sync/atomic"
	"time"

	"halorun/internal/sleep"
)

const (
	// turnTime is how long a login may keep others waiting, and turnPoll how often they look at it.
	turnTime = 3 * time.Second
	turnPoll = 25 * time.Millisecond
	// watchedPerTurn limits the cost of a look, if many logins wait for their hosts.
	watchedPerTurn = 3
)

// turns lets only a few logins use this machine's processors at a time. If all shared them, all
// would end as late as the last one. A login that waits for its host needs no turn.
type turns struct {
	count  int
	next   chan struct{} // holds a value from await to pass, and guards latest
	began  atomic.Int64  // of the latest login, in Unix nanoseconds
	latest []turn        // the newest first
}

type turn struct {
	began time.Time
	runs  func() bool // reports whether the login uses a processor, or waits for one
}

func newTurns(count int) *turns { return &turns{count: count, next: make(chan struct{}, 1)} }

// await waits for a turn. Unless it fails, the caller adds its login, and calls pass.
func (t *turns) await(ctx context.Context) error {
	select {
	case t.next <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	for t.allTaken() {
		if !sleep.For(ctx, turnPoll) {
			t.pass()
			return context.Cause(ctx)
		}
	}
	return nil
}

func (t *turns) allTaken() bool {
	free := t.count
	for i := 0; free > 0 && free <= len(t.latest)-i; i++ {
		if login := t.latest[i]; time.Since(login.began) < turnTime && login.runs() {
			free--
		}
	}
	return free == 0
}

func (t *turns) add(runs func() bool) {
	t.began.Store(time.Now().UnixNano())
	kept := t.latest[:min(len(t.latest), watchedPerTurn*t.count-1)]
	t.latest = append([]turn{{time.Now(), runs}}, kept...)
}

func (t *turns) pass() { <-t.next }

// LatestLogin returns when this machine has last started ssh or srun.
func (s *Setup) LatestLogin() time.Time { return time.Unix(0, s.turns.began.Load()) }
