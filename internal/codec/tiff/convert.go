package tiff

import (
	"fmt"
	"slices"

	"halorun/internal/codec/icc"
	"halorun/internal/codec/metadata"
)

const (
	multipliedNotice = metadata.AlphaDropped + "the colours were multiplied by it, so transparent parts became black"
	inksNotice       = "spot colours dropped: only cyan, magenta, yellow and black were converted"
	notAlphaNotice   = "band %d dropped: the file does not call it alpha; option bands=%[1]d reads it"
)

// converter converts samples to pixels as libtiff's TIFFReadRGBAImage does, which OpenCV uses.
type converter struct {
	channels int
	copies   bool   // samples are delivered unchanged
	notice   string // about dropped samples

	sources  []source
	planar   bool
	take     func(dst, row []byte, first, step int) // to 8 bits: samples first, first+step, …
	step     int
	palette  [][3]byte                 // at least 256 colours
	colour   func(dst, a, b, c []byte) // converts a pixel whose samples begin at a, b and c; nil: it is RGB
	size     int                       // of a sample, for colour
	inks     bool                      // four sources: CMYK
	profile  icc.Inks                  // converts inks; nil: a plain formula
	multiply bool                      // red, green, blue and alpha, to be multiplied
	inverted bool
	mixer    *mixer // nil: alpha is dropped, or there is none
}

// source is the position of a sample.
type source struct{ plane, first int }

// converter returns the converter for blocks of the given width.
func (d *directory) converter(l layout, o Options, width int) (*converter, error) {
	c := &converter{planar: l.planar, step: l.samples, inverted: l.photometric == whiteIsZero}
	if l.planar {
		c.step = 1
	}
	bands := []int{1, 2, 3}
	switch {
	case o.Bands != nil:
		bands = o.Bands
	case l.photometric == colourInks:
		c.inks, bands = true, []int{1, 2, 3, 4}
	case l.photometric == colourMap:
		bands = bands[:1]
		if err := c.readPalette(d, l.bits); err != nil {
			return nil, err
		}
		if l.bits == 16 {
			c.colour = func(dst, a, _, _ []byte) { copy(dst[:3], c.palette[d.order.Uint16(a)][:]) }
		}
	case l.lab():
		c.colour = d.labConverter(l).rgb
	case l.photometric == colourYCbCr && l.compression != compressJPEG:
		t := d.yccTables()
		c.colour = func(dst, y, cb, cr []byte) { t.rgb(dst, y[0], cb[0], cr[0]) }
	case l.photometric == colourRGB || l.photometric == colourYCbCr:
		if l.samples == 4 && o.Scale == nil && len(l.extra) > 0 && l.extra[0] == 2 {
			c.multiply, bands = true, []int{1, 2, 3, 4}
		}
	default:
		bands = bands[:1]
	}
	for _, b := range bands {
		s := source{first: b - 1}
		if l.planar {
			s = source{plane: b - 1}
		}
		c.sources = append(c.sources, s)
	}
	if c.channels = 3; len(bands) == 1 && c.palette == nil {
		c.channels = 1
	}
	c.take = sampleReader(l, o.Scale, d.order, c.palette != nil, len(bands) > 1)
	c.keepAlpha(l, o, d.order)
	switch {
	case c.mixer != nil:
	case c.multiply:
		c.notice = multipliedNotice
	case c.inks && l.samples > 4 && !l.alpha():
		c.notice = inksNotice
	case c.palette != nil && !l.alpha():
	case (c.inks || l.lab() && o.Bands == nil) && l.alpha():
		c.notice = metadata.NoAlpha
	case o.Bands == nil && (l.photometric == colourRGB || l.photometric == colourYCbCr) && l.samples == 4, o.Bands == nil && l.samples == 2:
		if c.notice = metadata.NoAlpha; !l.alpha() {
			c.notice = fmt.Sprintf(notAlphaNotice, l.samples)
		}
	}
	c.size = l.bits / 8
	c.copies = c.colour == nil && l.bits == 8 && l.format == sampleUnsigned && o.Scale == nil && !l.planar && c.palette == nil && !c.inks && !c.multiply &&
		!c.inverted && c.channels == l.samples
	if m := c.mixer; m != nil {
		c.copies = c.copies && m.Keep && !m.associated && m.alpha.first == l.samples-1
	}
	for i, s := range c.sources {
		c.copies = c.copies && s.first == i
	}
	return c, nil
}

// CMYK reports whether the rows are converted from four inks.
func (m *Image) CMYK() bool { return m.convert.inks }

// SetInks sets the conversion of a CMYK picture. It must be called before rows are read.
func (m *Image) SetInks(inks icc.Inks) { m.convert.profile = inks }

// uses reports whether the pixels depend on a plane.
func (c *converter) uses(plane int) bool {
	return c.mixer != nil && c.mixer.alpha.plane == plane || slices.ContainsFunc(c.sources, func(s source) bool { return s.plane == plane })
}

// readPalette reads a palette and reduces it to 8 bits. Its values should have 16 bits. If all of
// them are below 256, they have 8 bits, as in libtiff.
func (c *converter) readPalette(d *directory, bits int) error {
	vs := d.list(tagColorMap, 3<<16)
	if d.err != nil {
		return d.err
	}
	n := 1 << bits
	if len(vs) != 3*n {
		return fmt.Errorf("its palette has %d values, not %d", len(vs), 3*n)
	}
	shift := 0
	for _, v := range vs {
		if v > 255 {
			shift = 8
		}
	}
	c.palette = make([][3]byte, max(n, 256))
	for i := range n {
		for k := range 3 {
			c.palette[i][k] = byte(vs[k*n+i] >> shift)
		}
	}
	return nil
}

// row converts the first n pixels of a row. planes has one slice for each plane. scratch must have
// scratchBytes(n) bytes.
func (c *converter) row(dst []byte, planes [][]byte, n int, scratch []byte) {
	if c.copies {
		copy(dst[:n*c.channels], planes[0])
		return
	}
	if c.mixer != nil {
		c.mixer.row(dst, planes, n, c.step, c.channels)
		return
	}
	if c.colour != nil {
		c.pixels(dst, planes, n)
		return
	}
	if len(c.sources) == 1 && c.palette == nil {
		s := c.sources[0]
		c.take(dst[:n], planes[s.plane], s.first, c.step)
		c.invert(dst[:n])
		return
	}
	var part [4][]byte
	for i, s := range c.sources {
		part[i] = scratch[i*n : (i+1)*n]
		c.take(part[i], planes[s.plane], s.first, c.step)
	}
	dst = dst[:3*n]
	switch {
	case c.palette != nil:
		palette := (*[256][3]byte)(c.palette)
		for x, v := range part[0] {
			p := &palette[v]
			d := dst[3*x : 3*x+3 : 3*x+3]
			d[0], d[1], d[2] = p[0], p[1], p[2]
		}
	case c.profile != nil:
		interleave(dst, part[0], part[1], part[2])
		c.profile.Apply(dst, part[3], 0)
	case c.inks:
		for x := range n {
			k := 255 - int(part[3][x])
			for i := range 3 {
				dst[3*x+i] = byte(k * (255 - int(part[i][x])) / 255)
			}
		}
	case c.multiply:
		for x := range n {
			a := int(part[3][x])
			for i := range 3 {
				dst[3*x+i] = byte((int(part[i][x])*a + 127) / 255)
			}
		}
	default:
		interleave(dst, part[0], part[1], part[2])
	}
	c.invert(dst)
}

// pixels converts the first n pixels of a row with c.colour.
func (c *converter) pixels(dst []byte, planes [][]byte, n int) {
	var rest [3][]byte
	for i := range rest {
		s := c.sources[min(i, len(c.sources)-1)]
		rest[i] = planes[s.plane][s.first*c.size:]
	}
	for x := range n {
		at := x * c.step * c.size
		c.colour(dst[3*x:3*x+3], rest[0][at:], rest[1][at:], rest[2][at:])
	}
}

func interleave(dst, r, g, b []byte) {
	n := len(r)
	g, b, dst = g[:n], b[:n], dst[:3*n]
	for x, v := range r {
		dst[3*x], dst[3*x+1], dst[3*x+2] = v, g[x], b[x]
	}
}

func (c *converter) invert(dst []byte) {
	if c.inverted {
		for i := range dst {
			dst[i] = ^dst[i]
		}
	}
}

// scratchBytes returns the size of the buffer that row needs for n pixels.
func (c *converter) scratchBytes(n int) int {
	if c.copies || c.colour != nil || c.mixer != nil || len(c.sources) == 1 && c.palette == nil {
		return 0
	}
	return len(c.sources) * n
}
