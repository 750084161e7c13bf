package machine

import (
	"runtime"
	"testing"
)

func TestFitShare(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, c := range []struct {
		name, variable     string
		cores, share, want int
	}{
		{"a large machine", "", 192, 3, 3},
		{"a small machine", "", 2, 3, 2},
		{"the user's choice", "192", 192, 3, 192},
	} {
		t.Setenv("GOMAXPROCS", c.variable)
		runtime.GOMAXPROCS(c.cores)
		FitShare(c.share)
		if got := runtime.GOMAXPROCS(0); got != c.want {
			t.Errorf("%s: GOMAXPROCS is %d, want %d", c.name, got, c.want)
		}
	}
}
