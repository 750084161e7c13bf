package ranks_test

import (
	"path/filepath"
	"runtime"
	"testing"

	"halorun/internal/recipe"
	"halorun/ranks"
)

// With one thread for its own rows and its answers, a head starves the hosts, and new plans then
// repeat their work.
func TestHeadKeepsThreadFree(t *testing.T) {
	t.Setenv("GOMAXPROCS", "")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	in := filepath.Join(t.TempDir(), "in.ppm")
	testImage(t, in, 33, 41, 3, 5)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Format: "ppm"}}

	for _, c := range []struct{ hosts, threads, want int }{{1, 1, 1}, {2, 1, 2}, {2, 3, 4}} {
		run(t, job, setup{size: 2, hosts: c.hosts, threads: c.threads})
		if got := runtime.GOMAXPROCS(0); got != c.want {
			t.Errorf("%+v: Go has %d threads", c, got)
		}
	}
}
