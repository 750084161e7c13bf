package dtype

import (
	"math"
	"strconv"
)

// At returns sample i of a row. It is for single samples; whole rows need a loop over a View.
func (t Type) At(row []byte, i int) float64 {
	switch t {
	case Uint16:
		return float64(View[uint16](row)[i])
	case Int16:
		return float64(View[int16](row)[i])
	case Float32:
		return float64(View[float32](row)[i])
	case Int8:
		return float64(int8(row[i]))
	case Uint32:
		return float64(View[uint32](row)[i])
	case Int32:
		return float64(View[int32](row)[i])
	case Uint64:
		return float64(View[uint64](row)[i])
	case Int64:
		return float64(View[int64](row)[i])
	case Float64:
		return View[float64](row)[i]
	}
	return float64(row[i])
}

// Sample returns the bytes of the sample that is Nearest to v.
func (t Type) Sample(v float64) []byte {
	sample := make([]byte, t.Bytes())
	t.Set(sample, 0, v)
	return sample
}

// Set makes sample i of a row the one that is Nearest to v.
func (t Type) Set(row []byte, i int, v float64) {
	switch v = t.Nearest(v); {
	case t == Float32 && v != v:
		View[uint32](row)[i] = NaNBits
	case t == Float32:
		View[float32](row)[i] = float32(v)
	case t == Float64 && v != v:
		View[uint64](row)[i] = 0x7ff8 << 48
	case t == Float64:
		View[float64](row)[i] = v
	case t.Bytes() == 1:
		row[i] = byte(int64(v))
	case t.Bytes() == 2:
		View[uint16](row)[i] = uint16(int64(v))
	case t.Bytes() == 4:
		View[uint32](row)[i] = uint32(int64(v))
	case v == t.White(): // which float64 has rounded up
		View[uint64](row)[i] = math.MaxUint64
		if t == Int64 {
			View[int64](row)[i] = math.MaxInt64
		}
	case t == Int64:
		View[int64](row)[i] = int64(v)
	default:
		View[uint64](row)[i] = uint64(v)
	}
}

// Nodata is the value of missing samples, as the shortest text of a number, or "nan". It is "" if all
// samples are valid. Unlike a NaN, the text can be compared and written as JSON.
type Nodata string

// NodataOf returns the Nodata for a value.
func NodataOf(v float64) Nodata {
	if v != v {
		return "nan"
	}
	return Nodata(strconv.FormatFloat(v, 'g', -1, 64))
}

// Value returns the value of missing samples. ok is false if there is none.
func (n Nodata) Value() (v float64, ok bool) {
	v, err := strconv.ParseFloat(string(n), 64)
	return v, err == nil
}
