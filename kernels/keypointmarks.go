package kernels

import (
	"math"
	"sort"

	"halorun/kernels/dtype"
	"halorun/kernels/features"
)

// mark is a circle with a line from its centre to its rim. Lengths are whole pixels, so that all
// processors agree.
type mark struct {
	x, y, radius int
	cos, sin     int     // of the line's direction, × markUnit
	width        int     // of the stroke
	green        float64 // share of white; red and blue are 0
}

const (
	markUnit  = 1 << 10
	markScale = 1.0 / 3 // of a keypoint's radius; whole ones would cover the picture
)

// marks are drawn in order on an RGB picture.
type marks []mark

// newMarks returns a green mark for each keypoint, over a black shadow that shows on bright and on
// green pictures.
func newMarks(points []features.Keypoint, in Shape) marks {
	const strokes = 500 // that fill the longer side
	long := max(in.Width, in.Height)
	w, h := features.Fit(in.Width, in.Height, features.Side)
	width := max(1, (long+strokes/2)/strokes)
	var shadows, green marks
	for _, p := range points {
		sin, cos := math.Sincos(float64(p.Angle) * math.Pi / 128)
		m := mark{
			x: (2*int(p.X) + 1) * in.Width / (2 * w), y: (2*int(p.Y) + 1) * in.Height / (2 * h),
			radius: int(math.Round(markScale * p.Radius() * float64(long) / features.Side)),
			cos:    int(math.Round(cos * markUnit)), sin: int(math.Round(sin * markUnit)),
			width: 2 * width,
		}
		shadows = append(shadows, m)
		m.width, m.green = width, 1
		green = append(green, m)
	}
	return append(shadows, green...)
}

// draw draws the part of the marks that lies in row y.
func (ms marks) draw(y int, row []byte, t dtype.Type) {
	size := 3 * t.Bytes()
	for _, m := range ms {
		dy, reach := y-m.y, m.radius+m.width
		if dy < -reach || dy > reach {
			continue
		}
		var colour [3 * 4]byte
		t.Set(colour[:], 1, m.green*t.White())
		beyond := func(diameter int) int { // the first column from the centre that is outside a circle
			return sort.Search(reach, func(dx int) bool { return 4*(dx*dx+dy*dy) >= diameter*diameter })
		}
		inner, outer := beyond(max(0, 2*m.radius-m.width)), beyond(2*m.radius+m.width)
		half := m.width * markUnit / 2
		line := whereWithin(Rows{-reach, reach + 1}, m.cos, m.sin*dy, Rows{-half, m.radius * markUnit})
		line = whereWithin(line, -m.sin, m.cos*dy, Rows{-half, half})
		for _, columns := range [...]Rows{{1 - outer, 1 - inner}, {inner, outer}, line} {
			columns = columns.shifted(m.x).Clamp(len(row) / size)
			for x := columns.Lo; x < columns.Hi; x++ {
				copy(row[size*x:], colour[:size])
			}
		}
	}
}

// whereWithin returns the columns x for which slope × x + offset is one of values.
func whereWithin(columns Rows, slope, offset int, values Rows) Rows {
	if slope < 0 {
		slope, offset, values = -slope, -offset, Rows{1 - values.Hi, 1 - values.Lo}
	}
	reaches := func(v int) int {
		return columns.Lo + sort.Search(columns.Len(), func(i int) bool { return slope*(columns.Lo+i)+offset >= v })
	}
	return Rows{reaches(values.Lo), reaches(values.Hi)}
}

// reference returns the picture with the marks, pixel by pixel.
func (ms marks) reference(in Planes, t dtype.Type) Planes {
	out := identity.Reference(in)
	h, w := in[0].Dims()
	for _, m := range ms {
		radius, half, reach := float64(m.radius), float64(m.width)/2, 2*(m.radius+m.width)
		within := func(v, end float64) bool { return -half <= v && v < end }
		for y := max(0, m.y-reach); y < min(h, m.y+reach); y++ {
			for x := max(0, m.x-reach); x < min(w, m.x+reach); x++ {
				dx, dy := x-m.x, y-m.y
				along, across := float64(m.cos*dx+m.sin*dy)/markUnit, float64(m.cos*dy-m.sin*dx)/markUnit
				if within(math.Sqrt(float64(dx*dx+dy*dy))-radius, half) || within(along, radius) && within(across, half) {
					for c, v := range [...]float64{0, m.green * t.White(), 0} {
						out[c].Set(y, x, v)
					}
				}
			}
		}
	}
	return out
}
