package kernels

import (
	"testing"

	"halorun/kernels/internal/vectest"
)

// TestRunnerAgain checks that a Runner can be used for several images, with any number of
// threads.
func TestRunnerAgain(t *testing.T) {
	for _, ops := range [][]string{{"blur:size=5"}, {"invert"}, {"gray", "blur:size=3", "edges", "blur:size=7", "sketch"}, {"equalize", "heatmap"}} {
		chain, err := Parse(ops)
		if err != nil {
			t.Fatal(err)
		}
		s := Shape{8, 14, 3}
		for threads := 1; threads < 4; threads++ {
			r, err := chain.NewRunner(s, threads)
			if err != nil {
				t.Fatal(err)
			}
			for image := range 3 {
				src := makeRows(s)
				for y, row := range src {
					for i := range row {
						row[i] = byte(i*i*(image+7) + y*y*image*3 + y*29)
					}
				}
				got := makeRows(r.Out())
				if err := r.Run(got, src); err != nil {
					t.Fatal(err)
				}
				if diff := vectest.Difference(got, reference(t, ops, src, s)); diff != "" {
					t.Errorf("%v, %d threads, picture %d: %s", ops, threads, image, diff)
				}
			}
		}
	}
}
