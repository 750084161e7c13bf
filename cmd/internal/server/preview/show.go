package preview

import (
	"context"
	"fmt"
	"slices"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// Bands describes the bands of a result, for the controls of the display.
type Bands struct {
	display.Image
	Histograms []display.Histogram `json:"histograms"`
	LikeInput  bool                `json:"like_input"` // the input has the same type and number of bands
}

// Bands describes the result of a view. Each band takes a turn of its own, since a thousand bands would hold up
// all other previews for many seconds.
func (c *Copies) Bands(ctx context.Context, p *Image, v View) (*Bands, error) {
	var plan *plan
	err := c.inTurn(ctx, func() (err error) {
		plan, err = p.plan(ctx, v.Chain, v.Canvas)
		return err
	})
	if err != nil {
		return nil, err
	}
	b, in := &Bands{Image: plan.describe(v)}, p.layers[0]
	b.LikeInput = b.Type == in.pixel.Type && len(b.All) == in.pixel.Bands(in.shape)
	b.Histograms = make([]display.Histogram, len(b.All))
	for i, channel := range b.All {
		err := c.inTurn(ctx, func() (err error) {
			b.Histograms[i], err = p.histogram(ctx, plan, channel.Band, b.Sharing(channel.Band))
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return b, nil
}

func (p *plan) describe(v View) display.Image {
	return display.DescribeResult(v.Output.Image, p.pixel().Bands(p.out()), p.pixel().Type, p.adapted.Result.Labels)
}

// samples returns a band, from 1, of rows of the result.
func (p *plan) samples(rows [][]byte, band int) display.Samples {
	return display.Samples{Rows: rows, Pixel: p.pixel(), Count: p.out().Channels / p.pixel().Type.Bytes(), Index: band - 1}
}

// histogram returns the histogram of a band of the result. It does not depend on the view, so that
// the contrast stays while a user pans. The automatic range comes from the bands in sharing. The
// range covers both patches of the result, which keep its noise, and the whole result on a small
// layer, which misses no region.
func (p *Image) histogram(ctx context.Context, plan *plan, band int, sharing []int) (display.Histogram, error) {
	key := fmt.Sprint(band, sharing)
	if h, known := plan.histograms.Load(key); known {
		return h.(display.Histogram), nil
	}
	if plan.surveyed.Load() == nil {
		patches, err := p.sample(ctx, plan, true)
		if err != nil {
			return display.Histogram{}, err
		}
		c, err := p.choose(plan, len(p.layers)-1, whole)
		if err != nil {
			return display.Histogram{}, err
		}
		small, err := c.Compute(ctx, p.layers[c.layer].read, threads())
		if err != nil {
			return display.Histogram{}, err
		}
		plan.surveyed.Store(&[2][][]byte{patches, small})
	}
	var sets [][]float64
	for _, rows := range plan.surveyed.Load() {
		var bands []display.Samples
		for _, b := range sharing {
			bands = append(bands, plan.samples(rows, b))
		}
		sets = append(sets, display.Sorted(bands...))
	}
	own, t := sets[1], plan.pixel().Type
	if len(sharing) > 1 {
		own = display.Sorted(plan.samples(plan.surveyed.Load()[1], band))
	}
	h := display.NewHistogram(t, own, display.Auto(t, sets...))
	plan.histograms.Store(key, h)
	return h, nil
}

// show converts the samples of a part to the colours of a screen. Grey or RGB of 8 bits that needs
// no conversion stays unchanged.
func (p *Image) show(ctx context.Context, plan *plan, v View, part *Part) error {
	m, channels := plan.describe(v), v.Show
	if channels == nil {
		channels = m.Usual
	}
	chosen := v.Show != nil || v.Usual
	if !chosen { // the first three bands in one range, or the first
		m = display.Describe(make([]metadata.Channel, min(3, len(m.All))), m.Type, true, m.Labels && m.Type == dtype.Uint32)
		if len(m.All) == 2 {
			m.Usual = []display.Channel{{Band: 1, Colour: display.White, Range: m.All[0].Range}}
		}
		channels = m.Usual
	}
	var layers []display.Layer
	for _, c := range channels {
		if c.Band > len(m.All) {
			return &ChainError{fmt.Errorf("the result has no band %d to show", c.Band)}
		}
		if c.Range == nil && c.Colour != display.Labels {
			h, err := p.histogram(ctx, plan, c.Band, m.Sharing(c.Band))
			if err != nil {
				return err
			}
			c.Range = &h.Auto
		}
		samples := plan.samples(part.Rows, c.Band)
		samples.Count, samples.Alpha = part.Shape.Channels/m.Type.Bytes(), part.Alpha // a lossy format may have changed them
		samples.Index = min(samples.Index, samples.Count-1)
		layers = append(layers, display.Layer{Channel: c, Samples: samples})
	}
	hasMissing := plan.pixel().Nodata != "" && chosen
	if m.Type == dtype.Uint8 && !hasMissing && display.AreNatural(layers) {
		return nil
	}
	first := slices.IndexFunc(layers, func(l display.Layer) bool { return l.Colour != display.Labels })
	if first >= 0 {
		part.Stretch = layers[first].Range
	}
	part.Screen, part.Exact, part.meta = display.Mix(layers), false, metadata.Metadata{}
	part.Labels = chosen && first < 0
	return nil
}
