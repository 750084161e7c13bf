package metadata

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/notice"
)

// Channel describes a band.
type Channel struct {
	Name   string     `json:",omitempty"`
	Colour string     `json:",omitempty"` // six hex digits
	Window [2]float64 `json:",omitzero"`  // the samples to show as black and as the colour
	Apart  bool       `json:",omitempty"` // the channel is not a part of RGB
}

// Named reports whether the channel has a name or a colour.
func (c Channel) Named() bool { return c.Name+c.Colour != "" }

// Names returns the name of each channel, or nil if none has one.
func Names(channels []Channel) []string {
	if !slices.ContainsFunc(channels, func(c Channel) bool { return c.Name != "" }) {
		return nil
	}
	names := make([]string, len(channels))
	for i, c := range channels {
		names[i] = c.Name
	}
	return names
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

// namesStain reports whether a band, from 0, has a name other than red, green or blue, such as DAPI.
func namesStain(name string, band int) bool {
	unnamed := fmt.Sprint("channel ", band) // as writers of OME-Zarr call it
	return name != "" && !slices.Contains([]string{"", unnamed, "r", "g", "b", "red", "green", "blue"}, strings.ToLower(strings.TrimSpace(name)))
}

// channelMark is the item of GDAL's XML which says that the descriptions of the bands are the names of channels.
const channelMark = `<Item name="DESCRIPTIONS" domain="HALORUN">channels</Item>`

// withDescriptions returns the metadata with the names of the channels as GDAL's descriptions, unless it has some.
func (m Metadata) withDescriptions(channels []Channel) Metadata {
	old := m.geoTag(tagGDALMetadata).Data
	g := GDAL{Channels: true}
	for _, c := range channels {
		g.Bands = append(g.Bands, GDALBand{Description: c.Name, Scale: 1})
	}
	if g.items() == "" || bytes.Contains(old, []byte(`role="description"`)) {
		return m
	}
	old = bytes.ReplaceAll(old, []byte(channelMark), nil)
	return m.withGDALItems(append(gdalItems().FindAll(old, -1), []byte(g.items())))
}

// channelsOfBands returns the channel of each band of k, from those of the stored bands.
func (k Derivation) channelsOfBands(stored []Channel) []Channel {
	channels := make([]Channel, len(k.Bands))
	for i, b := range k.Bands {
		channels[i].Name = b.Name
		if b.From != mixed && b.From < len(stored) {
			channels[i] = stored[b.From]
			if !b.sameUnit() || k.Revalued {
				channels[i].Window = [2]float64{}
			}
		}
	}
	return channels
}

// carryChannels keeps the names and colours of channels if the format holds them, and otherwise returns a notice.
// read is the image before any operation.
func (m *Metadata) carryChannels(read Image, can Capacity) (notices notice.List) {
	k := m.Derivation
	channels, isTIFF := k.channelsOfBands(k.Channels), can.Geo > 0
	inDescription := len(channels) == 1 && can.EXIF > 0 && m.IsOME() && (k.Bands[0].Name == "" || !can.Channels)
	if can.Descriptions {
		*m = m.withDescriptions(k.channelsOfBands(read.FileChannels(len(read.FileBands))))
	}
	becomeRGB := isTIFF && !k.NotRGB && len(channels) == 3 && !AreRGB(channels)
	switch named := slices.ContainsFunc(channels, Channel.Named); {
	case k.Paged && !named && len(channels) > 1 && k.Bands[0].From == mixed && slices.ContainsFunc(read.Meta.Derivation.Channels, Channel.Named):
		notices.AddDropped("channel names and colours dropped: not true of the result")
	case k.Channels == nil, inDescription:
	case can.Channels:
		m.Axes = &Axes{Channels: channels}
	case can.Descriptions && slices.ContainsFunc(channels, func(c Channel) bool { return c.Colour != "" }):
		notices.AddDropped("channel colours dropped: only the formats ome-tiff and ome-zarr hold them")
	case can.Descriptions:
	case becomeRGB && (named || k.sameBands()):
		notices.Add(notice.Of("the three channels became red, green and blue, without names").Use("format=ome-tiff", "{} keeps them apart"))
	case named && isTIFF:
		notices.Add(notice.Of("channel names and colours dropped").Use("format=ome-tiff", "{} keeps the names"))
	case named:
		notices.AddDropped("channel names and colours dropped: only the formats ome-tiff and ome-zarr hold them")
	}
	return notices
}
