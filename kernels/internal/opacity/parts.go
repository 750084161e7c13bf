package opacity

import (
	"halorun/internal/rowbuf"
	"halorun/kernels/internal/vec"
)

// Parts is a part of each pixel of a row, such as its colours. The parts have size bytes and lie step bytes apart.
type Parts struct {
	Row        []byte
	Size, Step int
}

// JoinParts makes each pixel of dst from a part of a and one of b, which may be empty.
//
//	for x := range width {
//		n := copy(dst[x*size:], a.Row[x*a.Step:][:a.Size])
//		copy(dst[x*size+n:], b.Row[x*b.Step:][:b.Size])
//	}
func JoinParts(dst []byte, a, b Parts) {
	const vector, fewest = 16, 64 // for fewer pixels, the orders take longer than the copy
	size := a.Size + b.Size
	n, done := len(dst)/size, 0
	if b.Size == 0 {
		b.Row, b.Step = a.Row, a.Step
	}
	if vec.HasAVX2() && n >= fewest && max(size, a.Step, b.Step) <= vector {
		pixels := vector / max(size, a.Step, b.Step)
		var orders [2][vector]byte
		for i := range vector {
			orders[0][i], orders[1][i] = 0x80, 0x80 // picks 0
			if i%size < a.Size {
				orders[0][i] = byte(i/size*a.Step + i%size)
			} else {
				orders[1][i] = byte(i/size*b.Step + i%size - a.Size)
			}
		}
		blocks := (n - vector) / pixels // so that the last vectors end within all rows
		_, _ = a.Row[(n-1)*a.Step], b.Row[(n-1)*b.Step]
		joinPartsAVX2(&dst[0], &a.Row[0], &b.Row[0], &orders, pixels*size, pixels*a.Step, pixels*b.Step, blocks)
		done = blocks * pixels
	}
	rowbuf.CopyParts(dst[done*size:], size, a.Row[done*a.Step:], a.Step, a.Size, n-done)
	if b.Size > 0 {
		rowbuf.CopyParts(dst[done*size+a.Size:], size, b.Row[done*b.Step:], b.Step, b.Size, n-done)
	}
}

// byteLimits has the least and the greatest bytes of rows, for each place in a vector. The size of the rows' pixels must
// divide that of a vector.
type byteLimits struct{ least, most [32]byte }

func noByteLimits() (l byteLimits) {
	for i := range l.least {
		l.least[i] = 0xff
	}
	return l
}

func (l *byteLimits) add(row []byte) {
	if vec.HasAVX2() && len(row) >= len(l.least) {
		byteLimitsAVX2(&l.least, &l.most, &row[0], len(row))
		return
	}
	for i, v := range row {
		i %= len(l.least)
		l.least[i], l.most[i] = min(l.least[i], v), max(l.most[i], v)
	}
}

// of returns the limits of byte i of pixels with the given size.
func (l *byteLimits) of(i, size int) (least, most byte) {
	for least = 0xff; i < len(l.least); i += size {
		least, most = min(least, l.least[i]), max(most, l.most[i])
	}
	return least, most
}
