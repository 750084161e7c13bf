package formula

import (
	"math"
	"slices"
)

// NamesNaN reports whether the formula has the word nan.
func (f *Formula) NamesNaN() bool { return f.has(func(s step) bool { return s.number != s.number }) }

// HasGuards reports whether the formula has valid or first.
func (f *Formula) HasGuards() bool {
	return f.has(func(s step) bool { return s.function != nil && s.function.guard })
}

// NamesMissing reports whether the program uses a band whose samples can be missing.
func (p *Program) NamesMissing() bool {
	return p.has(func(s step) bool { return s.band >= 0 && p.inputs[s.input].masks })
}

// MayGiveNaN reports whether the program may give NaN for samples that are not missing. It errs towards true.
func (p *Program) MayGiveNaN() bool {
	return slices.ContainsFunc(p.outputs, func(steps []step) bool { return math.IsInf(p.bound(steps), 1) })
}

// bound returns a limit for the magnitude of an expression. It is infinite unless the result is always finite.
func (p *Program) bound(steps []step) float64 {
	var stack []float64
	for i, s := range steps {
		v, t := math.Abs(float64(s.number)), p.inputs[s.input].Type
		if s.band >= 0 && t.IsFloat() {
			v = math.Inf(1)
		} else if s.band >= 0 {
			v = t.White() + 1
		} else if s.function != nil {
			rest := len(stack) - s.function.arguments
			v, stack = boundOf(s, stack[rest:], steps[i-1].function == nil && steps[i-1].band < 0), stack[:rest]
		}
		if !(v < math.MaxFloat32/2) {
			v = math.Inf(1)
		}
		if s.function != nil && s.function.guard && math.IsInf(v, 1) { // a missing result makes all after it missing
			return v
		}
		stack = append(stack, v)
	}
	return stack[0]
}

// boundOf returns the bound of a function for those of its arguments. exact says that the last one is a number.
func boundOf(s step, of []float64, exact bool) float64 {
	switch name, most := s.name, slices.Max(of); {
	case name == "valid" || !s.function.guard && (name == "and" || name == "or" || slices.Contains(comparisons, name)):
		return 1
	case name == "where" && !s.function.guard:
		return max(of[1], of[2])
	case math.IsInf(most, 1):
		return most
	case name == "+" || name == "-" || name == "hypot":
		return of[0] + of[1]
	case name == "*":
		return of[0] * of[1]
	case name == "/" && exact:
		return of[0] / of[1]
	case name == "%" && exact && of[1] > 0:
		return of[1]
	case name == "bit" && exact || name == "and" || name == "or":
		return 1
	case name == "atan2":
		return 4
	case name == "floor" || name == "round":
		return most + 1
	case slices.Contains([]string{"min", "max", "abs", negation, "first", "where"}, name):
		return most
	}
	return math.Inf(1)
}
