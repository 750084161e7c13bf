package wavelet

import "halorun/kernels/simd"

//go:generate sh ../../../../kernels/_asm/generate internal/codec/jpeg2000/wavelet

var useAVX2 = simd.Uses(simd.AVX2)

// filter is a wavelet that does all lifting steps in one pass. It takes a pair of a low-pass and a high-pass sample,
// and gives the pair that lies steps samples earlier. Each step carries one value from a pair to the next, so the
// first results mean nothing. All lengths are positive multiples of 8.
type filter[T Sample] struct {
	steps  int
	across func(dst, low, high []T)     // along a row
	down   func(low, high, carried []T) // for two rows, in place; carried has a row for each step
}

var (
	reversible   = filter[int32]{2, across53, down53}
	irreversible = filter[float32]{4, across97, down97}
)

func filterOf[T Sample]() *filter[T] {
	f, ok := any(&reversible).(*filter[T])
	if ok {
		return f
	}
	return any(&irreversible).(*filter[T])
}

func across53(dst, low, high []int32) {
	dst, high = dst[:2*len(low)], high[:len(low)]
	if useAVX2 {
		across53AVX2(&dst[0], &low[0], &high[0], len(low))
		return
	}
	var c0, c1 int32
	for i, h := range high {
		l := low[i] - (c0+h+2)>>2
		dst[2*i], dst[2*i+1] = c1, c0+(c1+l)>>1
		c0, c1 = h, l
	}
}

func down53(low, high, carried []int32) {
	high, carried = high[:len(low)], carried[:2*len(low)]
	if useAVX2 {
		down53AVX2(&low[0], &high[0], &carried[0], len(low))
		return
	}
	for i, h := range high {
		c := (*[2]int32)(carried[2*i:])
		l := low[i] - (c[0]+h+2)>>2
		low[i], high[i] = c[1], c[0]+(c[1]+l)>>1
		c[0], c[1] = h, l
	}
}

// These are K, 1/K, δ, γ, β and α of table F.4. 1/K is rounded to 14 bits as in OpenJPEG, since samples of 16 bits
// would otherwise differ from OpenJPEG's by more than 1.
const (
	lowGain, highGain         = 1.230174105, 13318.0 / 16384
	delta, gamma, beta, alpha = 0.443506852, 0.882911075, -0.052980118, -1.586134342
)

// factors passes them to the assembly.
var factors = [6]float32{lowGain, highGain, delta, gamma, beta, alpha}

func lift(x, a, b, weight float32) float32 { return x - float32((a+b)*weight) }

func across97(dst, low, high []float32) {
	dst, high = dst[:2*len(low)], high[:len(low)]
	if useAVX2 {
		across97AVX2(&dst[0], &low[0], &high[0], len(low), &factors[0])
		return
	}
	var c0, c1, c2, c3 float32
	for i := range low {
		h0 := float32(high[i] * highGain)
		l1 := lift(float32(low[i]*lowGain), c0, h0, delta)
		h1 := lift(c0, c1, l1, gamma)
		l2 := lift(c1, c2, h1, beta)
		dst[2*i], dst[2*i+1] = c3, lift(c2, c3, l2, alpha)
		c0, c1, c2, c3 = h0, l1, h1, l2
	}
}

func down97(low, high, carried []float32) {
	high, carried = high[:len(low)], carried[:4*len(low)]
	if useAVX2 {
		down97AVX2(&low[0], &high[0], &carried[0], len(low), &factors[0])
		return
	}
	for i := range low {
		c := (*[4]float32)(carried[4*i:])
		h0 := float32(high[i] * highGain)
		l1 := lift(float32(low[i]*lowGain), c[0], h0, delta)
		h1 := lift(c[0], c[1], l1, gamma)
		l2 := lift(c[1], c[2], h1, beta)
		low[i], high[i] = c[3], lift(c[2], c[3], l2, alpha)
		c[0], c[1], c[2], c[3] = h0, l1, h1, l2
	}
}
