package metadata

import (
	"slices"
	"strings"
)

// Channel describes a band.
type Channel struct {
	Name   string     `json:",omitempty"`
	Colour string     `json:",omitempty"` // six hex digits
	Window [2]float64 `json:",omitzero"`  // the samples to show as black and as the colour
	Apart  bool       `json:",omitempty"` // it is not a part of RGB, although it may have no name
}

// Named reports whether the channel has a name or a colour.
func (c Channel) Named() bool { return c.Name+c.Colour != "" }

// Channels returns what is known about each of that many stored bands.
func (m Metadata) Channels(bands int) []Channel {
	channels := make([]Channel, bands)
	m.Picture.StoredBands = bands
	copy(channels, m.planeAxes().Channels)
	return channels
}

// AreRGB reports whether the first three channels may be red, green and blue: they have no other names or colours.
func AreRGB(channels []Channel) bool {
	for i, c := range channels[:min(3, len(channels))] {
		if c.Apart || !strings.HasPrefix([]string{"red", "green", "blue"}[i], strings.ToLower(c.Name)) ||
			c.Colour != "" && c.Colour != []string{"FF0000", "00FF00", "0000FF"}[i] {
			return false
		}
	}
	return len(channels) >= 3
}

// follow returns the channel of each band of k, from those of the stored bands.
func (k Picture) follow(stored []Channel) []Channel {
	channels := make([]Channel, len(k.Bands))
	for i, b := range k.Bands {
		if b.From != mixed && b.From < len(stored) {
			channels[i] = stored[b.From]
			if !b.sameUnit() || k.Revalued {
				channels[i].Window = [2]float64{}
			}
		}
	}
	return channels
}

// carryChannels keeps Picture.Channels if the format holds them, and otherwise returns a notice.
func (m *Metadata) carryChannels(can Capacity) (notices []string) {
	k := m.Picture
	channels, isTIFF := k.follow(k.Channels), can.Geo > 0
	switch named := slices.ContainsFunc(channels, Channel.Named); {
	case k.Channels == nil, len(channels) == 1 && can.EXIF > 0: // the description has a single channel
	case can.Channels:
		m.Axes = &Axes{Channels: channels}
	case isTIFF && !k.NotRGB && len(channels) == 3 && !AreRGB(channels) && (named || k.sameBands()):
		return []string{"the three channels became red, green and blue, without names; option format=ome-tiff keeps them apart"}
	case named:
		return []string{"channel names and colours dropped: only the formats ome-tiff and ome-zarr hold them"}
	}
	return nil
}
