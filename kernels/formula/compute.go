package formula

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
	"halorun/kernels/simd"
)

var nan = math.Float32frombits(dtype.NaNBits)

// Pixel computes one pixel as simply as possible. With nodata, a result is NaN if a band that its
// expression names has that value or is NaN.
func (f *Formula) Pixel(out, in []float64, nodata dtype.Nodata) {
	missing, masks := nodata.Value()
	for c, steps := range f.outputs {
		var stack []float64
		valid := true
		for _, s := range steps {
			v := float64(s.number)
			if s.band >= 0 {
				v = in[f.bands[s.band]]
				valid = valid && !(masks && (v != v || float32(v) == float32(missing)))
			} else if s.function != nil {
				var a [3]float64
				stack = stack[:len(stack)-copy(a[:], stack[len(stack)-s.function.arguments:])]
				v = s.function.one(a[0], a[1], a[2])
			}
			stack = append(stack, float64(float32(v)))
		}
		out[c] = stack[0]
		if !valid {
			out[c] = math.NaN()
		}
	}
}

// Machine computes rows. It runs each step on a strip of pixels, so that all values stay in the cache. Only
// one goroutine may use it at a time.
type Machine struct {
	*Formula
	kind    dtype.Type
	stride  int     // samples in a pixel
	missing float32 // NaN if no other value is missing
	masks   [][]int // by output: the bands that can make it missing
	loaded  [][]float32
	own     [][]float32 // memory for each place of the stack
	stack   [][]float32 // each is a part of own or loaded
}

// NewMachine returns a Machine for pixels of the given number of samples, whose type must compute. nodata is
// as for Pixel.
func (f *Formula) NewMachine(kind dtype.Type, samples int, nodata dtype.Nodata) *Machine {
	const allValues, mostPixels = 128 << 10, 1024
	count := len(f.bands) + f.depth
	pixels := min(mostPixels, allValues/count/block*block+block)
	strips := slices.Collect(slices.Chunk(make([]float32, count*pixels), pixels))
	m := &Machine{
		Formula: f, kind: kind, stride: samples, missing: nan, masks: make([][]int, len(f.outputs)),
		loaded: strips[f.depth:], own: strips[:f.depth], stack: make([][]float32, f.depth),
	}
	if v, ok := nodata.Value(); ok {
		m.missing = float32(v)
		for c, steps := range f.outputs {
			for _, s := range steps {
				if s.band >= 0 && !slices.Contains(m.masks[c], s.band) {
					m.masks[c] = append(m.masks[c], s.band)
				}
			}
		}
	}
	return m
}

// Row computes the pixels of src into dst.
func (m *Machine) Row(dst []float32, src []byte) {
	load := [...]func(dst []float32, src []byte, stride int, missing float32){load[uint8], load[uint16], load[int16], load[float32]}[m.kind]
	outputs, size := len(m.outputs), m.kind.Bytes()
	for x, width := 0, len(dst)/outputs; x < width; x += len(m.own[0]) {
		n := min(len(m.own[0]), width-x)
		for i, band := range m.bands {
			load(m.loaded[i][:n], src[(x*m.stride+band)*size:], m.stride, m.missing)
		}
		for c := range outputs {
			result := m.strip(c, (n+block-1)/block*block)[:n]
			if outputs == 1 {
				copy(dst[x:], result)
				continue
			}
			to := dst[x*outputs+c:]
			for i, v := range result {
				to[i*outputs] = v
			}
		}
	}
}

// strip returns n values of an output band.
func (m *Machine) strip(output, n int) []float32 {
	top := -1
	for _, s := range m.outputs[output] {
		switch top++; {
		case s.band >= 0:
			m.stack[top] = m.loaded[s.band]
			continue
		case s.function == nil:
			fill(m.own[top][:n], s.number)
		default:
			last := top - 1
			top -= s.function.arguments
			s.function.many(m.own[top][:n], m.stack[top], m.stack[min(top+1, last)], m.stack[last])
		}
		m.stack[top] = m.own[top]
	}
	result := m.own[0][:n]
	orMissing.many(result, m.stack[0], m.stack[0], nil)
	for _, band := range m.masks[output] {
		orMissing.many(result, result, m.loaded[band], nil)
	}
	return result
}

func fill(dst []float32, v float32) {
	for i := range block {
		dst[i] = v
	}
	for n := block; n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
}

// load converts every stride-th sample. Missing samples become NaN.
func load[T dtype.Number](dst []float32, src []byte, stride int, missing float32) {
	samples := dtype.View[T](src)
	for i := gather(dst, src, dtype.Of[T](), stride); i < len(dst); i++ {
		dst[i] = float32(samples[i*stride])
	}
	if missing == missing {
		for i, v := range dst {
			if v == missing {
				dst[i] = nan
			}
		}
	}
}

// gather converts the first samples of load with vectors, and returns their number.
func gather(dst []float32, src []byte, kind dtype.Type, stride int) int {
	step, unused, mask := stride*kind.Bytes(), 32-8*kind.Bytes(), int(kind.White())
	if kind.IsSigned() {
		mask = -1
	}
	n := min(len(dst), (len(src)-4+step)/step) / block * block // each takes 4 bytes of src
	switch {
	case n <= 0 || kind.IsFloat() || path < simd.AVX2:
		return 0
	case path >= simd.AVX512:
		gatherAVX512(&dst[0], &src[0], step, unused, mask, n)
	default:
		gatherAVX2(&dst[0], &src[0], step, unused, mask, n)
	}
	return n
}
