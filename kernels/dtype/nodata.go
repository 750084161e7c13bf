package dtype

import "math"

// In returns the value of missing samples of a type. ok is false if no sample of it can be missing.
func (n Nodata) In(t Type) (v float64, ok bool) {
	v, ok = n.Value()
	return t.Nearest(v), ok && (t.IsFloat() || t.Nearest(v) == v)
}

// For returns the Nodata of an image after its conversion to type t. The value stays if t can
// represent it. Otherwise a floating-point type gets the nearest value, and an integer type gets
// its Spare. The nearest integer would often be 0, which masks need as a valid sample.
func (n Nodata) For(t Type) Nodata {
	v, ok := n.Value()
	switch {
	case !ok:
		return n
	case !t.IsFloat() && t.Nearest(v) != v:
		return t.Spare()
	case t == Float32 && !math.IsInf(v, 0):
		v = min(max(v, -math.MaxFloat32), math.MaxFloat32)
	}
	return NodataOf(t.Nearest(v))
}

// Spare returns the value that valid samples need least, as gdal_calc chooses it for integers: the greatest
// unsigned or the least signed one. For floating point it is NaN.
func (t Type) Spare() Nodata {
	switch least, most := t.Range(); {
	case t.IsFloat():
		return NodataOf(math.NaN())
	case t.IsSigned():
		return NodataOf(least)
	default:
		return NodataOf(most)
	}
}

// Neighbour returns the valid sample that is nearest to the value v of missing ones: the next greater integer
// unless v is the greatest, or the next float32 towards 0.
func (t Type) Neighbour(v float64) float64 {
	switch {
	case t.IsFloat() && v == 0: // not a denormal number, which some programs read as 0
		return float64(math.Float32frombits(1 << 23))
	case t.IsFloat():
		return float64(math.Nextafter32(float32(v), 0))
	case v == t.White():
		return math.Floor(math.Nextafter(v, 0))
	}
	return math.Ceil(math.Nextafter(v, math.Inf(1)))
}

// Other returns the Neighbour of the value, or 0 if no sample of the type can be missing.
func (n Nodata) Other(t Type) float64 {
	if v, ok := n.In(t); ok {
		return t.Neighbour(v)
	}
	return 0
}

// Gap tells missing samples from valid ones.
type Gap[T Number] struct {
	Value T // what is written for a missing sample
	Other T // its Neighbour
}

// GapOf returns the Gap for samples of type T. ok is false if none of them can be missing.
func GapOf[T Number](n Nodata) (g Gap[T], ok bool) {
	t := Of[T]()
	v, ok := n.In(t)
	switch {
	case !ok:
		return g, false
	case v != v:
		nan := T(math.Float32frombits(NaNBits))
		return Gap[T]{nan, nan}, true
	}
	return Gap[T]{T(v), T(t.Neighbour(v))}, true
}

// Is reports whether a sample is missing. A NaN is, whatever the value.
func (g Gap[T]) Is(v T) bool { return v == g.Value || v != v }

// Valid returns what is written for a result that is not missing. A NaN is missing nevertheless.
func (g Gap[T]) Valid(v T) T {
	switch {
	case v == g.Value:
		return g.Other
	case v != v:
		return g.Value
	}
	return v
}
