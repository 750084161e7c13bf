// Package orient transposes and mirrors rows of pixels, for operations and for readers of turned
// images. A size is the number of bytes in a pixel.
package orient

import (
	"slices"
	"unsafe"

	"halorun/kernels/simd"
)

//go:generate sh ../_asm/generate kernels/orient

var path, _ = simd.Chosen()

// Reverse reverses the pixels of a row.
func Reverse(row []byte, size int) {
	if len(row) <= size {
		return
	}
	switch size {
	case 1:
		slices.Reverse(row)
	case 2:
		slices.Reverse(pixelsOf[[2]byte](row))
	case 3:
		for i, j := 0, len(row)-3; i < j; i, j = i+3, j-3 {
			a, b := row[i:i+3], row[j:j+3]
			a[0], a[1], a[2], b[0], b[1], b[2] = b[0], b[1], b[2], a[0], a[1], a[2]
		}
	case 4:
		slices.Reverse(pixelsOf[[4]byte](row))
	case 8:
		slices.Reverse(pixelsOf[[8]byte](row))
	default:
		for i, j := 0, len(row)-size; i < j; i, j = i+size, j-size {
			for c := range size {
				row[i+c], row[j+c] = row[j+c], row[i+c]
			}
		}
	}
}

// pixelsOf returns a row as pixels, which must be arrays of bytes.
func pixelsOf[Pixel any](row []byte) []Pixel {
	first := (*Pixel)(unsafe.Pointer(unsafe.SliceData(row)))
	return unsafe.Slice(first, len(row)/int(unsafe.Sizeof(*first)))
}

// loadBytes is how many bytes the assembly reads of each row for a block.
const loadBytes = 16

// transposeBlocks calls the assembly by name, so that its arguments stay on the stack.
func transposeBlocks(dst *[loadBytes]*byte, src [][]byte, at, blocks, size int) {
	switch rows := (*byte)(unsafe.Pointer(&src[0])); size {
	case 8:
		transpose8AVX2(&dst[0], rows, at, blocks)
	case 6:
		transpose6AVX2(&dst[0], rows, at, blocks)
	case 1:
		transpose1AVX2(&dst[0], rows, at, blocks)
	case 2:
		transpose2AVX2(&dst[0], rows, at, blocks)
	case 3:
		transpose3AVX2(&dst[0], rows, at, blocks)
	case 4:
		transpose4AVX2(&dst[0], rows, at, blocks)
	}
}

// Transpose makes the columns of src the rows of dst, in the opposite order if flips is set. mirrors
// reverses each row of dst.
func Transpose(dst, src [][]byte, size int, mirrors, flips bool) {
	var strip [128][]byte // rows of the input, whose parts then stay in the cache
	for top := 0; top < len(src); top += len(strip) {
		rows, x := strip[:copy(strip[:], src[top:])], top
		if mirrors {
			slices.Reverse(rows)
			x = len(src) - top - len(rows)
		}
		for _, row := range rows {
			_ = row[:len(dst)*size] // the assembly does not check
		}
		target := func(column int) []byte {
			if flips {
				column = len(dst) - 1 - column
			}
			return dst[column][x*size:][:len(rows)*size]
		}
		column := 0
		if path >= simd.AVX2 && (size <= 4 || size == 6 || size == 8) {
			column = transposeVectors(target, rows, len(dst), size)
		}
		for ; column < len(dst); column++ {
			copyColumn(target(column), rows, column*size, size)
		}
	}
}

// transposeVectors returns how many columns it has done. The last blocks overlap those before them.
func transposeVectors(target func(column int) []byte, rows [][]byte, columns, size int) int {
	width := loadBytes / size &^ 1
	height, last := 2*min(8, width), columns-(loadBytes+size-1)/size
	if last < 0 || len(rows) < height {
		return 0
	}
	blocks, lowest := len(rows)/height, len(rows)-height
	var starts, ends [loadBytes]*byte
	for next := 0; next < last+width; next += width {
		column := min(next, last)
		for i := range width {
			to := target(column + i)
			starts[i], ends[i] = &to[0], &to[lowest*size]
		}
		transposeBlocks(&starts, rows, column*size, blocks, size)
		if blocks*height < len(rows) {
			transposeBlocks(&ends, rows[lowest:], column*size, 1, size)
		}
	}
	return last + width
}

// copyColumn copies the pixel at the given byte of each row.
func copyColumn(dst []byte, rows [][]byte, at, size int) {
	switch size {
	case 1:
		copyColumnOf(pixelsOf[[1]byte](dst), rows, at)
	case 2:
		copyColumnOf(pixelsOf[[2]byte](dst), rows, at)
	case 3:
		copyColumnOf(pixelsOf[[3]byte](dst), rows, at)
	case 4:
		copyColumnOf(pixelsOf[[4]byte](dst), rows, at)
	case 6:
		copyColumnOf(pixelsOf[[6]byte](dst), rows, at)
	case 8:
		copyColumnOf(pixelsOf[[8]byte](dst), rows, at)
	case 12:
		copyColumnOf(pixelsOf[[12]byte](dst), rows, at)
	case 16:
		copyColumnOf(pixelsOf[[16]byte](dst), rows, at)
	default:
		for i, row := range rows {
			copy(dst[i*size:(i+1)*size], row[at:])
		}
	}
}

// copyColumnOf checks only the first byte of each pixel, since Transpose has checked the rows.
func copyColumnOf[Pixel any](dst []Pixel, rows [][]byte, at int) {
	dst = dst[:len(rows)]
	for i, row := range rows {
		dst[i] = *(*Pixel)(unsafe.Pointer(&row[at]))
	}
}
