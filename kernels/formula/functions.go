package formula

import (
	"math"

	"halorun/internal/portable"
	"halorun/kernels/simd"
)

//go:generate sh ../_asm/generate kernels/formula

// path is the instruction set. Package kernels reports a wrong choice.
var path, _ = simd.Chosen()

// function is an operator or a function.
type function struct {
	arguments int
	// one is the definition. Arguments that the function does not have are arbitrary.
	one func(x, y, z float64) float64
	// many gives the same results, rounded to float32, for a multiple of block values. dst may be x.
	many func(dst, x, y, z []float32)
}

// block is the number of values in the largest vector.
const block = 16

// Functions lists the names of the functions.
const Functions = "min, max, abs, sqrt, log, exp, pow, where"

// negation is the key of the minus sign in functions. No token has that text.
const negation = "-x"

var functions = map[string]*function{
	"+": arithmetic(addAVX2, addAVX512, func(x, y, _ float64) float64 { return x + y }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return x + y })
	}),
	"-": arithmetic(subtractAVX2, subtractAVX512, func(x, y, _ float64) float64 { return x - y }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return x - y })
	}),
	"*": arithmetic(multiplyAVX2, multiplyAVX512, func(x, y, _ float64) float64 { return x * y }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return x * y })
	}),
	"/": arithmetic(divideAVX2, divideAVX512, func(x, y, _ float64) float64 { return x / y }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return x / y })
	}),
	"<":  arithmetic(lessAVX2, lessAVX512, func(x, y, _ float64) float64 { return truth(x < y) }, nil),
	"<=": arithmetic(atMostAVX2, atMostAVX512, func(x, y, _ float64) float64 { return truth(x <= y) }, nil),
	">":  arithmetic(greaterAVX2, greaterAVX512, func(x, y, _ float64) float64 { return truth(x > y) }, nil),
	">=": arithmetic(atLeastAVX2, atLeastAVX512, func(x, y, _ float64) float64 { return truth(x >= y) }, nil),
	"==": arithmetic(equalAVX2, equalAVX512, func(x, y, _ float64) float64 { return truth(x == y) }, nil),
	"!=": arithmetic(differentAVX2, differentAVX512, func(x, y, _ float64) float64 { return truth(x != y) }, nil),
	"min": {2, func(x, y, _ float64) float64 { return min(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return min(x, y) })
	}},
	"max": {2, func(x, y, _ float64) float64 { return max(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return max(x, y) })
	}},
	negation: {1, func(x, _, _ float64) float64 { return -x }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return -x })
	}},
	"abs": {1, func(x, _, _ float64) float64 { return math.Abs(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ (1 << 31)) })
	}},
	"sqrt": {1, func(x, _, _ float64) float64 { return math.Sqrt(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return float32(math.Sqrt(float64(x))) })
	}},
	"log": plain(1, func(x, _, _ float64) float64 { return portable.Log(x) }),
	"exp": plain(1, func(x, _, _ float64) float64 { return portable.Exp(x) }),
	"pow": plain(2, func(x, y, _ float64) float64 { return portable.Pow(x, y) }),
	"where": {3, func(x, y, z float64) float64 { return [...]float64{z, y}[int(truth(x != 0))] }, func(dst, x, y, z []float32) {
		for i := range dst {
			bits, other := math.Float32bits(y[i]), math.Float32bits(z[i]) // integers are chosen without a branch
			if math.Float32bits(x[i])<<1 == 0 {
				bits = other
			}
			dst[i] = math.Float32frombits(bits)
		}
	}},
}

// orMissing returns x, or NaN if y is NaN. Every NaN has dtype.NaNBits.
var orMissing = arithmetic(orMissingAVX2, orMissingAVX512, nil, func(dst, x, y, _ []float32) {
	each(dst, x, y, func(x, y float32) float32 {
		if x != x || y != y {
			return nan
		}
		return x
	})
})

func truth(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// each is small enough for the compiler to inline it together with f.
func each(dst, x, y []float32, f func(x, y float32) float32) {
	x, y = x[:len(dst)], y[:len(dst)]
	for i := range dst {
		dst[i] = f(x[i], y[i])
	}
}

// plain returns a function of one or two arguments that is computed by its definition.
func plain(arguments int, one func(x, y, z float64) float64) *function {
	return &function{arguments, one, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return float32(one(float64(x), float64(y), 0)) })
	}}
}

// arithmetic returns a function of two arguments that has assembly. Without loop, other processors use the
// definition.
func arithmetic(avx2, avx512 func(dst, x, y *float32, n int), one func(x, y, z float64) float64, loop func(dst, x, y, z []float32)) *function {
	if loop == nil {
		loop = plain(2, one).many
	}
	return &function{2, one, func(dst, x, y, z []float32) {
		switch n := len(dst); {
		case path >= simd.AVX512:
			avx512(&dst[0], &x[:n][0], &y[:n][0], n)
		case path >= simd.AVX2:
			avx2(&dst[0], &x[:n][0], &y[:n][0], n)
		default:
			loop(dst, x, y, z)
		}
	}}
}
