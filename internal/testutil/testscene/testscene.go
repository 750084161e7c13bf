// Package testscene draws images of several kinds, for tests of searching.
package testscene

import (
	"fmt"
	"math/cmplx"
	"math/rand/v2"
)

// Image is an RGB image.
type Image struct {
	Width, Height int
	Samples       []byte
}

// New draws image n of a kind. Images of a kind have their large shapes in similar places, in any
// colours.
func New(kind, n int) Image {
	p := Image{200, 150, make([]byte, 200*150*3)}
	shared, own := rand.NewPCG(uint64(kind), 0), rand.NewPCG(uint64(kind), uint64(n+1))
	draw := func(from *rand.PCG, n int) int { return int(from.Uint64() % uint64(n)) }
	p.paint(0, 0, 1000, 1, 0, own.Uint64())
	for range 12 {
		p.paint(draw(shared, 190)+draw(own, 12), draw(shared, 140)+draw(own, 12), 15+draw(shared, 20), draw(shared, 9)-4, 1+draw(shared, 4), own.Uint64())
	}
	for range 30 {
		p.paint(draw(own, 200), draw(own, 150), 2+draw(own, 4), draw(own, 9)-4, 1+draw(own, 4), own.Uint64())
	}
	return p
}

// paint paints a square around a place, with a side along the direction u, v.
func (p Image) paint(cx, cy, radius, u, v int, colour uint64) {
	for y := max(0, cy-2*radius); y < min(p.Height, cy+2*radius); y++ {
		for x := max(0, cx-2*radius); x < min(p.Width, cx+2*radius); x++ {
			if a, b := (x-cx)*u+(y-cy)*v, (y-cy)*u-(x-cx)*v; max(a*a, b*b) <= radius*radius*(u*u+v*v) {
				copy(p.Samples[3*(y*p.Width+x):], []byte{byte(colour), byte(colour >> 8), byte(colour >> 16)})
			}
		}
	}
}

// Changed returns the image enlarged and turned around its middle, within the same frame.
func (p Image) Changed(zoom, radians float64) Image {
	out, middle, factor := Image{p.Width, p.Height, make([]byte, len(p.Samples))}, complex(float64(p.Width)/2, float64(p.Height)/2), cmplx.Rect(1/zoom, -radians)
	for i := range p.Width * p.Height {
		z := middle + factor*(complex(float64(i%p.Width)+0.5, float64(i/p.Width)+0.5)-middle)
		if x, y := int(real(z)), int(imag(z)); x >= 0 && y >= 0 && x < p.Width && y < p.Height {
			copy(out.Samples[3*i:][:3], p.Samples[3*(y*p.Width+x):])
		}
	}
	return out
}

// PPM returns the image as a file.
func (p Image) PPM() []byte {
	return append(fmt.Appendf(nil, "P6\n%d %d\n255\n", p.Width, p.Height), p.Samples...)
}
