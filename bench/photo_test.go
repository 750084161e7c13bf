package bench

import "testing"

// The noise after n steps equals that of n single steps, and rows painted alone equal those of a
// whole image.
func TestNoise(t *testing.T) {
	state := uint32(1)
	for n := range uint64(2000) {
		if got := noiseAfter(n); got != state {
			t.Fatalf("after %d steps: %d, want %d", n, got, state)
		}
		state = state*noiseFactor + noiseStep
	}
	image, err := Photo(67, 41)
	if err != nil {
		t.Fatal(err)
	}
	p, row := newPainter(67), make([]byte, 3*67)
	for y := 40; y >= 0; y-- {
		p.row(y, row)
		if string(row) != string(image[y]) {
			t.Fatalf("row %d alone is another", y)
		}
	}
}
