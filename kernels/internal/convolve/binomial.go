package convolve

import (
	"slices"
	"unsafe"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// Binomial is the fast path of the two smallest Gaussian kernels, whose weights are binomial
// coefficients. The sums of 3 × 3 samples with weights 1 2 1 need 12 bits, those of 5 × 5 samples
// with weights 1 4 6 4 1 need 16 bits. So each sum fits into a lane of 16 bits.
//
// Samples are first added up along the rows. These sums go through several stages. Each stage adds
// its current input to its input from the row above. Two stages give the weights 1 2 1, four stages
// 1 4 6 4 1.
type Binomial struct {
	in    vec.Shape
	reach int    // in pixels: 1 or 2
	state []byte // inputs of the stages from the row above, for one strip
	code  binomialCode
	words func(dst, src [][]byte, x, step, blocks int)
	// Buffers for blocks near the left and the right edge, with the samples that the border rule
	// puts beyond the row.
	src, dst [][]byte
}

const (
	BinomialBlock = 64  // samples
	binomialStrip = 200 // blocks for which state stays in the cache
	binomialRows  = 32  // largest number of result rows at a time
)

// binomialCode has the assembly for a size and an instruction set: start processes the first rows
// of the input, one computes a row of the result, and four computes four rows.
type binomialCode struct {
	start, one, four func(dst, src *[]byte, state *byte, x, step, blocks, dstAhead, srcAhead int)
}

// BinomialReach returns the reach of the filter in pixels, or 0 if its weights in 8-bit fixed point
// are not binomial.
func BinomialReach(column, row []int) int {
	for _, weights := range [][]int{{64, 128, 64}, {16, 64, 96, 64, 16}} {
		if slices.Equal(column, weights) && slices.Equal(row, weights) {
			return len(weights) / 2
		}
	}
	return 0
}

// NewBinomial returns the blur for a reach of 1 or 2 pixels, which must fit into a BinomialBlock.
func NewBinomial(reach int, in vec.Shape) *Binomial {
	side := 2 * reach * in.Channels
	p := &Binomial{
		in: in, reach: reach,
		state: make([]byte, binomialStrip*BinomialBlock*4*reach),
		src:   vec.NewRows(vec.Shape{Width: BinomialBlock + side, Height: binomialRows + 2*reach, Channels: 1}),
		dst:   vec.NewRows(vec.Shape{Width: BinomialBlock + side, Height: binomialRows, Channels: 1}),
	}
	p.words, p.code = binomial5Words, vec.OfPath(
		binomialCode{binomial5StartAVX2, binomial5OneAVX2, binomial5FourAVX2},
		binomialCode{binomial5StartAVX512, binomial5OneAVX512, binomial5FourAVX512})
	if reach == 1 {
		p.words, p.code = binomial3Words, vec.OfPath(
			binomialCode{binomial3StartAVX2, binomial3OneAVX2, binomial3FourAVX2},
			binomialCode{binomial3StartAVX512, binomial3OneAVX512, binomial3FourAVX512})
	}
	return p
}

// Apply implements vec.Applier.
func (p *Binomial) Apply(dst, src [][]byte, _ vec.Span) {
	n, side := p.in.RowBytes(), p.reach*p.in.Channels
	for ; len(dst) > 0; dst, src = dst[min(binomialRows, len(dst)):], src[min(binomialRows, len(dst)):] {
		dst, src := dst[:min(binomialRows, len(dst))], src[:min(binomialRows, len(dst))+2*p.reach]
		p.edge(dst, src, 0)
		x := BinomialBlock
		if blocks := (n - side - x) / BinomialBlock; blocks > 0 {
			p.columns(dst, src, x, blocks)
			x += blocks * BinomialBlock
		}
		for x < n {
			p.edge(dst, src, x)
			x += BinomialBlock
		}
	}
}

// edge computes a block of samples that starts at x. Samples beyond the end of the row are ignored.
func (p *Binomial) edge(dst, src [][]byte, x int) {
	n, c := p.in.RowBytes(), p.in.Channels
	side := p.reach * c
	first, end := x-side, x+BinomialBlock+side
	for y, row := range src {
		stage := p.src[y]
		copy(stage[max(0, -first):], row[max(0, first):min(n, end)])
		for i := first; i < 0; i++ {
			stage[i-first] = row[p.mirrored(i)]
		}
		for i := n; i < min(n+side, end); i++ {
			stage[i-first] = row[p.mirrored(i)]
		}
	}
	p.columns(p.dst[:len(dst)], p.src[:len(src)], side, 1)
	for y, row := range dst {
		copy(row[x:], p.dst[y][side:][:BinomialBlock])
	}
}

// mirrored returns the index of the sample that replaces sample i, which lies up to reach pixels
// beyond the row.
func (p *Binomial) mirrored(i int) int {
	c := p.in.Channels
	x := (i+p.reach*c)/c - p.reach // also rounds down if i is negative
	return vec.Reflect(x, p.in.Width)*c + i - x*c
}

// columns computes blocks of samples from x on. No sum may need samples beyond the row.
func (p *Binomial) columns(dst, src [][]byte, x, blocks int) {
	rows, step := len(dst), p.in.Channels
	if !vec.HasAVX2() {
		p.words(dst, src, x, step, blocks)
		return
	}
	for ; blocks > 0; blocks -= binomialStrip {
		n := min(blocks, binomialStrip)
		p.code.start(nil, &src[0], &p.state[0], x, step, n, 0, 0)
		src := src[2*p.reach:]
		y := 0
		for ; y+4 <= rows; y += 4 {
			p.code.four(&dst[y], &src[y], &p.state[0], x, step, n, fourBelow(dst, y), fourBelow(src, y))
		}
		for ; y < rows; y++ {
			p.code.one(&dst[y], &src[y], &p.state[0], x, step, n, 0, 0)
		}
		x += n * BinomialBlock
	}
}

// fourBelow returns the distance in bytes from row y to the row four below, for prefetching: the
// processor does not predict accesses to four rows at a time. At the end of rows it assumes that
// the rows of the next call have the same distance.
func fourBelow(rows [][]byte, y int) int {
	if y+4 >= len(rows) {
		y -= 4
	}
	if y < 0 {
		return 0
	}
	return int(uintptr(unsafe.Pointer(&rows[y+4][0])) - uintptr(unsafe.Pointer(&rows[y][0])))
}

// binomial3Words is the portable columns for 3 × 3 samples. With the sums E of the even samples and
// O of the odd ones, whole words add up to E + O<<8, whatever lanes carry into each other.
func binomial3Words(dst, src [][]byte, x, step, blocks int) {
	const half = 8 * swar.Ones
	src = src[:len(dst)+2]
	for from := x - step; from < x-step+blocks*BinomialBlock; from += swar.Size {
		var even0, even1, odd0, odd1 uint64
		for y, row := range src {
			p := vec.At(row, from, swar.Size+2*step)
			a, b, c := swar.Load(p, 0), swar.Load(p, step), swar.Load(p, 2*step)
			odd := a>>8&swar.Lanes + b>>8&swar.Lanes*2 + c>>8&swar.Lanes
			even := a + 2*b + c - odd<<8
			even, even0 = even+even0, even
			odd, odd0 = odd+odd0, odd
			even, even1 = even+even1, even
			odd, odd1 = odd+odd1, odd
			if y >= 2 {
				swar.Store(vec.At(dst[y-2], from+step, swar.Size), 0, swar.Interleave((even+half)>>4, (odd+half)>>4))
			}
		}
	}
}

// binomial5Words is the portable columns for 5 × 5 samples.
func binomial5Words(dst, src [][]byte, x, step, blocks int) {
	const half = 128 * swar.Ones
	src = src[:len(dst)+4]
	for from := x - 2*step; from < x-2*step+blocks*BinomialBlock; from += swar.Size {
		var even0, even1, even2, even3, odd0, odd1, odd2, odd3 uint64
		for y, row := range src {
			p := vec.At(row, from, swar.Size+4*step)
			a, b, c, d, e := swar.Load(p, 0), swar.Load(p, step), swar.Load(p, 2*step), swar.Load(p, 3*step), swar.Load(p, 4*step)
			odd := a>>8&swar.Lanes + e>>8&swar.Lanes + (b>>8&swar.Lanes+d>>8&swar.Lanes)*4 + c>>8&swar.Lanes*6
			even := a + e + (b+d)*4 + c*6 - odd<<8
			even, even0 = even+even0, even
			odd, odd0 = odd+odd0, odd
			even, even1 = even+even1, even
			odd, odd1 = odd+odd1, odd
			even, even2 = even+even2, even
			odd, odd2 = odd+odd2, odd
			even, even3 = even+even3, even
			odd, odd3 = odd+odd3, odd
			if y >= 4 {
				swar.Store(vec.At(dst[y-4], from+2*step, swar.Size), 0, (even+half)>>8&swar.Lanes|(odd+half)&^swar.Lanes)
			}
		}
	}
}
