package mosaic

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/resample"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// A layer with resampling is computed as in GDAL: the file's bands and its mask are weighted with the file's own
// missing samples left out, and the brushes then paint that result as if it were the file.

// planFor returns how a layer with its axes is resampled, or nil if it shows the nearest pixels.
func (s *member) planFor(l *layer, h *source.Header) (*resample.Plan, error) {
	bilevel := h.Format == "tiff" && h.Stored.Bits == 1 // for which GDAL has a palette
	filter := cmp.Or(map[string]resample.Filter{vrt.Bilinear: resample.Linear, vrt.Cubic: resample.Cubic}[l.Resampling], resample.Area)
	switch {
	case l.Resampling == "" || l.x.Lo == l.x.Hi || l.y.Lo == l.y.Hi:
		return nil, nil
	case l.x.Whole() && l.y.Whole(): // in an overview
		return nil, nil
	case filter != resample.Area && (h.Stored.Palette != nil || bilevel): // as in GDAL
		return nil, nil
	case h.Stored.Palette != nil:
		return nil, errors.New("unsupported average of a palette's indexes; build the VRT with -r nearest")
	}
	p := &resample.Plan{Filter: filter, Type: s.kind, OneMask: true}
	for _, band := range s.bands {
		p.Bands = append(p.Bands, s.missingOf(band, h.Stored))
	}
	mask := resample.Band{Binary: true, Most: math.MaxUint8}
	if s.mask != noMask {
		p.Bands = append(p.Bands, mask)
	}
	axis := func(a vrt.Axis, size int) resample.Axis {
		return resample.Axis{Start: a.Start(), Step: a.Step(), Origin: a.Lo, First: a.First(l.Resampling), End: size, Extends: true}
	}
	if l.Resampling != vrt.Averaged {
		p.X, p.Y = axis(l.x, s.Size.X), axis(l.y, s.Size.Y)
		return p, nil
	}
	x, y := l.x.Stretched(), l.y.Stretched()
	mean := &resample.Plan{Filter: resample.Mean, Type: s.kind, Floats: true, Bands: make([]resample.Band, len(p.Bands))}
	mean.X = resample.Axis{Step: l.x.Step(), First: x.Lo, End: x.Hi, Covers: l.x.Covers}
	mean.Y = resample.Axis{Step: l.y.Step(), First: y.Lo, End: y.Hi, Covers: l.y.Covers}
	if !x.Whole() || !y.Whole() {
		p.X, p.Y, mean.Before = axis(x, s.Size.X), axis(y, s.Size.Y), p
	} else if s.mask != noMask {
		mean.Bands[len(s.bands)] = mask
	}
	return mean, nil
}

// missingOf says which samples of a band, from 1, have no weight. The kinds of masks are in GDAL's order.
func (s *member) missingOf(band int, stored samples.Layout) (b resample.Band) {
	b.Nodata = stored.Nodata
	switch {
	case stored.Nodatas != nil:
		b.Nodata = stored.Nodatas[band-1]
	case band <= len(stored.Key):
		b.Nodata = dtype.NodataOf(float64(stored.Key[band-1]))
	}
	switch {
	case s.mask != noMask:
		b.Mask = len(s.bands) + 1
	case b.Nodata == "" && alphaMasks(stored) && band != stored.Alpha:
		b.Mask = slices.Index(s.bands, stored.Alpha) + 1
	}
	if !s.kind.IsSigned() && stored.Bits < 8*s.kind.Bytes() {
		b.Most = float64(uint64(1)<<stored.Bits - 1)
	}
	return b
}
