package web

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// After a suspension of any length, the watchdog's timer ends once. That must not end the request.
func TestSuspensionIsNotAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cancelled := make(chan struct{})
		w := newWatchdog(time.Minute, 0, new(atomic.Int64), func() { close(cancelled) })
		w.endStep()
		continued := time.Now()
		<-cancelled
		if time.Since(continued) != 45*time.Second { // on synctest's clock
			t.Errorf("the store had %v to answer", time.Since(continued))
		}
	})
}
