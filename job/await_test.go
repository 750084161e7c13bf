package job

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALongWaitIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for wait, want := range map[time.Duration]string{time.Second: "", time.Minute: "the journal"} {
			o := Request{}.withDefaults()
			done := await(o, "the journal")
			time.Sleep(wait) // on synctest's clock
			if got := o.Board.Snapshot().Waiting; got != want {
				t.Errorf("after %v, the job waits for %q", wait, got)
			}
			done()
			if got := o.Board.Snapshot().Waiting; got != "" {
				t.Errorf("the job still waits for %q", got)
			}
		}
	})
}
