package objects

import (
	"math"
	"math/big"
	"math/bits"
	"slices"
)

// wide is a signed integer of 128 bits.
type wide struct{ hi, lo uint64 }

func wideOf(v int64) wide { return wide{uint64(v >> 63), uint64(v)} }

func product(a, b uint64) wide {
	hi, lo := bits.Mul64(a, b)
	return wide{hi, lo}
}

func (w wide) plus(v wide) wide {
	lo, carry := bits.Add64(w.lo, v.lo, 0)
	return wide{w.hi + v.hi + carry, lo}
}

func (w wide) negated() wide { return wide{^w.hi, ^w.lo}.plus(wide{0, 1}) }

func (w wide) isNegative() bool { return int64(w.hi) < 0 }

func (w wide) abs() wide {
	if w.isNegative() {
		return w.negated()
	}
	return w
}

func (w wide) float() float64 {
	size := w.abs()
	return math.Copysign(float64(float64(size.hi)*(1<<64))+float64(size.lo), float64(int64(w.hi)))
}

// term is the number sum·2^exponent.
type term struct {
	exponent int
	sum      wide
}

// terms add up to an exact sum, by ascending exponent. A number's size alone decides which term gets it. Each term takes
// 32 binary orders of magnitude, so it has room for 2^43 numbers. Most images need two.
type terms []term

func (all *terms) add(exponent int, v wide) {
	i := len(*all)
	for ; i > 0 && (*all)[i-1].exponent >= exponent; i-- {
		if t := &(*all)[i-1]; t.exponent == exponent {
			t.sum = t.sum.plus(v)
			return
		}
	}
	*all = slices.Insert(*all, i, term{exponent, v})
}

// floatDigits is the number of binary digits of a float64.
const floatDigits = 53

// termOf returns digits·2^exponent as a term. digits has at most floatDigits.
func termOf(digits uint64, exponent int) term {
	shift := (exponent + 4) & 31 // so that floats from 2^-16 to 2^16 share a term
	return term{exponent - shift, wide{digits >> 1 >> (63 - shift), digits << shift}}
}

// addSquare adds the square of digits·2^exponent.
func (all *terms) addSquare(digits uint64, exponent int) {
	square := product(digits, digits)
	for exponent *= 2; square != (wide{}); exponent += floatDigits {
		if low := square.lo & (1<<floatDigits - 1); low != 0 {
			t := termOf(low, exponent)
			all.add(t.exponent, t.sum)
		}
		square = wide{square.hi >> floatDigits, square.hi<<(64-floatDigits) | square.lo>>floatDigits}
	}
}

// split returns the size of a finite number as digits·2^exponent.
func split(v float64) (digits uint64, exponent int) {
	u := math.Float64bits(v)
	biased, digits := int(u>>52&0x7ff), u&(1<<52-1)
	if biased == 0 {
		return digits, -1074
	}
	return digits | 1<<52, biased - 1075
}

// calculator has the memory for numbers that need more than 128 bits.
type calculator struct {
	sum, squares, a, b big.Int
	float              big.Float
}

// total sets z to the sum of whole and some terms, in units of 2^exponent.
func (c *calculator) total(z *big.Int, whole wide, more terms) (exponent int) {
	if len(more) > 0 {
		exponent = min(0, more[0].exponent)
	}
	z.Lsh(c.integer(whole), uint(-exponent))
	for _, t := range more {
		z.Add(z, c.a.Lsh(c.integer(t.sum), uint(t.exponent-exponent)))
	}
	return exponent
}

// integer returns w in c.a.
func (c *calculator) integer(w wide) *big.Int {
	size := w.abs()
	c.a.Or(c.a.Lsh(c.a.SetUint64(size.hi), 64), c.b.SetUint64(size.lo))
	if w.isNegative() {
		c.a.Neg(&c.a)
	}
	return &c.a
}

// rounded returns the float64 that is nearest to z·2^exponent.
func (c *calculator) rounded(z *big.Int, exponent int) float64 {
	c.float.SetPrec(0).SetInt(z)
	v, _ := c.float.SetMantExp(&c.float, exponent).Float64()
	return v
}

// deviation returns √(n·Σx² − (Σx)²) ÷ n for finite samples. The difference is exact, so a large mean costs no digits.
func (c *calculator) deviation(b *band, more *overflow) float64 {
	n := float64(b.count)
	if sum := b.sum.abs(); len(more.sum)+len(more.squares) == 0 && b.squares.hi|sum.hi == 0 {
		return math.Sqrt(product(b.count, b.squares.lo).plus(product(sum.lo, sum.lo).negated()).float()) / n
	}
	ofSum, ofSquares := 2*c.total(&c.sum, b.sum, more.sum), c.total(&c.squares, b.squares, more.squares)
	exponent := min(ofSum, ofSquares) &^ 1
	c.a.Lsh(c.a.Mul(&c.squares, c.b.SetUint64(b.count)), uint(ofSquares-exponent))
	c.a.Sub(&c.a, c.b.Lsh(c.b.Mul(&c.sum, &c.sum), uint(ofSum-exponent)))
	dropped := max(0, c.a.BitLen()-63) &^ 1
	return math.Ldexp(math.Sqrt(float64(c.a.Rsh(&c.a, uint(dropped)).Uint64()))/n, (exponent+dropped)/2)
}
