package wavelet

import (
	"unsafe"

	"halorun/kernels/simd"
)

//go:generate sh ../../../../kernels/_asm/generate internal/codec/jpeg2000/wavelet

var useAVX2 = func() bool {
	path, _ := simd.Chosen() // the commands report an invalid choice in the environment
	return path >= simd.AVX2
}()

// vectors returns how many of n samples the assembly computes. The loops in Go compute the rest.
func vectors(n int) int {
	if useAVX2 {
		return n &^ 7
	}
	return 0
}

// filter is a wavelet as lifting steps. Even steps change the low-pass samples, and odd steps the high-pass ones.
type filter[T Sample] struct {
	steps  int
	scaled bool                         // whether scale does more than copy
	scale  func(dst, src []T, high int) // precedes the steps
	lift   func(x, a, b []T, step int)  // changes x by its neighbours a and b
}

var (
	reversible   = filter[int32]{steps: 2, scale: func(dst, src []int32, _ int) { copy(dst, src) }, lift: lift53}
	irreversible = filter[float32]{steps: 4, scaled: true, scale: scale97, lift: lift97}
)

func filterOf[T Sample]() *filter[T] {
	f, ok := any(&reversible).(*filter[T])
	if ok {
		return f
	}
	return any(&irreversible).(*filter[T])
}

func lift53(x, a, b []int32, step int) {
	a, b = a[:len(x)], b[:len(x)]
	n := vectors(len(x))
	if step == 0 {
		if n > 0 {
			update53AVX2(&x[0], &a[0], &b[0], n)
		}
		for i := n; i < len(x); i++ {
			x[i] -= (a[i] + b[i] + 2) >> 2
		}
		return
	}
	if n > 0 {
		predict53AVX2(&x[0], &a[0], &b[0], n)
	}
	for i := n; i < len(x); i++ {
		x[i] += (a[i] + b[i]) >> 1
	}
}

// gains are K and 1/K of table F.4. The latter is rounded to 14 bits as in OpenJPEG, since samples of 16 bits would
// otherwise differ from OpenJPEG's by more than 1.
var gains = [2]float32{1.230174105, 13318.0 / 16384}

// weights are −δ, −γ, −β and −α of table F.4.
var weights = [4]float32{-0.443506852, -0.882911075, 0.052980118, 1.586134342}

func scale97(dst, src []float32, high int) {
	gain := gains[high]
	dst = dst[:len(src)]
	n := vectors(len(src))
	if n > 0 {
		scale97AVX2(&dst[0], &src[0], n, gain)
	}
	for i := n; i < len(src); i++ {
		dst[i] = float32(src[i] * gain)
	}
}

func lift97(x, a, b []float32, step int) {
	weight := weights[step]
	a, b = a[:len(x)], b[:len(x)]
	n := vectors(len(x))
	if n > 0 {
		lift97AVX2(&x[0], &a[0], &b[0], n, weight)
	}
	for i := n; i < len(x); i++ {
		x[i] += float32((a[i] + b[i]) * weight)
	}
}

// interleave fills dst from first and second in turn.
func interleave[T Sample](dst, first, second []T) {
	n := vectors(len(dst) / 2)
	if n > 0 {
		bits := func(s []T) *uint32 { return (*uint32)(unsafe.Pointer(&s[:n][0])) }
		interleaveAVX2(bits(dst), bits(first), bits(second), n)
	}
	for i := n; i < len(dst)/2; i++ {
		dst[2*i], dst[2*i+1] = first[i], second[i]
	}
	if len(dst)&1 == 1 {
		dst[len(dst)-1] = first[len(dst)/2]
	}
}
