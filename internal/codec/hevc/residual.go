package hevc

import (
	"math"
	"math/bits"
)

const diagonal, byRows, byColumns = 0, 1, 2 // orders of coefficients

type place struct{ x, y uint8 }

// scans has the places of a square in each order, for sides of 1, 2, 4 and 8 (6.5.3 to 6.5.5). ranks is
// its inverse, with rows of 8.
var scans, ranks = func() (scans [3][4][]place, ranks [3][4][64]uint8) {
	for size := range 4 {
		n := uint8(1) << size
		add := func(order int, x, y uint8) {
			if x < n && y < n {
				ranks[order][size][8*y+x] = uint8(len(scans[order][size]))
				scans[order][size] = append(scans[order][size], place{x, y})
			}
		}
		for i := range 2 * n {
			for j := range n {
				add(diagonal, j, i-j)
				add(byRows, j, i)
				add(byColumns, i, j)
			}
		}
	}
	return scans, ranks
}()

// significance has the contexts for the 16 coefficients of a group, in each order (9.3.4.2.5). They
// depend on whether the groups to the right (1) and below (2) are coded. Entry 4 is for blocks of 4×4.
var significance = func() (t [3][5][16]uint8) {
	for order := range t {
		for i, p := range scans[order][2] {
			t[order][0][i] = [...]uint8{2, 1, 1, 0, 0, 0, 0}[p.x+p.y]
			t[order][1][i] = 2 - min(p.y, 2)
			t[order][2][i] = 2 - min(p.x, 2)
			t[order][3][i] = 2
			t[order][4][i] = [...]uint8{0, 1, 4, 5, 2, 3, 4, 5, 6, 6, 8, 8, 7, 7, 8, 8}[4*p.y+p.x]
		}
	}
	return t
}()

// residual reads the coefficients of a block (7.3.8.11), scales them (8.6.3), and adds their transform
// to the prediction.
func (d *decoder) residual(dst []uint16, c, size, mode int) {
	chroma := min(c, 1)
	skips := d.maySkipTransform && !d.lossless && size == 2 && d.bit(ctxSkipTransform+chroma) == 1
	order := diagonal
	if size == 2 || size == 3 && d.planes[c].shiftX == 0 {
		if mode >= 6 && mode <= 14 {
			order = byColumns
		} else if mode >= 22 && mode <= 30 {
			order = byRows
		}
	}
	lastX, lastY := d.parseLast(chroma, size)
	if order == byColumns {
		lastX, lastY = lastY, lastX
	}
	qp, shift := d.planeQP[c], uint(d.Depth+size-5)&63
	scale := [...]int{40, 45, 51, 57, 64, 72}[qp%6] << (qp / 6)
	var matrix *factors
	if d.scaling != nil {
		matrix = &d.scaling[size-2][c]
	}
	stretch := uint(max(size-3, 0)) & 7

	var codedGroups [9]uint // a bit for each group of 4×4 coefficients
	var levels [16]int
	usedX, usedY, above1 := 0, 0, 1
	groups, inGroup := scans[order][size-2], (*[16]place)(scans[order][2])
	last := int(ranks[order][size-2][lastY/4*8+lastX/4])
	for i := last; i >= 0; i-- {
		gx, gy := int(groups[i].x&7), int(groups[i].y&7)
		around := int(codedGroups[gy]>>(gx+1)&1 | codedGroups[gy+1]>>gx&1<<1)
		next, found := 15, uint(0) // a bit for each coefficient that is not 0
		if i == last {
			next = int(ranks[order][2][lastY&3*8+lastX&3])
			next, found = next-1, 1<<next
		} else if i > 0 && d.bit(ctxCodedGroup+min(around, 1)+2*chroma) == 0 {
			continue
		}
		codedGroups[gy] |= 1 << gx
		first := ctxSignificant + 27*chroma
		base := first
		switch {
		case size == 2:
			around = 4
		case chroma == 1:
			base += 9 + 3*min(size-3, 1)
		case size == 3:
			base += 9 + 6*min(order, 1) + 3*min(i, 1)
		default:
			base += 21 + 3*min(i, 1)
		}
		ctx := &significance[order][around]
		for n := next; n > 0; n-- {
			found |= uint(d.bit(base+int(ctx[n&15]))) << (n & 15)
		}
		switch {
		case next < 0:
		case i == 0:
			found |= uint(d.bit(first))
		case found == 0: // a coded group has a coefficient
			found = 1
		default:
			found |= uint(d.bit(base + int(ctx[0])))
		}
		if found == 0 {
			continue
		}
		set := 2 * min(i, 1-chroma)
		if above1 == 0 {
			set++
		}
		count := bits.OnesCount(found)
		hidden := d.hidesSigns && !d.lossless && bits.Len(found)-1-bits.TrailingZeros(found) > 3
		above1 = d.parseLevels(levels[:count], set+4*chroma, hidden)

		for _, v := range levels[:count] {
			n := (bits.Len(found) - 1) & 15
			found ^= 1 << n
			x, y := 4*gx+int(inGroup[n].x), 4*gy+int(inGroup[n].y)
			usedX, usedY = max(usedX, x), max(usedY, y)
			if !d.lossless {
				factor := 16
				if matrix != nil {
					factor = int(matrix.matrix[(y>>stretch*8+x>>stretch)&63])
					if x|y == 0 {
						factor = int(matrix.first)
					}
				}
				if v = (v*factor*scale + 1<<shift>>1) >> shift; v != int(int16(v)) {
					d.refused = d.refused || max(v, -v) >= 1<<22 // libde265 would overflow
					v = min(max(v, math.MinInt16), math.MaxInt16)
				}
			}
			d.coefficients[y>>1&15][x&31][y&1] = int16(v)
		}
	}
	d.addResidual(dst, c, size, usedX+1, usedY+1, skips)
}

// parseLast reads the place of the last coefficient that is not 0.
func (d *decoder) parseLast(chroma, size int) (x, y int) {
	base, shift := 3*(size-2)+(size-1)>>2, (size+1)>>2
	if chroma == 1 {
		base, shift = 15, size-2
	}
	for x < 2*size-1 && d.bit(ctxLastX+base+x>>shift) == 1 {
		x++
	}
	for y < 2*size-1 && d.bit(ctxLastY+base+y>>shift) == 1 {
		y++
	}
	if x > 3 {
		x = (2+x&1)<<(x/2-1) + d.plain(x/2-1)
	}
	if y > 3 {
		y = (2+y&1)<<(y/2-1) + d.plain(y/2-1)
	}
	return x, y
}

// parseLevels reads the coefficients of a group that are not 0, from the last to the first. If the
// sign of the first is hidden, it follows from their sum. The result is the next context for "above 1".
func (d *decoder) parseLevels(levels []int, set int, hidden bool) int {
	above1, large := 1, uint(0)
	open := uint(0xff00) // a bit for each level whose rest follows
	for i := range levels {
		levels[i] = 1
		if i < 8 {
			b := d.bit(ctxAbove1 + 4*set + above1)
			levels[i] += b
			large |= uint(b) << i
			above1 = int([...]uint8{0, 2, 3, 3}[above1&3]) & (b - 1)
		}
	}
	if large != 0 {
		i, b := bits.TrailingZeros(large), d.bit(ctxAbove2+set)
		levels[i] += b
		open |= large ^ uint(1-b)<<i
	}
	signed := len(levels)
	if hidden {
		signed--
	}
	signs := d.plain(signed) << (len(levels) - signed)
	rice := 0
	for open &= 1<<len(levels) - 1; open != 0; open &= open - 1 {
		level := &levels[bits.TrailingZeros(open)]
		*level += d.parseRest(rice)
		if *level > 3<<rice {
			rice = min(rice+1, 4)
		}
	}
	sum := 0
	for i, v := range levels {
		sum += v
		if i == signed {
			signs |= sum & 1
		}
		negative := -(signs >> ((len(levels) - 1 - i) & 15) & 1)
		levels[i] = v ^ negative - negative
	}
	return above1
}

// parseRest reads the rest of a level: a code of Rice that continues as one of Golomb (9.3.3.11).
func (d *decoder) parseRest(rice int) int {
	peeked := d.peek()
	ones := bits.LeadingZeros16(^uint16(peeked))
	extra := max(ones-3, 0)
	if n := ones + 1 + extra + rice; n <= 16 {
		return (1<<extra+ones-extra-1)<<rice + d.take(peeked, n)&(1<<(extra+rice)-1)
	}
	extra = d.unary(18) - 3
	rest := (1<<extra+2)<<rice + d.plain(min(extra+rice, 16))
	if rest > math.MaxInt16-3 {
		d.refused = true
		return 0
	}
	return rest
}
