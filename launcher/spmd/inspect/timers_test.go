package inspect

import (
	"context"
	"flag"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	flag.Parse()
	flag.Set("test.timeout", "0") // it would be a pending timer
	os.Exit(m.Run())
}

func TestOtherReleasesOfGoAreNotRead(t *testing.T) {
	for _, other := range []string{"go1.28.0", "go1.26.8", "devel go1.28-abcdef", ""} {
		if got := pendingTimer(other); got != unknown {
			t.Errorf("%s: %q", other, got)
		}
	}
}

// This fails with another release of Go than testedGo. Change that, and the types that timers.go mirrors, until it passes.
func TestPendingTimer(t *testing.T) {
	expect := func(want string) {
		t.Helper()
		if got := pendingTimer(runtime.Version()); !strings.HasPrefix(got, want) || (want == "" && got != "") {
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
