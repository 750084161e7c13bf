package kernels

import "image"

// alphaOverlay is an overlay for pictures with alpha: the laid picture also covers transparent parts
// (over, of Porter and Duff, 1984). Where the picture is opaque, the result is the same as without
// alpha.
type alphaOverlay struct{ *overlay }

func laidOnAlpha(over *image.NRGBA, a Args) func(in Shape) ([]Op, error) {
	fit := laid[uint8](over, a)
	return func(in Shape) ([]Op, error) {
		ops, err := fit(a.Pixel().colours(in))
		if err != nil {
			return nil, err
		}
		o := ops[0].(*overlay)
		o.in, o.mix = in, mixOverAlpha
		return []Op{alphaOverlay{o}}, nil
	}
}

func mixOverAlpha(o *overlay, dst []byte, x, y int) {
	colours := o.in.Channels - 1
	pixel := dst[(o.x+x)*o.in.Channels:]
	over, under := white*o.weight(x, y), uint64(pixel[colours])*(opaque-o.weight(x, y))
	sum := over + under
	if sum == 0 {
		return
	}
	for c, v := range o.colour(x, y, colours) {
		pixel[c] = byte((uint64(pixel[c])*under + uint64(v)*over + sum/2) / sum)
	}
	pixel[colours] = byte((sum + opaque/2) / opaque)
}

// Reference implements Op.
func (o alphaOverlay) Reference(in Planes) Planes {
	colours, size := len(in)-1, o.over.Bounds().Size()
	out := newPlanes(len(in), o.in.Height, o.in.Width)
	for y := range o.in.Height {
		for x := range o.in.Width {
			pixel := make([]byte, len(in))
			in.pixel(x, y, pixel)
			if i, j := y-o.y, x-o.x; i >= 0 && j >= 0 && i < size.Y && j < size.X {
				w := float64(o.weight(j, i)) / opaque
				under := float64(pixel[colours]) / white * (1 - w)
				for c, v := range o.colour(j, i, colours) {
					if w+under > 0 {
						pixel[c] = byte((float64(pixel[c])*under+float64(v)*w)/(w+under) + 0.5)
					}
				}
				pixel[colours] = byte(white*(w+under) + 0.5)
			}
			out.setPixel(x, y, pixel)
		}
	}
	return out
}
