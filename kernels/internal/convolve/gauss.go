package convolve

import (
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Gauss computes a blur with vector instructions, for weights below 256. It first adds up the columns of
// a strip, then the rows of these sums. Both passes multiply pairs of neighbours and add the
// products, for which processors have an instruction:
//
//	source rows ─► pairs of rows (bytes) ─► column sums (int16) ─► rows of bytes
//
// A sample p is stored as the signed byte p−128, and a weight as an unsigned byte. The weights add
// up to at most 256, so every partial sum of a column lies in [−128·256, 127·256] and fits into an
// int16. At the end, a constant bias corrects the results.
//
// Samples are in folded order: for each group of two neighbouring pixels, the first channel of
// both, then the second channel of both. So two column sums of the same channel share one lane of
// 32 bits, for any number of channels. The same loaded lanes serve the first pixels of the groups
// and, with weights shifted by one, the second pixels. In the same way, row pairs serve two rows of
// column sums.
//
// Groups of results start at pixel 0. Groups of column sums start at pixel 0 or −1, so that the
// weights for the first pixel of a group start at the beginning of a group.
type Gauss struct {
	in          vec.Shape
	column, row GaussTaps
	bias        int32
	lead        int // 1 if groups of column sums start at pixel −1, else 0
	group       int // samples in a group
	groups      int // groups in a row of column sums
	strip       int // groups whose columns are added up at a time
	lag         int // groups of column sums needed before the first group of results
	pairs       []byte
	pairStride  int // in bytes
	// mid holds GaussMids rows of column sums: row.reach groups of the previous strip, the current strip,
	// and mirrored samples.
	mid         []int16
	midStride   int
	carry       []int16 // the last row.reach groups of column sums for each row
	left, right []mirrored
	code        gaussCode
	stage       [2][GaussBlock + gaussSlack]byte // buffers for a block that lies only partly within the row
	tail        [GaussBlock]byte                 // buffer for the last block of a result
}

const (
	GaussBlock  = 96       // samples in a block of the assembly
	gaussSlack  = 4        // samples after the last block that the assembly may read
	GaussUnit   = 192      // samples in a block of the pass along columns
	GaussRows   = 32       // rows of results computed from the same row pairs
	GaussMids   = 8        // rows of column sums computed at a time
	gaussCached = 64 << 10 // number of samples in row pairs that should stay in the cache
)

// gaussCode has the assembly for an instruction set and a number of channels.
type gaussCode struct {
	pair    func(pairs, a, b *byte, blocks int)
	Columns func(mid *int16, stride int, pairs, steps *byte, count, blocks, pairStride, twos int)
	row     func(out *byte, mid *int16, steps *byte, count, blocks, next, older int, bias int32)
}

// GaussCodes has the assembly for each instruction set, for one channel and for three.
var GaussCodes = map[simd.Path][2]gaussCode{
	simd.AVX2: {
		{gaussPairGreyAVX2, gaussColumnsAVX2, gaussRowGreyAVX2},
		{gaussPairColourAVX2, gaussColumnsAVX2, gaussRowColourAVX2},
	},
	simd.AVX512: {
		{gaussPairGreyAVX512, gaussColumnsAVX512, gaussRowGreyAVX512},
		{gaussPairColourAVX512, gaussColumnsAVX512, gaussRowColourAVX512},
	},
}

// gaussStep has the weights of a pair of samples. The assembly depends on its layout.
type gaussStep struct {
	offset int // of the pair in bytes
	// even has the weights for the result whose weights start at the first sample of a pair, odd
	// those for the next result. Each holds two weights of 8 or 16 bits, with that of the first
	// sample in the lower half. Two weights of 8 bits are repeated in the upper 16 bits.
	even, odd uint32
}

// GaussTaps has the weights of a symmetric filter.
type GaussTaps struct {
	Reach   int // without zero weights at the ends
	Trimmed int // number of zero weights removed at each end
	Steps   []gaussStep
}

// NewGaussTaps assigns weights with the given number of bits to pairs of samples that are stride
// bytes apart.
func NewGaussTaps(weights []int, stride int, bits int) GaussTaps {
	trimmed := 0
	for trimmed < len(weights)/2 && weights[trimmed] == 0 {
		trimmed++
	}
	weights = weights[trimmed : len(weights)-trimmed]
	t := GaussTaps{Reach: len(weights) / 2, Trimmed: trimmed}
	weight := func(i int) uint32 {
		if i < 0 || i >= len(weights) {
			return 0
		}
		return uint32(weights[i])
	}
	for k := range t.Reach + 1 {
		s := gaussStep{
			offset: k * stride,
			even:   weight(2*k) | weight(2*k+1)<<bits,
			odd:    weight(2*k-1) | weight(2*k)<<bits,
		}
		if s.even == 0 && s.odd == 0 {
			continue
		}
		if bits == 8 {
			s.even, s.odd = s.even*(1+1<<16), s.odd*(1+1<<16)
		}
		t.Steps = append(t.Steps, s)
	}
	return t
}

// mirrored copies a column sum to a position beyond the end of the row, as the border rule
// requires. Both are indices into a row of Gauss.mid.
type mirrored struct{ to, from int }

// NewGauss returns the filter for an instruction set, which must be in GaussCodes.
func NewGauss(column, row []int, in vec.Shape, by simd.Path) *Gauss {
	p := &Gauss{in: in, code: GaussCodes[by][in.Channels/2], group: 2 * in.Channels}
	p.bias = int32(128*Total(column)*Total(row) + 1<<15)

	strip := min(max(gaussCached/(len(column)/2+2), 1), in.RowBytes()+p.group)
	strips := (in.RowBytes() + p.group + strip - 1) / strip
	strip = (in.RowBytes() + p.group + strips - 1) / strips // of equal width, since each prefetches the next
	strip = (strip + GaussUnit - 1) / GaussUnit * GaussUnit
	p.strip = strip / p.group
	p.pairStride = 2*strip + 64
	p.column = NewGaussTaps(column, p.pairStride, 8)
	p.row = NewGaussTaps(row, 2*p.group, 16)

	reach := p.row.Reach
	p.lead = reach % 2
	p.groups = (in.Width + p.lead + 1) / 2
	p.lag = (reach + p.lead) / 2
	p.pairs = make([]byte, (GaussRows/2+p.column.Reach)*p.pairStride)
	p.midStride = vec.Stride(2*((2*reach+1)*p.group+strip+GaussBlock)) / 2
	p.mid = make([]int16, GaussMids*p.midStride+32)[-reach*p.group&31:] // the strip begins a cache line
	p.carry = make([]int16, GaussRows*reach*p.group)
	last := (p.groups - 1) / p.strip * p.strip // the first group of the last strip
	for x := -reach; x < 0; x++ {
		p.left = p.mirror(p.left, x, min(last, p.lag/p.strip*p.strip))
	}
	for x := in.Width; x < in.Width+reach; x++ {
		p.right = p.mirror(p.right, x, last)
	}
	return p
}

// mirror appends the copies for pixel x, which lies beyond the end of the row, in the strip that
// starts at group first.
func (p *Gauss) mirror(list []mirrored, x, first int) []mirrored {
	for c := range p.in.Channels {
		index := func(x int) int {
			x += p.lead
			return ((x>>1)-first+p.row.Reach)*p.group + 2*c + x&1
		}
		list = append(list, mirrored{index(x), index(vec.Reflect(x, p.in.Width))})
	}
	return list
}

// Apply implements vec.Applier.
func (p *Gauss) Apply(dst, src [][]byte, _ vec.Span) {
	src = src[p.column.Trimmed:]
	for y := 0; y < len(dst); y += GaussRows {
		for first := 0; first < p.groups; first += p.strip {
			p.applyStrip(dst[y:min(y+GaussRows, len(dst))], src[y:], first)
		}
	}
}

// applyStrip adds up the columns of the strip that starts at group first. Then it computes all
// results that are possible so far.
func (p *Gauss) applyStrip(dst, src [][]byte, first int) {
	reach := p.row.Reach
	end := min(first+p.strip, p.groups)
	lo, hi := max(0, first-p.lag)*p.group, max(0, end-p.lag)*p.group // of the results
	if end == p.groups {
		hi = p.in.RowBytes()
	}
	blocks := ((end-first)*p.group + GaussUnit - 1) / GaussUnit
	paired := 0
	next := end * p.group // the next strip of a row of src
	if end == p.groups {  // or the first strip of the next rows, if they follow at the same distance
		next = len(dst) * vec.Distance(src[0], src[min(1, len(src)-1)])
	}
	for y := 0; y < len(dst); y += GaussMids {
		twos := (min(GaussMids, len(dst)-y) + 1) / 2
		for ; paired < y/2+twos+p.column.Reach; paired++ {
			// If the number of rows is odd, the partner of the last row has no effect.
			p.pairRows(paired, src[2*paired], src[min(2*paired+1, len(src)-1)], first, end)
		}
		p.code.Columns(&p.mid[reach*p.group], 2*p.midStride, &p.pairs[y/2*p.pairStride],
			vec.FirstByte(p.column.Steps), len(p.column.Steps), blocks, p.pairStride, twos)
		for i := y; i < min(y+GaussMids, len(dst)); i++ {
			mid := p.mid[(i-y)*p.midStride:][:p.midStride]
			carry := p.carry[i*reach*p.group:][:reach*p.group]
			copy(mid, carry)
			// The left edge is mirrored in the first strip that gives results: the strip with group
			// lag, or the last strip if the row ends before that group.
			if first <= p.lag && p.lag < end || end == p.groups && end <= p.lag {
				mirror(mid, p.left)
			}
			if end == p.groups {
				mirror(mid, p.right)
			}
			copy(carry, mid[(end-first)*p.group:])
			if lo < hi {
				out := dst[i][lo:hi]
				// Long rows above the first result have left the cache, too.
				p.sumRow(out, mid[lo-(first-p.lag)*p.group:], vec.Distance(out, src[i+2*p.column.Reach])+next, vec.Distance(out, src[i])+next)
			}
		}
	}
}

// mirror applies the border rule to a row of column sums.
func mirror(mid []int16, list []mirrored) {
	for _, m := range list {
		mid[m.to] = mid[m.from]
	}
}

// pairRows combines the groups first to end of rows a and b into row pair i.
func (p *Gauss) pairRows(i int, a, b []byte, first, end int) {
	n := len(a)
	from := first*p.group - p.lead*p.in.Channels
	to := p.pairs[i*p.pairStride:][:p.pairStride]
	blocks := ((end-first)*p.group + GaussBlock - 1) / GaussBlock
	done := 0
	if from < 0 {
		p.pairBlock(to, a, b, from)
		done = 1
	}
	if whole := min(blocks, (n-gaussSlack-from)/GaussBlock); whole > done {
		x := from + done*GaussBlock
		p.code.pair(&to[done*2*GaussBlock], &a[x], &b[x], whole-done)
		done = whole
	}
	for ; done < blocks; done++ {
		p.pairBlock(to[done*2*GaussBlock:], a, b, from+done*GaussBlock)
	}
}

// pairBlock combines a block that starts at sample x and may lie partly outside the rows. Samples
// outside have no effect.
func (p *Gauss) pairBlock(to, a, b []byte, x int) {
	lo, hi := max(0, x), min(x+GaussBlock, len(a))
	if lo < hi {
		copy(p.stage[0][lo-x:], a[lo:hi])
		copy(p.stage[1][lo-x:], b[lo:hi])
	}
	p.code.pair(&to[0], &p.stage[0][0], &p.stage[1][0], 1)
}

// sumRow adds up column sums along a row. Meanwhile it prefetches two source rows for the next
// strip. next and older are their distances from out in bytes.
func (p *Gauss) sumRow(out []byte, mid []int16, next, older int) {
	steps, count := vec.FirstByte(p.row.Steps), len(p.row.Steps)
	blocks := len(out) / GaussBlock
	if blocks > 0 {
		p.code.row(&out[0], &mid[0], steps, count, blocks, next, older, p.bias)
	}
	if rest := out[blocks*GaussBlock:]; len(rest) > 0 {
		p.code.row(&p.tail[0], &mid[blocks*GaussBlock], steps, count, 1, 0, 0, p.bias)
		copy(rest, p.tail[:])
	}
}
