package features

import "encoding/binary"

// Plane is one channel of an image, row by row.
type Plane struct {
	Width, Height int
	Samples       []byte
}

func newPlane(width, height int) Plane { return Plane{width, height, make([]byte, width*height)} }

// row returns row y, or the nearest one.
func (p Plane) row(y int) []byte { return p.Samples[min(max(y, 0), p.Height-1)*p.Width:][:p.Width] }

// Grey returns the brightness of a colour (BT.601).
func Grey(r, g, b byte) byte { return byte((77*int(r) + 150*int(g) + 29*int(b) + 128) >> 8) }

// split returns the channels of an image, and its brightness.
func split(width, height, channels int, samples []byte) (rgb [3]Plane, grey Plane) {
	if channels == 1 {
		rgb[0] = Plane{width, height, samples}
		return rgb, rgb[0]
	}
	r, g, b, grey := newPlane(width, height), newPlane(width, height), newPlane(width, height), newPlane(width, height)
	for i := range grey.Samples {
		p := samples[3*i:][:3]
		r.Samples[i], g.Samples[i], b.Samples[i], grey.Samples[i] = p[0], p[1], p[2], Grey(p[0], p[1], p[2])
	}
	return [3]Plane{r, g, b}, grey
}

// resized returns the means of areas, which are at least one sample wide and high.
func (p Plane) resized(width, height int) Plane { return p.turned(height).turned(width) }

// turned changes the height and exchanges rows and columns.
func (p Plane) turned(height int) Plane {
	out, sums := newPlane(height, p.Width), make([]int32, p.Width)
	words := make([]uint32, p.Width)              // the last four samples of each column
	unit, half := 2*height, max(p.Height, height) // a row of p, and half an area
	for y := range height {
		middle := (2*y + 1) * p.Height
		lo, hi := max(0, middle-half), min(middle+half, p.Height*unit)
		upTo := func(at int) int32 { return int32((min(max(at, lo), hi) - lo) << 16 / (hi - lo)) }
		for from := lo / unit; from*unit < hi; from++ {
			addWeighted(sums, p.row(from), upTo((from+1)*unit)-upTo(from*unit))
		}
		shiftIn(words, sums)
		switch {
		case height < 4:
			for x, word := range words {
				out.Samples[x*height+y] = byte(word >> 24)
			}
		case y%4 == 3 || y == height-1:
			for x, word := range words {
				binary.LittleEndian.PutUint32(out.Samples[x*height+y-3:], word)
			}
		}
	}
	return out
}

// smoothed returns p blurred with the weights 1 2 1, within a margin that repeats its edge.
func (p Plane) smoothed(margin int) Plane {
	out, sums := newPlane(p.Width+2*margin, p.Height+2*margin), make([]int32, p.Width+2)
	for y := range p.Height {
		clear(sums)
		for i, weight := range [3]int32{1, 2, 1} {
			addWeighted(sums[1:], p.row(y+i-1), weight)
		}
		sums[0], sums[p.Width+1] = sums[1], sums[p.Width]
		row := out.row(y + margin)
		inner := row[margin:][:p.Width]
		for x := range inner {
			inner[x] = byte((sums[x] + 2*sums[x+1] + sums[x+2] + 8) >> 4)
		}
		for x := range margin {
			row[x], row[len(row)-1-x] = inner[0], inner[p.Width-1]
		}
	}
	for y := range margin {
		copy(out.row(y), out.row(margin))
		copy(out.row(out.Height-1-y), out.row(out.Height-1-margin))
	}
	return out
}
