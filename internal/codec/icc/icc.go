// Package icc converts colours between spaces. It understands profiles for RGB, grey and CMYK, and the shorter
// descriptions that files have instead of a profile.
package icc

import (
	"encoding/binary"
	"errors"
	"math"
	"sync"

	"halorun/internal/notice"
)

// steps is the number of levels that linear light is rounded to. It is so large that no sample of
// 8 bits is off by more than rounding.
const steps = 1 << 14

// Conversion converts samples of 8 bits to sRGB.
type Conversion struct {
	curves [3][256]float32 // from samples to linear light
	matrix [9]float32      // from linear light to that of sRGB
	grey   bool
	grid   *grid // replaces the matrix if the profile has tables
}

// ErrSpace says that a profile is for CMYK, which needs NewInks, or for a rare space.
var ErrSpace = errors.New("the ICC profile is neither for RGB nor for grey")

var errDamaged = notice.Errorf("its ICC profile is damaged; without option profile, the colours stay as they are")

// New returns the conversion from a profile, or nil if its colours are sRGB already.
func New(profile []byte) (*Conversion, error) {
	p, err := parse(profile)
	if err != nil {
		return nil, err
	}
	c := new(Conversion)
	switch string(profile[16:20]) {
	case "GRAY":
		c.grey = true
		if c.curves[0], err = p.curve("kTRC"); err != nil {
			return nil, err
		}
		if p.inLab() { // the curve gives lightness
			for i, v := range c.curves[0] {
				c.curves[0][i] = float32(fromLab(100*float64(v), 0, 0)[1])
			}
		}
	case "RGB ":
		read := c.readMatrix
		if p.tags["rXYZ"] == nil {
			read = c.readTables
		}
		if err := read(p); err != nil {
			return nil, err
		}
	default:
		return nil, ErrSpace
	}
	if c.changesNothing() {
		return nil, nil
	}
	return c, nil
}

// toSRGB converts XYZ of a white of 5000 K, to which profiles refer, to linear sRGB: the inverse of the
// colorants in sRGB's own profile.
var toSRGB = matrix{
	3.1341359, -1.6173863, -0.4906622,
	-0.9787955, 1.9162544, 0.0334427,
	0.0719554, -0.2289768, 1.4053860,
}

// FromXYZ gives a pixel the samples of sRGB for a colour in the space to which profiles refer. Y is 1 for white.
func FromXYZ(rgb []byte, x, y, z float32) {
	for i, light := range toSRGB.times([3]float64{float64(x), float64(y), float64(z)}) {
		rgb[i] = encoded()[int(float64(min(max(light, 0), 1)*steps)+0.5)]
	}
}

func (c *Conversion) readMatrix(p *profile) (err error) {
	var colorants [3][3]float64
	for i, name := range []string{"r", "g", "b"} {
		if c.curves[i], err = p.curve(name + "TRC"); err != nil {
			return err
		}
		if colorants[i], err = p.xyz(name + "XYZ"); err != nil {
			return err
		}
	}
	c.setColorants(colorants)
	return nil
}

// setColorants sets the matrix from the XYZ of red, green and blue.
func (c *Conversion) setColorants(colorants [3][3]float64) {
	for column, colorant := range colorants {
		for row, v := range toSRGB.times(colorant) {
			c.matrix[3*row+column] = float32(v)
		}
	}
}

// encoded returns the sample of sRGB for each level of linear light.
var encoded = sync.OnceValue(func() *[steps + 1]byte {
	all := new([steps + 1]byte)
	for i := range all {
		v := float64(i) / steps
		if v <= 0.0031308 {
			v *= 12.92
		} else {
			v = float64(1.055*math.Pow(v, 1/2.4)) - 0.055
		}
		all[i] = byte(float64(v*255) + 0.5)
	}
	return all
})

// Apply converts a row. Each pixel has the given number of samples, of which the last may be alpha.
func (c *Conversion) Apply(row []byte, channels int) {
	to := encoded()
	// Some programs keep a profile when they change an image from grey to RGB or back.
	switch {
	case c.grey || channels < 3:
		for colour := range (channels - 1) | 1 { // without alpha
			for i := colour; i < len(row); i += channels {
				row[i] = to[level(c.curves[0][row[i]])]
			}
		}
		return
	case c.grid != nil:
		for ; len(row) >= channels; row = row[channels:] {
			for i, light := range c.grid.at([3]byte(row)) {
				row[i] = to[level(light)]
			}
		}
		return
	}
	m := &c.matrix
	for ; len(row) >= channels; row = row[channels:] {
		r, g, b := c.curves[0][row[0]], c.curves[1][row[1]], c.curves[2][row[2]]
		// The conversions keep compilers from fusing operations, so that all processors agree.
		row[0] = to[level(float32(float32(m[0]*r)+float32(m[1]*g))+float32(m[2]*b))]
		row[1] = to[level(float32(float32(m[3]*r)+float32(m[4]*g))+float32(m[5]*b))]
		row[2] = to[level(float32(float32(m[6]*r)+float32(m[7]*g))+float32(m[8]*b))]
	}
}

func level(light float32) int {
	if light > 0 { // false for NaN, which a damaged curve may give
		return int(min(float32(light*steps)+0.5, steps))
	}
	return 0
}

// changesNothing reports whether colours stay as they are, apart from rounding.
func (c *Conversion) changesNothing() bool {
	channels := 3
	if c.grey {
		channels = 1
	}
	for v := range 256 {
		for only := range 4 { // grey, and each primary
			before := [3]byte{byte(v), byte(v), byte(v)}
			if only > 0 && channels == 3 {
				before = [3]byte{}
				before[only-1] = byte(v)
			}
			after := before
			c.Apply(after[:channels], channels)
			for i := range channels {
				if d := int(before[i]) - int(after[i]); d < -1 || d > 1 {
					return false
				}
			}
		}
	}
	return true
}

// profile is a parsed profile.
type profile struct {
	b    []byte
	tags map[string][]byte
}

const maxTags = 100

func parse(b []byte) (*profile, error) {
	if len(b) < 132 || string(b[36:40]) != "acsp" {
		return nil, errDamaged
	}
	p := &profile{b, make(map[string][]byte)}
	n := int(binary.BigEndian.Uint32(b[128:]))
	if n > maxTags || len(b) < 132+12*n {
		return nil, errDamaged
	}
	for i := range n {
		tag := b[132+12*i:]
		at, size := uint64(binary.BigEndian.Uint32(tag[4:])), uint64(binary.BigEndian.Uint32(tag[8:]))
		if at+size > uint64(len(b)) || size < 8 {
			return nil, errDamaged
		}
		p.tags[string(tag[:4])] = b[at : at+size]
	}
	return p, nil
}

// fixed returns a number with 16 bits after the point.
func fixed(b []byte) float64 { return float64(int32(binary.BigEndian.Uint32(b))) / 65536 }

func (p *profile) xyz(name string) (v [3]float64, err error) {
	b := p.tags[name]
	if len(b) < 20 || string(b[:4]) != "XYZ " {
		return v, errDamaged
	}
	for i := range v {
		v[i] = fixed(b[8+4*i:])
	}
	return v, nil
}

// curve returns the linear light of each sample.
func (p *profile) curve(name string) (all [256]float32, err error) {
	f, err := readCurve(p.tags[name])
	if err != nil {
		return all, err
	}
	return sampled(f), nil
}

func sampled(f func(float64) float64) (all [256]float32) {
	for i := range all {
		all[i] = float32(unit(f(float64(i) / 255)))
	}
	return all
}

// unit limits a number to the range from 0 to 1. NaN becomes 0.
func unit(v float64) float64 {
	if v > 0 {
		return min(v, 1)
	}
	return 0
}

func readCurve(b []byte) (func(float64) float64, error) {
	if len(b) < 12 {
		return nil, errDamaged
	}
	switch string(b[:4]) {
	case "curv":
		n := int(binary.BigEndian.Uint32(b[8:]))
		values := b[12:]
		if n > len(values)/2 {
			return nil, errDamaged
		}
		switch n {
		case 0:
			return power(1), nil
		case 1:
			return power(float64(binary.BigEndian.Uint16(values)) / 256), nil
		}
		return fractions{values[:2*n], 2}.curve, nil
	case "para":
		return parametric(int(binary.BigEndian.Uint16(b[8:])), b[12:])
	}
	return nil, errDamaged
}

// parameterCounts has the number of parameters of each kind of parametric curve.
var parameterCounts = [...]int{1, 3, 4, 5, 7}

// parametric returns one of five functions (ICC.1:2010, 10.16): a power, and a line below it.
func parametric(kind int, b []byte) (func(float64) float64, error) {
	if kind >= len(parameterCounts) || len(b) < 4*parameterCounts[kind] {
		return nil, errDamaged
	}
	v := [7]float64{1: 1} // g a b c d e f
	for i := range parameterCounts[kind] {
		v[i] = fixed(b[4*i:])
	}
	g, a, offset, slope, from, above, below := v[0], v[1], v[2], v[3], v[4], v[5], v[6]
	if kind == 1 || kind == 2 {
		if a == 0 {
			return nil, errDamaged
		}
		from = -offset / a
	}
	if kind == 2 { // the constant is added everywhere
		above, below, slope = slope, slope, 0
	}
	if kind == 1 {
		slope = 0
	}
	return func(x float64) float64 {
		if x < from {
			return float64(slope*x) + below
		}
		return math.Pow(max(float64(a*x)+offset, 0), g) + above
	}, nil
}
