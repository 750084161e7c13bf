package dtype

import "math"

// In returns the value of missing samples of a type. ok is false if no sample of it can be missing.
func (n Nodata) In(t Type) (v float64, ok bool) {
	v, ok = n.Value()
	return t.Nearest(v), ok && (t.IsFloat() || t.Nearest(v) == v)
}

// For returns the Nodata of samples that get the type t. The value stays if t has it. Otherwise it
// becomes the nearest one, as in GDAL; NaN becomes the least integer.
func (n Nodata) For(t Type) Nodata {
	v, ok := n.Value()
	switch {
	case !ok:
		return n
	case v != v && !t.IsFloat():
		v, _ = t.Range()
	case t == Float32 && !math.IsInf(v, 0):
		v = min(max(v, -math.MaxFloat32), math.MaxFloat32)
	}
	return NodataOf(t.Nearest(v))
}

// Gap tells missing samples from valid ones.
type Gap[T Number] struct {
	Value T // what is written for a missing sample
	Other T // the nearest valid sample: the next greater one, unless Value is the greatest or a positive float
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
	case t == Float32 && v == 0: // not a denormal number, which some programs read as 0
		return Gap[T]{T(v), T(math.Float32frombits(1 << 23))}, true
	case t == Float32:
		return Gap[T]{T(v), T(math.Nextafter32(float32(v), 0))}, true
	case v == t.White():
		return Gap[T]{T(v), T(v - 1)}, true
	}
	return Gap[T]{T(v), T(v + 1)}, true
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
