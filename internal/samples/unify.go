package samples

import (
	"math"
	"slices"
	"strconv"

	"halorun/kernels/dtype"
)

// ownNodata finds the file's values for the picked bands, and reports whether they differ.
func (p *plan) ownNodata() bool {
	own := slices.Compact(p.pickedNodata())
	p.Tag = p.l.Nodata
	if len(own) == 1 {
		p.Tag = own[0]
	}
	return len(own) > 1
}

func (p *plan) pickedNodata() []dtype.Nodata {
	own := slices.Repeat([]dtype.Nodata{p.l.Nodata}, len(p.Picked))
	for i := 0; p.l.Nodatas != nil && i < len(own); i++ {
		own[i] = p.l.Nodatas[p.Picked[i]-1]
	}
	return own
}

// widen changes the delivered type to floating point if the Policy allows it. NaN then marks
// missing samples, so no valid sample has to give up its value.
func (p *plan) widen() {
	switch rules := p.o.Policy; {
	case !p.keeps || p.o.Scale != nil || p.Unscaled:
	case rules.Use == ToFloats && !rules.Bits:
		p.Type = dtype.Float32
	case rules.Use == ToFloats && p.Type.Bytes() < 8:
		p.Type = p.floats()
	case rules.Depth != StoredValue || (p.o.Nodata != File && !rules.Widens) || p.Type.IsFloat():
	case p.Type.Bytes() < 4:
		p.Type = dtype.Float32
	default:
		p.Type = dtype.Float64
	}
	p.Converted = p.Converted || p.Type != p.l.Type
}

// floats returns the type of floating point for the stored samples.
func (p *plan) floats() dtype.Type {
	if t := p.l.Type; t == dtype.Float64 || p.o.Policy.Bits && t.Bytes() >= 4 && !t.IsFloat() {
		return dtype.Float64
	}
	return dtype.Float32
}

// missingValue recognises the missing samples of a band.
type missingValue struct {
	least, most float64 // NaN if no number is missing
	long        bool    // the sample must also have these bits: a float64 rounds integers of 64 bits
	bits        uint64
}

func missingValueOf(t dtype.Type, n dtype.Nodata) missingValue {
	v, ok := n.Value()
	sample, holds := held(t, v)
	switch {
	case ok && isLimit(t, v):
		last := math.Copysign(math.MaxFloat32, v)
		rounded := float64(float32(min(max(v, -math.MaxFloat32), math.MaxFloat32)))
		return missingValue{least: min(rounded, last), most: max(rounded, last)}
	case !ok || !holds:
		return missingValue{least: math.NaN(), most: math.NaN()}
	}
	h := missingValue{least: sample, most: sample}
	if whole, err := strconv.ParseInt(string(n), 10, 64); err == nil && t == dtype.Int64 {
		h.long, h.bits = true, uint64(whole)
	}
	if whole, err := strconv.ParseUint(string(n), 10, 64); err == nil && t == dtype.Uint64 {
		h.long, h.bits = true, whole
	}
	return h
}

// unify adds the stage that gives the missing samples of all bands one value, since operations know only one.
func (p *plan) unify() {
	m, c := &p.missing, &p.colours
	if m.origin < unified {
		return
	}
	from, to := c.kind, c.kind
	if p.o.Scale != nil || p.Unscaled {
		to = dtype.Float64
	} else if p.Type.IsFloat() {
		to = p.Type
	}
	m.value = p.spareValue(to)
	own := p.pickedNodata()
	if !p.Converted {
		p.OwnNodata = own
	}
	holes := make([]missingValue, len(own))
	for i, n := range own {
		holes[i] = missingValueOf(from, n)
	}
	sample, other, text := p.spare(to)
	switch {
	case p.o.Scale != nil || p.o.Policy.Depth == StoredValue || p.Unscaled:
	case m.origin == perBand:
		p.Notices.Addf("the bands have different nodata values: missing samples became %s", text)
	case p.o.Policy.OneNodata:
		p.Notices.Addf("the files mark missing samples in different ways: these became %s", text)
	}
	size := to.Bytes()
	c.add(to, c.bands, func(dst, src []byte, w *work) {
		values := w.load(src, from)
		if to == from {
			copy(dst, src)
		} else {
			store(dst, to, values)
		}
		moveOff(dst, sample, other)
		for band, h := range holes {
			for i := band; i < len(values); i += len(holes) {
				if values[i] >= h.least && values[i] <= h.most && (!h.long || dtype.View[uint64](src)[i] == h.bits) {
					copy(dst[i*size:], sample)
				}
			}
		}
	})
}
