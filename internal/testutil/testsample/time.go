package testsample

import (
	"syscall"
	"testing"
	"time"
)

// ProcessorTime returns the processor time of this process, which other programs on the machine do not affect.
// It measures a test that is not parallel, because parallel tests wait for those.
func ProcessorTime(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
