package tiff

import (
	"encoding/binary"

	"halorun/kernels/dtype"
)

// A mask is GDAL's second directory, with one bit for each pixel. Each of its strips follows the image's
// strip, in the same segment. It is not compressed, so that its size is known without the segment.

// HasMask reports whether the file gets a mask.
func (o Output) HasMask() bool { return o.Masked != "" || o.AlphaAsMask }

// stored returns the image without the alpha that becomes its mask.
func (o Output) stored() Output {
	if o.AlphaAsMask {
		o.Channels, o.Alpha = o.colours(), false
	}
	return o
}

// maskBytes returns the size of the mask of some rows, which is 0 without a mask.
func (o Output) maskBytes(rows int) int {
	if !o.HasMask() {
		return 0
	}
	return rows * ((o.Width + 7) / 8)
}

// maskDirectory returns the tags that do not depend on strips or tiles. kind is 0 or subfileReduced.
func maskDirectory(width, height, kind, compression int) *node {
	const transparencyMask = 4
	n := new(node)
	n.put(tagNewSubfileType, typeLong, subfileMask|kind)
	n.put(tagWidth, typeLong, width)
	n.put(tagHeight, typeLong, height)
	n.put(tagBits, typeShort, 1)
	n.put(tagCompression, typeShort, compression)
	n.put(tagPhotometric, typeShort, transparencyMask)
	n.put(tagSamples, typeShort, 1)
	n.put(tagPlanar, typeShort, 1)
	return n
}

// appendMaskDirectory appends the directory to the header, and returns the places of its tables.
func (e *Encoder) appendMaskDirectory(header []byte) (_ []byte, offsetsAt, sizesAt int) {
	n := maskDirectory(e.out.Width, e.out.Height, 0, compressNone)
	n.put(tagRowsPerStrip, typeLong, min(e.rows, e.out.Height))
	head, entry, _, _ := sizes(e.big)
	first := header[len(begin(e.big)):]
	putTable(first[head+entry*int(binary.LittleEndian.Uint16(first)):], e.big, 0, int64(len(header)))
	return n.appendWithTables(header, e.Segments(), e.big)
}

// appendMask appends the mask of a row. A pixel is valid if any of its bands is, unless AlphaAsMask hides it.
func (o Output) appendMask(dst, row []byte) []byte {
	value, _ := o.Masked.Value()
	missing := make([]byte, 8)
	o.Type.Set(missing, 0, value)
	at := len(dst)
	dst = append(dst, make([]byte, o.maskBytes(1))...)
	switch {
	case o.Masked == "" && o.AlphaAsMask && o.Type == dtype.Uint8:
		markVisible(dst[at:], row[:o.Width*o.Channels], o.Channels)
		return dst
	case o.Masked == "":
	case o.Type == dtype.Float32:
		markValid[float32](dst[at:], row, missing, o)
	case o.Type == dtype.Float64:
		markValid[float64](dst[at:], row, missing, o)
	case o.Type.Bytes() == 1:
		markValid[uint8](dst[at:], row, missing, o)
	case o.Type.Bytes() == 2:
		markValid[uint16](dst[at:], row, missing, o)
	case o.Type.Bytes() == 4:
		markValid[uint32](dst[at:], row, missing, o)
	default:
		markValid[uint64](dst[at:], row, missing, o)
	}
	for x := 0; o.AlphaAsMask && x < o.Width; x++ {
		bit := byte(0x80) >> (x % 8)
		if o.Type.At(row, (x+1)*o.Channels-1) == 0 {
			dst[at+x/8] &^= bit
		} else if o.Masked == "" {
			dst[at+x/8] |= bit
		}
	}
	return dst
}

// markVisible sets the bit of each pixel whose last byte is not 0.
func markVisible(mask, row []byte, pixelBytes int) {
	alpha := pixelBytes - 1
	for i := range mask {
		var bits byte
		for bit := byte(0x80); bit != 0 && alpha < len(row); bit >>= 1 {
			if row[alpha] != 0 {
				bits |= bit
			}
			alpha += pixelBytes
		}
		mask[i] = bits
	}
}

func markValid[T comparable](mask, row, missing []byte, o Output) {
	samples, nodata, colours := dtype.View[T](row), dtype.View[T](missing)[0], o.colours()
	for x := range o.Width {
		for _, v := range samples[x*o.Channels:][:colours] {
			if v != nodata && v == v { // NaN is never valid
				mask[x/8] |= 0x80 >> (x % 8)
				break
			}
		}
	}
}
