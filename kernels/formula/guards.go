package formula

// guards has the variants of "and", "or" and "where" that can give a valid result for a missing
// argument. The parser chooses them if a condition calls valid, so that "where(valid(x) and
// x>0,x,0)" is never missing. An expression without any guard is missing wherever one of its bands
// is missing.
var guards = map[string]*function{
	"and": guard(2, func(x, y, _ float64) float64 { return bothKnown(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, bothKnown)
	}),
	"or": guard(2, func(x, y, _ float64) float64 { return eitherKnown(x, y) }, func(dst, x, y, _ []float32) {
		each(dst, x, y, eitherKnown)
	}),
	"where": guard(3, func(c, x, y float64) float64 {
		if c != c {
			return c
		}
		return where(c, x, y)
	}, func(dst, c, x, y []float32) {
		chooseMany(dst, c, x, y)
		orMissing.many(dst, dst, c, nil)
	}),
}

// guard returns a function that is a guard. many never gets the same strip as dst and as an argument.
func guard(arguments int, one func(x, y, z float64) float64, many func(dst, x, y, z []float32)) *function {
	return &function{arguments: arguments, one: one, many: many, guard: true}
}

// bothKnown is "and" in Kleene's logic, with NaN for unknown.
func bothKnown[T float32 | float64](x, y T) T {
	switch {
	case x == 0 || y == 0:
		return 0
	case x != x || y != y:
		return T(nan)
	}
	return 1
}

// eitherKnown is "or" in Kleene's logic.
func eitherKnown[T float32 | float64](x, y T) T {
	switch {
	case x != 0 && x == x || y != 0 && y == y:
		return 1
	case x != x || y != y:
		return T(nan)
	}
	return 0
}

var valid = guard(1, func(x, _, _ float64) float64 { return truth(x == x) }, func(dst, x, _, _ []float32) {
	equal.many(dst, x, x, nil)
})

var firstValid = guard(2, func(x, y, _ float64) float64 { return where(truth(x == x), x, y) }, func(dst, x, y, _ []float32) {
	equal.many(dst, x, x, nil)
	chooseMany(dst, dst, x, y)
})
