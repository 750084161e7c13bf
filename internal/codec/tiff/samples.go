package tiff

import (
	"encoding/binary"
	"math"
)

// sampleReader returns a function that converts samples to 8 bits. Palette indices are not
// stretched. As in libtiff, 16-bit colours are rounded and 16-bit grey is truncated. Samples of 9
// to 15 bits are truncated, too.
func sampleReader(l layout, s *Scale, order binary.ByteOrder, indices, colours bool) func(dst, row []byte, first, step int) {
	bits := l.bits
	switch {
	case s != nil:
		return scaler(l, *s, order)
	case bits == 1 || bits == 2 || bits == 4:
		most := 1<<bits - 1
		stretch := byte(255 / most)
		if indices {
			stretch = 1
		}
		return func(dst, row []byte, first, step int) {
			at := first * bits
			for i := range dst {
				dst[i] = row[at>>3] >> (8 - bits - at&7) & byte(most) * stretch
				at += step * bits
			}
		}
	case bits%8 != 0:
		return func(dst, row []byte, first, step int) {
			for i := range dst {
				v := packedSample(row, first+i*step, bits)
				if bits > 8 {
					v >>= bits - 8
				} else if !indices {
					v = (v*255 + 1<<(bits-1) - 1) / (1<<bits - 1) // rounded
				}
				dst[i] = byte(v)
			}
		}
	case bits == 8:
		return func(dst, row []byte, first, step int) {
			if step == 1 {
				copy(dst, row[first:])
				return
			}
			for i := range dst {
				dst[i] = row[first]
				first += step
			}
		}
	case !colours:
		high := 0
		if order == binary.LittleEndian {
			high = 1
		}
		return func(dst, row []byte, first, step int) {
			at := 2*first + high
			for i := range dst {
				dst[i] = row[at]
				at += 2 * step
			}
		}
	}
	little := order == binary.LittleEndian
	return func(dst, row []byte, first, step int) {
		at := 2 * first
		for i := range dst {
			v := uint32(row[at])<<8 | uint32(row[at+1])
			if little {
				v = v>>8 | v&255<<8
			}
			dst[i] = byte((v + 128) / 257)
			at += 2 * step
		}
	}
}

// packedSample returns sample i of a row whose samples do not fill whole bytes. The highest bit
// comes first in files of either byte order.
func packedSample(row []byte, i, bits int) uint32 {
	v, end := uint32(0), (i+1)*bits
	for _, b := range row[i*bits>>3 : (end+7)>>3] {
		v = v<<8 | uint32(b)
	}
	return v >> (-end & 7) & (1<<bits - 1)
}

// scaler returns a function that scales samples of any kind to 8 bits.
func scaler(l layout, s Scale, order binary.ByteOrder) func(dst, row []byte, first, step int) {
	value := valueReader(l, order)
	width := s.Max - s.Min
	return func(dst, row []byte, first, step int) {
		for i := range dst {
			// The conversion to float64 rounds the product, so that every processor returns the
			// same result.
			v := float64((value(row, first)-s.Min)*255)/width + 0.5
			switch {
			case !(v >= 1): // or NaN
				dst[i] = 0
			case v >= 255:
				dst[i] = 255
			default:
				dst[i] = byte(v)
			}
			first += step
		}
	}
}

// valueReader returns a function that reads sample i of a row.
func valueReader(l layout, order binary.ByteOrder) func(row []byte, i int) float64 {
	signed := l.format == sampleSigned
	switch bits := l.bits; {
	case bits%8 != 0:
		return func(row []byte, i int) float64 { return float64(packedSample(row, i, bits)) }
	case l.format == sampleFloat && bits == 32:
		return func(row []byte, i int) float64 { return float64(math.Float32frombits(order.Uint32(row[4*i:]))) }
	case l.format == sampleFloat:
		return func(row []byte, i int) float64 { return math.Float64frombits(order.Uint64(row[8*i:])) }
	default:
		size := bits / 8
		return func(row []byte, i int) float64 {
			v := whole(order, row[size*i:], size)
			if signed {
				return float64(int64(v<<(64-bits)) >> (64 - bits))
			}
			return float64(v)
		}
	}
}
