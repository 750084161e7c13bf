package tiles

import (
	"cmp"
	"context"
	"errors"
	"image"
	"slices"

	"halorun/cmd/internal/server/preview"
	"halorun/internal/codec/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/kernels"
)

// view is the bands that are shown, and the planes that have them. These all have the same levels and samples.
type view struct {
	*plane // the first
	planes []*plane
	shown  []int // as in Plane
	bands  []band
	rgb    bool // the bands share a range, so that hues stay
}

// band is the grey, red, green or blue of a view.
type band struct {
	number int // as in Look.Bands
	from   int // in view.planes
	index  int // in a pixel of that plane
	window [2]float64
}

// view returns the view of a Look. The caller must release it.
func (p *Picture) view(l Look) (v view, err error) {
	if len(l.Bands) == 0 {
		l.Bands = p.usual
	}
	read := slices.Clone(l.Bands)
	switch n := len(read); {
	case n > 0 && slices.Max(read) == 0:
		return v, RequestError{option.Errorf("bands", ": choose at least one band")}
	case n != 0 && n != 1 && n != 3:
		return v, RequestError{option.Errorf("bands", ": use one band for grey, or three for red, green and blue, not %d", n)}
	case p.Paged && slices.Max(read) > len(p.channels):
		return v, RequestError{option.Errorf("bands", ": the image has %d channels, not %d", len(p.channels), slices.Max(read))}
	}
	for i, number := range read {
		read[i] = cmp.Or(number, slices.Max(read)) // a dark band is a copy that gets an empty range
	}
	v.shown = l.Bands
	if p.Paged {
		err = v.addPages(p, l.Page, read)
	} else {
		err = v.addBands(p, l.Page, read)
	}
	if err != nil {
		v.release()
	}
	return v, err
}

// addBands adds bands of one page.
func (v *view) addBands(p *Picture, page int, read []int) (err error) {
	if v.plane, err = p.plane(Look{Page: page, Bands: read}); err != nil {
		return err
	}
	v.planes = []*plane{v.plane}
	if len(read) == 0 {
		v.shown, read = v.usual, v.usual
	}
	if v.rgb = len(read) == 0; v.rgb { // the colours of a palette or of inks
		for i := range v.plane.bands() {
			v.bands = append(v.bands, band{number: i + 1, index: i})
		}
		return nil
	}
	v.rgb = metadata.AreRGB(v.channels) && (len(v.channels) == 3 || len(v.channels) == 4 && v.samples.Alpha)
	for i, number := range read {
		b := band{number: v.shown[i], index: i}
		if v.anyBands {
			b.index = number - 1
		}
		if number <= len(v.channels) {
			b.window = v.channels[number-1].Window
		}
		v.bands = append(v.bands, b)
	}
	return nil
}

// addPages adds channels that are pages.
func (v *view) addPages(p *Picture, page int, read []int) error {
	for i, number := range read {
		pl, err := p.plane(Look{Page: p.pageOf(page, number-1), Bands: []int{1}})
		if err != nil {
			return err
		}
		if slices.Contains(v.planes, pl) {
			pl.users.Done()
		} else {
			v.planes = append(v.planes, pl)
		}
		v.plane = v.planes[0]
		if pl.samples != v.samples || !slices.EqualFunc(pl.levels, v.levels, func(a, b *level) bool { return a.Level == b.Level }) {
			return &raster.InputError{Name: p.Name, Err: errors.New("the channels differ in size, levels or samples; show one at a time with option bands")}
		}
		v.bands = append(v.bands, band{number: v.shown[i], from: slices.Index(v.planes, pl), window: p.channels[number-1].Window})
	}
	return nil
}

func (v view) release() {
	for _, pl := range v.planes {
		pl.users.Done()
	}
}

// overviews returns those that some levels need.
func (v view) overviews(levels ...int) (all []*overview) {
	for _, pl := range v.planes {
		for _, number := range levels {
			if o := pl.levels[number].overview; o != nil && !slices.Contains(all, o) {
				all = append(all, o)
			}
		}
	}
	return all
}

// Tile is a part of a level, as a screen shows it.
type Tile struct {
	// PNG has only the upper rows while an overview is made, and is nil if there are none yet.
	PNG      []byte
	Ranges   []preview.Stretch // one for all shown bands, or one for each
	Finished bool              // otherwise rows or Ranges will change
	Progress float64           // of the overview for which it waits, from 0 to 1
	Damage   raster.Damage
}

func (v view) tile(ctx context.Context, number, column, row int, scales []*raster.Scale) (*Tile, error) {
	t, parts := &Tile{Finished: true}, v.parts(scales)
	needed := v.overviews(number)
	if slices.ContainsFunc(parts, func(p part) bool { return p.scale.Auto }) {
		needed = v.overviews(number, len(v.levels)-1)
	}
	for _, o := range needed { // so that they are made side by side
		o.start()
	}
	for _, o := range needed {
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
	rows, shape, pixel, err := v.area(ctx, v.bands, number, v.levels[number].cell(image.Pt(Side, Side), column, row))
	for _, p := range parts {
		s := preview.Stretch{Black: p.scale.Min, White: p.scale.Max}
		if p.scale.Auto && err == nil {
			s, err = v.autoRange(ctx, p.bands, t.Finished)
		}
		t.Ranges = append(t.Ranges, s)
	}
	if err != nil || len(rows) == 0 {
		return t, err
	}
	meta, ranges := v.meta, slices.Clone(t.Ranges)
	if !slices.Equal(v.shown, v.usual) {
		meta = metadata.Metadata{} // the profile is not one of these bands
	}
	for i, b := range v.bands {
		if b.number == 0 {
			ranges = slices.Repeat(ranges, len(v.bands)/len(ranges))
			ranges[i] = preview.Stretch{}
		}
	}
	for _, pl := range v.planes {
		t.Damage = max(t.Damage, pl.levels[number].origin.reader.Damage())
	}
	t.PNG, err = preview.PNG(rows, shape, pixel, ranges, meta)
	return t, err
}

// area returns the rows of some bands and of alpha in a rectangle of a level, and describes them.
func (v view) area(ctx context.Context, bands []band, number int, r image.Rectangle) (rows [][]byte, _ kernels.Shape, _ kernels.Pixel, err error) {
	s, size, height := v.samples, v.samples.Type.Bytes(), r.Dy()
	if s.Alpha {
		bands = append(slices.Clip(bands), band{from: bands[0].from, index: s.Channels - 1})
	}
	shape, pixel := kernels.Shape{Width: r.Dx(), Channels: len(bands) * size}, kernels.Pixel{Type: s.Type, Alpha: s.Alpha, Nodata: s.Nodata}
	read, same := make([][][]byte, len(v.planes)), len(bands) == s.Channels
	for i, b := range bands {
		if read[b.from] == nil {
			if read[b.from], err = v.planes[b.from].levels[number].area(ctx, r); err != nil {
				return nil, shape, pixel, err
			}
		}
		height, same = min(height, len(read[b.from])), same && b.index == i && b.from == bands[0].from
	}
	shape.Height = height
	if same || height == 0 {
		return read[bands[0].from][:height], shape, pixel, nil
	}
	rows = newRows(image.Pt(shape.Width, height), shape.Channels)
	for y, row := range rows {
		for i, b := range bands {
			for x := range shape.Width {
				copy(row[x*shape.Channels+i*size:][:size], read[b.from][y][(x*s.Channels+b.index)*size:])
			}
		}
	}
	return rows, shape, pixel, nil
}
