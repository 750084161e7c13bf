package samples

import (
	"encoding/binary"
	"math"
	"slices"
	"sync"
	"unsafe"

	"halorun/kernels/dtype"
	"halorun/kernels/simd"
)

//go:generate sh ../../kernels/_asm/generate internal/samples

var path, _ = simd.Chosen()

// gatherer copies bands from stored rows into one row of whole, little-endian samples.
type gatherer struct {
	sources []source
	run     int // samples that follow each other in a source; more than 1 only if there is one source
	step    int // samples of a stored pixel in a plane
	bits    int // of a stored sample
	size    int // bytes of a gathered sample
	big     bool
	half    bool
	upper   bool // only the upper 8 of 16 bits are gathered
	gain    byte // multiplies packed samples of a byte
}

// source is the place of a band.
type source struct{ plane, at int }

// gathered returns a chain without stages for some bands, from 1.
func (l Layout) gathered(bands ...int) chain {
	g := gatherer{run: 1, step: l.Bands, bits: l.Bits, size: l.Type.Bytes(), big: l.Big && l.Bits > 8, gain: 1}
	if l.Padded {
		g.bits = 8 * g.size
	}
	g.half = l.Type.IsFloat() && l.Bits == 16
	for _, b := range bands {
		s := source{at: b - 1}
		if l.Planar {
			s, g.step = source{plane: b - 1}, 1
		}
		g.sources = append(g.sources, s)
	}
	if !l.Planar && len(bands) == l.Bands && isPrefix(bands) {
		g.sources, g.run = g.sources[:1], l.Bands
	}
	return chain{from: g, kind: l.Type, bands: len(bands)}
}

// isPrefix reports whether the bands are 1, 2, 3, ….
func isPrefix(bands []int) bool { return slices.Equal(bands, upTo(len(bands))) }

func upTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i + 1
	}
	return all
}

func (g *gatherer) pixelBytes() int { return len(g.sources) * g.run * g.size }

// dense reports whether the wanted samples follow each other without gaps.
func (g *gatherer) dense() bool { return len(g.sources) == 1 && g.run == g.step }

// inPlace reports whether a stored row is its own result.
func (g *gatherer) inPlace() bool { return g.dense() && g.bits == 8*g.size && !g.big }

// gather fills dst with the pixels from column x on. It may use the first buffer of w.
func (g *gatherer) gather(dst []byte, planes [][]byte, x int, w *work) {
	switch {
	case g.bits%8 != 0:
		g.unpack(dst, planes, x)
	case g.upper:
		g.upperBytes(dst, planes, x)
	case g.half:
		stored, table := w.buffers[0][:len(dst)/2], halves()
		g.whole(stored, planes, x, 2)
		for i, v := range dtype.View[uint16](stored) {
			dtype.View[float32](dst)[i] = table[v]
		}
	default:
		g.whole(dst, planes, x, g.size)
	}
}

// whole gathers samples of size bytes.
func (g *gatherer) whole(dst []byte, planes [][]byte, x, size int) {
	src := dst
	switch {
	case g.dense():
		src = planes[g.sources[0].plane][x*g.step*size:][:len(dst)]
		if !g.big {
			copy(dst, src)
		}
	case size == 1 && g.step == 4 && slices.Equal(g.sources, []source{{0, 0}, {0, 1}, {0, 2}}):
		threeOfFour(dst, planes[0][4*x:])
	default:
		spreadAny(dst, planes, g.sources, x*g.step, g.step, size)
	}
	if g.big {
		swap(dst, src, size)
	}
}

func (g *gatherer) upperBytes(dst []byte, planes [][]byte, x int) {
	first := 2*x*g.step + 1
	if g.big {
		first--
	}
	if g.dense() {
		everySecond(dst, planes[g.sources[0].plane][first:])
	} else {
		spread[uint8](dst, planes, g.sources, first, 2, 2*g.step)
	}
}

// spreadAny interleaves sources with samples of size bytes.
func spreadAny(dst []byte, planes [][]byte, sources []source, first, step, size int) {
	switch size {
	case 1:
		spread[uint8](dst, planes, sources, first, 1, step)
	case 2:
		spread[uint16](dst, planes, sources, first, 1, step)
	case 4:
		spread[uint32](dst, planes, sources, first, 1, step)
	default:
		spread[uint64](dst, planes, sources, first, 1, step)
	}
}

// spread interleaves sources. In units of T, a source begins at first + wide·at, and its pixels are step apart.
func spread[T uint8 | uint16 | uint32 | uint64](row []byte, planes [][]byte, sources []source, first, wide, step int) {
	dst, n := dtype.View[T](row), len(sources)
	from := func(i int) []T { return dtype.View[T](planes[sources[i].plane])[first+wide*sources[i].at:] }
	if n == 3 {
		r, g, b := from(0), from(1), from(2)
		for at := 0; len(dst) >= 3; dst, at = dst[3:], at+step {
			dst[0], dst[1], dst[2] = r[at], g[at], b[at]
		}
		return
	}
	if n == 2 { // as for an index of two bands
		a, b := from(0), from(1)
		for i, at := 0, 0; i < len(dst)-1; i, at = i+2, at+step {
			dst[i], dst[i+1] = a[at], b[at]
		}
		return
	}
	band, shorts := 0, step == 1 && len(row) == 2*len(dst) // as for the channels of a microscope
	if pixels := len(dst) / n; shorts && path >= simd.AVX2 && n >= 8 && pixels >= shortsBlock {
		for ; band < n; band += 8 {
			var eight [8][]T
			lo := min(band, n-8) // the last eight may overlap those before
			for i := range eight {
				eight[i] = from(lo + i)[:pixels]
			}
			eightShorts(row[2*lo:], 2*n, &eight)
		}
	}
	for ; shorts && band+4 <= n; band += 4 {
		fourShorts(row[2*band:], 2*n, len(dst)/n, from(band), from(band+1), from(band+2), from(band+3))
	}
	for ; band < n; band++ {
		copyEach(dst[band:], from(band), n, step)
	}
}

// shortsBlock is how many pixels eightShortsAVX2 makes at a time.
const shortsBlock = 16

// eightShorts interleaves the 16-bit samples of eight whole planes of at least shortsBlock samples.
func eightShorts[T uint8 | uint16 | uint32 | uint64](dst []byte, step int, planes *[8][]T) {
	n := len(planes[0])
	_ = dst[(n-1)*step+15] // the assembly does not check
	for x := 0; x < n; x += (n - x) / shortsBlock * shortsBlock {
		x = min(x, n-shortsBlock)
		var starts [8]*byte
		for i, plane := range planes {
			starts[i] = (*byte)(unsafe.Pointer(&plane[x]))
		}
		eightShortsAVX2(&dst[x*step], &starts[0], step, (n-x)/shortsBlock)
	}
}

// fourShorts interleaves n samples of 16 bits from each of four planes, into pixels that are step bytes apart.
//
//go:noinline
func fourShorts[T uint8 | uint16 | uint32 | uint64](dst []byte, step, n int, a, b, c, d []T) {
	a, b, c, d = a[:n], b[:n], c[:n], d[:n]
	for i, at := 0, 0; i < len(a); i, at = i+1, at+step {
		binary.LittleEndian.PutUint64(dst[at:at+8], uint64(a[i])|uint64(b[i])<<16|uint64(c[i])<<32|uint64(d[i])<<48)
	}
}

// copyEach is a function of its own so that its variables stay in registers.
//
//go:noinline
func copyEach[T any](dst, src []T, dstStep, srcStep int) {
	for i, at := uint(0), 0; i < uint(len(dst)); i, at = i+uint(dstStep), at+srcStep {
		dst[i] = src[at]
	}
}

// threeOfFour drops each fourth byte, four pixels at a time.
func threeOfFour(dst, src []byte) {
	for len(dst) >= 12 && len(src) >= 16 {
		a, b := binary.LittleEndian.Uint64(src), binary.LittleEndian.Uint64(src[8:])
		a = a&0xffffff | a>>32<<40>>16
		b = b&0xffffff | b>>32<<40>>16
		binary.LittleEndian.PutUint64(dst, a|b<<48)
		binary.LittleEndian.PutUint32(dst[8:], uint32(b>>16))
		dst, src = dst[12:], src[16:]
	}
	for i := range dst {
		dst[i] = src[i+i/3]
	}
}

const evenBytes = 0x00ff00ff00ff00ff

// everySecond copies every second byte, beginning with the first. The last byte of src may be missing.
func everySecond(dst, src []byte) {
	for len(dst) >= 8 && len(src) >= 16 {
		low, high := binary.LittleEndian.Uint64(src)&evenBytes, binary.LittleEndian.Uint64(src[8:])&evenBytes
		low, high = (low|low>>8)&0x0000ffff0000ffff, (high|high>>8)&0x0000ffff0000ffff
		low, high = low|low>>16, high|high>>16
		binary.LittleEndian.PutUint64(dst, low&0xffffffff|high<<32)
		dst, src = dst[8:], src[16:]
	}
	for i := range dst {
		dst[i] = src[2*i]
	}
}

// swap reverses the bytes of each sample. dst may be src.
func swap(dst, src []byte, size int) {
	for ; len(dst) >= 8 && len(src) >= 8; dst, src = dst[8:], src[8:] {
		v := binary.BigEndian.Uint64(src)
		switch size {
		case 2:
			v = binary.LittleEndian.Uint64(src)
			v = v&evenBytes<<8 | v>>8&evenBytes
		case 4:
			v = v<<32 | v>>32
		}
		binary.LittleEndian.PutUint64(dst, v)
	}
	copy(dst, src)
	for sample := range slices.Chunk(dst, size) {
		slices.Reverse(sample)
	}
}

// unpack gathers samples that do not fill whole bytes.
func (g *gatherer) unpack(dst []byte, planes [][]byte, x int) {
	n, step := len(g.sources), g.step/g.run*g.bits
	for band, s := range g.sources {
		row, at, i := planes[s.plane], (x*g.step+s.at)*g.bits, band
		if g.dense() && 8%g.bits == 0 && at%8 == 0 {
			table, each := &unpacked()[g.bits/2], 8/g.bits
			for ; i+8 <= len(dst); i, at = i+each, at+8 {
				binary.LittleEndian.PutUint64(dst[i:], table[row[at>>3]]*uint64(g.gain))
			}
		}
		for ; i < len(dst)/g.size; i, at = i+n, at+step {
			v, end := uint32(0), at+g.bits
			for _, b := range row[at>>3 : (end+7)>>3] {
				v = v<<8 | uint32(b)
			}
			v = v >> (-end & 7) & (1<<g.bits - 1)
			if g.size == 1 {
				dst[i] = byte(v) * g.gain
			} else {
				binary.LittleEndian.PutUint16(dst[2*i:], uint16(v))
			}
		}
	}
}

// unpacked has the samples of 1, 2 and 4 bits in each byte, as the bytes of a word.
var unpacked = sync.OnceValue(func() *[3][256]uint64 {
	all := new([3][256]uint64)
	for _, bits := range []int{1, 2, 4} {
		for b := range 256 {
			for i := range 8 / bits {
				all[bits/2][b] |= uint64(b>>(8-bits*(i+1))&(1<<bits-1)) << (8 * i)
			}
		}
	}
	return all
})

// halves has the value of each binary16 of IEEE 754.
var halves = sync.OnceValue(func() *[1 << 16]float32 {
	const sign = 1 << 15
	all := new([1 << 16]float32)
	for b := range sign {
		mantissa, exponent := b&0x3ff, b>>10
		v := math.Float32frombits(uint32((exponent+127-15)<<23 | mantissa<<13))
		switch exponent {
		case 0:
			v = float32(mantissa) / (1 << 24)
		case 31:
			v = math.Float32frombits(uint32(255<<23 | mantissa<<13))
		}
		all[b], all[b|sign] = v, math.Float32frombits(math.Float32bits(v)|1<<31)
	}
	return all
})

// NearestHalf returns the bits of the binary16 that is nearest to v, and its value.
func NearestHalf(v float64) (bits uint16, value float64) {
	const infinity, nan, sign = 0x7c00, 0x7e00, 0x8000
	if v != v {
		return nan, v
	}
	all, size := halves()[:infinity+1], math.Abs(v)
	i, _ := slices.BinarySearch(all, float32(size))
	if i > 0 {
		// Beyond the greatest number, values round as if 65536 came next.
		if middle := float64(all[i-1]+min(all[i], 1<<16)) / 2; size < middle || size == middle && i%2 == 1 {
			i--
		}
	}
	if math.Signbit(v) {
		i |= sign
	}
	return uint16(i), float64(halves()[i])
}
