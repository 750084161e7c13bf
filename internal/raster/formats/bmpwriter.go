package formats

import (
	"encoding/binary"
	"fmt"
	"math"

	"halorun/internal/raster"
)

// bmpEncoder writes BMPs with a palette of greys, or 24 bits a pixel. Rows go from top to bottom, so
// that a stream can be written in order.
type bmpEncoder struct{ raster.Output }

const bmpSegment = 1 << 20 // bytes

func (e bmpEncoder) rowBytes() int    { return (e.Width*e.Channels + 3) &^ 3 }
func (e bmpEncoder) SegmentRows() int { return max(1, min(bmpSegment/e.rowBytes(), e.Height)) }
func (e bmpEncoder) Bound() int       { return e.SegmentRows() * e.rowBytes() }

func checkBMP(o raster.Output) error {
	if o.Width > math.MaxInt32/3 || o.Height > (math.MaxUint32-2000)/(bmpEncoder{o}).rowBytes() {
		return fmt.Errorf("a BMP has at most 4 GiB, and this image has %d×%d pixels; write TIFF instead", o.Width, o.Height)
	}
	return nil
}

// Encode implements Encoder.
func (e bmpEncoder) Encode(dst []byte, _ int, rows [][]byte) ([]byte, error) {
	for _, row := range rows {
		at := len(dst)
		dst = append(dst, row...)
		if e.Channels == 3 { // blue comes first
			for i := at; i+2 < len(dst); i += 3 {
				dst[i], dst[i+2] = dst[i+2], dst[i]
			}
		}
		dst = append(dst, make([]byte, e.rowBytes()-len(row))...)
	}
	return dst, nil
}

// header returns everything before the pixels.
func (e bmpEncoder) header() []byte {
	colours := 0
	if e.Channels == 1 {
		colours = 256
	}
	x, y, unit, ok := uint32(0), uint32(0), byte(0), false
	if r := e.Meta.Resolution; r != nil {
		x, y, unit, ok = r.PHYs()
	}
	if !ok || unit == 0 {
		x, y = 0, 0
	}
	begin, size := uint32(14+40+4*colours), uint32(e.Height*e.rowBytes())
	b := append([]byte("BM"), make([]byte, 0, begin)...)
	for _, v := range []uint32{begin + size, 0, begin, 40, uint32(e.Width), -uint32(e.Height), 1 | uint32(8*e.Channels)<<16, 0, size, x, y, uint32(colours), 0} {
		b = binary.LittleEndian.AppendUint32(b, v)
	}
	for i := range colours {
		b = append(b, byte(i), byte(i), byte(i), 0)
	}
	return b
}
