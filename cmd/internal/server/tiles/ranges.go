package tiles

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"

	"halorun/cmd/internal/server/preview"
	"halorun/internal/raster"
	"halorun/kernels/dtype"
)

// part is bands that share a range.
type part struct {
	bands []band
	scale *raster.Scale
}

// parts returns all bands together, or each alone. scales is as in Look.
func (v view) parts(scales []*raster.Scale) (parts []part) {
	var shared *raster.Scale
	if len(scales) == 1 {
		shared = scales[0]
	}
	auto := &raster.Scale{Auto: true}
	if shared != nil && !shared.Auto || v.rgb {
		return []part{{v.bands, cmp.Or(shared, v.usualRange(v.bands...), auto)}}
	}
	for i, b := range v.bands {
		own := shared
		if len(scales) == len(v.bands) {
			own = scales[i]
		}
		parts = append(parts, part{v.bands[i : i+1], cmp.Or(own, v.usualRange(b), auto)})
	}
	return parts
}

// usualRange returns the range that covers those that the file has for some bands, or else that of 8 bits, or nil.
func (v view) usualRange(bands ...band) *raster.Scale {
	all, known := &raster.Scale{Min: math.Inf(1), Max: math.Inf(-1)}, v.picture.Read.Project == ""
	for _, b := range bands {
		all.Min, all.Max, known = min(all.Min, b.window[0]), max(all.Max, b.window[1]), known && b.window[0] < b.window[1]
	}
	switch {
	case known:
		return all
	case v.samples.Type == dtype.Uint8:
		return &raster.Scale{Max: math.MaxUint8}
	}
	return nil
}

// autoRange returns the range of some bands in the smallest level, so that all tiles agree.
func (v view) autoRange(ctx context.Context, bands []band, finished bool) (preview.Stretch, error) {
	known, name := &v.planes[bands[0].from].ranges, ""
	for _, b := range bands {
		name += fmt.Sprint(b.index, ",")
	}
	if s, ok := known.Load(name); ok {
		return s.(preview.Stretch), nil
	}
	rows, shape, pixel, err := v.area(ctx, bands, len(v.levels)-1, v.top().bounds())
	if err != nil || len(rows) == 0 {
		return preview.Stretch{White: v.samples.Type.White()}, err
	}
	s := short(preview.StretchOf(shape, pixel, rows))
	if finished {
		known.Store(name, s)
	}
	return s, nil
}

// short returns a range with numbers that are easy to read, and differ little.
func short(s preview.Stretch) preview.Stretch {
	round := func(v float64) float64 {
		for digits := 5; ; digits++ {
			r, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64) // always a number
			if math.Abs(r-v) <= (s.White-s.Black)/1e4 {
				return r
			}
		}
	}
	return preview.Stretch{Black: round(s.Black), White: round(s.White)}
}
