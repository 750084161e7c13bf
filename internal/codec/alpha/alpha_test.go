package alpha

import (
	"math"
	"testing"
)

// TestBlend compares all blends of 8-bit samples, and those of the largest 16-bit samples, with
// their values in floating point.
func TestBlend(t *testing.T) {
	check := func(colour, alpha, background, most uint32) {
		c, a, b, m := float64(colour), float64(alpha), float64(background), float64(most)
		if got, want := Blend(colour, alpha, background, most), math.Floor((c*a+b*(m-a))/m+0.5); float64(got) != want {
			t.Fatalf("%d with alpha %d on %d of %d: %d, want %v", colour, alpha, background, most, got, want)
		}
	}
	for _, background := range []uint32{0, 1, 77, 128, 255} {
		for v := range uint32(1 << 16) {
			check(v>>8, v&255, background, 255)
			check(65535-v&15, v, background*257, 65535)
		}
	}
}
