package testsample

import (
	"fmt"
	"os"
	"testing"
)

// Skip skips a test that this machine or user cannot run. 'make test' lists such tests at its end, from the
// file that HALORUN_TEST_SKIPPED names.
func Skip(t testing.TB, why ...any) {
	t.Helper()
	if f, err := os.OpenFile(os.Getenv("HALORUN_TEST_SKIPPED"), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		fmt.Fprintf(f, "%s: %s\n", fmt.Sprint(why...), t.Name())
		f.Close()
	}
	t.Skip(why...) // because the machine or user lacks what the caller names
}
