package tiles

import (
	"context"
	"fmt"
	"image"
	"math"
	"slices"
	"strconv"

	"halorun/internal/codec/metadata"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/launcher/serve/preview"
	"halorun/ranks/raster"
)

// view is a plane with the bands that are shown.
type view struct {
	*plane
	shown []int // as in Plane
}

func (pl *plane) view(bands []int) view {
	if len(bands) == 0 {
		bands = pl.usual
	}
	return view{pl, bands}
}

// Tile is a part of a level, as a screen shows it.
type Tile struct {
	// PNG has only the upper rows while an overview is made, and is nil if there are none yet.
	PNG      []byte
	Range    preview.Stretch
	Finished bool    // otherwise rows or Range will change
	Progress float64 // of the overview for which it waits, from 0 to 1
	Damage   raster.Damage
}

func (v view) tile(ctx context.Context, number, column, row int, scale *raster.Scale) (*Tile, error) {
	l, t := v.levels[number], &Tile{Range: preview.Stretch{White: math.MaxUint8}, Finished: true}
	auto := scale == nil && v.samples.Type != dtype.Uint8 || scale != nil && scale.Auto
	if scale != nil {
		t.Range = preview.Stretch{Black: scale.Min, White: scale.Max}
	}
	needed := []*overview{l.overview}
	if auto {
		needed = append(needed, v.top().overview)
	}
	for _, o := range slices.Compact(needed) {
		if o == nil {
			continue
		}
		finished, err := o.await(ctx)
		if err != nil {
			return nil, err
		}
		if finished {
			t.Damage = max(t.Damage, o.damage)
		} else {
			t.Finished, t.Progress = false, o.progress()
		}
	}
	select {
	case v.picture.turns <- struct{}{}:
		defer func() { <-v.picture.turns }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	area := l.cell(image.Pt(Side, Side), column, row)
	rows, err := l.area(ctx, area)
	if err == nil && auto {
		t.Range, err = v.autoRange(ctx, t.Finished)
	}
	if err != nil || len(rows) == 0 {
		return t, err
	}
	meta := v.meta
	if !slices.Equal(v.shown, v.usual) {
		meta = metadata.Metadata{} // the profile is not one of these bands
	}
	shape, pixel := v.pick(rows)
	t.Damage = max(t.Damage, l.origin.reader.Damage())
	t.PNG, err = preview.PNG(rows, shape, pixel, t.Range, meta)
	return t, err
}

// autoRange returns the range of the smallest level, so that all tiles agree.
func (v view) autoRange(ctx context.Context, finished bool) (preview.Stretch, error) {
	name := fmt.Sprint(v.shown)
	if s, ok := v.ranges.Load(name); ok {
		return s.(preview.Stretch), nil
	}
	rows, err := v.top().area(ctx, v.top().bounds())
	if err != nil || len(rows) == 0 {
		return preview.Stretch{White: v.samples.Type.White()}, err
	}
	shape, pixel := v.pick(rows)
	s := short(preview.StretchOf(shape, pixel, rows))
	if finished {
		v.ranges.Store(name, s)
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

// pick replaces the rows by those of the shown bands and alpha, and describes them.
func (v view) pick(rows [][]byte) (kernels.Shape, kernels.Pixel) {
	s, size := v.samples, v.samples.Type.Bytes()
	shape := kernels.Shape{Width: len(rows[0]) / s.PixelBytes(), Height: len(rows), Channels: s.PixelBytes()}
	pixel := kernels.Pixel{Type: s.Type, Alpha: s.Alpha, Nodata: s.Nodata}
	if !v.anyBands || len(v.shown) == v.bands() && slices.Equal(v.shown, v.usual) {
		return shape, pixel
	}
	bands := v.shown
	if s.Alpha {
		bands = append(slices.Clip(bands), s.Channels)
	}
	shape.Channels = len(bands) * size
	for y, picked := range newRows(image.Pt(shape.Width, shape.Height), shape.Channels) {
		for x := range shape.Width {
			for i, band := range bands {
				copy(picked[x*shape.Channels+i*size:][:size], rows[y][(x*s.Channels+band-1)*size:])
			}
		}
		rows[y] = picked
	}
	return shape, pixel
}
