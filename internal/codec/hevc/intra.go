package hevc

import "unsafe"

// Predictions compute four samples in a word. With 10 bits, no sum exceeds the 16 bits of its sample.
const eachSample = 0x0001_0001_0001_0001

// word returns the first four samples.
func word(s []uint16) *uint64 { return (*uint64)(unsafe.Pointer((*[4]uint16)(s))) }

// A border has the samples above a block or to its left, twice as many as its side. The corner is at
// index corner, and the room before it is for samples that are projected from the other border.
type border [corner + 1 + 64 + 4]uint16

const corner = 32

// zOrder spreads the bits of a number to the even places.
var zOrder = [16]uint8{0, 1, 4, 5, 16, 17, 20, 21, 64, 65, 68, 69, 80, 81, 84, 85}

// precedes reports whether the luma sample at x, y is decoded before that at x0, y0 (6.4.1).
func (d *decoder) precedes(x, y, x0, y0 int) bool {
	size := d.treeSize & 7
	switch {
	case y>>size != y0>>size:
		return y < y0
	case x>>size != x0>>size:
		return x < x0
	}
	// The bits above the size of a tree are equal in both places.
	return zOrder[x>>2&15]|zOrder[y>>2&15]<<1 < zOrder[x0>>2&15]|zOrder[y0>>2&15]<<1
}

// gather fills the borders of a block, and replaces the samples that are missing (8.4.4.2.2).
func (d *decoder) gather(top, left *border, p *plane, lumaX, lumaY, n int) {
	x, y := lumaX>>p.shiftX, lumaY>>p.shiftY
	at, wide, high := y*p.stride+x, 0, 0
	if y > 0 {
		wide = n
		if d.precedes(lumaX+n<<p.shiftX, lumaY-1, lumaX, lumaY) {
			wide = min(2*n, p.width-x)
		}
		copy(top[corner+1:], p.samples[at-p.stride:][:wide])
	}
	if x > 0 {
		high = n
		if d.precedes(lumaX-1, lumaY+n<<p.shiftY, lumaX, lumaY) {
			high = min(2*n, p.height-y)
		}
		samples, stride, from := p.samples, p.stride, at-1
		for to, i := left[corner+1:][:high], 0; i < len(to); i, from = i+1, from+stride {
			to[i] = samples[from]
		}
	}
	switch {
	case x > 0 && y > 0:
		top[corner] = p.samples[at-p.stride-1]
	case x > 0:
		top[corner] = left[corner+1]
	case y > 0:
		top[corner] = top[corner+1]
	default:
		top[corner] = 1 << (d.Depth - 1)
	}
	left[corner] = top[corner]
	for last := uint64(top[corner+wide]) * eachSample; wide < 2*n; wide += 4 {
		*word(top[corner+1+wide:]) = last
	}
	for last := uint64(left[corner+high]) * eachSample; high < 2*n; high += 4 {
		*word(left[corner+1+high:]) = last
	}
}

// smooth filters the borders (8.4.4.2.3).
func (d *decoder) smooth(top, left *border, c, n int) {
	straight := func(b *border) bool {
		bend := int(b[corner]) + int(b[corner+64]) - 2*int(b[corner+32])
		return max(bend, -bend) < 1<<(d.Depth-5)
	}
	if d.strongSmoothing && c == 0 && n == 32 && straight(top) && straight(left) {
		for _, b := range [...]*border{top, left} {
			for i := range uint16(64) {
				b[corner+i] = ((64-i)*b[corner] + i*b[corner+64] + 32) >> 6
			}
		}
		return
	}
	between := (left[corner+1] + 2*top[corner] + top[corner+1] + 2) >> 2
	for _, b := range [...]*border{top, left} {
		last, before := b[corner+2*n], uint64(b[corner])
		for i := corner + 1; i <= corner+2*n; i += 4 {
			middle := *word(b[i:])
			*word(b[i:]) = (middle<<16 + before + 2*middle + *word(b[i+1:]) + 2*eachSample) >> 2 & (0x3fff * eachSample)
			before = middle >> 48
		}
		b[corner], b[corner+2*n] = between, last
	}
}

// predict fills a block from its neighbours (8.4.4.2).
func (d *decoder) predict(dst []uint16, c, x, y, size, mode int) {
	top, left, p, n := &d.top, &d.left, &d.planes[c], 1<<size
	d.gather(top, left, p, x, y, n)
	slant := min(max(mode-vertical, vertical-mode), max(mode-horizontal, horizontal-mode))
	if p.shiftX == 0 && mode != flat && slant > [...]int{2: 10, 7, 1, 0}[size] {
		d.smooth(top, left, c, n)
	}
	softEdges := c == 0 && n < 32
	switch {
	case mode == planar:
		predictPlanar(dst, p.stride, top, left, size)
	case mode == flat:
		predictFlat(dst, p.stride, top, left, size, softEdges)
	case mode >= 18:
		d.predictSlanted(dst, p.stride, top, left, n, mode-vertical, softEdges)
	default:
		d.predictSlanted(d.mirrored[:], 32, left, top, n, horizontal-mode, softEdges)
		transpose(dst, p.stride, &d.mirrored, n)
	}
}

func predictPlanar(dst []uint16, stride int, top, left *border, size int) {
	n, shift := 1<<size, (size+1)&63
	right, bottom := uint64(top[corner+1+n]), uint64(left[corner+1+n])*eachSample
	mask := uint64(0xffff>>shift) * eachSample
	for x := 0; x < n; x += 4 {
		above, toRight := *word(top[corner+1+x:]), uint64(x)*eachSample+0x0004_0003_0002_0001
		toLeft := uint64(n)*eachSample - toRight
		sum := toRight*right + uint64(n)*(above+eachSample)
		for y, v := range left[corner+1:][:n] {
			sum += bottom - above
			*word(dst[y*stride+x:]) = (sum + toLeft*uint64(v)) >> shift & mask
		}
	}
}

func predictFlat(dst []uint16, stride int, top, left *border, size int, softEdges bool) {
	n, sums := 1<<size, uint64(0)
	for i := corner + 1; i <= corner+n; i += 4 {
		sums += *word(top[i:]) + *word(left[i:])
	}
	mean := uint16((sums*eachSample>>48 + uint64(n)) >> (size + 1))
	for y := range n {
		for row := dst[y*stride:][:n]; len(row) >= 4; row = row[4:] {
			*word(row) = uint64(mean) * eachSample
		}
	}
	if softEdges {
		for i := 1; i < n; i++ {
			dst[i], dst[i*stride] = (top[corner+1+i]+3*mean+2)>>2, (left[corner+1+i]+3*mean+2)>>2
		}
		dst[0] = (top[corner+1] + left[corner+1] + 2*mean + 2) >> 2
	}
}

// predictSlanted continues the upper border downwards. The slant is from -8 to 8.
func (d *decoder) predictSlanted(dst []uint16, stride int, top, left *border, n, slant int, softEdges bool) {
	angle := int([...]uint8{0, 2, 5, 9, 13, 17, 21, 26, 32}[max(slant, -slant)])
	if slant < 0 {
		angle = -angle
		inverse := int([...]uint16{0, 4096, 1638, 910, 630, 482, 390, 315, 256}[-slant])
		for i := 1; i < -(n * angle >> 5); i++ {
			top[corner-i] = left[corner+(i*inverse+128)>>8]
		}
	}
	for y := range n {
		moved := (y + 1) * angle
		from, far := top[corner+1+moved>>5:], uint64(moved&31)
		for row := dst[y*stride:][:n]; len(row) >= 4 && len(from) > 4; row, from = row[4:], from[4:] {
			*word(row) = ((32-far)**word(from) + far**word(from[1:]) + 16*eachSample) >> 5 & (0x7ff * eachSample)
		}
	}
	if slant == 0 && softEdges {
		for y, v := range left[corner+1:][:n] {
			dst[y*stride] = uint16(min(max(int(top[corner+1])+(int(v)-int(top[corner]))>>1, 0), 1<<d.Depth-1))
		}
	}
}

func transpose(dst []uint16, stride int, src *[32 * 32]uint16, n int) {
	const even, low = 0x0000_ffff_0000_ffff, 0xffff_ffff
	for y := 0; y < n; y += 4 {
		for x := 0; x < n; x += 4 {
			from, to := src[32*x+y:][:100], dst[y*stride+x:]
			a, b, c, d := *word(from), *word(from[32:]), *word(from[64:]), *word(from[96:])
			a, b, c, d = a&even|b&even<<16, a>>16&even|b&^even, c&even|d&even<<16, c>>16&even|d&^even
			*word(to), *word(to[stride:]) = a&low|c<<32, b&low|d<<32
			*word(to[2*stride:]), *word(to[3*stride:]) = a>>32|c&^low, b>>32|d&^low
		}
	}
}
