// Package orient transposes and mirrors rows of pixels, for operations and for readers of turned
// images. A size is the number of bytes in a pixel.
package orient

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"halorun/kernels/simd"
)

//go:generate sh ../_asm/generate kernels/orient

var path, _ = simd.Chosen()

// Reverse reverses the pixels of a row.
func Reverse(row []byte, size int) {
	switch size {
	case 1:
		slices.Reverse(row)
	case 3:
		for i, j := 0, len(row)-3; i < j; i, j = i+3, j-3 {
			a, b := row[i:i+3], row[j:j+3]
			a[0], a[1], a[2], b[0], b[1], b[2] = b[0], b[1], b[2], a[0], a[1], a[2]
		}
	default:
		for i, j := 0, len(row)-size; i < j; i, j = i+size, j-size {
			for c := range size {
				row[i+c], row[j+c] = row[j+c], row[i+c]
			}
		}
	}
}

// The assembly moves blocks of pixels, and reads loadBytes of each row for a block.
const blockColumns, blockRows, loadBytes = 4, 8, 16

// transposeBlocks calls the assembly by name, so that its arguments stay on the stack.
func transposeBlocks(dst *[blockColumns]*byte, src [][]byte, at, size int) {
	switch rows, blocks := (*byte)(unsafe.Pointer(&src[0])), len(src)/blockRows; size {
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
		column, whole := 0, len(rows)/blockRows*blockRows
		var starts [blockColumns]*byte
		for ; path >= simd.AVX2 && size <= 4 && column*size+loadBytes <= len(dst)*size; column += blockColumns {
			for i := range starts {
				to := target(column + i)
				starts[i] = &to[0]
				if whole < len(rows) {
					copyColumn(to[whole*size:], rows[whole:], (column+i)*size, size)
				}
			}
			transposeBlocks(&starts, rows, column*size, size)
		}
		for ; column < len(dst); column++ {
			copyColumn(target(column), rows, column*size, size)
		}
	}
}

// copyColumn copies the pixel at the given byte of each row.
func copyColumn(dst []byte, rows [][]byte, at, size int) {
	switch size {
	case 1:
		dst = dst[:len(rows)]
		for i, row := range rows {
			dst[i] = row[at]
		}
	case 3:
		for i, row := range rows {
			to, from := dst[3*i:3*i+3], row[at:at+3]
			to[0], to[1], to[2] = from[0], from[1], from[2]
		}
	case 4:
		for i, row := range rows {
			binary.LittleEndian.PutUint32(dst[4*i:], binary.LittleEndian.Uint32(row[at:]))
		}
	default:
		for i, row := range rows {
			copy(dst[i*size:(i+1)*size], row[at:])
		}
	}
}
