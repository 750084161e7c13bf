package jpeg

// method is how a component is enlarged to the size of the image, as in libjpeg's jdsample.c
// ("fancy upsampling"). If the image has twice as many samples, new samples are weighted means:
// three parts of the nearer old sample and one part of the further one. Otherwise, and in an image
// of one pixel per block, samples are repeated.
type method int

const (
	whole  method = iota
	wider         // h2v1
	taller        // h1v2
	both          // h2v2
	repeated
)

// methodOf chooses the same method as libjpeg.
func methodOf(c *component, f *frame) method {
	switch h, v := f.times(c); {
	case h == 1 && v == 1:
		return whole
	case f.side == 1 || f.repeat:
		return repeated
	case h == 2 && v == 1 && c.width > 2:
		return wider
	case h == 1 && v == 2:
		return taller
	case h == 2 && v == 2 && c.width > 2:
		return both
	}
	return repeated
}

// vertical reports whether the method needs the rows above and below.
func (m method) vertical() bool { return m == taller || m == both }

// upsampleWiderGo doubles the width of n samples, which begin at samples[at]. The samples before
// and after them must be copies of the first and the last.
func upsampleWiderGo(dst, samples []byte, at, n int) {
	s := samples[at-1:][:n+2]
	dst = dst[:2*n]
	before, here := int(s[0]), int(s[1])
	for i, v := range s[2:] {
		after := int(v)
		d := dst[2*i : 2*i+2]
		d[0] = byte((3*here + before + 1) >> 2)
		d[1] = byte((3*here + after + 2) >> 2)
		before, here = here, after
	}
}

// upsampleTaller computes n samples between two rows. bias is 1 if far is the row above, and 2 if
// it is the row below.
func upsampleTaller(dst, near, far []byte, n, bias int) {
	near, far, dst = near[:n], far[:n], dst[:n]
	for i := range dst {
		dst[i] = byte((3*int(near[i]) + int(far[i]) + bias) >> 2)
	}
}

// upsampleBothGo doubles the width of two rows and computes samples between them. The rows begin at
// nearAt and farAt, as in upsampleWiderGo.
func upsampleBothGo(dst, samples []byte, nearAt, farAt, n int) {
	near, far := samples[nearAt-1:][:n+2], samples[farAt-1:][:n+2]
	dst = dst[:2*n]
	before, here := 3*int(near[0])+int(far[0]), 3*int(near[1])+int(far[1])
	far = far[2:]
	for i, v := range near[2:] {
		after := 3*int(v) + int(far[i])
		d := dst[2*i : 2*i+2]
		d[0] = byte((3*here + before + 8) >> 4)
		d[1] = byte((3*here + after + 7) >> 4)
		before, here = here, after
	}
}

// repeat writes each sample h times.
func repeat(dst, src []byte, h int) {
	if h == 2 {
		for i, v := range src[:len(dst)/2] {
			d := dst[2*i : 2*i+2]
			d[0], d[1] = v, v
		}
		dst, src = dst[len(dst)&^1:], src[len(dst)/2:]
	}
	for i := range dst {
		dst[i] = src[i/h]
	}
}
