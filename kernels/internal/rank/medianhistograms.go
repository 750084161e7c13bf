package rank

import (
	"unsafe"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// MedianHistograms is the fast path of large medians. It implements the algorithm of Perreault and
// Hébert (2007), whose time for each sample does not depend on the size. Each column has a
// histogram of its samples in the current squares. From one row to the next, one sample is removed
// and one is added. The histogram of a square is the sum of its columns' histograms. From one
// sample to the next, one column is removed and one is added. A coarse histogram of the upper four
// bits determines which of 16 fine histograms is needed, and only this one is updated.
//
// All histograms are cumulative, so that a single vector comparison finds the median's bin. Sums of
// cumulative histograms are cumulative, too. A column has at most 255 samples, so that its counts
// are bytes.
type MedianHistograms struct {
	size   int
	in     vec.Shape
	pixels int // of a row at a time
	strips []columnHistograms
	next   int    // the row for which the histograms are valid
	top    []byte // the row that leaves the histograms next
	window windowCounts
}

const (
	medianBins   = 16 // in the coarse histogram, and in each fine one
	medianPixels = 512
)

// columnHistograms holds the histograms of consecutive columns of one channel, in planes with 16
// bytes for each column. The first plane has the coarse counts, followed by a plane of fine counts
// for each coarse bin.
type columnHistograms struct {
	planes []byte
	stride int // bytes in a plane
}

func newColumnHistograms(columns int) columnHistograms {
	stride := columns * medianBins
	return columnHistograms{planes: make([]byte, (medianBins+1)*stride), stride: stride}
}

// windowCounts holds the sum of several columns' histograms. Coarse counts are stored minus 2^15. The
// assembly depends on its layout.
type windowCounts struct {
	none   [medianBins]uint16 // zero counts, before the first bin
	coarse [medianBins]uint16
	_      [medianBins][medianBins]uint16 // the fine counts, which only the assembly uses
	at     [medianBins]int32              // 16 times the first column of the fine counts
}

const countBias = 1 << 15

// HistogramBytes returns the memory of MedianHistograms, including the columns beside each strip.
func HistogramBytes(size int, in vec.Shape) int64 {
	pixels := min(medianPixels, in.Width)
	return int64((in.Width+pixels-1)/pixels*in.Channels) * int64(pixels+size-1) * ((medianBins+1)*medianBins + 1)
}

// NewMedianHistograms returns the median of size × size samples of 8 bits.
func NewMedianHistograms(size int, in vec.Shape) *MedianHistograms {
	m := &MedianHistograms{size: size, in: in, pixels: min(medianPixels, in.Width), next: -1}
	columns := m.pixels + size - 1
	strips := (in.Width + m.pixels - 1) / m.pixels * in.Channels
	for range strips {
		m.strips = append(m.strips, newColumnHistograms(columns))
	}
	m.top = make([]byte, in.RowBytes())
	for i := range m.window.none {
		m.window.none[i] = countBias
	}
	return m
}

// Apply implements vec.Applier. The outer loop goes over strips, so that their histograms stay in the
// cache.
func (m *MedianHistograms) Apply(dst, src [][]byte, out vec.Span) {
	if len(dst) == 0 {
		return
	}
	goesOn := out.Lo == m.next
	m.next = out.Hi
	if !goesOn {
		clear(m.top)
	}
	i := 0
	for lo := 0; lo < m.in.Width; lo += m.pixels {
		for channel := range m.in.Channels {
			m.strip(&m.strips[i], dst, src, lo, channel, goesOn)
			i++
		}
	}
	copy(m.top, src[len(dst)-1])
}

// strip computes the medians of one channel from pixel lo on.
func (m *MedianHistograms) strip(h *columnHistograms, dst, src [][]byte, lo, channel int, goesOn bool) {
	pixels := min(m.pixels, m.in.Width-lo)
	columns, c := pixels+m.size-1, m.in.Channels

	// The columns from first to end lie in the image. The others repeat its edges.
	left := lo - m.size/2
	first, end := max(0, -left), min(columns, m.in.Width-left)
	firstSample, lastSample := (left+first)*c+channel, (left+end-1)*c+channel
	slide := func(plus, minus []byte) {
		h.slide(0, first, plus[firstSample:], minus[firstSample:], 0)
		h.slide(first, end, plus[firstSample:], minus[firstSample:], c)
		h.slide(end, columns, plus[lastSample:], minus[lastSample:], 0)
	}

	top := m.top
	if !goesOn {
		h.countZeros(m.size)
		for _, row := range src[:m.size-1] {
			slide(row, top)
		}
	}
	for y, out := range dst {
		slide(src[y+m.size-1], top)
		top = src[y]
		m.row(out[lo*c+channel:], h, pixels)
	}
}

// fromHere contains the cumulative histogram of a single sample for every bin: for bin v these are
// the 16 bytes from index 16−v on.
var fromHere = [2 * medianBins]byte{16: 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1}

// countZeros sets the histogram of each column to n samples of value 0.
func (h *columnHistograms) countZeros(n int) {
	clear(h.planes)
	for i := range h.planes[:2*h.stride] { // the coarse counts, and the fine counts of the first bin
		h.planes[i] = byte(n)
	}
}

// addCounts adds 16 counts, or subtracts them if sign is −1. Bytes never carry into each other.
func addCounts(to, counts *byte, sign uint64) {
	swar.Store(to, 0, swar.Load(to, 0)+swar.Load(counts, 0)*sign)
	swar.Store(to, swar.Size, swar.Load(to, swar.Size)+swar.Load(counts, swar.Size)*sign)
}

// slide adds the samples plus to the histograms of the columns lo to hi, and removes the samples
// minus. Samples are step bytes apart.
func (h *columnHistograms) slide(lo, hi int, plus, minus []byte, step int) {
	if vec.HasAVX2() && lo < hi {
		slideColumnsAVX2(&h.planes[lo*medianBins], h.stride/medianBins, &plus[0], &minus[0], step, hi-lo)
		return
	}
	h.slideWords(lo, hi, plus, minus, step)
}

// slideWords is the portable slide.
func (h *columnHistograms) slideWords(lo, hi int, plus, minus []byte, step int) {
	for i := lo; i < hi; i++ {
		p, m := plus[(i-lo)*step], minus[(i-lo)*step]
		if p == m {
			continue
		}
		coarse := vec.At(h.planes, i*medianBins, medianBins)
		addCounts(coarse, &fromHere[medianBins-int(p>>4)], 1)
		addCounts(coarse, &fromHere[medianBins-int(m>>4)], ^uint64(0))
		addCounts(vec.At(h.planes, (int(p>>4)+1)*h.stride+i*medianBins, medianBins), &fromHere[medianBins-int(p&15)], 1)
		addCounts(vec.At(h.planes, (int(m>>4)+1)*h.stride+i*medianBins, medianBins), &fromHere[medianBins-int(m&15)], ^uint64(0))
	}
}

// row computes the medians of n squares in a row, and writes them with a distance of one pixel.
func (m *MedianHistograms) row(dst []byte, h *columnHistograms, n int) {
	if !vec.HasAVX2() {
		m.rowWords(dst, h, n)
		return
	}
	w := &m.window
	var coarse laneCounts
	for i := range m.size - 1 {
		coarse.add(vec.At(h.planes, i*medianBins, medianBins))
	}
	for bin := range w.coarse {
		w.coarse[bin] = countBias + uint16(coarse.at(bin))
	}
	for i := range w.at {
		w.at[i] = -1 << 30
	}
	histogramRowAVX2(&dst[0], m.in.Channels, &h.planes[0], h.stride, m.size, vec.BytesAt(w), n)
}

// rowWords is the portable row. It has its own counts, in lanes of words.
func (m *MedianHistograms) rowWords(dst []byte, h *columnHistograms, n int) {
	c := m.in.Channels
	rank := uint64(m.size*m.size/2 + 1)
	var coarse laneCounts
	for i := range m.size - 1 {
		coarse.add(vec.At(h.planes, i*medianBins, medianBins))
	}
	var fine [medianBins]laneCounts
	var valid [medianBins]int // the first column of the fine counts
	for i := range valid {
		valid[i] = -m.size
	}
	for x := range n {
		coarse.add(vec.At(h.planes, (x+m.size-1)*medianBins, medianBins))
		bin := coarse.find(rank)
		below := uint64(0)
		if bin > 0 {
			below = coarse.at(bin - 1)
		}
		f, from := &fine[bin], valid[bin]
		plane := vec.At(h.planes, (bin+1)*h.stride, h.stride)
		if 2*(x-from) > m.size {
			*f = laneCounts{}
			for i := x; i < x+m.size; i++ {
				f.add(vec.Add(plane, i*medianBins))
			}
		} else {
			for ; from < x; from++ {
				minus := unsafe.Add(unsafe.Pointer(plane), from*medianBins)
				f.move((*byte)(unsafe.Add(minus, m.size*medianBins)), (*byte)(minus))
			}
		}
		valid[bin] = x
		dst[x*c] = byte(bin<<4 + f.find(rank-below))
		coarse.subtract(vec.At(h.planes, x*medianBins, medianBins))
	}
}

// laneCounts holds 16 cumulative counts. The lanes of the first word have bins 0, 2, 4 and 6, those
// of the second word bins 1, 3, 5 and 7, and so on.
type laneCounts [4]uint64

func (c *laneCounts) add(column *byte) {
	a, b := swar.Load(column, 0), swar.Load(column, swar.Size)
	c[0] += a & swar.Lanes
	c[1] += a >> 8 & swar.Lanes
	c[2] += b & swar.Lanes
	c[3] += b >> 8 & swar.Lanes
}

func (c *laneCounts) subtract(column *byte) {
	a, b := swar.Load(column, 0), swar.Load(column, swar.Size)
	c[0] -= a & swar.Lanes
	c[1] -= a >> 8 & swar.Lanes
	c[2] -= b & swar.Lanes
	c[3] -= b >> 8 & swar.Lanes
}

// move adds the column plus and subtracts the column minus.
func (c *laneCounts) move(plus, minus *byte) {
	a, b := swar.Load(plus, 0), swar.Load(plus, swar.Size)
	d, e := swar.Load(minus, 0), swar.Load(minus, swar.Size)
	c[0] += a&swar.Lanes - d&swar.Lanes
	c[1] += a>>8&swar.Lanes - d>>8&swar.Lanes
	c[2] += b&swar.Lanes - e&swar.Lanes
	c[3] += b>>8&swar.Lanes - e>>8&swar.Lanes
}

func (c *laneCounts) at(bin int) uint64 {
	return c[(bin>>3*2+bin&1)&3] >> (bin >> 1 & 3 * 16) & 0xffff
}

// find returns the first bin whose count is at least rank.
func (c *laneCounts) find(rank uint64) int {
	bin := 0
	for step := medianBins / 2; step > 0; step /= 2 {
		if c.at(bin+step-1) < rank {
			bin += step
		}
	}
	return bin
}
