package tiles

import (
	"slices"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
)

// Look is what a user chooses. The zero value is the first page with its defaults.
type Look struct {
	Page int // from 1
	// Show replaces Bands and Scales, unless it is empty.
	Show []display.Channel
	// Usual asks for the web page's default colours: one for each channel, or for each label.
	Usual bool
	// Bands has band numbers. One band is shown as grey. Three are shown as red, green and blue,
	// and a 0 leaves that colour dark. Any other number of bands are shown in their own colours.
	Bands []int // from 1
	// Scales has one range for all shown bands, or one for each. If one is nil, the band has the file's range, or else
	// all of 8 bits, or else an automatic one.
	Scales []*raster.Scale
}

// choose describes the page of a Look, and finds its channels.
func (v *view) choose(p *Image, l Look) (err error) {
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
	if p.Read.Project != "" { // a sum exceeds the range of a plane
		for i := range bands {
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
		c.Band = band
		switch {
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
		case s.Auto, s.Window:
			channels[i].Range = nil
		default:
			channels[i].Range = &display.Range{s.Min, s.Max}
		}
	}
}
