package convolve

import (
	"encoding/binary"
	"slices"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// TwoPass is the portable fast path of a kernel of rank 1 in fixed point. The factors must be
// symmetric and not negative, each must add up to at most 256, and the shift must be 16. It adds up
// columns first, then rows. The sum of a column is at most 256·255 < 2^16 and fits into a 16-bit
// lane. The sum of a row of them is less than 2^24 and uses lanes of 32 bits.
type TwoPass struct {
	column, row taps
	in          vec.Shape
	strip       int    // samples of a row at a time
	pad         int    // samples beyond a strip that the row pass reads on each side
	sums        []byte // of columns, as a wide row
	zeros       []byte // zero samples, the partner of the centre
	even, odd   []uint64
	scratch     []uint64
}

// taps has the non-zero weights of a symmetric filter and their distances from the centre.
type taps struct {
	reach     int
	distances []int
	pairs     []pair
}

// FitsTwoPass reports whether weights are symmetric, are not negative, and add up to at most 256.
func FitsTwoPass(weights []int) bool {
	mirrored := slices.Clone(weights)
	slices.Reverse(mirrored)
	return len(weights) > 0 && slices.Equal(weights, mirrored) && slices.Min(weights) >= 0 && Total(weights) <= 256
}

func newTaps(weights []int) taps {
	t := taps{reach: len(weights) / 2}
	for d := range t.reach + 1 {
		if w := weights[t.reach+d]; w > 0 {
			t.distances = append(t.distances, d)
			t.pairs = append(t.pairs, pair{weight: uint64(w)})
		}
	}
	return t
}

// NewTwoPass returns the blur for factors that FitsTwoPass accepts.
func NewTwoPass(column, row []int, in vec.Shape) *TwoPass {
	p := &TwoPass{column: newTaps(column), row: newTaps(row), in: in}
	p.pad = p.row.reach * in.Channels
	// A strip consists of whole words and whole pixels, and should be much larger than the padding.
	const unit = 24
	p.strip = (max(4096, 4*p.pad)/unit + 1) * unit
	p.strip = min(p.strip, (in.RowBytes()/unit+1)*unit)
	padded := p.strip + 2*p.pad
	p.sums, p.zeros = make([]byte, padded*wide), make([]byte, padded*wide)
	p.even, p.odd = make([]uint64, padded/swar.Size), make([]uint64, padded/swar.Size)
	p.scratch = make([]uint64, p.strip/swar.Size*wide)
	return p
}

// Apply implements vec.Applier. The outer loop goes over strips, so that the source rows stay in the
// cache.
func (p *TwoPass) Apply(dst, src [][]byte, _ vec.Span) {
	n := p.in.RowBytes()
	for lo := 0; lo < n; lo += p.strip {
		hi := min(lo+p.strip, n)
		for y, out := range dst {
			p.columns(src[y:y+2*p.column.reach+1], lo, hi)
			p.rows(out[lo:hi])
		}
	}
}

// columns adds up the columns lo−pad to hi+pad of src, and applies the border rule at the ends of
// the row.
func (p *TwoPass) columns(src [][]byte, lo, hi int) {
	n := p.in.RowBytes()
	from, to := max(0, lo-p.pad), min(n, hi+p.pad)
	width := to - from
	t := &p.column
	for i, d := range t.distances {
		t.pairs[i].a, t.pairs[i].b = vec.At(src[t.reach-d], from, width), vec.At(src[t.reach+d], from, width)
		if d == 0 {
			t.pairs[i].b = vec.At(p.zeros, 0, width)
		}
	}
	count := (width - 1) / swar.Size
	even, odd := p.even[:count], p.odd[:count]
	weigh(even, odd, t.pairs)
	sums := p.sums[(from-lo+p.pad)*wide:]
	widen(sums, even, odd)
	for i := count * swar.Size; i < width; i++ {
		binary.LittleEndian.PutUint32(sums[i*wide:], uint32(weighOne(i, t.pairs)))
	}
	for i := lo - p.pad; i < 0; i++ {
		p.mirror(i, lo)
	}
	for i := n; i < hi+p.pad; i++ {
		p.mirror(i, lo)
	}
}

// mirror sets the sum for sample i, which lies beyond the end of the row.
func (p *TwoPass) mirror(i, lo int) {
	c := p.in.Channels
	x := (i+p.pad)/c - p.row.reach // pad is a whole number of pixels, so this also rounds down if i is negative
	from := vec.Reflect(x, p.in.Width)*c + (i+p.pad)%c
	copy(p.sums[(i-lo+p.pad)*wide:][:wide], p.sums[(from-lo+p.pad)*wide:])
}

// rows adds up the column sums along the row, and rounds.
func (p *TwoPass) rows(out []byte) {
	n := (len(out) + swar.Size - 1) / swar.Size * swar.Size * wide
	t := &p.row
	for i, d := range t.distances {
		d *= p.in.Channels
		t.pairs[i].a, t.pairs[i].b = vec.At(p.sums, (p.pad-d)*wide, n), vec.At(p.sums, (p.pad+d)*wide, n)
		if d == 0 {
			t.pairs[i].b = vec.At(p.zeros, 0, n)
		}
	}
	weighWide(out, p.scratch, t.pairs)
}

// Identity is the fast path of a kernel whose only non-zero weight is 1 at the centre.
type Identity struct{ Reach int }

// Apply implements vec.Applier.
func (u Identity) Apply(dst, src [][]byte, _ vec.Span) {
	for y, out := range dst {
		copy(out, src[y+u.Reach])
	}
}
