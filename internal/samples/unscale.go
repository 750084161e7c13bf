package samples

import (
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

var errUnscaledRange = notice.Errorf("option unscale gives floating point, which needs option scale=MIN,MAX or auto: MIN becomes black and MAX white")

// chooseUnscaling applies Options.Unscale if it changes any band that may be delivered. The samples are then
// measurements, whatever else the file says about them.
func (p *plan) chooseUnscaling() error {
	l := &p.l
	for i, m := range p.o.Unscale {
		if len(p.o.Bands) > 0 && !slices.Contains(p.o.Bands, i+1) || len(p.o.Bands) == 0 && i+1 == l.Alpha {
			continue
		}
		if m.Scale == 0 {
			return option.Errorf("unscale", ": the scale of band %d is 0 or not a number; correct it with gdal_edit -scale", i+1)
		}
		p.Unscaled = p.Unscaled || m.IsScaled() || p.o.Policy.AlwaysUnscales
	}
	if p.Unscaled {
		l.Palette, l.ClearPalette, l.Inverted, l.NoRange = nil, false, false, errUnscaledRange
	}
	if p.Unscaled && p.o.Policy.Use == Picks {
		p.o.Policy.Use = Computes // so that a mask becomes NaN
	}
	return nil
}

// unscale adds the stage for Options.Unscale. Missing samples become NaN.
func (p *plan) unscale() {
	if !p.Unscaled {
		return
	}
	c, m := &p.colours, &p.missing
	u := unscaler{from: c.kind, missing: math.NaN()}
	for _, band := range p.Picked[:c.bands] {
		u.bands = append(u.bands, p.o.Unscale[band-1])
	}
	if m.stored() {
		u.missing = m.value
	}
	if m.stored() || p.Type.IsFloat() {
		m.value = math.NaN()
	}
	apply := u.wide
	switch to := p.floats(); {
	case to == dtype.Float64:
	case u.from == dtype.Uint8:
		apply = func(dst, src []byte, _ *work) { unscaleRow[uint8, float32](u, dst, src) }
	case u.from == dtype.Uint16:
		apply = func(dst, src []byte, _ *work) { unscaleRow[uint16, float32](u, dst, src) }
	case u.from == dtype.Int16:
		apply = func(dst, src []byte, _ *work) { unscaleRow[int16, float32](u, dst, src) }
	default:
		apply = func(dst, src []byte, w *work) {
			unscaleRow[float64, float32](u, dst, rowbuf.Bytes(w.load(src, u.from)))
		}
	}
	c.add(p.floats(), c.bands, apply)
}

type unscaler struct {
	from    dtype.Type
	bands   []metadata.Meaning
	missing float64
}

// wide gives float64.
func (u unscaler) wide(dst, src []byte, w *work) {
	unscaleRow[float64, float64](u, dst, rowbuf.Bytes(w.load(src, u.from)))
}

func unscaleRow[S uint8 | uint16 | int16 | float64, D float32 | float64](u unscaler, dst, src []byte) {
	from, to, nan := dtype.View[S](src), dtype.View[D](dst), D(math.Float32frombits(dtype.NaNBits))
	for first, band := range u.bands {
		for i := first; i < len(from); i += len(u.bands) {
			v := float64(from[i])
			result := D(float64(v*band.Scale) + band.Offset)
			if v == u.missing || v != v {
				result = nan
			}
			to[i] = result
		}
	}
}
