package metadata

import (
	"math"

	"halorun/internal/portable"
)

// Placement says how an image lies on the one it was made from. The point (x, y) of the result
// lies at (p[0]·x + p[1]·y + p[2], p[3]·x + p[4]·y + p[5]) of the input.
//
// Points are in pixels from the top left corner of the top left pixel, so that the centre of that
// pixel is at (0.5, 0.5).
type Placement [6]float64

// Identity is the placement of an image whose pixels did not move.
var Identity = Placement{1, 0, 0, 0, 1, 0}

// sum returns a·x + b·y + c. The conversions keep compilers from fusing the operations, which would
// round differently on some processors and change the bytes of files.
func sum(a, x, b, y, c float64) float64 { return float64(a*x) + float64(b*y) + c }

// At returns the point of the input where a point of the result lies.
func (p Placement) At(x, y float64) (float64, float64) {
	return sum(p[0], x, p[1], y, p[2]), sum(p[3], x, p[4], y, p[5])
}

// On returns how the result lies on a third image, on which the input lies as q says.
func (p Placement) On(q Placement) Placement {
	x, y := q.At(p[2], p[5])
	return Placement{
		sum(q[0], p[0], q[1], p[3], 0), sum(q[0], p[1], q[1], p[4], 0), x,
		sum(q[3], p[0], q[4], p[3], 0), sum(q[3], p[1], q[4], p[4], 0), y,
	}
}

// Inverse returns how the input lies on the result. ok is false if the result shows only a line or
// a point of the input, or if p has invalid numbers.
func (p Placement) Inverse() (inverse Placement, ok bool) {
	if p.isAxisAligned() {
		// Scales and offsets stay exact where they can be.
		inverse = Placement{1 / p[0], 0, -p[2] / p[0], 0, 1 / p[4], -p[5] / p[4]}
	} else {
		d := sum(p[0], p[4], -p[1], p[3], 0)
		inverse = Placement{p[4] / d, -p[1] / d, 0, -p[3] / d, p[0] / d, 0}
		x, y := inverse.At(p[2], p[5])
		inverse[2], inverse[5] = -x, -y
	}
	return inverse, finite(p[:]...) && finite(inverse[:]...)
}

func finite(all ...float64) bool {
	for _, v := range all {
		if !portable.IsFinite(v) {
			return false
		}
	}
	return true
}

// noise is the relative size of coefficients that come from rounding. The cosine of a quarter turn
// is 6·10^-17 instead of 0, for example. Over the largest image, it is less than 1/100 pixel.
const noise = 1e-12

// tidy returns p without coefficients that come from rounding.
func (p Placement) tidy() Placement {
	q := p
	for _, c := range [...][3]int{{0, 1, 3}, {1, 0, 4}, {3, 0, 4}, {4, 1, 3}} {
		if math.Abs(p[c[0]]) < noise*max(math.Abs(p[c[1]]), math.Abs(p[c[2]])) {
			q[c[0]] = 0
		}
	}
	return q
}

// isAxisAligned reports whether rows of the result lie along rows of the input, and columns along columns.
func (p Placement) isAxisAligned() bool { return p[1] == 0 && p[3] == 0 }

// Transposes is like transposes, but ignores rounding errors.
func (p Placement) Transposes() bool { return p.tidy().transposes() }

// transposes reports whether rows of the result lie along columns of the input.
func (p Placement) transposes() bool { return p[0] == 0 && p[4] == 0 && p[1] != 0 }

// scales reports whether the result is only scaled and moved, without mirroring.
func (p Placement) scales() bool { return p.isAxisAligned() && p[0] > 0 && p[4] > 0 }

// ofCentres returns p for points that are counted from the centre of the top left pixel.
func (p Placement) ofCentres() Placement {
	x, y := p.At(0.5, 0.5)
	p[2], p[5] = x-0.5, y-0.5
	return p
}

// skew is the largest cosine between the sides of a pixel that still counts as a rectangle.
const skew = 1e-6

// stretch returns how many times wider and higher a pixel of the result is than one of the input,
// whose width and height must have been exchanged if p transposes. aspect is the height of an
// input's pixel divided by its width, or NaN if unknown. ok is false if the result's pixels are not
// rectangles on the input.
func (p Placement) stretch(aspect, maxSkew float64) (wider, higher float64, ok bool) {
	switch {
	case p.isAxisAligned():
		wider, higher = math.Abs(p[0]), math.Abs(p[4])
	case p.transposes():
		wider, higher = math.Abs(p[3]), math.Abs(p[1])
	default:
		across := [2]float64{p[0], p[3] * aspect}
		down := [2]float64{p[1], p[4] * aspect}
		wider, higher = length(across), length(down)
		cosine := sum(across[0], down[0], across[1], down[1], 0) / wider / higher
		higher /= aspect
		if !(math.Abs(cosine) < maxSkew) {
			return 0, 0, false
		}
	}
	return wider, higher, wider > 0 && higher > 0 && finite(wider, higher)
}

// length returns the length of a vector. It avoids math.Hypot, whose results depend on the
// processor.
func length(v [2]float64) float64 { return math.Sqrt(sum(v[0], v[0], v[1], v[1], 0)) }
