package tiles

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/kernels/dtype"
)

// inPrimaries finds the channels of a Look that has neither Show nor Usual: one band as grey, or
// three as red, green and blue. Labels are shown as ordinary samples, and any display range in the
// file is used. The web page never asks for such a Look, but other HTTP clients rely on it.
func (v *view) inPrimaries(p *Image, pl *plane, bands []metadata.Channel, l *Look) (err error) {
	rgb := !p.Paged && metadata.AreRGB(pl.channels) && (len(pl.channels) == 3 || len(pl.channels) == 4 && pl.samples.Alpha)
	coloured := slices.ContainsFunc(bands, func(c metadata.Channel) bool { return len(primaries(c)) > 0 })
	hasOwnColours := coloured && len(bands) > 1 && !metadata.AreRGB(bands)
	switch {
	case len(l.Bands) > 0:
	case p.Paged || hasOwnColours && (p.Pages == 1 || p.Places != nil):
		l.Bands = byColour(bands)
	case len(bands) < 3:
		l.Bands = []int{1}
	default:
		l.Bands = []int{1, 2, 3}
	}
	v.shown, v.shared = l.Bands, nil
	if v.channels, err = inColours(display.Image{All: v.image.All}, l.Bands); err != nil {
		return err
	}
	for i, c := range v.channels {
		v.channels[i].Range = nil
		window := display.Range(bands[min(c.Band, len(bands))-1].Window)
		if window[0] < window[1] {
			v.channels[i].Range = &window
		} else if pl.samples.Type == dtype.Uint8 {
			v.channels[i].Range = &display.Range{0, math.MaxUint8}
		}
	}
	if rgb {
		if len(l.Scales) > 1 {
			l.Scales = nil
		}
		display.ShareRange(v.channels)
		for _, band := range l.Bands {
			v.shared = append(v.shared, cmp.Or(band, slices.Max(l.Bands)))
		}
	}
	return nil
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
