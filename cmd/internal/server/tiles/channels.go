package tiles

import (
	"cmp"
	"slices"

	"halorun/cmd/internal/server/display"
	"halorun/internal/codec/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
)

// mostPaged limits the pages that are opened for the names of their channels.
const mostPaged = 256

// findChannels decides whether pages are shown as bands. It ignores errors, since the view
// of a damaged page reports them.
func (p *Picture) findChannels(planes metadata.Planes) {
	if p.Places == nil || p.labels { // the pages may have different bands
		return
	}
	first := p.channelsOf(p.firstPage)
	p.Paged = len(first) == 1 && planes.Channels() > 1 && planes.Channels() <= mostPaged
	if !p.Paged {
		return
	}
	p.channels = make([]metadata.Channel, planes.Channels())
	for i := range p.channels {
		c := &p.channels[i]
		copy(p.channels[i:i+1], p.channelsOf(p.pageOf(1, i)))
		if i < len(planes.Names) {
			c.Name = cmp.Or(c.Name, planes.Names[i])
		}
		if i < len(planes.Colours) {
			c.Colour = cmp.Or(c.Colour, planes.Colours[i])
		}
	}
}

// channelsOf returns the channels of a page, or nil if it cannot be read.
func (p *Picture) channelsOf(page int) []metadata.Channel {
	r, err := p.open(p.ctx, raster.Options{Page: page, Bands: []int{1}})
	if err != nil {
		return nil
	}
	defer r.Close()
	return r.Info().Meta.Channels(r.Stored().Bands)
}

// numberBands replaces the names among the bands of the options.
func (p *Picture) numberBands() (err error) {
	channels := p.channels
	if p.Read.NamesBands() && !p.Paged {
		channels = p.channelsOf(max(p.firstPage, p.Read.Page))
	}
	if p.Read.Bands, err = p.Read.BandsAmong(metadata.Names(channels)); err != nil {
		return &raster.InputError{Name: p.Name, Err: err}
	}
	return nil
}

// pageOf returns the page of a channel, from 0, that has the z and time of another page.
func (p *Picture) pageOf(page, channel int) int {
	at := p.Places[max(1, page)-1]
	at[1] = channel
	return slices.Index(p.Places, at) + 1
}

// choose describes the page of a Look, and finds its channels.
func (v *view) choose(p *Picture, l Look) (err error) {
	page := l.Page
	if p.Paged && len(l.Show) > 0 && l.Show[0].Band <= len(p.channels) { // its plane is needed anyway
		page = p.pageOf(page, l.Show[0].Band-1)
	}
	pl, err := p.plane(page, anyBand, 0)
	if err != nil && len(l.Bands) > 0 { // some files can be read only with a choice of bands
		pl, err = p.plane(page, max(1, l.Bands[0]), 0)
	}
	if err != nil {
		return err
	}
	defer pl.users.Done()
	bands := slices.Clone(pl.channels[:pl.visible])
	if p.Paged {
		bands = slices.Clone(p.channels)
	}
	for i := range bands {
		if p.Read.Project != "" { // a sum exceeds the range of a plane
			bands[i].Window = [2]float64{}
		}
	}
	v.image = display.Describe(bands, pl.samples.Type, !p.Paged && len(bands) == 3 && !pl.colours, pl.labels)
	v.own = pl.colours && len(l.Show)+len(l.Bands) == 0
	if v.image.RGB || v.own {
		v.shared = []int{1, 2, 3}
	}
	switch {
	case len(l.Show) > 0:
		v.channels = l.Show
		return nil
	case v.own:
		if pl, err = p.plane(page, 0, 0); err != nil {
			return err
		}
		defer pl.users.Done()
		v.channels = display.Describe(make([]metadata.Channel, pl.bands()), pl.samples.Type, true, false).Usual
		v.shared = v.shared[:len(v.channels)]
	case l.Usual:
		v.shown = l.Bands
		v.channels, err = inColours(v.image, l.Bands)
	default:
		err = v.inPrimaries(p, pl, bands, &l)
	}
	v.auto = !slices.ContainsFunc(v.channels, func(c display.Channel) bool { return c.Range != nil })
	setRanges(v.channels, l)
	return err
}

// inColours returns the channels for Look.Bands.
func inColours(m display.Image, bands []int) (channels []display.Channel, err error) {
	n := len(bands)
	switch {
	case n == 0:
		return slices.Clone(m.Usual), nil
	case slices.Max(bands) == 0:
		return nil, RequestError{option.Errorf("bands", ": choose at least one band")}
	case n != 3 && len(slices.Compact(slices.Sorted(slices.Values(bands)))) < n:
		return nil, RequestError{option.Errorf("bands", ": name each band once, or three for red, green and blue")}
	}
	for i, band := range bands {
		if band == 0 {
			continue
		}
		c := m.All[min(band, len(m.All))-1] // alpha, or a band for which opening reports the error
		switch c.Band = band; {
		case m.Labels:
		case n == 1:
			c.Colour = display.White
		case n == 3:
			c.Colour = display.Primaries[i]
		}
		channels = append(channels, c)
	}
	return channels, nil
}

// setRanges applies Look.Scales.
func setRanges(channels []display.Channel, l Look) {
	scales := l.Scales
	if len(scales) == len(l.Bands) {
		scales = nil
		for i, band := range l.Bands {
			if band > 0 {
				scales = append(scales, l.Scales[i])
			}
		}
	}
	if len(scales) == 1 {
		scales = slices.Repeat(scales, len(channels))
	}
	for i, s := range scales[:min(len(scales), len(channels))] {
		switch {
		case s == nil:
		case s.Auto:
			channels[i].Range = nil
		default:
			channels[i].Range = &display.Range{s.Min, s.Max}
		}
	}
}
