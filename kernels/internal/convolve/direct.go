package convolve

import (
	"math"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/internal/vec"
)

// Direct is the fast path of a filter that uses an integer kernel without factoring it. It adds up
// the samples of all taps for one strip of a row at a time, in 16-bit lanes if the sums fit, else
// in 32 bits.
type Direct struct {
	Finish
	in        vec.Shape
	taps      []tap
	small     *direct16 // replaces sums; nil if the kernel's sums are too large for it
	sums      []int32
	symmetric *symmetric // computes all but the ends of rows; may be nil
	// The ends of rows are computed from copies, which include the samples that the border rule
	// puts beyond the edge. Whole rows are copied if they are hardly longer than their ends. They
	// are also copied if the kernel has many rows, because the image's rows may compete for the
	// same few sets of the cache.
	reach  int // rows of the kernel above its centre, and as many below
	edges  edges
	end    int      // samples of an end, possibly more than necessary
	strip  int      // largest number of samples to compute from copies at a time
	copies [][]byte // of BatchRows rows, and of the rows around them that the kernel reads
	result []byte   // of both ends, and of the gap between their copies
}

// tap is one entry of a kernel with its position.
type tap struct {
	row    int // index in src, relative to the first row for the result's row
	right  int // offset in pixels
	weight int
}

// Finish converts a sum to a sample: saturate((sum + delta + 2^(shift−1)) >> shift), or the
// absolute value of that if abs is set.
type Finish struct {
	Delta int
	Shift uint
	Abs   bool
}

const (
	stripSamples = 1024
	rowsInPlace  = 3 // most rows of a kernel without copies: a cache with eight ways has space for two lines of each
)

// NewDirect returns the filter for a kernel of integers with odd sides.
func NewDirect(kernel mat.Matrix, f Finish, in vec.Shape) *Direct {
	r, c := kernel.Dims()
	d := &Direct{Finish: f, in: in, taps: tapsOf(kernel), reach: r / 2, edges: newEdges(in, c/2)}
	if d.small = newDirect16(d.taps, f); d.small == nil {
		d.sums = make([]int32, stripSamples)
	} else {
		d.symmetric = newSymmetric(kernel, f)
	}
	d.end = d.edges.pad
	if d.small != nil && vec.HasAVX2() {
		d.end = max(d.end, tapsBlock/2-d.edges.pad) // so that both ends together fill a block
	}
	d.strip = max(2*d.end, stripSamples/4)
	if r > rowsInPlace {
		d.strip = max(d.strip, min(in.RowBytes(), StripNumbers))
	}
	d.result = make([]byte, max(2*d.end+2*d.edges.pad, tapsBlock))
	width := max(d.strip, len(d.result)) + 2*d.edges.pad
	copies := make([]byte, (BatchRows+2*d.reach)*vec.Stride(width))
	for ; len(copies) > 0; copies = copies[vec.Stride(width):] {
		d.copies = append(d.copies, copies[:width])
	}
	return d
}

// tapsOf returns the non-zero entries of the kernel.
func tapsOf(kernel mat.Matrix) (taps []tap) {
	r, c := kernel.Dims()
	for i := range r {
		for j := range c {
			if v := kernel.At(i, j); v != 0 {
				taps = append(taps, tap{i, j - c/2, int(v)})
			}
		}
	}
	return taps
}

// Apply implements vec.Applier.
func (d *Direct) Apply(dst, src [][]byte, _ vec.Span) {
	n, pad := d.in.RowBytes(), d.edges.pad
	if d.reach > rowsInPlace/2 || n <= d.strip {
		for lo := 0; lo < n; lo += d.strip {
			d.fromCopies(dst, src, vec.Span{Lo: lo, Hi: min(lo+d.strip, n)})
		}
		return
	}
	if d.symmetric != nil && len(dst) >= symmetricRows {
		d.symmetric.middle(dst, src, pad)
	} else {
		for y, out := range dst {
			d.samples(out[pad:n-pad], src[y:], pad)
		}
	}
	if pad > 0 {
		d.fromCopies(dst, src, vec.Span{Lo: 0, Hi: d.end}, vec.Span{Lo: n - d.end, Hi: n})
	}
}

// fromCopies computes the given parts of all rows: one strip, or both ends. The copies of the parts
// are next to each other.
func (d *Direct) fromCopies(dst, src [][]byte, parts ...vec.Span) {
	pad := d.edges.pad
	loaded := 0 // number of rows of src
	for y, out := range dst {
		at := y % BatchRows
		if at == 0 {
			loaded = y
		}
		for ; loaded <= y+2*d.reach; loaded++ {
			to := d.copies[loaded-y+at]
			for _, p := range parts {
				d.edges.copy(to, src[loaded], p.Lo, p.Hi)
				to = to[p.Hi-p.Lo+2*pad:]
			}
		}
		rows := d.copies[at:]
		if p := parts[0]; len(parts) == 1 && (p.Hi-p.Lo >= tapsBlock || d.small == nil) {
			d.samples(out[p.Lo:p.Hi], rows, pad)
			continue
		}
		d.samples(d.result, rows, pad)
		from := 0
		for _, p := range parts {
			from += copy(out[p.Lo:p.Hi], d.result[from:]) + 2*pad
		}
	}
}

// samples computes out, which starts at sample lo of the rows.
func (d *Direct) samples(out []byte, rows [][]byte, lo int) {
	if d.small != nil && d.small.row(out, rows, lo, d.in.Channels) {
		return
	}
	for x := 0; x < len(out); x += stripSamples {
		strip := out[x:min(x+stripSamples, len(out))]
		if d.small != nil {
			d.small.strip(strip, rows, lo+x, d.in.Channels)
		} else {
			d.sumUp(strip, rows, lo+x)
		}
	}
}

// sumUp computes out, which starts at sample lo, in 32 bits.
func (d *Direct) sumUp(out []byte, rows [][]byte, lo int) {
	sums := d.sums[:len(out)]
	clear(sums)
	for _, t := range d.taps {
		first := lo + t.right*d.in.Channels
		weight := int32(t.weight)
		samples := rows[t.row][first : first+len(sums)]
		for i, v := range samples {
			sums[i] += weight * int32(v)
		}
	}
	for i, s := range sums {
		out[i] = d.of(s)
	}
}

// of returns the sample for a sum.
func (f Finish) of(sum int32) byte {
	sum += int32(f.Delta)
	if f.Shift > 0 {
		sum = (sum + 1<<(f.Shift-1)) >> f.Shift
	}
	if f.Abs {
		sum = max(sum, -sum)
	}
	return byte(min(max(sum, 0), 255))
}

// Exactly returns the sample for a sum in float64, for references.
func (f Finish) Exactly(sum float64) float64 {
	sum += float64(f.Delta)
	if f.Shift > 0 {
		sum = math.Floor((sum + float64(uint64(1)<<(f.Shift-1))) / float64(uint64(1)<<f.Shift))
	}
	if f.Abs {
		sum = math.Abs(sum)
	}
	return min(max(sum, 0), 255)
}
