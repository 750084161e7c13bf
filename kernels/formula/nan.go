package formula

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
)

// NamesNaN reports whether the formula has the word nan.
func (f *Formula) NamesNaN() bool {
	return slices.ContainsFunc(slices.Concat(f.outputs...), func(s step) bool { return s.number != s.number })
}

// MayGiveNaN reports whether the formula may give NaN for samples of a type. It errs towards true.
func (f *Formula) MayGiveNaN(t dtype.Type) bool {
	return slices.ContainsFunc(f.outputs, func(steps []step) bool { return math.IsInf(bound(steps, t), 1) })
}

// bound returns a limit for the magnitude of an expression. It is infinite unless the result is always finite.
func bound(steps []step, t dtype.Type) float64 {
	var stack []float64
	for i, s := range steps {
		v := math.Abs(float64(s.number))
		if s.band >= 0 && t.IsFloat() {
			v = math.Inf(1)
		} else if s.band >= 0 {
			v = t.White() + 1
		} else if s.function != nil {
			rest := len(stack) - s.function.arguments
			v, stack = boundOf(s.name, stack[rest:], steps[i-1].function == nil && steps[i-1].band < 0), stack[:rest]
		}
		if !(v < math.MaxFloat32/2) {
			v = math.Inf(1)
		}
		stack = append(stack, v)
	}
	return stack[0]
}

// boundOf returns the bound of a function for those of its arguments. exact says that the last one is a number.
func boundOf(function string, of []float64, exact bool) float64 {
	switch {
	case slices.Contains(comparisons, function):
		return 1
	case function == "where":
		return max(of[1], of[2])
	case function == "+" || function == "-":
		return of[0] + of[1]
	case function == "*":
		return of[0] * of[1]
	case function == "/" && exact && !math.IsInf(of[1], 1):
		return of[0] / of[1]
	case function == "min" || function == "max" || function == "abs" || function == negation:
		return slices.Max(of)
	}
	return math.Inf(1)
}
