package formula

import (
	"math"
	"unsafe"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
	"halorun/kernels/simd"
)

// loaders are indexed by dtype.Type.
var loaders = [...]func(in *input, dst []float32, src []byte, stride int){
	loadEach[uint8], loadEach[uint16], loadEach[int16], loadEach[float32],
	loadEach[int8], loadEach[uint32], loadEach[int32], loadEach[uint64], loadEach[int64], loadEach[float64],
}

// load gives the rounded samples of a band, in pixels of stride bytes.
func (in *input) load(dst []float32, pixels []byte, band, stride int) {
	src := pixels[in.offset+band*in.Type.Bytes():]
	if stride == in.Type.Bytes() && !in.masks && in.Type.Bytes() <= 2 {
		dtype.Convert(rowbuf.Bytes(dst), dtype.Float32, src, in.Type, 1, 0)
	} else if n := in.gather(dst, src, stride); n < len(dst) {
		loaders[in.Type](in, dst[n:], src[n*stride:], stride)
	}
}

// loadEach reads samples at any address: partners of other types leave them unaligned.
func loadEach[T dtype.Number | int8 | uint32 | int32 | uint64 | int64 | float64](in *input, dst []float32, src []byte, stride int) {
	_ = src[(len(dst)-1)*stride+in.Type.Bytes()-1]
	first, own := unsafe.Pointer(&src[0]), *in
	for i := range dst {
		dst[i] = own.rounded(float64(*(*T)(unsafe.Add(first, i*stride))))
	}
}

// gather converts the first samples of load with vectors, and returns their number.
func (in *input) gather(dst []float32, src []byte, stride int) int {
	unused, mask, floats := 32-8*in.Type.Bytes(), -1, 0
	if !in.Type.IsSigned() {
		mask = int(in.Type.White())
	}
	if in.Type.IsFloat() {
		floats = 1
	}
	missing := int(math.Float32bits(float32(in.missing)))
	n := min(len(dst), (len(src)-16+stride)/stride) / block * block // each takes up to 16 bytes of src
	size := in.Type.Bytes()
	var order [16]byte
	for i := range order {
		order[i] = byte(i/4*stride + i%4 - (4 - size))
	}
	switch {
	case n <= 0 || !in.Type.Computes() || path < simd.AVX2:
		return 0
	case 3*stride+size <= len(order):
		pick4AVX2(&dst[0], &src[0], stride, unused, mask, floats, missing, n, &order)
	case stride+size <= len(order):
		pick2AVX2(&dst[0], &src[0], stride, unused, mask, floats, missing, n, &order)
	case path >= simd.AVX512:
		gatherAVX512(&dst[0], &src[0], stride, unused, mask, floats, missing, n)
	default:
		gatherAVX2(&dst[0], &src[0], stride, unused, mask, floats, missing, n)
	}
	return n
}

// loadBits gives bit numbers[i] of each sample of a band, which is not rounded first.
func (in *input) loadBits(dst []float32, pixels []byte, band, stride int, numbers []float32) {
	t := in.Type
	src, highest := pixels[in.offset+band*t.Bytes():], 8*t.Bytes()-1
	for i := 0; i < len(dst); {
		number := numbers[i]
		switch n := int(number); {
		case t.IsFloat() || !isBit(number):
			dst[i] = float32(bit(t.At(src[i*stride:], 0), float64(number)))
			i++
		case n > highest && !t.IsSigned():
			dst[i] = 0
			i++
		default: // the number is usually constant
			from, shift := src[min(n, highest)/8:], min(n, highest)&7
			for ; i < len(dst) && numbers[i] == number; i++ {
				dst[i] = [2]float32{0, 1}[from[i*stride]>>shift&1]
			}
		}
	}
}
