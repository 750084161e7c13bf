// Package packages installs and runs what 'make install', 'make packages' and 'make wheel' write.
package packages

import (
	"os/exec"
	"sync"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

func TestMain(m *testing.M) { harness.Run(m) }

var writeNotices sync.Once

// builtWithNotices returns the path of halorun, with all that 'make build' puts beside it.
func builtWithNotices(t *testing.T) string {
	t.Helper()
	testsample.Need(t, "make")
	program := harness.Built(t)
	writeNotices.Do(func() {
		cmd := exec.Command("sh", "-c", `packaging/notices > "$0".notices`, program)
		cmd.Dir = harness.Root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	})
	return program
}
