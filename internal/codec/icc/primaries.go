package icc

import (
	"encoding/binary"
	"math"
)

// primaries are the chromaticities x and y of white, red, green and blue.
type primaries [8]float64

var srgbPrimaries = primaries{0.3127, 0.329, 0.64, 0.33, 0.3, 0.6, 0.15, 0.06}

// codedPrimaries are those of ITU-T H.273, table 2. Number 2 means "unspecified".
var codedPrimaries = [...]primaries{
	1:  srgbPrimaries,
	2:  srgbPrimaries,
	5:  {0.3127, 0.329, 0.64, 0.33, 0.29, 0.6, 0.15, 0.06},
	6:  {0.3127, 0.329, 0.63, 0.34, 0.31, 0.595, 0.155, 0.07},
	9:  {0.3127, 0.329, 0.708, 0.292, 0.17, 0.797, 0.131, 0.046},
	11: {0.314, 0.351, 0.68, 0.32, 0.265, 0.69, 0.15, 0.06},
	12: {0.3127, 0.329, 0.68, 0.32, 0.265, 0.69, 0.15, 0.06},
}

func power(gamma float64) func(float64) float64 {
	return func(v float64) float64 { return math.Pow(v, gamma) }
}

func srgbLight(v float64) float64 {
	if v <= 0.04045 {
		return v / 12.92
	}
	return math.Pow((v+0.055)/1.055, 2.4)
}

// FromCICP returns the conversion for the data of a cICP chunk, or nil for sRGB. known is false for
// HDR, a limited range and rare codes.
func FromCICP(b []byte) (c *Conversion, known bool) {
	if len(b) != 4 || b[3] != 1 || int(b[0]) >= len(codedPrimaries) || codedPrimaries[b[0]] == (primaries{}) {
		return nil, false
	}
	curve := srgbLight
	switch b[1] {
	case 1, 2, 6, 13, 14, 15: // browsers show the curves of television as that of sRGB
	case 4:
		curve = power(2.2)
	case 5:
		curve = power(2.8)
	case 8:
		curve = power(1)
	default:
		return nil, false
	}
	return codedPrimaries[b[0]].conversion(curve), true
}

// FromPNG returns the conversion for the data of the chunks gAMA and cHRM, or nil for sRGB. A chunk
// that is missing or invalid has the values of sRGB.
func FromPNG(gama, chrm []byte) *Conversion {
	number := func(b []byte) float64 { return float64(binary.BigEndian.Uint32(b)) / 100000 }
	p, curve := srgbPrimaries, srgbLight
	if len(chrm) == 4*len(p) {
		for i := range p {
			p[i] = number(chrm[4*i:])
		}
		if !(p[1] > 0 && math.Abs(p.columns().determinant()) > 1e-6) {
			p = srgbPrimaries
		}
	}
	// Programs write a gamma of 1/2.2 for sRGB.
	if len(gama) == 4 && number(gama) > 0 && (p != srgbPrimaries || math.Abs(number(gama)-1/2.2) > 0.005) {
		curve = power(1 / number(gama))
	}
	return p.conversion(curve)
}

// FromAdobeRGB returns the conversion for Adobe RGB (1998).
func FromAdobeRGB() *Conversion {
	return primaries{0.3127, 0.329, 0.64, 0.33, 0.21, 0.71, 0.15, 0.06}.conversion(power(563.0 / 256))
}

// d50 is the white to which profiles refer, in XYZ.
var d50 = [3]float64{0.9642, 1, 0.8249}

// bradford converts XYZ to the responses in which one white is adapted to another (ICC.1:2010, E.3).
var bradford = matrix{0.8951, 0.2664, -0.1614, -0.7502, 1.7135, 0.0367, 0.0389, -0.0685, 1.0296}

// columns returns x, y and z of red, green and blue.
func (p primaries) columns() matrix {
	return matrix{p[2], p[4], p[6], p[3], p[5], p[7], 1 - p[2] - p[3], 1 - p[4] - p[5], 1 - p[6] - p[7]}
}

func (p primaries) conversion(curve func(float64) float64) *Conversion {
	white, m := [3]float64{p[0] / p[1], 1, (1 - p[0] - p[1]) / p[1]}, p.columns()
	from, to := bradford.times(white), bradford.times(d50)
	var colorants [3][3]float64
	for i, share := range m.solve(white) {
		v := bradford.times([3]float64{m[i], m[3+i], m[6+i]})
		for k := range v {
			v[k] *= share * to[k] / from[k]
		}
		colorants[i] = bradford.solve(v)
	}
	light := sampled(curve)
	c := &Conversion{curves: [3][256]float32{light, light, light}}
	c.setColorants(colorants)
	if c.changesNothing() {
		return nil
	}
	return c
}
