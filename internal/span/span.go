// Package span has the interval for packages that cannot import kernels.
package span

// Span is the half-open interval [Lo, Hi) of rows, columns or samples. A kernels.Rows converts to it.
type Span struct{ Lo, Hi int }

// Len returns the length. It is 0 if Hi is less than Lo.
func (s Span) Len() int { return max(0, s.Hi-s.Lo) }

// Clamp returns the part of s that lies within [0, n).
func (s Span) Clamp(n int) Span { return s.Intersect(Span{0, n}) }

// Intersect returns the part that is in both s and o.
func (s Span) Intersect(o Span) Span {
	lo := max(s.Lo, o.Lo)
	return Span{lo, max(lo, min(s.Hi, o.Hi))}
}

// Hull returns the smallest span that contains s and o.
func (s Span) Hull(o Span) Span { return Span{min(s.Lo, o.Lo), max(s.Hi, o.Hi)} }

// Grow returns s with n more at each end.
func (s Span) Grow(n int) Span { return Span{s.Lo - n, s.Hi + n} }

// Shifted returns s with n added to both ends.
func (s Span) Shifted(n int) Span { return Span{s.Lo + n, s.Hi + n} }
