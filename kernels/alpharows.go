package kernels

import "halorun/internal/rowbuf"

// pixelParts is a part of each pixel of a row, such as its colours. The parts have size bytes and lie step bytes apart.
type pixelParts struct {
	row        []byte
	size, step int
}

// joinParts makes each pixel of dst from a part of a and one of b, which may be empty.
func joinParts(dst []byte, a, b pixelParts) {
	const vector, fewest = 16, 64 // for fewer pixels, the orders take longer than the copy
	size := a.size + b.size
	n, done := len(dst)/size, 0
	if b.size == 0 {
		b.row, b.step = a.row, a.step
	}
	if path >= isaAVX2 && n >= fewest && max(size, a.step, b.step) <= vector {
		pixels := vector / max(size, a.step, b.step)
		var orders [2][vector]byte
		for i := range vector {
			orders[0][i], orders[1][i] = 0x80, 0x80 // picks 0
			if i%size < a.size {
				orders[0][i] = byte(i/size*a.step + i%size)
			} else {
				orders[1][i] = byte(i/size*b.step + i%size - a.size)
			}
		}
		blocks := (n - vector) / pixels // so that the last vectors end within all rows
		_, _ = a.row[(n-1)*a.step], b.row[(n-1)*b.step]
		joinPartsAVX2(&dst[0], &a.row[0], &b.row[0], &orders, pixels*size, pixels*a.step, pixels*b.step, blocks)
		done = blocks * pixels
	}
	rowbuf.CopyParts(dst[done*size:], size, a.row[done*a.step:], a.step, a.size, n-done)
	if b.size > 0 {
		rowbuf.CopyParts(dst[done*size+a.size:], size, b.row[done*b.step:], b.step, b.size, n-done)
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
	if path >= isaAVX2 && len(row) >= len(l.least) {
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
