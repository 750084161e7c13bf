package ssh

import (
	"context"
	"sync"
	"time"
)

const (
	// trialTime is how long others wait for the first trial, whose own host may be slow or dead. The
	// time doubles for each further trial.
	trialTime = time.Second
	// mostTrials stays below the four failures after which OpenSSH 9.8 and later lock an address out
	// (PerSourcePenalties). If so many trials only wait, all logins go ahead.
	mostTrials = 3
)

// Trial lets one login find out whether a way works, before the others take it.
type Trial struct {
	Lasts time.Duration // how long a verdict holds; 0 is always

	mu      sync.Mutex
	changed chan struct{} // closed at the next change; nil if nobody waits
	running int           // trials
	next    time.Time     // when another one may begin
	decided time.Time
	verdict error
}

// Begin waits until a login may take the way, or returns the error with which that has failed. The
// login calls Decide if it finds out, and then end.
func (t *Trial) Begin(ctx context.Context) (end func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for ctx.Err() == nil {
		if !t.decided.IsZero() && (t.Lasts == 0 || time.Since(t.decided) < t.Lasts) {
			return func() {}, t.verdict
		}
		if t.running > 0 && time.Now().Before(t.next) {
			t.wait(ctx)
			continue
		}

		if t.running < mostTrials {
			t.next = time.Now().Add(trialTime << t.running)
		}
		t.running++
		return func() { t.change(func() { t.running-- }) }, nil
	}
	return nil, context.Cause(ctx)
}

// Decide says that the way works, or why it does not.
func (t *Trial) Decide(verdict error) {
	t.change(func() { t.verdict, t.decided = verdict, time.Now() })
}

// wait releases t.mu until something changes, or another trial is due.
func (t *Trial) wait(ctx context.Context) {
	if t.changed == nil {
		t.changed = make(chan struct{})
	}
	changed, due := t.changed, time.After(time.Until(t.next))
	t.mu.Unlock()
	defer t.mu.Lock()
	select {
	case <-changed:
	case <-due:
	case <-ctx.Done():
	}
}

func (t *Trial) change(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	do()
	if t.changed != nil {
		close(t.changed)
		t.changed = nil
	}
}
