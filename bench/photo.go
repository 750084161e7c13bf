package bench

import (
	"bufio"
	"fmt"
	"io"
	"math"
)

// Photo paints an image that resembles a photograph for the operations: gradients, objects with
// edges, and noise. Images of the same size are identical.
func Photo(width, height int) ([][]byte, error) {
	image, _, err := rows(3*width, height)
	if err != nil {
		return nil, err
	}
	p := newPainter(width)
	for y, row := range image {
		p.row(y, row)
	}
	return image, nil
}

// painter paints the rows of Photo's images, in any order. It is safe for concurrent use.
type painter struct {
	width int
	wave  []int
}

func newPainter(width int) *painter {
	p := &painter{width: width, wave: make([]int, 4096)} // a full sine wave
	for i := range p.wave {
		p.wave[i] = int(math.Round(40 * math.Sin(float64(i)*2*math.Pi/float64(len(p.wave)))))
	}
	return p
}

// row paints row y in RGB.
func (p *painter) row(y int, row []byte) { p.part(0, y, row[:3*p.width]) }

// part paints row y from column left on.
func (p *painter) part(left, y int, row []byte) {
	at := func(i int) int { return p.wave[i&(len(p.wave)-1)] }
	noise := noiseAfter(3 * (uint64(p.width)*uint64(y) + uint64(left)))
	for x := left; x < left+len(row)/3; x++ {
		// A disc in each square of 512 pixels, with its own size and brightness.
		cx, cy := x&511-256, y&511-256
		of := uint32(x>>9)*2654435761 ^ uint32(y>>9)*40503
		thing := 0
		if r := int(of>>8&127) + 60; cx*cx+cy*cy < r*r {
			thing = int(of>>16&127) - 64
		}
		base := 118 + at(x*2+y) + at(y*3-x/2)/2 + thing
		for c := range 3 {
			noise = noise*noiseFactor + noiseStep
			v := base + at(x+y/2+1024*c)/2 + int(noise>>28) - 8
			row[3*(x-left)+c] = byte(min(max(v, 0), 255))
		}
	}
}

// The noise is a single sequence of a linear congruential generator through the whole image.
const noiseFactor, noiseStep = 1664525, 1013904223

// noiseAfter returns the generator's state after n steps from 1, in about log n operations: two
// steps of a generator are one step of another.
func noiseAfter(n uint64) uint32 {
	state, factor, step := uint32(1), uint32(noiseFactor), uint32(noiseStep)
	for ; n > 0; n >>= 1 {
		if n&1 == 1 {
			state = state*factor + step
		}
		step *= factor + 1
		factor *= factor
	}
	return state
}

// WritePPM writes an image of three channels.
func WritePPM(w io.Writer, image [][]byte) error {
	b := bufio.NewWriter(w)
	fmt.Fprintf(b, "P6\n%d %d\n255\n", len(image[0])/3, len(image))
	for _, row := range image {
		_, _ = b.Write(row) // Flush returns the error
	}
	return b.Flush()
}

// Gray returns the green samples of an image of interleaved RGB.
func Gray(image [][]byte) [][]byte {
	gray := make([][]byte, len(image))
	for y, row := range image {
		gray[y] = make([]byte, len(row)/3)
		for x := range gray[y] {
			gray[y][x] = row[3*x+1]
		}
	}
	return gray
}
