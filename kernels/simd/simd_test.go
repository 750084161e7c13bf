package simd

import (
	"os"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// TestChoose checks that the best path is the default, and that a requested path is used or
// rejected.
func TestChoose(t *testing.T) {
	both := []Path{Go, AVX2}
	for _, c := range []struct {
		asked   string
		want    Path
		refused bool
	}{
		{"", AVX2, false},
		{"go", Go, false},
		{"avx2", AVX2, false},
		{"avx512", AVX2, true},
		{"AVX2", AVX2, true},
	} {
		got, err := choose(c.asked, both)
		if got != c.want || (err != nil) != c.refused {
			t.Errorf("%q: %v, %v; want %v", c.asked, got, err, c.want)
		}
		if err != nil && !testfacts.States(err, Variable, c.asked, "go", "avx2") {
			t.Errorf("%q: %v", c.asked, err)
		}
	}
	got, err := Chosen()
	if asked := os.Getenv(Variable); asked != "" && err == nil && got.String() != asked {
		t.Errorf("%s is used, not %s", got, asked)
	}
}
