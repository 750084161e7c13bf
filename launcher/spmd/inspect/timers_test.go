package inspect

import (
	"context"
	"flag"
	"os"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	flag.Parse()
	flag.Set("test.timeout", "0") // it would be a pending timer
	os.Exit(m.Run())
}

// This fails if a release of Go has changed the types that timers.go mirrors.
func TestPendingTimer(t *testing.T) {
	expect := func(want string) {
		t.Helper()
		if got := pendingTimer(); !strings.HasPrefix(got, want) || (want == "" && got != "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	_, cancel := context.WithTimeout(t.Context(), 2*horizon)
	defer cancel()
	expect("")

	timer := time.AfterFunc(time.Hour, os.Clearenv)
	expect("a timer for env.go:")
	timer.Stop()

	_, cancel = context.WithTimeout(t.Context(), time.Hour)
	expect("a context with a deadline")
	cancel()
	expect("")
}
