package preview

import (
	"context"
	"math"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// Stretch is the range of samples that a screen shows from black to white.
type Stretch struct{ Black, White float64 }

// apply converts samples to 8 bits. An empty range makes all black.
func (s Stretch) apply(dst, src []byte, t dtype.Type) {
	if s.Black == s.White {
		clear(dst)
		return
	}
	gain := math.MaxUint8 / (s.White - s.Black)
	dtype.Convert(dst, dtype.Uint8, src, t, gain, -s.Black*gain)
}

// isPlain reports whether a screen shows such pixels as they are.
func isPlain(s kernels.Shape, p kernels.Pixel) bool {
	return p.Type == dtype.Uint8 && shownBands(s, p) == p.Bands(s)
}

// shownBands returns how many of the first bands a screen shows.
func shownBands(s kernels.Shape, p kernels.Pixel) int {
	if p.Bands(s) < 3 {
		return 1
	}
	return 3
}

// stretch returns one range for all views of a result, so that it keeps its look while it is moved. The range
// covers patches of the result, which have its noise, and a small copy of it, which misses no region.
func (p *Picture) stretch(ctx context.Context, plan *plan) (*Stretch, error) {
	if s := plan.shown.Load(); s != nil {
		return s, nil
	}
	s, pixel := &Stretch{0, math.MaxUint8}, plan.pixel()
	if pixel.Type == dtype.Uint8 {
		return s, nil
	}
	patches, err := p.sample(ctx, plan, true)
	if err != nil {
		return nil, err
	}
	c, err := p.choose(plan, len(p.layers)-1, whole)
	if err != nil {
		return nil, err
	}
	small, err := c.Compute(ctx, p.layers[c.layer].read, threads())
	if err != nil {
		return nil, err
	}
	*s = StretchOf(plan.out(), pixel, patches, small)
	plan.shown.Store(s)
	return s, nil
}

// StretchOf returns a range that covers nearly all valid samples in each set of rows.
func StretchOf(shape kernels.Shape, pixel kernels.Pixel, rows ...[][]byte) Stretch {
	var sets [][]float64
	for _, r := range rows {
		sets = append(sets, validSamples(r, shape, pixel))
	}
	for _, share := range []float64{0.005, 0} { // the second is for a few objects on an even ground
		s := Stretch{math.Inf(1), math.Inf(-1)}
		for _, sorted := range sets {
			n := int(share * float64(len(sorted)))
			if len(sorted) > 0 {
				s.Black, s.White = min(s.Black, sorted[n]), max(s.White, sorted[len(sorted)-1-n])
			}
		}
		if s.Black < s.White {
			return s
		}
	}
	return Stretch{0, pixel.Type.White()}
}

// validSamples returns finite samples of the shown bands, sorted. Large pictures give a part of theirs.
func validSamples(rows [][]byte, s kernels.Shape, p kernels.Pixel) (all []float64) {
	const most = 1 << 16 // pixels
	if len(rows) == 0 {
		return nil
	}
	nodata, marked := p.Nodata.In(p.Type)
	width := len(rows[0]) / s.Channels
	for i := 0; i < width*len(rows); i += width*len(rows)/most | 1 {
		for band := range shownBands(s, p) {
			if v := p.Type.At(rows[i/width][i%width*s.Channels:], band); v-v == 0 && !(marked && v == nodata) {
				all = append(all, v)
			}
		}
	}
	slices.Sort(all)
	return all
}

// show replaces the rows by grey or RGB of 8 bits. Pixels without data become transparent. ranges has one
// for all bands, or one for each.
func (p *Part) show(pixel kernels.Pixel, ranges ...Stretch) {
	t, in, bands := pixel.Type, p.Shape, shownBands(p.Shape, pixel)
	nodata, marked := pixel.Nodata.In(t)
	count, transparent := in.Channels/t.Bytes(), false
	scaled, other := make([]byte, in.Width*count), make([]byte, in.Width*count)
	for y, row := range p.Rows {
		ranges[0].apply(scaled, row, t)
		for band := 1; band < len(ranges); band++ {
			ranges[band].apply(other, row, t)
			for at := band; at < len(scaled); at += count {
				scaled[at] = other[at]
			}
		}
		out := make([]byte, 0, in.Width*(bands+1))
		for at := 0; at < len(scaled); at += count {
			alpha := byte(math.MaxUint8)
			if pixel.Alpha {
				alpha = byte(dtype.Uint8.Nearest(t.At(row, at+count-1) * math.MaxUint8 / t.White()))
			}
			if marked || t.IsFloat() {
				missing := true
				for band := 0; missing && band < bands; band++ {
					v := t.At(row, at+band)
					missing = math.IsNaN(v) || marked && v == nodata
				}
				if missing {
					alpha = 0
				}
			}
			out, transparent = append(append(out, scaled[at:at+bands]...), alpha), transparent || alpha < math.MaxUint8
		}
		p.Rows[y] = out
	}
	p.Shape.Channels, p.Alpha, p.Exact, p.Stretch, p.meta = bands+1, transparent, false, &ranges[0], metadata.Metadata{}
	if !transparent { // then a JPEG will do
		p.Shape.Channels = bands
		for y, row := range p.Rows {
			for x := range in.Width {
				copy(row[x*bands:], row[x*(bands+1):][:bands])
			}
			p.Rows[y] = row[:in.Width*bands]
		}
	}
}

// paint replaces rows of labels by their colours. A stretch would hide the first objects.
func (p *Part) paint() {
	p.Shape.Channels, p.Exact, p.meta = 3, false, metadata.Metadata{}
	for y, row := range p.Rows {
		p.Rows[y] = make([]byte, p.Shape.RowBytes())
		label.Paint(p.Rows[y], dtype.View[uint32](row))
	}
}
