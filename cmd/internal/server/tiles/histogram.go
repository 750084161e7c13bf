package tiles

import (
	"context"
	"fmt"
	"image"

	"halorun/cmd/internal/server/display"
)

// histogram returns the histogram of a band in the smallest level, so that all tiles agree on the
// automatic range.
func (v *view) histogram(ctx context.Context, band int, finished bool) (display.Histogram, error) {
	pl, key := v.byBand[band], fmt.Sprint(band, v.sharing(band))
	if h, known := pl.histograms.Load(key); known {
		return h.(display.Histogram), nil
	}
	rows, err := pl.top().area(ctx, pl.top().bounds())
	var sharing []display.Samples
	for _, b := range v.sharing(band) { // red, green and blue are in one plane
		sharing = append(sharing, v.samplesIn(rows, b))
	}
	all := display.Sorted(sharing...)
	own := all
	if len(sharing) > 1 {
		own = display.Sorted(v.samplesIn(rows, band))
	}
	h := display.NewHistogram(pl.samples.Type, own, display.Auto(pl.samples.Type, all).Short())
	if finished && err == nil {
		pl.histograms.Store(key, h)
	}
	return h, err
}

// Histogram returns the histogram of the first channel of a Look. It may still change unless it is
// finished.
func (p *Image) Histogram(ctx context.Context, l Look) (h display.Histogram, finished bool, err error) {
	v, err := p.view(l)
	if err != nil {
		return h, false, err
	}
	defer v.release()
	t, done, err := v.await(ctx, len(v.levels)-1)
	if err != nil {
		return h, false, v.later(err)
	}
	defer done()
	h, err = v.histogram(ctx, v.channels[0].Band, t.Finished)
	if err == nil && t.Finished && len(v.levels) > 1 {
		h.Peak, err = v.peak(ctx, v.channels[0].Band)
	}
	return h, t.Finished, v.later(err)
}

// peak returns a high sample of the full size, near the brightest pixel of the smallest level, or nil. That level has
// means, which lie far below the samples of small bright objects.
func (v *view) peak(ctx context.Context, band int) (*float64, error) {
	const reach = 64
	top, full := v.byBand[band].top(), v.byBand[band].levels[0]
	rows, err := top.area(ctx, top.bounds())
	if err != nil {
		return nil, err
	}
	x, y := v.samplesIn(rows, band).Brightest()
	at := image.Pt(int(float64(x)*top.Downsample[0]), int(float64(y)*top.Downsample[1]))
	rows, err = full.area(ctx, image.Rectangle{at, at}.Inset(-reach).Intersect(full.bounds()))
	sorted := display.Sorted(v.samplesIn(rows, band))
	if len(sorted) == 0 {
		return nil, err
	}
	return new(sorted[len(sorted)*199/200]), err
}
