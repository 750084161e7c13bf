package libwebp

import (
	"io"
	"math"

	"halorun/internal/wasm"
)

// PlanesBytes returns the size of the planes of an image: Y, then U and V at half the size.
func PlanesBytes(width, height int) int { return width*height + 2*((width+1)/2)*((height+1)/2) }

// omitAlpha lets the module's encode take planes without one for alpha.
func omitAlpha() wasm.Splice {
	const frame, alphaPlane = 24, 52
	f, locals := wasm.New(frame + 1)
	f.Store(locals[frame], alphaPlane, wasm.Const(0))
	return wasm.Splice{From: 0xcea, To: 0xcea, With: f}
}

// Chroma is averaged in a scale between sRGB and linear light, of 12 bits.
const (
	gamma     = 0.8
	linearMax = 1<<12 - 1
)

// gammaTables returns the linear value of each sample, and for each sum of four such values four
// times their sample.
func gammaTables() (linear *[256]uint16, mean *[1 << 14]uint16) {
	linear, mean = new([256]uint16), new([1 << 14]uint16)
	for i := range linear {
		linear[i] = uint16(math.Round(math.Pow(float64(i)/255, gamma) * linearMax))
	}
	const step = 512 // libwebp interpolates between sums of this distance
	knot := func(sum int) int { return int(math.Round(255 * math.Pow(float64(sum/4)/linearMax, 1/gamma))) }
	for sum := 0; sum < len(mean); sum += step {
		from, to := knot(sum), knot(sum+step)
		for i := range step {
			mean[sum+i] = uint16((from*(step-i) + to*i + step/8) / (step / 4))
		}
	}
	return linear, mean
}

// ReadPlanes reads an opaque image of 1 or 3 channels, and converts it as libwebp does.
func ReadPlanes(planes []byte, from io.Reader, width, height, channels int) error {
	linear, mean := gammaTables()
	halfWidth, quarter := (width+1)/2, (width+1)/2*((height+1)/2)
	luma, u, v := planes, planes[width*height:], planes[width*height+quarter:]
	row := make([]byte, 3*width)
	var rows [2][]uint64 // linear red, green and blue in 16 bits each
	for i := range rows {
		rows[i] = make([]uint64, 2*halfWidth)
	}
	for y := range height {
		if _, err := io.ReadFull(from, row[:channels*width]); err != nil {
			return err
		}
		for x := width - 1; channels == 1 && x >= 0; x-- {
			row[3*x], row[3*x+1], row[3*x+2] = row[x], row[x], row[x]
		}
		light := rows[y%2]
		convertRow(luma[y*width:][:width], light, row, linear)
		light[2*halfWidth-1] = light[width-1] // an odd column counts twice, as does an odd row
		if y%2 == 1 || y == height-1 {
			convertChroma(u[y/2*halfWidth:][:halfWidth], v[y/2*halfWidth:], rows[0], light, mean)
		}
	}
	return nil
}

func convertRow(luma []byte, light []uint64, row []byte, linear *[256]uint16) {
	light = light[:len(luma)]
	for x := range luma {
		p := row[3*x : 3*x+3 : 3*x+3]
		r, g, b := p[0], p[1], p[2]
		luma[x] = byte((16839*int(r) + 33059*int(g) + 6420*int(b) + 16<<16 + 1<<15) >> 16)
		light[x] = uint64(linear[r]) | uint64(linear[g])<<16 | uint64(linear[b])<<32
	}
}

// convertChroma needs no clipping: the results lie between 16 and 240.
func convertChroma(u, v []byte, upper, lower []uint64, mean *[1 << 14]uint16) {
	const bias, mask = 128<<18 + 1<<17, 1<<14 - 1
	for x := range u {
		sum := upper[2*x+1] + upper[2*x] + lower[2*x+1] + lower[2*x]
		r, g, b := int(mean[sum&mask]), int(mean[sum>>16&mask]), int(mean[sum>>32&mask])
		u[x] = byte((28800*b - 9719*r - 19081*g + bias) >> 18)
		v[x] = byte((28800*r - 24116*g - 4684*b + bias) >> 18)
	}
}
