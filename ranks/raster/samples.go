package raster

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/kernels/dtype"
)

// sampleFormat describes uncompressed samples in a file: pixel by pixel, row by row, without gaps.
type sampleFormat struct {
	samples int           // per pixel
	kind    kind          // of a sample
	big     bool          // big-endian
	pick    []int         // which samples of a pixel are read, from 0: one or three
	scale   *Scale        // nil: 8-bit samples are copied, and 16-bit samples lose their lower 8 bits
	white   bool          // every value except 0 becomes 255
	keep    bool          // samples keep their type
	alpha   *alphaSamples // nil: there is none, or it is dropped
}

// kind is the type of a sample, as in NumPy: a letter and a size.
type kind struct {
	letter byte // u: unsigned integer, i: signed integer, f: floating point
	bytes  int
}

// String returns NumPy's name of the type.
func (k kind) String() string {
	if name := map[byte]string{'u': "uint", 'i': "int", 'f': "float", 'c': "complex"}[k.letter]; name != "" {
		return fmt.Sprint(name, 8*k.bytes)
	}
	return cmp.Or(map[byte]string{'b': "bool"}[k.letter], "unknown")
}

func (f sampleFormat) pixelBytes() int { return f.samples * f.kind.bytes }

// plain reports whether rows can be used as they are stored.
func (f sampleFormat) plain() bool {
	if f.keep {
		return f.ordered() && (!f.big || f.kind.bytes == 1)
	}
	if f.alpha != nil {
		return f.plainAlpha()
	}
	return f.kind.bytes == 1 && f.scale == nil && !f.white && f.ordered()
}

// ordered reports whether all samples are read, in the order in which they are stored.
func (f sampleFormat) ordered() bool {
	for i, p := range f.pick {
		if p != i {
			return false
		}
	}
	return len(f.pick) == f.samples
}

// firstBytes copies every second byte of src to dst, beginning with the first. The last byte of src
// may be missing.
func firstBytes(dst, src []byte) {
	const even = 0x00ff00ff00ff00ff
	for len(dst) >= 8 && len(src) >= 16 {
		low, high := binary.LittleEndian.Uint64(src)&even, binary.LittleEndian.Uint64(src[8:])&even
		low, high = (low|low>>8)&0x0000ffff0000ffff, (high|high>>8)&0x0000ffff0000ffff
		low, high = low|low>>16, high|high>>16
		binary.LittleEndian.PutUint64(dst, low&0xffffffff|high<<32)
		dst, src = dst[8:], src[16:]
	}
	for i := range dst {
		dst[i] = src[2*i]
	}
}

func (f sampleFormat) order() binary.ByteOrder {
	if f.big {
		return binary.BigEndian
	}
	return binary.LittleEndian
}

// number returns a function that reads the sample at the start of b.
func (f sampleFormat) number() func(b []byte) float64 {
	order := f.order()
	switch f.kind {
	case kind{'u', 1}:
		return func(b []byte) float64 { return float64(b[0]) }
	case kind{'i', 1}:
		return func(b []byte) float64 { return float64(int8(b[0])) }
	case kind{'u', 2}:
		return func(b []byte) float64 { return float64(order.Uint16(b)) }
	case kind{'i', 2}:
		return func(b []byte) float64 { return float64(int16(order.Uint16(b))) }
	case kind{'f', 2}:
		return func(b []byte) float64 { return half(order.Uint16(b)) }
	case kind{'u', 4}:
		return func(b []byte) float64 { return float64(order.Uint32(b)) }
	case kind{'i', 4}:
		return func(b []byte) float64 { return float64(int32(order.Uint32(b))) }
	case kind{'f', 4}:
		return func(b []byte) float64 { return float64(math.Float32frombits(order.Uint32(b))) }
	case kind{'u', 8}:
		return func(b []byte) float64 { return float64(order.Uint64(b)) }
	case kind{'i', 8}:
		return func(b []byte) float64 { return float64(int64(order.Uint64(b))) }
	case kind{'f', 8}:
		return func(b []byte) float64 { return math.Float64frombits(order.Uint64(b)) }
	}
	return nil
}

// half converts a 16-bit floating-point number (IEEE 754, binary16).
func half(b uint16) float64 {
	mantissa, exponent := float64(b&0x3ff), int(b>>10&0x1f)
	var v float64
	switch exponent {
	case 0:
		v = math.Ldexp(mantissa, -24)
	case 31:
		if mantissa > 0 {
			return math.NaN()
		}
		v = math.Inf(1)
	default:
		v = math.Ldexp(mantissa+1024, exponent-25)
	}
	if b>>15 > 0 {
		v = -v
	}
	return v
}

// table returns the converted value of every sample of one or two bytes. The index is the sample
// read as little-endian, whatever the byte order of the file.
func (f sampleFormat) table() []byte {
	t := make([]byte, 1<<(8*f.kind.bytes))
	b, number := make([]byte, 2), f.number()
	for i := range t {
		binary.LittleEndian.PutUint16(b, uint16(i))
		switch {
		case f.scale != nil:
			t[i] = f.scale.apply(number(b))
		case i > 0:
			t[i] = 255 // white
		}
	}
	return t
}

// conversion returns the conversion from stored rows to rows of 8-bit samples.
func (f sampleFormat) conversion() *conversion {
	if size := f.kind.bytes; f.keep {
		return &conversion{pixels: 1, bytes: f.pixelBytes(), channels: len(f.pick) * size, apply: func(dst, src []byte) {
			for ; len(dst) > 0; src = src[f.pixelBytes():] {
				for _, band := range f.pick {
					if copy(dst[:size], src[band*size:]); f.big {
						slices.Reverse(dst[:size])
					}
					dst = dst[size:]
				}
			}
		}}
	}
	if f.alpha != nil {
		return f.alphaConversion()
	}
	c := &conversion{pixels: 1, bytes: f.pixelBytes(), channels: len(f.pick)}
	at := make([]int, 3) // offsets of the samples in a pixel
	for i := range at {
		at[i] = f.pick[i%len(f.pick)] * f.kind.bytes
	}
	switch {
	case f.kind.bytes > 2:
		c.apply = f.byNumber(at)
	case f.scale != nil || f.white:
		c.apply = f.byTable(at)
	default:
		c.apply = f.upperBytes(at)
	}
	return c
}

// upperBytes returns a function that copies the upper 8 bits of samples of one or two bytes.
func (f sampleFormat) upperBytes(at []int) func(dst, src []byte) {
	switch {
	case f.kind.bytes == 2 && f.ordered() && f.big:
		return firstBytes
	case f.kind.bytes == 2 && f.ordered():
		return func(dst, src []byte) { firstBytes(dst, src[1:]) }
	case f.kind.bytes == 2 && !f.big:
		at = []int{at[0] + 1, at[1] + 1, at[2] + 1}
	}
	return f.picked(at)
}

// picked returns a function that copies the bytes at the given offsets of each pixel.
func (f sampleFormat) picked(at []int) func(dst, src []byte) {
	n, size := len(f.pick), f.pixelBytes()
	return func(dst, src []byte) { pick(dst, n, src, len(dst)/n, size, at[0], at[1], at[2]) }
}

// pick copies three bytes of each pixel, at the offsets r, g and b; with one channel, only the byte
// at r. A pixel of src has size bytes.
func pick(dst []byte, channels int, src []byte, width, size, r, g, b int) {
	if channels == 1 {
		for x := range dst[:width] {
			dst[x] = src[x*size+r]
		}
		return
	}
	for x := range width {
		s := src[x*size : x*size+size]
		d := dst[3*x : 3*x+3]
		d[0], d[1], d[2] = s[r], s[g], s[b]
	}
}

// byTable returns a function that converts samples of one or two bytes with a table.
func (f sampleFormat) byTable(at []int) func(dst, src []byte) {
	if f.kind.bytes == 1 {
		table, copySamples := f.table(), f.picked(at)
		return func(dst, src []byte) {
			copySamples(dst, src)
			for i, v := range dst {
				dst[i] = table[v]
			}
		}
	}
	table := (*[1 << 16]byte)(f.table())
	if f.ordered() {
		return func(dst, src []byte) {
			for i := range dst {
				dst[i] = table[binary.LittleEndian.Uint16(src[2*i:])]
			}
		}
	}
	n, size := len(f.pick), f.pixelBytes()
	return func(dst, src []byte) {
		for i := 0; i < len(dst); src = src[size:] {
			for _, a := range at[:n] {
				dst[i] = table[binary.LittleEndian.Uint16(src[a:])]
				i++
			}
		}
	}
}

// byNumber returns a function that scales samples of any kind.
func (f sampleFormat) byNumber(at []int) func(dst, src []byte) {
	if f.ordered() && f.kind == (kind{'f', 4}) && !f.big {
		return func(dst, src []byte) {
			for i := range dst {
				dst[i] = f.scale.apply(float64(math.Float32frombits(binary.LittleEndian.Uint32(src[4*i:]))))
			}
		}
	}
	n, size, number := len(f.pick), f.pixelBytes(), f.number()
	return func(dst, src []byte) {
		for i := 0; i < len(dst); src = src[size:] {
			for _, a := range at[:n] {
				dst[i] = f.scale.apply(number(src[a:]))
				i++
			}
		}
	}
}

// setRows completes the header of a picture whose rows are stored uncompressed from byte body on,
// in a file of size bytes.
func (h *header) setRows(f sampleFormat, o Options, body, size int64) error {
	n := len(f.pick)
	if o.Scale == nil && (o.Depth == DepthKeep || o.Keeps || n != 1 && n != 3 || f.scale == nil && (f.kind.letter != 'u' || f.kind.bytes > 2 || f.kind.bytes == 2 && len(h.Notices) == 0)) && !f.white {
		h.Type, f.keep = dtype.Parse(f.kind.String())
		h.Notices = slices.DeleteFunc(h.Notices, func(n string) bool { return n == metadata.Reduced })
		if f.alpha != nil && f.alpha.Keep {
			f.pick = append(f.pick, f.alpha.at)
		}
		f.alpha = nil
	}
	h.Channels, h.orientation, h.expansion = f.channels(), 1, 1
	h.samples = Samples{Type: f.kind.String(), Bands: f.samples}
	if h.Width < 1 || h.Height < 1 {
		return nil // the caller reports this
	}
	rowBytes := int64(h.Width) * int64(f.pixelBytes())
	if (size-body)/int64(h.Height) < rowBytes {
		return fmt.Errorf("the file is too short: %d×%d pixels need %d bytes per row, and the file has %d bytes", h.Width, h.Height, rowBytes, size)
	}
	h.place = &storedRows{rowBytes: int(rowBytes), offset: func(y int) int64 { return body + int64(y)*rowBytes }}
	if !f.plain() {
		h.place.convert = f.conversion()
	}
	return nil
}
