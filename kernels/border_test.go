package kernels

import (
	"bytes"
	"testing"
)

func TestRepeatingBordersOfNarrowRows(t *testing.T) {
	const size, side = 2, 23
	src := []byte("abcdefghijklmnopqrstuvwx")
	for name, at := range repeatingBorders {
		for width := 1; width <= len(src)/size; width++ {
			var want []byte
			for x := -side; x < width+side; x++ {
				want = append(want, src[at(x, width)*size:][:size]...)
			}
			f := frame{in: Shape{width, 1, size}, out: Shape{width + 2*side, 1, size}, left: side, at: at}
			got := make([]byte, len(want))
			f.repeat(got, src[:width*size])
			if !bytes.Equal(got, want) {
				t.Errorf("%s, width %d: got %s, want %s", name, width, got, want)
			}
		}
	}
}
