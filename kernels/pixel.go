package kernels

import (
	"cmp"
	"fmt"
	"maps"
	"math"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Pixel says what the bytes of a pixel mean. It goes beside a Shape, whose Channels count these bytes: a
// grey image of float32 has four. The zero value is for 8-bit samples that are all valid.
type Pixel struct {
	Type   dtype.Type
	Alpha  bool // the last band is alpha
	Nodata dtype.Nodata
}

// Bands returns the number of samples in a pixel, without alpha.
func (p Pixel) Bands(s Shape) int {
	if p.Alpha {
		return s.Channels/p.Type.Bytes() - 1
	}
	return s.Channels / p.Type.Bytes()
}

// retyping is an op whose result may have another type than its input.
type retyping interface {
	outType(in dtype.Type) dtype.Type
}

// remarking is an op that chooses the value of its result's missing samples.
type remarking interface {
	outNodata() dtype.Nodata // "" keeps the value
}

// after returns the pixel of an op's result.
func (p Pixel) after(op Op) Pixel {
	if g, ok := op.(*Grid); ok {
		return g.OutPixel
	}
	if o, ok := op.(interface{ outPixel() Pixel }); ok {
		return o.outPixel()
	}
	if r, ok := op.(retyping); ok && r.outType(p.Type) != p.Type {
		if _, ok := p.Nodata.In(p.Type); !ok {
			p.Nodata = ""
		}
		p.Type = r.outType(p.Type)
		p.Nodata = p.Nodata.For(p.Type)
	}
	if r, ok := op.(remarking); ok {
		p.Nodata = cmp.Or(r.outNodata(), p.Nodata)
	}
	return p
}

// nodataBeside returns the value of missing samples for a result whose valid ones are 0 or high. It is ""
// unless the pixel's own value is one of the two.
func (p Pixel) nodataBeside(high float64) dtype.Nodata {
	if v, ok := p.Nodata.In(p.Type); !ok || v != 0 && v != p.Type.Nearest(high) {
		return ""
	}
	if spare := p.Type.Spare(); spare != dtype.NodataOf(high) {
		return spare
	}
	return dtype.NodataOf((p.Type.White() + 1) / 2)
}

// pixelKey is the key of Args under which Call.on stores the pixel. No parameter has that name.
const pixelKey = ""

// Pixel returns the pixel of the image for which Definition.Build is called.
func (a Args) Pixel() Pixel { return a[pixelKey].pixel }

// Type returns the type of its samples.
func (a Args) Type() dtype.Type { return a.Pixel().Type }

// level says how a parameter depends on the type of samples.
type level int

const (
	noLevel     level = iota
	sampleLevel       // a value that samples may have
	spanLevel         // a difference between samples; its limits grow with the type's range
)

// on returns the arguments for an image with the given pixel. Levels are in units of its samples.
func (c Call) on(pixel Pixel) (Args, error) {
	a := maps.Clone(c.Args)
	if a == nil {
		a = Args{}
	}
	a[pixelKey] = value{pixel: pixel}
	for _, p := range c.Def.Params {
		if p.level == noLevel {
			continue
		}
		v, err := p.inUnits(a[p.Name], pixel.Type)
		if err != nil {
			return nil, fmt.Errorf("%s=%s: %w", p.Name, p.format(a[p.Name]), err)
		}
		a[p.Name] = value{number: v}
	}
	return a, nil
}

// inUnits converts a level to units of a type, and checks its limits, which Param has for 8 bits.
func (p Param) inUnits(given value, t dtype.Type) (float64, error) {
	const white8 = math.MaxUint8
	v, least, most := given.number, p.Min*t.White()/white8, p.Max*t.White()/white8
	switch {
	case given.omitted:
		v = v * t.White() / white8
	case given.percent:
		v = v * t.White() / 100
	}
	whole := p.Kind == KindInt && !t.IsFloat()
	if whole && (given.omitted || given.percent) {
		v = math.Round(v)
	}
	switch {
	case t == dtype.Uint8:
	case p.level == sampleLevel:
		least, most = t.Range()
	case t.IsFloat(): // its samples may have any size
		most = math.Inf(1)
		if least < 0 {
			least = -most
		} else if least > 0 {
			least = 0x1p-126
		}
	case t.IsSigned():
		least, most = 2*least, 2*most+1
	}
	if p.level == spanLevel && p.Min > 0 { // 16 bits often hold only 10 or 12
		least = min(least, p.Min)
	}
	switch {
	case v > most && t == dtype.Uint8:
		return 0, notice.Errorf("must be from %.7g to %.7g for %v samples", least, most, t)
	case v < least || v > most:
		return 0, fmt.Errorf("must be from %.7g to %.7g for %v samples", least, most, t)
	case whole && v != math.Trunc(v):
		return 0, fmt.Errorf("must be an integer for %v samples", t)
	}
	return v, nil
}

// sample is a type of samples. Operations that move samples work on pixels of any number of bytes;
// those that compute with samples have a type parameter.
type sample = dtype.Number

// typed returns the samples of a row.
func typed[T any](row []byte) []T { return dtype.View[T](row) }

// converted returns the op that gives each sample v another type, as gain·v + offset.
func converted(from, to dtype.Type, gain, offset float64) pointwise {
	return pointwise{
		from: from, to: to,
		row: func(dst, src []byte) { dtype.Convert(dst, to, src, from, gain, offset) },
		pixel: func(out, in []float64) {
			for i, v := range in {
				out[i] = to.Nearest(float64(gain*v) + offset)
			}
		},
	}
}
