package dtype

import "math"

// In returns the value of missing samples of a type. ok is false if no sample of it can be missing.
func (n Nodata) In(t Type) (v float64, ok bool) {
	v, ok = n.Value()
	return t.Nearest(v), ok && (t.IsFloat() || t.Nearest(v) == v)
}

// For returns the Nodata of samples that get the type t. The value stays if t has it. Otherwise floating
// point has the nearest one, and integers their Spare: the nearest one is often 0, which masks need.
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

// Other returns Gap.Other for a type that computes.
func (n Nodata) Other(t Type) float64 {
	return [...]func(Nodata) float64{otherOf[uint8], otherOf[uint16], otherOf[int16], otherOf[float32]}[t](n)
}

func otherOf[T Number](n Nodata) float64 {
	g, _ := GapOf[T](n)
	return float64(g.Other)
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
