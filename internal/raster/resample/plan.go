package resample

import (
	"image"

	"halorun/kernels/dtype"
)

// Plan says how a result is made from a source. Both have pixels of the same interleaved samples. A Plan is safe
// for concurrent use.
type Plan struct {
	Filter Filter
	X, Y   Axis
	Type   dtype.Type
	Bands  []Band
	// OneMask lets a band's Mask alone say which samples are missing, or else its Nodata, as in a VRT. Any other NaN
	// is then a valid sample.
	OneMask bool
	Floats  bool // the result has float32 instead of Type
	// Before makes the pixels that this Plan weighs from those of the source. It may be nil. Its axes must
	// have positive steps, and be Extends.
	Before *Plan
}

// Band says which samples of a band are missing. A missing result is Nodata. Without one it is NaN, or 0 for
// integers and for bands with a Mask. A valid result that would be Nodata becomes its neighbour.
type Band struct {
	Nodata dtype.Nodata
	// Mask is the band, from 1, that is 0 where this one is missing, or 0. It may be the band itself. Otherwise it is
	// alpha, which also scales the weights of the linear and cubic filters.
	Mask int
	Most float64 // if not 0, the results are integers from 0 to Most
	// Binary makes all samples but 0 count as Most.
	Binary bool
}

// Result returns the type of the result's samples.
func (p *Plan) Result() dtype.Type {
	if p.Floats {
		return dtype.Float32
	}
	return p.Type
}

func (p *Plan) axes() (x, y axis) { return axis{p.X, p.Filter}, axis{p.Y, p.Filter} }

// Touching returns the part of an area of the result whose pixels need some of a rectangle of the source. The
// sizes of these parts add up over any division of the area, so they can count the uses of a decoded chunk.
func (p *Plan) Touching(area, source image.Rectangle) image.Rectangle {
	if p.Before != nil {
		source = p.Before.Touching(p.bounds(), source)
	}
	return p.touching(area, source)
}

func (p *Plan) touching(area, source image.Rectangle) (part image.Rectangle) {
	x, y := p.axes()
	part.Min.X, part.Max.X = x.touching(area.Min.X, area.Max.X, source.Min.X, source.Max.X)
	part.Min.Y, part.Max.Y = y.touching(area.Min.Y, area.Max.Y, source.Min.Y, source.Max.Y)
	if part.Empty() {
		return image.Rectangle{}
	}
	return part
}

// Inside returns the part of an area of the result that needs the source.
func (p *Plan) Inside(area image.Rectangle) image.Rectangle {
	return p.touching(area, p.bounds())
}

func (p *Plan) bounds() image.Rectangle { return image.Rect(p.X.First, p.Y.First, p.X.End, p.Y.End) }

// Under returns the rectangle of the source that an area of the result needs. It may be empty.
func (p *Plan) Under(area image.Rectangle) image.Rectangle {
	if p.Before != nil {
		return p.Before.Under(p.under(area))
	}
	return p.under(area)
}

func (p *Plan) under(area image.Rectangle) (source image.Rectangle) {
	if area = p.Inside(area); area.Empty() {
		return source
	}
	x, y := p.axes()
	source.Min.X, source.Max.X = x.under(area.Min.X, area.Max.X)
	source.Min.Y, source.Max.Y = y.under(area.Min.Y, area.Max.Y)
	return source
}
