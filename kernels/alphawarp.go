package kernels

// alphaWarp is a warp of a picture with alpha. Alpha weighs the colours of the four pixels around an
// origin. Where these are opaque, the result is the same as without alpha.
type alphaWarp struct{ *warp }

func newAlphaWarp(value string, size func(in Shape) (Placement, Shape)) func(in Shape) ([]Op, error) {
	fit := newWarp[uint8](value, size, pixelWithAlpha)
	return func(in Shape) ([]Op, error) {
		ops, err := fit(in)
		if err != nil {
			return nil, err
		}
		w := alphaWarp{ops[0].(*warp)}
		w.fill = w.fillBlock
		return []Op{w}, nil
	}
}

// fillBlock computes a block of the result.
func (w alphaWarp) fillBlock(dst, src [][]byte, b Block) {
	n := w.in.Channels
	steps := w.steps(b.Out.Columns)
	for i, row := range dst {
		start := w.start(b.Out.Rows.Lo + i)
		for x, step := range steps {
			o := start.plus(step)
			w.mix(row[x*n:][:n], [4][]byte{
				w.neighbour(src, &b.In, o.x, o.y), w.neighbour(src, &b.In, o.x+1, o.y), w.neighbour(src, &b.In, o.x, o.y+1), w.neighbour(src, &b.In, o.x+1, o.y+1),
			}, o.weights())
		}
	}
}

// weights returns the weights of the four pixels around the origin in 1024ths: both upper ones, then
// both lower ones.
func (o origin) weights() [4]int {
	return [4]int{(32 - o.right) * (32 - o.down), o.right * (32 - o.down), (32 - o.right) * o.down, o.right * o.down}
}

// mix writes the weighted mean of four pixels.
func (w alphaWarp) mix(dst []byte, pixels [4][]byte, weights [4]int) {
	alpha, sum := len(dst)-1, 0
	all := weights
	for j, p := range pixels {
		weights[j] *= int(p[alpha])
		sum += weights[j]
	}
	dst[alpha] = byte((sum + 512) >> 10)
	if sum == 0 {
		weights, sum = all, 1024 // all are transparent: their colours do not matter, but stay
	}
	for c := range alpha {
		colour := sum / 2
		for j, p := range pixels {
			colour += weights[j] * int(p[c])
		}
		dst[c] = byte(colour / sum)
	}
}

// Reference implements Op.
func (w alphaWarp) Reference(in Planes) Planes {
	out := newPlanes(len(in), w.out.Height, w.out.Width)
	pixel := make([]byte, len(in))
	for y := range w.out.Height {
		for x := range w.out.Width {
			o := w.origin(x, y)
			var pixels [4][]byte
			for j := range pixels {
				pixels[j] = w.pixel
				if x, y := o.x+j%2, o.y+j/2; x >= 0 && y >= 0 && x < w.in.Width && y < w.in.Height {
					pixels[j] = make([]byte, len(in))
					in.pixel(x, y, pixels[j])
				}
			}
			w.mix(pixel, pixels, o.weights())
			out.setPixel(x, y, pixel)
		}
	}
	return out
}
