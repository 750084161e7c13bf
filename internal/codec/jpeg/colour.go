package jpeg

// convertGo converts YCbCr to RGB (JFIF 1.02). The constants are multiplied by 65536 and rounded to
// the nearest integer, as in libjpeg's jdcolor.c.
func convertGo(dst, ys, cbs, crs []byte) {
	const half = 1 << 15
	n := len(dst) / 3
	ys, cbs, crs = ys[:n], cbs[:n], crs[:n]
	for x, v := range ys {
		y, cb, cr := int32(v), int32(cbs[x])-128, int32(crs[x])-128
		d := dst[3*x : 3*x+3]
		d[0] = clamp(y + (91881*cr+half)>>16)
		d[1] = clamp(y + (-22554*cb-46802*cr+half)>>16)
		d[2] = clamp(y + (116130*cb+half)>>16)
	}
}

func clamp(v int32) byte {
	if uint32(v) > 255 {
		return byte(^(v >> 31)) // 0 if v is negative, else 255
	}
	return byte(v)
}

// interleaveGo joins three planes to pixels.
func interleaveGo(dst, r, g, b []byte) {
	n := len(dst) / 3
	r, g, b = r[:n], g[:n], b[:n]
	for x, v := range r {
		d := dst[3*x : 3*x+3]
		d[0], d[1], d[2] = v, g[x], b[x]
	}
}

// invert converts RGB to inverted CMY, which is how YCCK stores its colours.
func invert(row []byte) {
	for i, v := range row {
		row[i] = 255 - v
	}
}

// applyBlack converts inverted CMYK to RGB. The plain formula is that of OpenCV.
func (m *Image) applyBlack(dst, black []byte) {
	if m.Inks != nil {
		m.Inks.Apply(dst, black, 255)
		return
	}
	for x, v := range black[:len(dst)/3] {
		k := int(v)
		d := dst[3*x : 3*x+3]
		for i, c := range d {
			d[i] = byte(k - (255-int(c))*k>>8)
		}
	}
}
