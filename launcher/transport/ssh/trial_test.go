package ssh

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTrial(t *testing.T) {
	refused := errors.New("refused")
	for _, test := range []struct {
		takes   time.Duration
		verdict error
		logins  int32
		last    time.Duration // when the last login begins
	}{
		{300 * time.Millisecond, refused, 1, 0},
		{6 * time.Second, refused, mostTrials, 3 * trialTime},
		{300 * time.Millisecond, nil, 20, 300 * time.Millisecond},
		{time.Hour, nil, 20, 7 * trialTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			trial, began := &Trial{Lasts: verdictTime}, time.Now()
			var all sync.WaitGroup
			var logins atomic.Int32
			for range 20 {
				all.Go(func() {
					end, err := trial.Begin(t.Context())
					if err != nil {
						return
					}
					defer end()
					logins.Add(1)
					if time.Since(began) > test.last {
						t.Errorf("%v: a login begins after %v", test, time.Since(began))
					}
					time.Sleep(test.takes) // on synctest's clock
					trial.Decide(test.verdict)
				})
			}
			all.Wait()
			if logins.Load() != test.logins {
				t.Errorf("%v: %d logins", test, logins.Load())
			}

			time.Sleep(verdictTime) // on synctest's clock
			if _, err := trial.Begin(t.Context()); err != nil {
				t.Errorf("%v: an old verdict still holds", test)
			}
		})
	}
}
