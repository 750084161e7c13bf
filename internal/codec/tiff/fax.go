package tiff

import "io"

// faxReader decodes rows of ITU-T T.4 and T.6, which are also called CCITT Group 3 and 4. Each call
// of Read must ask for exactly one row. A black pixel is a 1.
//
// Damaged rows become what libtiff makes of them: what follows the damage is mostly white, and
// decoding continues at the next row. Rows after the end of the data are white. So Read returns
// errors of the source only.
type faxReader struct {
	faxKind
	*faxTables
	width int
	bits  faxBits
	// The lengths of the runs of a row, and of the row above it. The first run is white. Damaged rows
	// may refer to runs after the last one, which are those of an earlier row, as in libtiff.
	runs, above []int
	n           int  // of runs
	a0          int  // how far the row is decoded
	open        int  // the pixels before a0 that no run contains yet
	atEnd       bool // the zeros of an end-of-line code were read, but not its 1
	over        bool // the data has ended; all further rows are white
}

// faxKind says how rows are coded.
type faxKind struct {
	compression uint64
	mixed       bool // Group 3 with two-dimensional rows
}

// maxFaxWidth is the most pixels in a row. Each takes 16 bytes of memory while rows are decoded.
const maxFaxWidth = 1 << 20

func newFaxReader(k faxKind, width int, packed []byte, src io.Reader) *faxReader {
	r := &faxReader{faxKind: k, faxTables: faxCodes(), width: width, bits: faxBits{data: packed, src: src}}
	r.runs, r.above = make([]int, width+4), make([]int, width+4)
	r.runs[0] = width // above the first row, all is white
	return r
}

func (r *faxReader) Read(row []byte) (int, error) {
	clear(row)
	if !r.over {
		r.runs, r.above, r.n, r.a0, r.open = r.above, r.runs, 0, 0, 0
		r.over = !r.decode()
		blacken(row, r.runs[:r.n], r.width)
		if r.n < len(r.runs) {
			r.runs[r.n] = 0
		}
	}
	if r.bits.err != nil {
		return 0, r.bits.err // io.ReadFull ignores an error that comes with a full row
	}
	return len(row), nil
}

// decode decodes a row. It returns false after the last one.
func (r *faxReader) decode() bool {
	switch r.compression {
	case compressFax4:
		return r.twoDimensional() && !r.atEnd
	case compressFax3:
		if !r.findEnd() {
			return false
		}
		if r.mixed {
			one := r.bits.peek(1)
			r.bits.skip(1)
			if one == 0 {
				return r.twoDimensional()
			}
		}
		return r.oneDimensional()
	}
	more := r.oneDimensional()
	r.bits.align(r.compression == compressFaxWords)
	return more
}

// endBits is the number of zeros that begin an end-of-line code. No other code has so many.
const endBits = 11

// findEnd skips everything up to the end of an end-of-line code, which precedes each row.
func (r *faxReader) findEnd() bool {
	for !r.atEnd && r.bits.peek(endBits) != 0 {
		r.bits.skip(1)
		if !r.bits.more() {
			return false
		}
	}
	r.atEnd = false
	for r.bits.peek(1) == 0 {
		r.bits.skip(1)
		if !r.bits.more() {
			return false
		}
	}
	r.bits.skip(1)
	return true
}

// end ends a run after n more pixels.
func (r *faxReader) end(n int) {
	if r.n < len(r.runs) {
		r.runs[r.n] = r.open + n
		r.n++
	}
	r.a0 += n
	r.open = 0
}

// run decodes a run of one colour. It returns false if there is none.
func (r *faxReader) run() bool {
	table := &r.faxTables.runs[r.n&1]
	for r.a0 <= maxSide && r.n < len(r.runs) {
		next := r.bits.peek(runBits)
		w := table[next]
		if w.bits == 0 {
			if next>>(runBits-endBits) == 0 {
				r.bits.skip(endBits)
				r.atEnd = true
			}
			return false
		}
		r.bits.skip(int(w.bits))
		if !w.more {
			r.end(int(w.value))
			return true
		}
		r.a0 += int(w.value)
		r.open += int(w.value)
	}
	return false
}

// oneDimensional decodes a row of runs.
func (r *faxReader) oneDimensional() bool {
	for r.a0 < r.width && r.bits.more() && r.run() {
		if k := r.n; k%2 == 0 && r.runs[k-1] == 0 && r.runs[k-2] == 0 {
			r.n -= 2
		}
	}
	more := r.a0 >= r.width || r.bits.more()
	r.complete()
	return more
}

// twoDimensional decodes a row that refers to the row above it.
func (r *faxReader) twoDimensional() bool {
	// b1 is a change of colour above, where run next-1 ends.
	b1, next := r.above[0], 1
	step := func() {
		if next < len(r.above) {
			b1 += r.above[next]
			next++
		} else {
			b1 = max(b1, r.width)
		}
	}
	find := func() { // the first change to the opposite colour after a0
		for r.n > 0 && b1 <= r.a0 && b1 < r.width {
			step()
			step()
		}
	}
	defer r.complete()
	for r.a0 < r.width {
		if !r.bits.more() {
			return false
		}
		w := r.modes[r.bits.peek(modeBits)]
		r.bits.skip(int(w.bits))
		switch {
		case w.bits == 0: // an end-of-line code
			r.bits.skip(endBits)
			r.atEnd = true
			r.rest()
			return true
		case w.value == faxExtension:
			r.rest()
			return true
		case w.value == faxPass:
			find()
			step()
			r.open += b1 - r.a0
			r.a0 = b1
			step()
		case w.value == faxHorizontal:
			first := r.run()
			if !first || !r.run() {
				r.atEnd = false // libtiff looks for end-of-line codes only between modes
				return true
			}
			find()
		default:
			find()
			shift := int(w.value) - faxVertical
			if b1+shift < r.a0 {
				return true
			}
			r.end(b1 + shift - r.a0)
			if shift >= 0 {
				step()
			} else if next > 0 { // an earlier change may be right of a0 again
				next--
				b1 -= r.above[next]
			}
		}
	}
	return true
}

// rest gives the rest of the row to the current run.
func (r *faxReader) rest() {
	r.open = 0
	r.end(r.width - r.a0)
}

// complete makes the runs as long as the row. What is missing is white.
func (r *faxReader) complete() {
	if r.open > 0 {
		r.end(0)
	}
	for r.a0 > r.width && r.n > 0 {
		r.n--
		r.a0 -= r.runs[r.n]
	}
	if r.a0 < r.width {
		if r.n&1 == 1 {
			r.end(0)
		}
		r.end(r.width - r.a0)
	}
}

// blacken sets the bits of every second run.
func blacken(row []byte, runs []int, width int) {
	for from := 0; len(runs) > 1; runs = runs[2:] {
		from += runs[0]
		to := min(from+runs[1], width)
		if from < to {
			ones(row, from, to)
		}
		from += runs[1]
	}
}

// ones sets the bits from up to, but not including, to.
func ones(row []byte, from, to int) {
	first, last := from/8, (to-1)/8
	head, tail := byte(0xff)>>(from%8), byte(0xff)<<(7-(to-1)%8)
	if first == last {
		row[first] |= head & tail
		return
	}
	row[first] |= head
	for i := first + 1; i < last; i++ {
		row[i] = 0xff
	}
	row[last] |= tail
}

// faxBits reads bits, beginning with the highest bit of each byte. Zeros follow the last one.
type faxBits struct {
	data []byte    // not yet used
	src  io.Reader // of what follows data; may be nil
	buf  []byte    // for src
	err  error
	held uint64 // the next bits, beginning with the highest
	n    int    // how many of them are valid
	read int64  // bytes that were taken from data
}

func (b *faxBits) fill() {
	for b.n <= 56 {
		if len(b.data) == 0 {
			if b.src == nil {
				return
			}
			b.buf = sized(b.buf, 4096)
			n, err := io.ReadFull(b.src, b.buf)
			b.data = b.buf[:n]
			if err != nil {
				b.src = nil
				if err != io.EOF && err != io.ErrUnexpectedEOF {
					b.err = err
				}
			}
			continue
		}
		b.held |= uint64(b.data[0]) << (56 - b.n)
		b.data = b.data[1:]
		b.n += 8
		b.read++
	}
}

// more reports whether there are bits left.
func (b *faxBits) more() bool {
	if b.n <= 0 {
		b.n = 0
		b.fill()
	}
	return b.n > 0
}

// peek returns the next k bits, at most 32.
func (b *faxBits) peek(k int) int {
	if b.n < k {
		b.fill()
	}
	return int(b.held >> (64 - k))
}

// skip skips k bits.
func (b *faxBits) skip(k int) {
	if b.n < k {
		b.fill()
	}
	b.held <<= k
	b.n = max(b.n-k, 0)
}

// align skips the rest of a byte, or of two.
func (b *faxBits) align(two bool) {
	b.skip(b.n % 8)
	if used := b.read - int64(b.n/8); two && used%2 == 1 && b.more() {
		b.skip(8)
	}
}
