package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/storage"
)

// Files from microscopes often store each channel as a page. This file decides whether such pages
// are read as the bands of one plane. They are with Policy.JoinsChannels, if the pages fit
// together. With Options.Known, the decision of the first opening holds.

// withChannels returns the series that the options choose, with their channels as bands. It returns nil if there are
// no such channels, or if the options leave them as they are stored.
func (f File) withChannels(o Options) (source.Planes, error) {
	if !f.mayHaveChannelBands(o) {
		return nil, nil
	}

	all := o
	all.Planes, all.Whole, all.Bands = cmp.Or(o.Planes, MainPlanes), true, nil
	from, err := f.series(all)
	if err != nil {
		if o.Known == nil && o.Page > 0 {
			return nil, nil // what is left of a damaged image stays readable
		}
		return nil, err
	}
	if !slices.ContainsFunc(from.Arranged().Series, func(s metadata.Series) bool { return s.Channels() > 1 }) {
		return nil, nil
	}

	bands := f.ChannelBands(from)
	if staysPages(from, o) || (o.Known == nil && !bands.Alike && bands.Differs(all.Request)) {
		return nil, nil
	}
	return bands, nil
}

// mayHaveChannelBands is false if the options or the file's header rule it out.
func (f File) mayHaveChannelBands(o Options) bool {
	if !o.Policy.JoinsChannels || strings.Contains(o.Along, "c") || o.Known != nil && !o.Known.Banded {
		return false
	}
	return f.isList() || f.Reads.Pages.MayBeChannels != nil && (strings.Contains(o.Axes, "c") || f.Reads.Pages.MayBeChannels(f.Content))
}

// staysPages reports whether a job can read the one page that it asks for, but would fail
// on its bands.
func staysPages(from source.Planes, o Options) bool {
	return o.Planes == "" && !o.Rearranges() && source.StatedBy(from).Incomplete
}

// ChannelBands returns the view whose bands are pages of the file.
func (f File) ChannelBands(from source.Planes) *view.ChannelBands {
	return view.ChannelsAsBands(from, nil, func() (description []byte) {
		if read := f.Reads.Pages.OMEXML; read != nil {
			description, _ = read(f.Content) // parsing the pages reports errors
		}
		return description
	})
}

// HasChannelBands reports whether the options make the pages of a file's channels bands.
func HasChannelBands(in storage.File, o Options) bool {
	if !o.Policy.JoinsChannels {
		return false
	}
	f, err := Identify(in, o)
	if err != nil {
		return false
	}
	from, err := f.withChannels(o)
	return from != nil || err != nil
}
