package tiff

import (
	"encoding/binary"
	"math"
	"sync"

	"halorun/internal/codec/icc"
)

// labConverter converts CIE L*a*b* to sRGB as libtiff does: by the formulas of CIE 15 and a display
// with a gamma of 2.4, in 32 bits of floating point.
type labConverter struct {
	white  [3]float32 // X, Y and Z of white
	wide   bool       // 16 bits
	offset bool       // a and b are stored with an offset instead of a sign, as in ICC profiles
	// toRGB converts X, Y and Z to the samples of a pixel.
	toRGB func(dst []byte, x, y, z float32)
}

const gammaSteps = 1500

// gammaTable returns the value of a display for light from 1 to 100, in equal steps.
var gammaTable = sync.OnceValue(func() *[gammaSteps + 1]byte {
	t := new([gammaSteps + 1]byte)
	for i := range t {
		t[i] = byte(math.RoundToEven(255 * math.Pow(float64(i)/gammaSteps, 1/2.4)))
	}
	return t
})

func (d *directory) labConverter(l layout) *labConverter {
	const x, y, z = 96.4250, 100, 82.4680 // D50, as in ICC profiles
	d50 := []float32{x / (x + y + z), y / (x + y + z)}
	xy := d.fractions(tagWhitePoint, d50)
	if xy[1] == 0 {
		xy = d50
	}
	return &labConverter{
		white: [3]float32{xy[0] / xy[1] * 100, 100, (1 - xy[0] - xy[1]) / xy[1] * 100},
		wide:  l.bits == 16, offset: l.photometric == colourICCLab, toRGB: displayed,
	}
}

// forSRGB makes the file's white that of sRGB, as a conversion between profiles does.
func (c *labConverter) forSRGB() *labConverter {
	c.white, c.toRGB = [3]float32{0.9642, 1, 0.8249}, icc.FromXYZ
	return c
}

// values returns L from 0 to 100, and a and b from -128 to 128.
func (c *labConverter) values(l, a, b []byte) (float32, float32, float32) {
	switch {
	case c.wide && c.offset:
		return float32(float32(binary.LittleEndian.Uint16(l))*100) / 65280, float32(binary.LittleEndian.Uint16(a))/256 - 128, float32(binary.LittleEndian.Uint16(b))/256 - 128
	case c.wide:
		return float32(float32(binary.LittleEndian.Uint16(l))*100) / 65535, float32(int16(binary.LittleEndian.Uint16(a))) / 256, float32(int16(binary.LittleEndian.Uint16(b))) / 256
	case c.offset:
		return float32(float32(l[0])*100) / 255, float32(a[0]) - 128, float32(b[0]) - 128
	}
	return float32(float32(l[0])*100) / 255, float32(int8(a[0])), float32(int8(b[0]))
}

// row implements samples.Layout.Model.
func (c *labConverter) row(dst, src []byte) {
	for size := len(src) / len(dst); len(dst) > 0; dst, src = dst[3:], src[3*size:] {
		c.rgb(dst, src, src[size:], src[2*size:])
	}
}

// rgb converts a pixel, whose samples begin at l, a and b.
func (c *labConverter) rgb(dst, l, a, b []byte) {
	light, red, yellow := c.values(l, a, b)
	var y, fy float32
	if light < 8.856 {
		y = float32(light*c.white[1]) / 903.292
		fy = float32(7.787*(y/c.white[1])) + 16.0/116
	} else {
		fy = (light + 16) / 116
		y = c.white[1] * fy * fy * fy
	}
	axis := func(white, f float32) float32 {
		if f < 0.2069 {
			return white * (f - 0.13793) / 7.787
		}
		return white * f * f * f
	}
	x := axis(c.white[0], red/500+fy)
	z := axis(c.white[2], fy-yellow/200)
	c.toRGB(dst, x, y, z)
}

// displayed finds the values that make libtiff's display emit some light.
func displayed(dst []byte, x, y, z float32) {
	const least, most = 1, 100
	gamma := gammaTable()
	for i, light := range [3]float32{
		float32(3.2410*x) + float32(-1.5374*y) + float32(-0.4986*z),
		float32(-0.9692*x) + float32(1.8760*y) + float32(0.0416*z),
		float32(0.0556*x) + float32(-0.2040*y) + float32(1.0570*z),
	} {
		light = min(max(light, least), most)
		dst[i] = gamma[min(int((light-least)/(float32(most-least)/gammaSteps)), gammaSteps)]
	}
}
