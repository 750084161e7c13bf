package head_test

import (
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage/head"
)

// After a few messages, a portion fills a link, and still does not hold up a new plan for long.
func TestPortionFitsTheLink(t *testing.T) {
	for _, link := range []struct {
		bytesASecond int
		roundTrip    time.Duration
	}{{1 << 19, time.Millisecond}, {4 << 20, time.Millisecond}, {4 << 20, 120 * time.Millisecond}, {30 << 20, 60 * time.Millisecond}} {
		synctest.Test(t, func(t *testing.T) {
			var p head.Portion
			var took time.Duration
			for range 5 {
				took = link.roundTrip + time.Duration(p.Bytes())*time.Second/time.Duration(link.bytesASecond)
				done := p.Time(p.Bytes())
				time.Sleep(took) // on the clock of synctest
				done()
			}
			if took < max(150*time.Millisecond, 3*link.roundTrip) || took > 600*time.Millisecond {
				t.Errorf("%+v: the fifth message takes %v", link, took)
			}
		})
	}
}
