package peers

import (
	"fmt"
	"os/exec"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testsample"
)

// Each level of a web map is the one above, halved, wherever the map lies among the tiles. Empty tiles are not written.
func TestWebMaps(t *testing.T) {
	testsample.Need(t, "python:osgeo", "python:PIL")
	t.Parallel()
	script := exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/webmaps.py", harness.Program(t), fmt.Sprint(testsample.Seed(t)))
	if out, err := script.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
