package raster

import (
	"cmp"
	"errors"
	"image"
	"math"
	"slices"

	"halorun/internal/codec/samples"
	"halorun/internal/codec/vrt"
	"halorun/internal/raster/resample"
	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// A layer with resampling is computed as in GDAL: the file's bands and its mask are weighted with the file's own
// missing samples left out, and the brushes then paint that result as if it were the file.

// planFor returns how a layer with its axes is resampled, or nil if it shows the nearest pixels.
func (s *source) planFor(l *layer, h *header) (*resample.Plan, error) {
	bilevel := h.Format == "tiff" && h.stored.Bits == 1 // for which GDAL has a palette
	filter := cmp.Or(map[string]resample.Filter{vrt.Bilinear: resample.Linear, vrt.Cubic: resample.Cubic}[l.Resampling], resample.Area)
	switch {
	case l.Resampling == "" || l.x.Lo == l.x.Hi || l.y.Lo == l.y.Hi:
		return nil, nil
	case l.x.Whole() && l.y.Whole(): // in an overview
		return nil, nil
	case filter != resample.Area && (h.stored.Palette != nil || bilevel): // as in GDAL
		return nil, nil
	case h.stored.Palette != nil:
		return nil, errors.New("unsupported average of a palette's indexes; build the VRT with -r nearest")
	}
	p := &resample.Plan{Filter: filter, Type: s.kind, OneMask: true}
	for _, band := range s.bands {
		p.Bands = append(p.Bands, s.missingOf(band, h.stored))
	}
	mask := resample.Band{Binary: true, Most: math.MaxUint8}
	if s.mask != noMask {
		p.Bands = append(p.Bands, mask)
	}
	axis := func(a vrt.Axis, size int) resample.Axis {
		return resample.Axis{Start: a.Start(), Step: a.Step(), Origin: a.Lo, First: a.First(l.Resampling), End: size, Extends: true}
	}
	if l.Resampling != vrt.Averaged {
		p.X, p.Y = axis(l.x, s.size.X), axis(l.y, s.size.Y)
		return p, nil
	}
	x, y := l.x.Stretched(), l.y.Stretched()
	mean := &resample.Plan{Filter: resample.Mean, Type: s.kind, Floats: true, Bands: make([]resample.Band, len(p.Bands))}
	mean.X = resample.Axis{Step: l.x.Step(), First: x.Lo, End: x.Hi, Covers: l.x.Covers}
	mean.Y = resample.Axis{Step: l.y.Step(), First: y.Lo, End: y.Hi, Covers: l.y.Covers}
	if !x.Whole() || !y.Whole() {
		p.X, p.Y, mean.Before = axis(x, s.size.X), axis(y, s.size.Y), p
	} else if s.mask != noMask {
		mean.Bands[len(s.bands)] = mask
	}
	return mean, nil
}

// missingOf says which samples of a band, from 1, have no weight. The kinds of masks are in GDAL's order.
func (s *source) missingOf(band int, stored samples.Layout) (b resample.Band) {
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

// paintResampled paints a layer that has a plan.
func (m *mosaic) paintResampled(l *layer, area image.Rectangle, rows [][][]byte) error {
	const mostSourceRows = 1 << 16 // whose weights are in memory
	shown, size := l.plan.Inside(l.shown(area)), len(l.plan.Bands)*l.plan.Result().Bytes()
	if shown.Empty() {
		return nil
	}
	width := min(l.source.columnsFor(l.plan), shown.Dx())
	height := min(shown.Dy(), max(1, min(partBytes/size/width, int(mostSourceRows/max(1, l.plan.Y.Step)))))
	held := cellBuffer(width * height * size)
	defer recycleCell(held)
	for part := range cellsOf(shown.Sub(shown.Min), image.Pt(width, height)) {
		part = part.Add(shown.Min).Intersect(shown)
		weighted := rowbuf.In(held, part.Dy(), part.Dx()*size)
		if err := m.spill.resample(l.source, l.plan, part, weighted); err != nil {
			return err
		}
		for k, row := range weighted {
			m.paintRow(l, rows, part.Sub(area.Min), k, row)
		}
	}
	return nil
}
