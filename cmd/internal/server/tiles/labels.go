package tiles

import (
	"context"
	"errors"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"

	"halorun/cmd/internal/server/display"
	"halorun/cmd/internal/server/preview"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	rasterview "halorun/internal/raster/view"
)

// Labels is a layer over an image. Its tiles lie on the image's grid, whatever the size and place of its own pixels.
type Labels struct {
	*Image
	Notices []string

	under *Image
	// pages[i][0] is the page of the labels for page i of the image.
	pages [][]int // both from 0; nil if the labels have one page
}

// OpenLabels opens a file of labels, and aligns it with p by its place on the map or by its size,
// as 'halorun convert --with' aligns a second input.
func (p *Image) OpenLabels(ctx context.Context, c Config) (*Labels, error) {
	c.labels = true
	own, err := Open(ctx, c)
	if err != nil {
		return nil, err
	}
	l := &Labels{Image: own, under: p}
	if err := l.align(ctx); err != nil {
		own.Close()
		return nil, &raster.InputError{Name: c.Name, Err: err}
	}
	return l, nil
}

func (l *Labels) align(ctx context.Context) (err error) {
	if l.Pages > 1 {
		if l.pages, err = new(rasterview.Match).Planes(l.under.arranged, l.arranged); err != nil {
			return notice.Text(strings.NewReplacer("INPUT", string(notice.Quote(l.under.Name)), "a partner needs", "labels need").Replace(string(notice.TextOf(err)))).Err()
		}
	}
	o, err := l.over(l.under.First().Page)
	if err != nil {
		return err
	}
	defer o.release()
	l.Notices = append(o.placeNotices.In(l.under.Wording), o.notices...)
	if o.stored.Bands > 1 && !(o.stored.Bands == 2 && o.samples.Alpha) {
		return fmt.Errorf("labels have one band, not %d; to see another image, start another 'halorun view'", o.stored.Bands)
	}
	left, top := o.place.At(0, 0)
	right, bottom := o.place.At(float64(o.size.X), float64(o.size.Y))
	if !image.Rect(int(left), int(top), int(math.Ceil(right)), int(math.Ceil(bottom))).Overlaps(o.levels[0].bounds()) {
		return fmt.Errorf("it lies outside of %s on the map", l.under.Name)
	}
	if !o.samples.Type.IsFloat() { // ImageJ has labels of more than 16 bits only as floats
		return nil
	}
	bands, err := o.area(ctx, len(o.levels)-1, o.top().bounds())
	if slices.ContainsFunc(display.Sorted(bands[1]), func(v float64) bool { return v != math.Trunc(v) }) {
		return errors.New("labels are whole numbers, but it has fractions; make labels with the operation components")
	}
	return err
}

// overlay is the view of the labels over a page of the image.
type overlay struct {
	*view
	size         image.Point        // of the image
	place        metadata.Placement // from its pixels to those of the labels
	placeNotices notice.List
}

// over returns the overlay of a page. The caller must release it.
func (l *Labels) over(page int) (o overlay, err error) {
	look := Look{Page: 1, Bands: []int{1}}
	if l.pages != nil {
		look.Page = l.pages[max(1, page)-1][0] + 1
	}
	under, err := l.under.plane(page, anyBand, 0)
	if err != nil {
		return o, err
	}
	defer under.users.Done()
	if o.view, err = l.view(look); err != nil {
		return o, err
	}
	o.size = under.levels[0].bounds().Size()
	if o.place, o.placeNotices, err = o.levels[0].reader.PlaceOn(under.levels[0].reader); err != nil {
		o.release()
		return o, RequestError{err}
	}
	return o, nil
}

// mostZoom limits the levels of labels in both directions.
const mostZoom = 40

// Tile returns a tile whose pixels are 2^level of the image wide. Levels below 0 keep outlines thin in a close view.
func (l *Labels) Tile(ctx context.Context, page, level, column, row int, outlines bool) (*Tile, error) {
	o, err := l.over(page)
	if err != nil {
		return nil, err
	}
	defer o.release()
	step := math.Ldexp(1, level)
	if level < -mostZoom || level > mostZoom || min(column, row) < 0 ||
		float64(column)*Side*step >= float64(o.size.X) || float64(row)*Side*step >= float64(o.size.Y) {
		return nil, RequestError{fmt.Errorf("the labels have no tile %d/%d/%d", level, column, row)}
	}
	number := 0
	for number+1 < len(o.levels) && o.levels[number+1].shrinks() <= 1.2*step*max(math.Abs(o.place[0]), math.Abs(o.place[4])) {
		number++
	}
	t, done, err := o.await(ctx, number)
	if err != nil {
		return nil, o.later(err)
	}
	defer done()
	from := o.levels[number]
	xs, left, right := picks(column, step*o.place[0]/from.Downsample[0], o.place[2]/from.Downsample[0], from.Width)
	ys, top, bottom := picks(row, step*o.place[4]/from.Downsample[1], o.place[5]/from.Downsample[1], from.Height)
	if left >= right || top >= bottom {
		return t, nil
	}
	bands, err := o.area(ctx, number, image.Rect(left, top, right, bottom))
	if err != nil {
		return nil, o.later(err)
	}
	samples, ids := bands[1], make([][]uint64, len(ys))
	for j, y := range ys {
		if j > 0 && y == ys[j-1] {
			ids[j] = ids[j-1]
			continue
		}
		ids[j] = make([]uint64, len(xs))
		for i, x := range xs {
			if x >= left && x < right && y >= top && y < top+len(samples.Rows) {
				ids[j][i] = samples.ID(x-left, y-top)
			}
		}
	}
	width := 0
	switch {
	case outlines && level < 0:
		width = 2
	case outlines:
		width = 1
	}
	t.PNG, err = preview.PNG(display.Paint(ids, width), metadata.Metadata{})
	return t, err
}

// picks maps one axis of a tile, with its margins, to a level of the labels. all has the level's
// coordinate for each pixel of the tile. The range [first, end) covers the coordinates that lie
// within the level.
func picks(tile int, step, offset float64, size int) (all []int, first, end int) {
	for i := -display.Margin; i < Side+display.Margin; i++ {
		at := math.Floor(float64((float64(tile*Side+i)+0.5)*step) + offset)
		all = append(all, int(min(max(at, -1), float64(size))))
	}
	return all, max(0, slices.Min(all)), min(size, slices.Max(all)+1)
}

// At returns the label at a point of a page of the image, or "" if there is none.
func (l *Labels) At(ctx context.Context, page int, x, y float64) (string, error) {
	o, err := l.over(page)
	if err != nil {
		return "", err
	}
	defer o.release()
	x, y = o.place.At(x, y)
	values, err := l.Values(ctx, Look{Page: o.page, Bands: []int{1}}, x, y)
	if len(values) == 0 {
		return "", err
	}
	return values[0].Sample, nil
}
