package tiles

import (
	"cmp"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster"
)

// mostPaged limits the pages that are opened for the names of their channels.
const mostPaged = 256

// findChannels decides whether pages are shown as bands. It ignores errors, since the view
// of a damaged page reports them.
func (p *Image) findChannels(planes metadata.Planes) {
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
func (p *Image) channelsOf(page int) []metadata.Channel {
	r, err := p.open(p.ctx, raster.Options{Bands: []int{1}, Page: page})
	if err != nil {
		return nil
	}
	defer r.Close()
	return r.Info().FileChannels(r.Stored().Bands)
}

// numberBands replaces the names among the bands of the options.
func (p *Image) numberBands() (err error) {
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
func (p *Image) pageOf(page, channel int) int {
	at := p.Places[max(1, page)-1]
	at[1] = channel
	return slices.Index(p.Places, at) + 1
}
