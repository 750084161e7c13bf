package find

import (
	"math"
	"math/cmplx"
	"slices"

	"halorun/kernels/features"
)

// Places are complex numbers, so that a turn and a change of size are one factor.

// pair is a keypoint of one image and the most similar one of another.
type pair struct {
	from, to complex128
	factor   complex128 // by the sizes and angles of the two
	distance int
}

// mapping says where the places of one image are in another.
type mapping struct{ factor, shift complex128 }

func (m mapping) of(z complex128) complex128 { return m.factor*z + m.shift }

func square(z complex128) float64 { return real(z)*real(z) + imag(z)*imag(z) }

func (m mapping) turnsLike(p pair) bool { return square(p.factor-m.factor) < 0.2*square(m.factor) }

func (m mapping) explains(p pair) bool {
	const near = 3.5 // pixels in each image
	return square(m.of(p.from)-p.to) < near*near*(1+square(m.factor)) && m.turnsLike(p)
}

// pairsOf pairs the keypoints of a with those of b, the most similar pairs first. A corner that several
// levels have counts once.
func pairsOf(a, b []features.Keypoint) (pairs []pair) {
	const furthest = 30 // of 128 bits
	place := func(k features.Keypoint) complex128 { return complex(float64(k.X)+0.5, float64(k.Y)+0.5) }
	bits := make([]features.Bits, len(b))
	for i := range b {
		bits[i] = b[i].Bits
	}
	for _, from := range a {
		if i, distance := from.Bits.Nearest(bits); distance <= furthest {
			to := b[i]
			pairs = append(pairs, pair{place(from), place(to), cmplx.Rect(to.Radius()/from.Radius(), float64(to.Angle-from.Angle)*math.Pi/128), distance})
		}
	}
	slices.SortStableFunc(pairs, func(p, q pair) int { return p.distance - q.distance })
	distinct := pairs[:0]
	for _, p := range pairs {
		if !slices.ContainsFunc(distinct, func(q pair) bool { return square(p.from-q.from)+square(p.to-q.to) < 50 }) {
			distinct = append(distinct, p)
		}
	}
	return distinct
}

// consensus returns the most pairs that one mapping explains. Any two of the best pairs propose one.
func consensus(pairs []pair) (most []pair) {
	const proposing, apart = 30, 12
	var agreeing []pair
	for i, p := range pairs[:min(len(pairs), proposing)] {
		for _, q := range pairs[:i] {
			across := p.from - q.from
			if square(across) < apart*apart {
				continue
			}
			m := mapping{factor: (p.to - q.to) * cmplx.Conj(across) * complex(1/square(across), 0)}
			if !m.turnsLike(p) || !m.turnsLike(q) {
				continue
			}
			m.shift, agreeing = p.to-m.factor*p.from, agreeing[:0]
			for _, r := range pairs {
				if m.explains(r) {
					agreeing = append(agreeing, r)
				}
			}
			if len(agreeing) > len(most) {
				most, agreeing = agreeing, most
			}
		}
	}
	return most
}

// fit returns the mapping with the least squared error.
func fit(pairs []pair) mapping {
	var from, to, product, spread complex128
	for _, p := range pairs {
		from, to = from+p.from, to+p.to
	}
	n := complex(float64(len(pairs)), 0)
	for _, p := range pairs {
		off := cmplx.Conj(p.from - from/n)
		product, spread = product+(p.to-to/n)*off, spread+complex(square(off), 0)
	}
	return mapping{product / spread, (to - product/spread*from) / n}
}

// sameness returns how well two images agree, up to 1, or 0 unless they are copies. The more keypoints
// agree, the less the miniatures must: a caption or a frame may have been added.
func sameness(a, b *features.Detail) float64 {
	if a.Miniature == b.Miniature {
		return 1
	}
	stretched := agreement(a, b, func(z complex128) complex128 {
		return complex(real(z)*float64(b.Width)/float64(a.Width), imag(z)*float64(b.Height)/float64(a.Height))
	})
	pairs := consensus(pairsOf(a.Keypoints, b.Keypoints))
	mapped := 0.0
	if len(pairs) > 2 {
		m := fit(pairs)
		if square(m.factor) < 1 { // compare at the places of the coarser miniature
			a, b, m = b, a, mapping{1 / m.factor, -m.shift / m.factor}
		}
		mapped = agreement(a, b, m.of)
	}
	if n := float64(len(pairs)); stretched > 0.96 || mapped > max(0.45, 1.02-0.02*n) {
		return 0.75*max(stretched, mapped) + 0.25*n/(n+10)
	}
	return 0
}

// agreement returns the correlation of the miniatures' gradients where they overlap. place says where a
// place of a is in b. Square roots keep a few strong edges, such as an outline, from deciding alone.
func agreement(a, b *features.Detail, place func(complex128) complex128) float64 {
	const side, leastOverlap = features.MiniatureSide, 80
	var seen [side * side]float64 // b at the places of a; NaN outside
	for i := range seen {
		seen[i] = sample(b, place(complex((float64(i%side)+0.5)*float64(a.Width)/side, (float64(i/side)+0.5)*float64(a.Height)/side)))
	}
	var ab, aa, bb, n float64
	for i := range side * (side - 1) {
		for _, j := range [2]int{i + 1, i + side} {
			if u, v := float64(a.Miniature[j])-float64(a.Miniature[i]), seen[j]-seen[i]; i%side < side-1 && !math.IsNaN(v) {
				ab, aa, bb, n = ab+math.Copysign(math.Sqrt(math.Abs(u*v)), u*v), aa+math.Abs(u), bb+math.Abs(v), n+1
			}
		}
	}
	if n < leastOverlap {
		return 0
	}
	return ab / (math.Sqrt(aa*bb) + 1)
}

// sample interpolates the miniature at a place. It returns NaN outside.
func sample(d *features.Detail, z complex128) float64 {
	const side = features.MiniatureSide
	x, y := real(z)*side/float64(d.Width)-0.5, imag(z)*side/float64(d.Height)-0.5
	if !(x > -0.1 && y > -0.1 && x < side-0.9 && y < side-0.9) {
		return math.NaN()
	}
	left, top := min(int(x), side-2), min(int(y), side-2)
	m, u, v := d.Miniature[top*side+left:], x-float64(left), y-float64(top)
	return (1-v)*((1-u)*float64(m[0])+u*float64(m[1])) + v*((1-u)*float64(m[side])+u*float64(m[side+1]))
}
