package tiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"slices"
	"time"

	"halorun/cmd/internal/server/display"
	"halorun/cmd/internal/server/preview"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
)

// view is the channels that are shown, and the planes that have their bands. These all have the same levels.
type view struct {
	*plane   // the first
	page     int
	image    display.Image
	channels []display.Channel
	shown    []int // as in Look.Bands, if they have chosen the channels
	shared   []int // bands that have one automatic range, so that hues stay
	auto     bool  // without a scale, all ranges are automatic
	own      bool  // the channels are the colours of a palette or of inks, and not stored bands
	planes   []*plane
	byBand   map[int]*plane
}

// view returns the view of a Look. The caller must release it.
func (p *Image) view(l Look) (*view, error) {
	v := &view{page: l.Page, byBand: make(map[int]*plane)}
	err := v.choose(p, l)
	for _, c := range v.channels {
		for _, band := range v.sharing(c.Band) {
			if err == nil {
				err = v.add(p, band)
			}
		}
	}
	if err != nil {
		v.release()
		return nil, err
	}
	v.plane = v.planes[0]
	return v, nil
}

// add opens the plane of a band.
func (v *view) add(p *Image, band int) error {
	page, stored := v.page, band
	switch {
	case v.byBand[band] != nil:
		return nil
	case p.Paged && band > len(p.channels):
		return RequestError{fmt.Errorf("the image has %d channels, not %d", len(p.channels), band)}
	case p.Paged:
		page, stored = p.pageOf(page, band-1), 1
	case v.own:
		stored = 0
	}
	pl, err := p.plane(page, stored, len(v.planes)+1)
	if err != nil {
		return err
	}
	v.byBand[band] = pl
	if slices.Contains(v.planes, pl) {
		pl.users.Done()
		return nil
	}
	v.planes = append(v.planes, pl)
	if !slices.EqualFunc(pl.levels, v.planes[0].levels, func(a, b *level) bool { return a.Level == b.Level }) {
		return &raster.InputError{Name: p.Name, Err: errors.New("the channels differ in size or levels; show one at a time")}
	}
	return nil
}

// sharing returns the bands whose samples decide the automatic range of one.
func (v *view) sharing(band int) []int {
	if slices.Contains(v.shared, band) {
		return v.shared
	}
	return []int{band}
}

func (v *view) release() {
	for _, pl := range v.planes {
		pl.users.Done()
	}
}

// later replaces an error by ErrLater if a plane of the view was closed in the meantime.
func (v *view) later(err error) error {
	if err != nil && slices.ContainsFunc(v.planes, func(pl *plane) bool { return pl.ctx.Err() != nil }) {
		return ErrLater
	}
	return err
}

// overviews returns the overviews that the given levels need, each once.
func (v *view) overviews(levels ...int) (all []*overview) {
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
	Ranges   []display.Range // of each channel
	Finished bool            // otherwise rows or Ranges will change
	Progress float64         // of the overview for which it waits, from 0 to 1
	Damage   raster.Damage
}

// patience is how long a request waits for overviews before it gets the finished rows.
const patience = 400 * time.Millisecond

// await starts the overviews that the given levels need, and waits for them for at most patience.
// It then takes one of Image.turns, which the caller releases with done. t has no pixels yet, only
// the progress and the damage of the overviews.
func (v *view) await(ctx context.Context, levels ...int) (t *Tile, done func(), err error) {
	needed := v.overviews(levels...)
	for _, o := range needed { // so that they are made side by side
		o.start()
	}
	t = &Tile{Finished: true}
	short, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, o := range needed {
		switch {
		case !o.await(short):
			t.Finished, t.Progress = false, o.progress()
		case o.err != nil:
			return nil, nil, o.err
		default:
			t.Damage = max(t.Damage, o.damage)
		}
	}
	select {
	case v.owner.turns <- struct{}{}:
		return t, func() { <-v.owner.turns }, nil
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
}

func (v *view) tile(ctx context.Context, number, column, row int) (*Tile, error) {
	levels := []int{number}
	if slices.ContainsFunc(v.channels, isAuto) {
		levels = append(levels, len(v.levels)-1)
	}
	t, done, err := v.await(ctx, levels...)
	if err != nil {
		return nil, err
	}
	defer done()
	bands, err := v.area(ctx, number, v.levels[number].cell(image.Pt(Side, Side), column, row))
	if err != nil {
		return nil, err
	}
	var layers []display.Layer
	for _, c := range v.channels {
		if isAuto(c) {
			h, err := v.histogram(ctx, c.Band, t.Finished)
			if err != nil {
				return nil, err
			}
			c.Range = &h.Auto
		}
		t.Ranges = append(t.Ranges, *cmp.Or(c.Range, new(display.Range)))
		layers = append(layers, display.Layer{Channel: c, Samples: bands[c.Band]})
	}
	first := layers[0].Samples
	if len(first.Rows) == 0 {
		return t, nil
	}
	for _, pl := range v.planes {
		t.Damage = max(t.Damage, pl.levels[number].origin.reader.Damage())
	}
	natural, meta := display.AreNatural(layers), metadata.Metadata{}
	if natural { // otherwise the profile is not one of these colours
		meta = v.meta
	}
	shape := kernels.Shape{Width: first.Width(), Height: len(first.Rows), Channels: first.Count}
	screen := display.Screen{Rows: first.Rows, Shape: shape, Alpha: first.Alpha}
	if !natural || first.Pixel != (kernels.Pixel{Alpha: first.Alpha}) {
		screen = display.Mix(layers)
	}
	t.PNG, err = preview.PNG(screen, meta)
	return t, err
}

func isAuto(c display.Channel) bool { return c.Range == nil && c.Colour != display.Labels }

// area returns a rectangle of a level, for each band that the view has. All have the same number of rows.
func (v *view) area(ctx context.Context, number int, r image.Rectangle) (map[int]display.Samples, error) {
	read, height := make(map[*plane][][]byte), r.Dy()
	for _, pl := range v.planes {
		rows, err := pl.levels[number].area(ctx, r)
		if err != nil {
			return nil, err
		}
		read[pl], height = rows, min(height, len(rows))
	}
	bands := make(map[int]display.Samples)
	for band, pl := range v.byBand {
		bands[band] = v.samplesIn(read[pl][:height], band)
	}
	return bands, nil
}

// samplesIn returns a band of some rows of its plane.
func (v *view) samplesIn(rows [][]byte, band int) display.Samples {
	pl, index := v.byBand[band], band-1
	if !v.own {
		index = max(0, slices.Index(pl.numbers, band)) // a channel that is a page is its only band
	}
	s := pl.samples
	return display.Samples{Rows: rows, Type: s.Type, Alpha: s.Alpha, Nodata: s.Nodata, Count: s.Channels, Index: index}
}
