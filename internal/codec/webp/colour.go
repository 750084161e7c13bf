package webp

import "image"

// decodedImage is a decoded image: either rgba, or yuv and perhaps alpha.
type decodedImage struct {
	width, height int
	rgba          *image.NRGBA
	yuv           *image.YCbCr
	alpha         []byte // nil: opaque
	blue, red     []byte // a row of chroma at full width
}

// row writes row y with 3 or 4 samples a pixel.
func (p *decodedImage) row(dst []byte, y, channels int) {
	if p.rgba != nil {
		src := p.rgba.Pix[y*p.rgba.Stride:][:4*p.width]
		if channels == 4 {
			copy(dst, src)
			return
		}
		for ; len(src) >= 4; src, dst = src[4:], dst[3:] {
			dst[0], dst[1], dst[2] = src[0], src[1], src[2]
		}
		return
	}
	if p.blue == nil {
		p.blue, p.red = make([]byte, p.width+1), make([]byte, p.width+1)
	}
	near := y / 2
	far := max(0, min(near-1+y%2*2, (p.height-1)/2))
	n := (p.width + 1) / 2
	for _, c := range [...]struct{ dst, plane []byte }{{p.blue, p.yuv.Cb}, {p.red, p.yuv.Cr}} {
		enlarge(c.dst, c.plane[near*p.yuv.CStride:][:n], c.plane[far*p.yuv.CStride:][:n])
	}
	toRGB(dst, channels, p.yuv.Y[y*p.yuv.YStride:][:p.width], p.blue, p.red)
	if channels == 4 {
		for x := range p.width {
			dst[4*x+3] = 255
			if p.alpha != nil {
				dst[4*x+3] = p.alpha[y*p.width+x]
			}
		}
	}
}

// enlarge doubles the width of a row of chroma. A sample is 9/16 of the nearest one, 3/16 of each
// neighbour in its row and column, and 1/16 of the diagonal one, rounded in steps as libwebp does. far
// is the other row that counts. dst has an even number of samples, at least as many as the image.
func enlarge(dst, near, far []byte) {
	last := len(near) - 1
	dst[0] = byte((3*int(near[0]) + int(far[0]) + 2) >> 2)
	dst[2*last+1] = byte((3*int(near[last]) + int(far[last]) + 2) >> 2)
	n0, f0 := int(near[0]), int(far[0])
	for i, n := range near[1:] {
		n1, f1 := int(n), int(far[i+1])
		sum := n0 + n1 + f0 + f1 + 8
		dst[2*i+1] = byte(((sum+2*(n1+f0))>>3 + n0) >> 1)
		dst[2*i+2] = byte(((sum+2*(n0+f1))>>3 + n1) >> 1)
		n0, f0 = n1, f1
	}
}

// toRGB converts a row from limited range (ITU-R BT.601) in fixed point with the precision of
// libwebp: factors have 14 bits after the point, of which the first shift drops 8.
func toRGB(dst []byte, channels int, luma, blue, red []byte) {
	for x := range luma {
		y, u, v := int(luma[x])*19077>>8, int(blue[x]), int(red[x])
		p := dst[channels*x:][:3]
		p[0] = clamp(y + v*26149>>8 - 14234)
		p[1] = clamp(y - u*6419>>8 - v*13320>>8 + 8708)
		p[2] = clamp(y + u*33050>>8 - 17685)
	}
}

// clamp drops the last six bits, and limits the result to a byte.
func clamp(v int) byte { return byte(max(0, min(255, v>>6))) }
