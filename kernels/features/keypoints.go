package features

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
)

// Keypoint is a corner and a description of its surroundings that turns and grows with the image, as
// in ORB (Rublee et al., ICCV 2011).
type Keypoint struct {
	X, Y  byte // the pixel, when the image's longer side is Side
	Level byte // of the pyramid
	Angle byte // towards the brighter side, clockwise from the right, in 256ths of the circle
	Bits  Bits
}

// Bits say for pairs of places around a keypoint which one is brighter.
type Bits [2]uint64

// Radius returns the radius of the surroundings, in the unit of X and Y.
func (k Keypoint) Radius() float64 { return patchRadius * Side / float64(levelSides[k.Level]) }

// levelSides are the longer sides of the pyramid's levels. Finer ones do not survive compression.
var levelSides = [...]int{192, 160, 132, 110, 91, 75, 62, 51}

const (
	maxKeypoints = 255
	patchRadius  = 10
	margin       = patchRadius + 1
	turns        = 64 // of the pattern of pairs
)

// Keypoints returns up to 255 keypoints of a grey image. The strongest corners of all levels come
// first.
func Keypoints(grey Plane) []Keypoint {
	type ranked struct {
		corner
		level, order int
	}
	var all []ranked
	var levels [len(levelSides)]Plane
	from := [2]Plane{grey, grey} // each level is made from the one before the previous, which blurs less
	for level, side := range levelSides {
		from[level%2] = from[level%2].resized(Fit(grey.Width, grey.Height, side))
		levels[level] = from[level%2].smoothed(margin)
		for i, c := range corners(levels[level]) {
			all = append(all, ranked{c, level, (i<<16/side)*len(levels) + level})
		}
	}
	slices.SortFunc(all, func(a, b ranked) int { return a.order - b.order })
	width, height := Fit(grey.Width, grey.Height, Side)
	points := make([]Keypoint, min(len(all), maxKeypoints))
	for i, c := range all[:len(points)] {
		p := levels[c.level]
		at := (c.y+margin)*p.Width + c.x + margin
		a := orientation(p, at)
		points[i] = Keypoint{
			X: byte((2*c.x + 1) * width / (2 * (p.Width - 2*margin))), Y: byte((2*c.y + 1) * height / (2 * (p.Height - 2*margin))),
			Level: byte(c.level), Angle: a, Bits: describe(p, at, a),
		}
	}
	return points
}

// orientation returns the direction to the centre of brightness around a sample.
func orientation(p Plane, at int) byte {
	const r = patchRadius
	mx, my := 0, 0
	for y := -r + 1; y < r; y++ {
		reach, sum := root(r*r-y*y)-1, 0
		for i, v := range p.Samples[at+y*p.Width-reach:][:2*reach+1] {
			x := i - reach
			weighted := int(v) * (r*r - x*x - y*y)
			mx, sum = mx+x*weighted, sum+weighted
		}
		my += y * sum
	}
	return angle(mx, my)
}

// pairs returns the places that Bits compare, for each turn: x, y, x, y. The places of a pair lie across
// the keypoint's direction; along it, the answer would be known.
var pairs = sync.OnceValue(func() *[turns][128][4]int8 {
	all, random := new([turns][128][4]int8), rand.NewPCG(1, 1)
	draw := func() int { return int(random.Uint64()%(2*patchRadius+1)) - patchRadius }
	for i := 0; i < len(all[0]); {
		x, y, u, v := draw(), draw(), draw(), draw()
		if max(x*x+y*y, u*u+v*v) > patchRadius*patchRadius || (y-v)*(y-v) < 9+4*(x-u)*(x-u) {
			continue
		}
		for t := range all {
			sin, cos := math.Sincos(2 * math.Pi * float64(t) / turns)
			s, c := int(math.Round(1024*sin)), int(math.Round(1024*cos))
			for j, place := range [4]int{c*x - s*y, s*x + c*y, c*u - s*v, s*u + c*v} {
				all[t][i][j] = int8((place + 512) >> 10)
			}
		}
		i++
	}
	return all
})

func describe(p Plane, at int, direction byte) (b Bits) {
	const step = 256 / turns
	for i, pair := range &pairs()[(direction+step/2)/step] {
		first, second := p.Samples[at+int(pair[1])*p.Width+int(pair[0])], p.Samples[at+int(pair[3])*p.Width+int(pair[2])]
		b[i/64] |= (uint64(first) - uint64(second)) >> 63 << (i % 64)
	}
	return b
}
