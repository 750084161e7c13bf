package tiles

import (
	"cmp"
	"encoding/hex"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
)

// mostPaged limits the pages that are opened for the names of their channels.
const mostPaged = 256

// findChannels decides whether pages are shown as bands, and which bands are shown first. It ignores errors, since
// the view of a damaged page reports them.
func (p *Picture) findChannels(planes metadata.Planes) {
	if p.Pages > 1 && p.Places == nil { // the pages may have different bands
		return
	}
	first := p.channelsOf(p.firstPage)
	p.Paged = len(first) == 1 && p.Places != nil && planes.Channels() > 1 && planes.Channels() <= mostPaged
	if !p.Paged {
		if !metadata.AreRGB(first) && slices.ContainsFunc(first, func(c metadata.Channel) bool { return len(primaries(c)) > 0 }) {
			p.usual = byColour(first)
		}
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
	p.usual = byColour(p.channels)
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

// primaries returns which of red, green and blue make a channel's colour, the strongest first. Grey has none.
func primaries(c metadata.Channel) []int {
	rgb, err := hex.DecodeString(c.Colour)
	if err != nil || len(rgb) != 3 {
		return nil
	}
	strong := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return rgb[i] <= slices.Max(rgb)/2 })
	slices.SortStableFunc(strong, func(a, b int) int { return cmp.Compare(rgb[b], rgb[a]) })
	if len(strong) == 3 {
		return nil
	}
	return strong
}

// byColour returns the bands to show as red, green and blue. It shows as many channels as it can, each in its own
// colour if that is free.
func byColour(channels []metadata.Channel) []int {
	if len(channels) == 1 {
		return nil
	}
	bands := make([]int, 3)
	place := func(channel int, choices []int) {
		if i := slices.IndexFunc(choices, func(at int) bool { return bands[at] == 0 }); i >= 0 {
			bands[choices[i]] = channel + 1
		}
	}
	for mixed := 1; mixed <= 2; mixed++ { // pure colours have no other choice
		for i, c := range channels {
			if len(primaries(c)) == mixed {
				place(i, primaries(c))
			}
		}
	}
	for i := range channels {
		if !slices.Contains(bands, i+1) {
			place(i, []int{0, 1, 2})
		}
	}
	for i, c := range channels { // such as the blue of magenta
		place(i, primaries(c))
	}
	return bands
}
