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
	many  func(dst, x, y, z []float32)
	guard bool // it gets NaN for missing arguments, and only a result of NaN is missing
}

// block is the number of values in the largest vector.
const block = 16

// Functions lists the names of the functions.
const Functions = "min, max, abs, sqrt, log, exp, pow, floor, round, hypot, atan2, bit, where, valid, first"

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
	"<":   arithmetic(lessAVX2, lessAVX512, func(x, y, _ float64) float64 { return truth(x < y) }, nil),
	"<=":  arithmetic(atMostAVX2, atMostAVX512, func(x, y, _ float64) float64 { return truth(x <= y) }, nil),
	">":   arithmetic(greaterAVX2, greaterAVX512, func(x, y, _ float64) float64 { return truth(x > y) }, nil),
	">=":  arithmetic(atLeastAVX2, atLeastAVX512, func(x, y, _ float64) float64 { return truth(x >= y) }, nil),
	"==":  equal,
	"!=":  arithmetic(differentAVX2, differentAVX512, func(x, y, _ float64) float64 { return truth(x != y) }, nil),
	"and": arithmetic(bothAVX2, bothAVX512, func(x, y, _ float64) float64 { return truth(x != 0 && y != 0) }, nil),
	"or":  arithmetic(eitherAVX2, eitherAVX512, func(x, y, _ float64) float64 { return truth(x != 0 || y != 0) }, nil),
	"%": ordinary(2, func(x, y, _ float64) float64 { return remainder(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, quickRemainder)
	}),
	"min": ordinary(2, func(x, y, _ float64) float64 { return min(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return min(x, y) })
	}),
	"max": ordinary(2, func(x, y, _ float64) float64 { return max(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return max(x, y) })
	}),
	negation: ordinary(1, func(x, _, _ float64) float64 { return -x }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return -x })
	}),
	"abs": ordinary(1, func(x, _, _ float64) float64 { return math.Abs(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return math.Float32frombits(math.Float32bits(x) &^ (1 << 31)) })
	}),
	"sqrt": ordinary(1, func(x, _, _ float64) float64 { return math.Sqrt(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return float32(math.Sqrt(float64(x))) })
	}),
	"log": plain(1, func(x, _, _ float64) float64 { return portable.Log(x) }),
	"exp": plain(1, func(x, _, _ float64) float64 { return portable.Exp(x) }),
	"pow": plain(2, func(x, y, _ float64) float64 { return portable.Pow(x, y) }),
	"floor": ordinary(1, func(x, _, _ float64) float64 { return math.Floor(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return float32(math.Floor(float64(x))) })
	}),
	"round": ordinary(1, func(x, _, _ float64) float64 { return math.RoundToEven(x) }, func(dst, x, _, _ []float32) {
		each(dst, x, x, func(x, _ float32) float32 { return float32(math.RoundToEven(float64(x))) })
	}),
	"hypot": plain(2, func(x, y, _ float64) float64 { return hypot(x, y) }),
	"atan2": plain(2, func(y, x, _ float64) float64 { return portable.Atan2(y, x) }),
	"bit":   plain(2, func(x, n, _ float64) float64 { return bit(x, n) }),
	"where": ordinary(3, where, chooseMany),
	"valid": valid,
	"first": firstValid,
}

var equal = arithmetic(equalAVX2, equalAVX512, func(x, y, _ float64) float64 { return truth(x == y) }, nil)

func where(c, x, y float64) float64 { return [...]float64{y, x}[int(truth(c != 0))] }

// chooseMany computes the function where(c, x, y) for each element. dst may be c, x or y.
func chooseMany(dst, c, x, y []float32) {
	switch n := len(dst); {
	case path >= simd.AVX512:
		chooseAVX512(&dst[0], &c[:n][0], &x[:n][0], &y[:n][0], n)
	case path >= simd.AVX2:
		chooseAVX2(&dst[0], &c[:n][0], &x[:n][0], &y[:n][0], n)
	default:
		for i := range dst {
			bits, other := math.Float32bits(x[i]), math.Float32bits(y[i]) // integers are chosen without a branch
			if math.Float32bits(c[i])<<1 == 0 {
				bits = other
			}
			dst[i] = math.Float32frombits(bits)
		}
	}
}

// remainder has the sign of y, as in NumPy.
func remainder(x, y float64) float64 {
	switch r := math.Mod(x, y); {
	case r == 0:
		return math.Copysign(0, y)
	case r < 0 != (y < 0):
		return r + y
	default:
		return r
	}
}

// quickRemainder avoids the loop of math.Mod. The floor of a small quotient, and its product with y, are exact in float64.
func quickRemainder(x, y float32) float32 {
	a, b := float64(x), float64(y)
	if q := math.Floor(a / b); math.Abs(q) < 1<<27 && !math.IsInf(b, 0) {
		return float32(math.Copysign(a-float64(q*b), b))
	}
	return float32(remainder(a, b))
}

// hypot is for arguments of float32, whose squares are exact.
func hypot(x, y float64) float64 {
	if math.IsInf(x, 0) || math.IsInf(y, 0) {
		return math.Inf(1)
	}
	return math.Sqrt(float64(x*x) + float64(y*y))
}

const lastBit = 63

// isBit reports whether a bit has the number n.
func isBit(n float32) bool { return n >= 0 && n <= lastBit && n == float32(int(n)) }

// bit returns bit n of floor(x) in two's complement, or NaN.
func bit(x, n float64) float64 {
	switch {
	case !isBit(float32(n)):
		return math.NaN()
	case math.Abs(x) < 1<<63:
		return float64(int64(math.Floor(x)) >> int(n) & 1)
	}
	return remainder(math.Floor(math.Ldexp(x, -int(n))), 2)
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

// ordinary returns a function that is not a guard.
func ordinary(arguments int, one func(x, y, z float64) float64, many func(dst, x, y, z []float32)) *function {
	return &function{arguments: arguments, one: one, many: many}
}

// plain returns a function of one or two arguments that is computed by its definition.
func plain(arguments int, one func(x, y, z float64) float64) *function {
	return ordinary(arguments, one, func(dst, x, y, _ []float32) {
		each(dst, x, y, func(x, y float32) float32 { return float32(one(float64(x), float64(y), 0)) })
	})
}

// arithmetic returns a function of two arguments that has assembly. Without loop, other processors use the
// definition.
func arithmetic(avx2, avx512 func(dst, x, y *float32, n int), one func(x, y, z float64) float64, loop func(dst, x, y, z []float32)) *function {
	if loop == nil {
		loop = plain(2, one).many
	}
	return ordinary(2, one, func(dst, x, y, z []float32) {
		switch n := len(dst); {
		case path >= simd.AVX512:
			avx512(&dst[0], &x[:n][0], &y[:n][0], n)
		case path >= simd.AVX2:
			avx2(&dst[0], &x[:n][0], &y[:n][0], n)
		default:
			loop(dst, x, y, z)
		}
	})
}
