package icc

import "sync"

// Inks converts cyan, magenta, yellow and black to a pixel of sRGB. 0 is no ink.
type Inks func(cmyk [4]byte) [3]byte

// NewInks returns the conversion for a CMYK profile, or nil if the profile is damaged or not for CMYK.
// The intent is relative colorimetric, so paper becomes white.
func NewInks(profile []byte) Inks {
	p, err := parse(profile)
	if err != nil || string(profile[16:20]) != "CMYK" {
		return nil
	}
	light, err := p.tables(4)
	if err != nil {
		return nil
	}
	grid := sync.OnceValue(func() *inkGrid { // not for callers that only read the header
		const n = inkPoints
		g, ink := new(inkGrid), func(i int) float64 { return float64(i%n) / (n - 1) }
		for i := range g {
			g[i] = light(samples{ink(i / n / n / n), ink(i / n / n), ink(i / n), ink(i)})
		}
		return g
	})
	return func(c [4]byte) [3]byte { return grid().at(c) }
}

// inkPoints is the size of the tables in most profiles, so both have their points at the same inks.
const inkPoints = 17

// inkGrid holds linear sRGB for evenly spaced inks.
type inkGrid [inkPoints * inkPoints * inkPoints * inkPoints][3]float32

// at interpolates between the five points of the simplex around a colour.
func (g *inkGrid) at(inks [4]byte) [3]byte {
	var axes [5]int // the way to the next point in 255ths, above 16 bits for the stride
	at, stride := 0, len(g)
	for k, ink := range inks {
		v := int(ink) * (inkPoints - 1)
		i := min(v/255, inkPoints-2)
		stride /= inkPoints
		at, axes[k] = at+i*stride, (v-255*i)<<16|stride
	}
	for _, k := range [...]int{0, 1, 2, 0, 1, 0} { // the longest way first
		axes[k], axes[k+1] = max(axes[k], axes[k+1]), min(axes[k], axes[k+1])
	}
	var red, green, blue float32
	before := 255
	for _, axis := range &axes {
		w, p := float32(before-axis>>16), &g[at]
		red, green, blue = red+float32(w*p[0]), green+float32(w*p[1]), blue+float32(w*p[2])
		at, before = at+axis&0xffff, axis>>16
	}
	to := encoded()
	return [3]byte{to[level(red/255)], to[level(green/255)], to[level(blue/255)]}
}

// Apply converts a row of cyan, magenta and yellow to sRGB in place. black has a sample for each pixel.
// none is the sample that means no ink: 0 or 255.
func (convert Inks) Apply(row, black []byte, none byte) {
	var last [4]byte
	var rgb [3]byte
	for x, k := range black[:len(row)/3] {
		p := (*[3]byte)(row[3*x:])
		if c := [4]byte{p[0] ^ none, p[1] ^ none, p[2] ^ none, k ^ none}; x == 0 || c != last {
			last, rgb = c, convert(c)
		}
		*p = rgb
	}
}
