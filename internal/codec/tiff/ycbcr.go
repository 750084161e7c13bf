package tiff

import (
	"encoding/binary"
	"io"
	"math"
)

// subsampled describes the storage of YCbCr whose chroma has fewer samples than its luma (TIFF 6.0,
// section 21). A unit holds across·down samples of luma, row by row, and one of either chroma.
type subsampled struct{ across, down int }

// some reports whether chroma has fewer samples.
func (s subsampled) some() bool { return s.across*s.down > 1 }

func (s subsampled) valid() bool {
	known := func(n int) bool { return n == 1 || n == 2 || n == 4 }
	return known(s.across) && known(s.down)
}

// rowBytes returns the size of a row of units for a width in pixels.
func (s subsampled) rowBytes(width int) int {
	return (width + s.across - 1) / s.across * (s.across*s.down + 2)
}

// rows returns the number of rows of units for a height in pixels.
func (s subsampled) rows(height int) int { return (height + s.down - 1) / s.down }

// expand writes row y of a row of units to dst, with three samples a pixel. As in libtiff, chroma
// is repeated.
func (s subsampled) expand(dst, units []byte, y int) {
	luma := s.across * s.down
	for ; len(dst) > 0; units = units[luma+2:] {
		for _, v := range units[y*s.across : (y+1)*s.across] {
			if len(dst) == 0 {
				return
			}
			dst[0], dst[1], dst[2] = v, units[luma], units[luma+1]
			dst = dst[3:]
		}
	}
}

// subsampledRows reads rows of units. Each call of Read must ask for exactly one row of pixels.
type subsampledRows struct {
	subsampled
	src   io.Reader
	units []byte
	next  int // the next row in units
}

func (r *subsampledRows) Read(row []byte) (int, error) {
	if r.next == 0 {
		r.units = sized(r.units, r.rowBytes(len(row)/3))
		if _, err := io.ReadFull(r.src, r.units); err != nil {
			return 0, err
		}
	}
	r.expand(row, r.units, r.next)
	r.next = (r.next + 1) % r.down
	return len(row), nil
}

// yccTables convert YCbCr to RGB with the arithmetic of libtiff: 16 bits after the binary point.
type yccTables struct {
	luma                     [256]int
	red, blue, greenR, green [256]int // of Cr, Cb, Cr and Cb
}

// yccTables returns the tables for the coefficients and the range in the directory. The defaults
// are those of TIFF 6.0.
func (d *directory) yccTables() *yccTables {
	weight := d.fractions(tagYCbCrCoefficients, []float32{0.299, 0.587, 0.114})
	limits := d.fractions(tagReferenceBlackWhite, []float32{0, 255, 128, 255, 128, 255})
	if weight[1] == 0 {
		weight = []float32{0.299, 0.587, 0.114}
	}
	fixed := func(v float32) int { return int(float64(min(max(v, 0), 2))*65536 + 0.5) }
	// scaled maps the range from black to white to the range from 0 to full.
	scaled := func(v int, black, white, full float32) int {
		size := white - black
		if size == 0 {
			size = 1
		}
		s := float32(float32(v-int(black))*full) / size
		return int(min(max(s, -128*32), 128*32))
	}
	red, blue := 2-float32(2*weight[0]), 2-float32(2*weight[2])
	r, b := fixed(red), fixed(blue)
	gr, gb := -fixed(float32(weight[0]*red)/weight[1]), -fixed(float32(weight[2]*blue)/weight[1])
	const half = 1 << 15
	t := &yccTables{}
	for i := range 256 {
		cr := scaled(i-128, limits[4]-128, limits[5]-128, 127)
		cb := scaled(i-128, limits[2]-128, limits[3]-128, 127)
		t.red[i], t.blue[i] = (r*cr+half)>>16, (b*cb+half)>>16
		t.greenR[i], t.green[i] = gr*cr, gb*cb+half
		t.luma[i] = scaled(i, limits[0], limits[1], 255)
	}
	return t
}

// rgb converts a pixel.
func (t *yccTables) rgb(dst []byte, y, cb, cr byte) {
	l := t.luma[y]
	dst[0] = clamped(l + t.red[cr])
	dst[1] = clamped(l + (t.greenR[cr]+t.green[cb])>>16)
	dst[2] = clamped(l + t.blue[cb])
}

// row implements samples.Layout.Model.
func (t *yccTables) row(dst, src []byte) {
	for ; len(dst) >= 3 && len(src) >= 3; dst, src = dst[3:], src[3:] {
		t.rgb(dst, src[0], src[1], src[2])
	}
}

func clamped(v int) byte { return byte(min(max(v, 0), 255)) }

// fractions returns the rational values of a tag, or missing if the directory does not have as
// many.
func (d *directory) fractions(number uint16, missing []float32) []float32 {
	t, ok, err := d.tag(number)
	if !ok || err != nil || t.Count < uint64(len(missing)) {
		return missing
	}
	size := sizeOfType(t.Type)
	vs := make([]float32, len(missing))
	for i := range vs {
		one := t
		one.Data = t.Data[i*size:]
		if isWhole(t.Type) { // some programs write integers
			vs[i] = float32(whole(binary.LittleEndian, one.Data, size))
			continue
		}
		vs[i] = float32(rational(one))
		if math.IsNaN(float64(vs[i])) {
			return missing
		}
	}
	return vs
}
