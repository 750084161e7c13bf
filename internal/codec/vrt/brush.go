package vrt

import (
	"encoding/binary"
	"math"
	"sort"

	"halorun/kernels/dtype"
)

// Channel is the place of a band in rows of pixels.
type Channel struct {
	Type   dtype.Type
	At, Of int // sample At, from 0, of the Of samples of a pixel
}

// Brush puts a band of a file into a band of the image.
type Brush struct {
	Pick
	Src, Dst Channel
	Band     dtype.Type // of the band in the VRT, to which samples are rounded first
	Gain     float64    // multiplies them after that
	Valid    int        // the sample of a source pixel that is 0 where the pixel is skipped; negative: none
}

// copies reports whether the samples stay as they are.
func (b *Brush) copies() bool {
	return b.Src.Type == b.Band && b.Band == b.Dst.Type && b.unscaled()
}

func (b *Brush) unscaled() bool {
	return b.Ratio == 1 && b.Offset == 0 && b.Table == nil && b.Gain == 1
}

// Replace makes the Brush paint as if all samples that it does not skip were v.
func (b *Brush) Replace(v float64) { b.Ratio, b.Offset = 0, float64(v*b.Ratio)+b.Offset }

// Cleared returns an opaque Brush that paints as if all samples were 0.
func (b Brush) Cleared() Brush {
	b.Keyed, b.Valid = false, -1
	b.Replace(0)
	return b
}

// Join returns one Brush for all bands, if the given ones treat whole pixels alike.
func Join(brushes []Brush) []Brush {
	if len(brushes) == 0 {
		return nil
	}
	for i, b := range brushes {
		first := brushes[0]
		sameKey := b.Keyed == first.Keyed && math.Float64bits(b.Key) == math.Float64bits(first.Key)
		inPlace := b.Src == b.Dst && b.Src.At == i && b.Src.Of == len(brushes)
		if !b.copies() || !sameKey || b.Valid != first.Valid || !inPlace {
			return brushes
		}
	}
	whole := brushes[0]
	whole.Src.At, whole.Dst.At = all, all
	return []Brush{whole}
}

// all is Channel.At for all samples of a pixel.
const all = -1

// Copies reports whether the Brush replaces rows with those of the file.
func (b *Brush) Copies() bool { return b.Src.At == all && !b.Keyed && b.Valid < 0 }

// Paint puts a row of the file's pixels on as many pixels of the image.
func (b *Brush) Paint(dst, src []byte) {
	if b.Valid < 0 {
		b.run(dst, src)
		return
	}
	size := b.Src.Type.Bytes()
	from, to := b.Src.Of*size, b.Dst.Of*b.Dst.Type.Bytes()
	for x, n := 0, len(src)/from; x < n; x++ {
		first := x
		for at := x*from + b.Valid*size; x < n && (src[at] != 0 || size > 1 && b.Src.Type.At(src[at:], 0) != 0); at += from {
			x++
		}
		if x > first {
			b.run(dst[first*to:x*to], src[first*from:x*from])
		}
	}
}

// run paints pixels that no mask hides.
func (b *Brush) run(dst, src []byte) {
	from, to := b.Src, b.Dst
	if from.At == all {
		from.At, from.Of = 0, 1
		to = from
	}
	dense := from.Of == 1 && to.Of == 1
	switch size := to.Type.Bytes(); {
	case b.Ratio == 0 && !b.Keyed:
		var sample [8]byte
		to.Type.Set(sample[:], 0, b.value(0))
		spread(dst[to.At*size:], to.Of, sample[:], 0, size)
	case b.copies() && !b.Keyed && dense:
		copy(dst, src)
	case b.copies() && !b.Keyed:
		spread(dst[to.At*size:], to.Of, src[from.At*size:], from.Of, size)
	case b.copies() && size <= 2:
		b.skipIntegers(dst[to.At*size:], to.Of, src[from.At*size:], from.Of)
	case b.copies() && to.Type == dtype.Float32:
		d, s, key := dtype.View[float32](dst), dtype.View[float32](src), float32(b.Key)
		for i, k := to.At, from.At; i < len(d); i, k = i+to.Of, k+from.Of {
			if !near(s[k], key) {
				d[i] = s[k]
			}
		}
	case dense && !b.Keyed && b.unscaled() && holds(b.Band, from.Type):
		dtype.Convert(dst, to.Type, src, from.Type, 1, 0)
	default:
		copies := b.copies()
		for i, k := to.At, from.At; i*size < len(dst); i, k = i+to.Of, k+from.Of {
			switch v := from.Type.At(src, k); {
			case b.Keyed && b.isKey(v):
			case copies: // a float64 does not hold all integers
				copy(dst[i*size:][:size], src[k*size:])
			default:
				to.Type.Set(dst, i, b.value(v))
			}
		}
	}
}

// single reports whether GDAL computes with float32.
func (b *Brush) single() bool {
	return holds(dtype.Float32, b.Band) && (b.Src.Type.IsFloat() || b.Src.Type.Bytes() <= 2)
}

func (b *Brush) isKey(v float64) bool {
	if b.single() {
		return near(float32(v), float32(b.Key))
	}
	return near(v, b.Key)
}

// near reports whether GDAL takes a sample for the value of missing ones. It allows for the errors of
// float32, even in wider types.
func near[T float32 | float64](v, key T) bool {
	const epsilon = 1.0 / (1 << 23)
	return v == key || v != v && key != key || T(math.Abs(float64(v-key))) < T(epsilon*T(math.Abs(float64(v+key))))*2
}

// value returns the sample of the image for one of the file.
func (b *Brush) value(v float64) float64 {
	if b.Ratio == 0 {
		v = 0 // also for NaN
	}
	if b.Ratio != 1 || b.Offset != 0 {
		v = float64(v*b.Ratio) + b.Offset
		if b.single() {
			v = float64(float32(v))
		}
	}
	if t := b.Table; t != nil {
		switch i := sort.Search(len(t), func(i int) bool { return !(t[i][0] < v) }); {
		case i == 0 || i == len(t) || t[i][0] == v:
			v = t[min(i, len(t)-1)][1]
		default:
			v = t[i-1][1] + float64((v-t[i-1][0])*((t[i][1]-t[i-1][1])/(t[i][0]-t[i-1][0])))
		}
		if b.single() {
			v = float64(float32(v))
		}
	}
	return Rounded(v, b.Band) * b.Gain
}

// Rounded returns the sample of a type that GDAL makes of v: halves go away from zero.
func Rounded(v float64, t dtype.Type) float64 {
	if !t.IsFloat() {
		v = math.Round(v)
	}
	return t.Nearest(v)
}

// skipIntegers copies the samples of 8 or 16 bits that are not the key. The steps count samples.
func (b *Brush) skipIntegers(dst []byte, dstStep int, src []byte, srcStep int) {
	t := b.Src.Type
	if t.Nearest(b.Key) != b.Key {
		spread(dst, dstStep, src, srcStep, t.Bytes())
		return
	}
	bits, le := uint(8*t.Bytes()), binary.LittleEndian
	lane := uint64(1)<<bits - 1
	key, ones := uint64(int64(b.Key))&lane, math.MaxUint64/lane
	for low := ones * (lane >> 1); dstStep == 1 && srcStep == 1 && len(dst) >= 8 && len(src) >= 8; dst, src = dst[8:], src[8:] {
		s := le.Uint64(src)
		differs := s ^ key*ones
		taken := ((differs&low + low) | differs) &^ low >> (bits - 1) * lane // all bits of the samples that differ
		le.PutUint64(dst, s&taken|le.Uint64(dst)&^taken)
	}
	if bits == 8 {
		skip(dst, dstStep, src, srcStep, uint8(key))
	} else {
		skip(dtype.View[uint16](dst), dstStep, dtype.View[uint16](src), srcStep, uint16(key))
	}
}

func skip[T uint8 | uint16](dst []T, dstStep int, src []T, srcStep int, key T) {
	for i, k := 0, 0; i < len(dst); i, k = i+dstStep, k+srcStep {
		if v := src[k]; v != key {
			dst[i] = v
		}
	}
}

// spread copies samples of the given size. The steps count samples.
func spread(dst []byte, dstStep int, src []byte, srcStep, size int) {
	switch size {
	case 1:
		spreadOf[uint8](dst, dstStep, src, srcStep)
	case 2:
		spreadOf[uint16](dst, dstStep, src, srcStep)
	case 4:
		spreadOf[uint32](dst, dstStep, src, srcStep)
	default:
		spreadOf[uint64](dst, dstStep, src, srcStep)
	}
}

func spreadOf[T any](dst []byte, dstStep int, src []byte, srcStep int) {
	d, s := dtype.View[T](dst), dtype.View[T](src)
	for i, k := 0, 0; i < len(d); i, k = i+dstStep, k+srcStep {
		d[i] = s[k]
	}
}
