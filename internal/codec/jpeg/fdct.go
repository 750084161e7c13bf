package jpeg

import "math/bits"

// divisors are tables for dividing the coefficients by the quantisation steps, and by 8, because
// the transform returns them 8 times too large. They hold half of each divisor, its scaled
// reciprocal, and a power of two that corrects the scale. The quotients are exact, rounded to the
// nearest integer, halves away from zero.
type divisors [3][64]uint16

func newDivisors(quant *[64]uint16) (d divisors) {
	for i, q := range quant {
		by := 8 * uint(q)
		d[0][i] = uint16(by / 2)
		s := bits.Len(by) - 1
		if by == 1<<s {
			d[1][i], d[2][i] = 1<<15, 1<<(17-s)
			continue
		}
		d[1][i], d[2][i] = uint16((1<<(16+s)+by-1)/by), 1<<(16-s)
	}
	return d
}

// fdct transforms 8 × 8 samples and divides the coefficients by d. It is the inverse of idct.
func fdct(b *[64]int16, src []byte, stride int, d *divisors) {
	var w [64]int32
	for y := range 8 {
		s, to := src[y*stride:][:8], w[8*y:8*y+8:8*y+8]
		x0, x1, x2, x3, x4, x5, x6, x7 := forward(int32(s[0]), int32(s[1]), int32(s[2]), int32(s[3]),
			int32(s[4]), int32(s[5]), int32(s[6]), int32(s[7]), 11)
		to[0], to[1], to[2], to[3] = (x0-8*128)<<2, x1, x2, x3 // 128 less per sample changes only x0
		to[4], to[5], to[6], to[7] = x4<<2, x5, x6, x7
	}
	for c := range 8 {
		x0, x1, x2, x3, x4, x5, x6, x7 := forward(w[c], w[8+c], w[16+c], w[24+c], w[32+c], w[40+c], w[48+c], w[56+c], 15)
		w[c], w[8+c], w[16+c], w[24+c] = (x0+2)>>2, x1, x2, x3
		w[32+c], w[40+c], w[48+c], w[56+c] = (x4+2)>>2, x5, x6, x7
	}
	for at, v := range w {
		sign := v >> 31
		n := uint32((v^sign)-sign) + uint32(d[0][at])
		n = n * uint32(d[1][at]) >> 16 * uint32(d[2][at]) >> 16
		b[at] = int16((int32(n) ^ sign) - sign)
	}
}

// forward is the transform in one dimension. The first and the fifth result keep their scale. The
// others have 13 more bits, and are shifted right by shift and rounded. Its parameters and results
// fit into registers.
func forward(x0, x1, x2, x3, x4, x5, x6, x7 int32, shift uint) (y0, y1, y2, y3, y4, y5, y6, y7 int32) {
	half := int32(1) << ((shift - 1) & 31)
	shift &= 31
	t0, t7, t1, t6, t2, t5, t3, t4 := x0+x7, x0-x7, x1+x6, x1-x6, x2+x5, x2-x5, x3+x4, x3-x4
	t10, t13, t11, t12 := t0+t3, t0-t3, t1+t2, t1-t2
	z3, z4 := t4+t6, t5+t7
	e, f := z3*(fix1175-fix1961)+z4*fix1175+half, z3*fix1175+z4*(fix1175-fix0390)+half
	return t10 + t11,
		(t7*(fix1501-fix0899) - t4*fix0899 + f) >> shift,
		(t13*(fix0541+fix0765) + t12*fix0541 + half) >> shift,
		(t6*(fix3072-fix2562) - t5*fix2562 + e) >> shift,
		t10 - t11,
		(t5*(fix2053-fix2562) - t6*fix2562 + f) >> shift,
		(t13*fix0541 + t12*(fix0541-fix1847) + half) >> shift,
		(t4*(fix0298-fix0899) - t7*fix0899 + e) >> shift
}

// fdcts transforms n adjacent blocks. The vector versions also transform up to three blocks to the
// right of them.
func fdcts(blocks []int16, src []byte, stride, n int, d *divisors) {
	if wideVectors {
		for i := 0; i < n; i += 4 {
			fdctFour((*[256]int16)(blocks[64*i:]), src[8*i:], stride, d)
		}
		return
	}
	for i := 0; i < n; i += 2 {
		fdctPair(blocks[64*i:64*i+128], src[8*i:], stride, i+1 < n, d)
	}
}

func fdctPairGo(blocks []int16, src []byte, stride int, two bool, d *divisors) {
	fdct((*[64]int16)(blocks), src, stride, d)
	if two {
		fdct((*[64]int16)(blocks[64:]), src[8:], stride, d)
	}
}
