package hevc

import "math"

// pairs is a matrix of 32×32 whose rows 2k and 2k+1 are interleaved, as vector instructions multiply
// and add pairs.
type pairs [16][32][2]int16

// bases has the sine transform of 4 samples, and the cosine transforms of 4 to 32 (8.6.4.2). Row k
// is the function of coefficient k.
var bases = func() (b [5]pairs) {
	for k, row := range [4][4]int16{{29, 55, 74, 84}, {74, 74, 0, -74}, {84, -29, -74, 55}, {55, -84, 74, -29}} {
		for x, v := range row {
			b[0][k/2][x][k&1] = v
		}
	}
	cosines := [33]int16{ // of a quarter of the circle
		64, 90, 90, 90, 89, 88, 87, 85, 83, 82, 80, 78, 75, 73, 70, 67, 64, 61, 57, 54, 50, 46, 43, 38, 36, 31, 25, 22, 18, 13, 9, 4, 0,
	}
	for size := 2; size <= 5; size++ {
		for k := range 1 << size {
			for x := range 1 << size {
				angle := (2*x + 1) * k << (5 - size) % 128
				angle = min(angle, 128-angle)
				v := cosines[min(angle, 64-angle)]
				if angle > 32 {
					v = -v
				}
				b[size-1][k/2][x][k&1] = v
			}
		}
	}
	return b
}()

// addResidual adds the transform of the coefficients to a block, and clears them. Only their first
// columns and rows are used.
func (d *decoder) addResidual(dst []uint16, c, size, columns, rows int, skips bool) {
	stride, most, shift := d.planes[c].stride, 1<<d.Depth-1, 20-d.Depth
	if d.lossless || skips {
		for y := range rows {
			for x := range columns {
				r := int(d.coefficients[y/2][x][y&1])
				d.coefficients[y/2][x][y&1] = 0
				if skips {
					r = (r<<7 + 1<<(shift-1)) >> shift
				}
				dst[y*stride+x] = clip(int(dst[y*stride+x])+r, most)
			}
		}
		return
	}
	b := &bases[size-1]
	if c == 0 && size == 2 {
		b = &bases[0]
	}
	d.transform(dst, stride, b, 1<<size, (columns+1)/2, (rows+1)/2)
}

// transform adds the inverse transform of the coefficients to a block of n×n samples. It counts
// columns and rows in pairs.
func (d *decoder) transform(dst []uint16, stride int, b *pairs, n, columns, rows int) {
	if vectors {
		_ = dst[(n-1)*stride+n-1]
		transformAVX2(&dst[0], 2*stride, &d.coefficients[0][0][0], &b[0][0][0], &d.halfway[0], n, columns, rows, d.Depth)
		return
	}
	most, shift := int32(1)<<d.Depth-1, (20-d.Depth)&31
	for x := range 2 * columns {
		var sums [32]int32
		for k := range rows {
			addPair(sums[:n], &b[k], d.coefficients[k][x][0], d.coefficients[k][x][1])
			d.coefficients[k][x] = [2]int16{}
		}
		for y, sum := range sums[:n] {
			d.halfway[32*y+x] = int16(min(max((sum+64)>>7, math.MinInt16), math.MaxInt16))
		}
	}
	for y := range n {
		var sums [32]int32
		for k := range columns {
			addPair(sums[:n], &b[k], d.halfway[32*y+2*k], d.halfway[32*y+2*k+1])
		}
		row := dst[y*stride:][:n]
		for x, sum := range sums[:n] {
			row[x] = uint16(min(max(int32(row[x])+(sum+1<<shift>>1)>>shift, 0), most))
		}
	}
}

func addPair(sums []int32, functions *[32][2]int16, a, b int16) {
	if a|b == 0 {
		return
	}
	for i, f := range functions[:len(sums)] {
		sums[i] += int32(f[0])*int32(a) + int32(f[1])*int32(b)
	}
}
