package tiff

import (
	"encoding/binary"
	"math/bits"

	"halorun/kernels/simd"
)

// vectors reports whether the AVX2 routines are used. Results do not depend on it.
var vectors = simd.Uses(simd.AVX2)

// unpredict undoes a predictor in a row. Samples have size bytes, and step samples make a pixel.
// The floating-point predictor (TIFF Technical Note 3) groups the bytes of a row by significance,
// the most significant first, regardless of the byte order of the file.
func unpredict(row []byte, predictor uint64, size, step int, order binary.ByteOrder, scratch []byte) {
	switch {
	case predictor == 3:
		sum8(row, step)
		copy(scratch, row)
		ungroup(row, scratch, size, order == binary.LittleEndian)
	case predictor != 2:
	case size == 1:
		sum8(row, step)
	case size == 2:
		if order == binary.LittleEndian {
			row = sumBlocks(sums16AVX2, row, 2*step)
		}
		for i := 2 * step; i+1 < len(row); i += 2 {
			order.PutUint16(row[i:], order.Uint16(row[i:])+order.Uint16(row[i-2*step:]))
		}
	case size == 4:
		if order == binary.LittleEndian {
			row = sumBlocks(sums32AVX2, row, 4*step)
		}
		for i := 4 * step; i+3 < len(row); i += 4 {
			order.PutUint32(row[i:], order.Uint32(row[i:])+order.Uint32(row[i-4*step:]))
		}
	default:
		for i := 8 * step; i+7 < len(row); i += 8 {
			order.PutUint64(row[i:], order.Uint64(row[i:])+order.Uint64(row[i-8*step:]))
		}
	}
}

// ungroup joins the bytes of each sample, which are grouped by significance.
func ungroup(row, groups []byte, size int, littleEndian bool) {
	n := len(row) / size
	if size == 4 {
		a, b, c, d := groups[:n], groups[n:][:n], groups[2*n:][:n], groups[3*n:][:n]
		for i := range a {
			v := uint32(a[i])<<24 | uint32(b[i])<<16 | uint32(c[i])<<8 | uint32(d[i])
			if !littleEndian {
				v = bits.ReverseBytes32(v)
			}
			binary.LittleEndian.PutUint32(row[4*i:4*i+4], v)
		}
		return
	}
	for b := range size {
		at := b
		if littleEndian {
			at = size - 1 - b
		}
		for i, v := range groups[b*n:][:n] {
			row[i*size+at] = v
		}
	}
}

// sumBlocks undoes the differences in as much of a row as a vector routine can. pixel is the size
// of a pixel in bytes. It returns the rest of the row, preceded by that many finished bytes, from
// which the caller continues.
func sumBlocks(sums func(row *byte, blocks, pixel int), row []byte, pixel int) []byte {
	if !vectors || pixel < 1 || pixel > 16 || len(row) < 16 {
		return row
	}
	sums(&row[0], len(row)/16, pixel)
	return row[len(row)&^15-pixel:]
}

// sum8 adds to each byte the one that is step bytes before it.
func sum8(row []byte, step int) {
	row = sumBlocks(sums8AVX2, row, step)
	switch {
	case step == 1:
		var a byte
		for i, v := range row {
			a += v
			row[i] = a
		}
	case step == 3 && len(row)%3 == 0:
		var a, b, c byte
		for len(row) >= 3 {
			a += row[0]
			b += row[1]
			c += row[2]
			row[0], row[1], row[2] = a, b, c
			row = row[3:]
		}
	case step == 4:
		sum8by4(row)
	default:
		for i := step; i < len(row); i++ {
			row[i] += row[i-step]
		}
	}
}

// sum8by4 adds four bytes at once. It adds the highest bits separately, so that no carry reaches
// the next byte.
func sum8by4(row []byte) {
	const low = 0x7f7f7f7f
	sum := uint32(0)
	for len(row) >= 4 {
		v := binary.LittleEndian.Uint32(row)
		sum = (sum&low + v&low) ^ (sum^v)&^low
		binary.LittleEndian.PutUint32(row, sum)
		row = row[4:]
	}
	for i := range row { // an incomplete pixel
		row[i] += byte(sum >> (8 * i))
	}
}

// predict is the inverse of unpredict for bytes: it writes the differences of the row to dst.
func predict(dst, row []byte, step int) {
	step = min(step, len(row))
	copy(dst[:step], row)
	if n := len(row) - step; vectors && n >= 32 {
		differencesAVX2(&dst[step:len(row)][0], &row[step], &row[0], n)
		return
	}
	const low = 0x7f7f7f7f7f7f7f7f
	i := step
	for ; i+8 <= len(row); i += 8 {
		a, b := binary.LittleEndian.Uint64(row[i:]), binary.LittleEndian.Uint64(row[i-step:])
		// Subtract each byte separately: the highest bits are computed apart from the others.
		d := (a | ^uint64(low)) - b&low
		binary.LittleEndian.PutUint64(dst[i:], d^(a^^b)&^low)
	}
	for ; i < len(row); i++ {
		dst[i] = row[i] - row[i-step]
	}
}
