// Package portable has elementary functions that give the same bits on every processor. Those of package
// math do not: they use assembly or fused multiply-adds where they can. Each product is converted
// explicitly, which keeps the compiler from fusing it.
package portable

import "math"

// ln2High has so few bits that its product with an exponent is exact.
const (
	ln2High = 0x1.62e42fp-1
	ln2Low  = math.Ln2 - ln2High
)

// Exp returns eˣ, within two units of the last place.
func Exp(x float64) float64 {
	const terms = 14 // of Taylor's series, for |r| ≤ ln(2)/2
	switch {
	case x != x:
		return x
	case x > 710:
		return math.Inf(1)
	case x < -746:
		return 0
	}
	k := math.RoundToEven(x * math.Log2E)
	r := x - float64(k*ln2High) - float64(k*ln2Low)
	sum := 1.0
	for n := float64(terms); n > 0; n-- {
		sum = 1 + float64(sum*r)/n
	}
	return math.Ldexp(sum, int(k))
}

// Log returns the natural logarithm of x, within three units of the last place.
func Log(x float64) float64 {
	const terms = 12 // of the series of artanh, for |s| ≤ 0.172
	switch {
	case x == 0:
		return math.Inf(-1)
	case !(x > 0):
		return math.NaN()
	case math.IsInf(x, 1):
		return x
	}
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = m+m, exponent-1
	}
	s, k := (m-1)/(m+1), float64(exponent)
	sum := 0.0
	for n := float64(2*terms - 1); n > 0; n -= 2 {
		sum = 2/n + float64(sum*float64(s*s))
	}
	return float64(k*ln2High) + (float64(k*ln2Low) + float64(s*sum))
}

// Pow returns xʸ. Its relative error is about |y·ln x| units of the last place. Zeros, infinities and
// NaN are handled as by math.Pow, whose results for them are exact.
func Pow(x, y float64) float64 {
	switch special := func(v float64) bool { return v == 0 || v != v || math.IsInf(v, 0) }; {
	case special(x) || special(y) || x == 1 || y == 1:
		return math.Pow(x, y)
	case y == 2:
		return x * x
	case x > 0:
		return Exp(float64(y * Log(x)))
	case y != math.Trunc(y):
		return math.NaN()
	case math.Mod(y, 2) != 0:
		return -Pow(-x, y)
	}
	return Pow(-x, y)
}
