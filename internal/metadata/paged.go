package metadata

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

// A TIFF may store each channel of an image as a page. Its description then has the bands of all these pages.

// severalChannels matches what may give a TIFF's pages the axis c.
var severalChannels = lazy.Regexp(`^(SizeC\s*=\s*["']\s*0*([2-9]|1\d)|channels=\s*0*([2-9]|1\d)|"axes":\s*"\w*C|BinaryOnly|<PerkinElmer-QPI)`)

// MayHaveChannels is false if the pages of a TIFF with this description lie along other axes than c.
func MayHaveChannels(description []byte) bool {
	for _, key := range []string{"SizeC", "channels=", `"axes"`, "BinaryOnly", "<PerkinElmer-QPI"} {
		for rest := description; ; rest = rest[len(key):] { // the expression alone would be slow on megabytes
			at := bytes.Index(rest, []byte(key))
			if at < 0 {
				break
			}
			rest = rest[at:]
			if severalChannels().Match(rest[:min(len(rest), 64)]) {
				return true
			}
		}
	}
	return false
}

// Paged returns an image whose stored bands are those of several pages.
func Paged(channels []Channel) Derivation {
	k := Stored(len(channels))
	k.Channels, k.Paged = channels, true
	return k
}

// EndsWithAlpha reports whether the last page of an image that is Paged holds alpha.
func (k Derivation) EndsWithAlpha() bool {
	return k.Paged && k.Channels[len(k.Channels)-1].Name == alphaChannel
}

// ChannelsOf returns the channels of the pages that differ only along c. Each page has so many bands.
func (p Planes) ChannelsOf(pages []Image, bands int) (all []Channel) {
	for i, m := range pages {
		own := m.FileChannels(bands)
		if bands == 1 && len(p.Names) == len(pages) {
			own[0].Name = cmp.Or(own[0].Name, p.Names[i])
		}
		if bands == 1 && len(p.Colours) == len(pages) {
			own[0].Colour = cmp.Or(own[0].Colour, p.Colours[i])
		}
		for _, c := range own {
			c.Apart = c.Name == ""
			all = append(all, c)
		}
	}
	return all
}

// WithPages returns the metadata of the first of some pages, with a description of all of them as one image. file is
// the description of a file that has no other pages, or nil. It has the regions, which a single page lacks.
func (m Metadata) WithPages(pages []Image, file []byte) Metadata {
	for _, page := range pages {
		for _, p := range page.Meta.Rest {
			if !slices.ContainsFunc(m.Rest, func(own Part) bool { return reflect.DeepEqual(own, p) }) {
				m.Rest.Saw("%s of further channels", p.Name)
			}
		}
	}
	switch text := m.description(); {
	case isSlide(text):
		s := AperioSlide(text)
		s.Properties = slices.DeleteFunc(s.Properties, func(p string) bool { return !strings.HasPrefix(p, "SlideID") })
		s.Microns = m.Resolution.Microns()
		m.setDescription(s.Description())
	case isOME(text):
		m.setDescription(joinedOME(pages, file))
	}
	return m
}

// joinedOME returns OME-XML that has the elements Channel and Plane of all pages, or nil.
func joinedOME(pages []Image, file []byte) []byte {
	var all []omeImage
	var channels, planes strings.Builder
	for c, page := range pages {
		images := omeImages(xmltext.Parse(page.Meta.description()), 1)
		if len(images) != 1 {
			return nil
		}
		all = append(all, images[0])
		p := images[0].pixels
		own := append(p.ChildrenNamed("Channel"), p.NewChild("Channel"))[0]
		if images[0].bands > 1 { // each of its bands becomes a channel
			own = p.NewChild("Channel")
		}
		for band := range images[0].bands {
			channels.WriteString(own.WithAttributes("ID", fmt.Sprint("Channel:0:", c*images[0].bands+band), "SamplesPerPixel", 1))
		}
		for _, n := range p.ChildrenNamed("Plane") {
			planes.WriteString(n.WithAttributes("TheC", c*images[0].bands))
		}
	}
	p, around := all[0].pixels, all[0]
	if images := omeImages(xmltext.Parse(file), 1); len(images) == 1 {
		around = images[0]
	}
	text := p.StartTag("SizeC", len(pages)*all[0].bands, "Interleaved", true) + channels.String() + tiffDataXML(p.Prefix(), 0, [3]int{}, 1) + planes.String() + p.EndTag()
	return xmltext.Edited(around.root.Source, append(around.root.Unset("UUID"), xmltext.Edit{Range: around.pixels.Outer, Text: text}))
}

// pagedOME returns OME-XML from joinedOME with the elements Channel and Plane of the bands of k.
func (k Derivation) pagedOME(text []byte) []byte {
	m := omeImages(xmltext.Parse(text), 1)[0]
	channels, planes := m.pixels.ChildrenNamed("Channel"), m.pixels.ChildrenNamed("Plane")
	switch {
	case len(channels) < 2:
		return text
	case len(k.Bands) > 1 && !k.bandPages:
		return xmltext.Edited(text, append(m.unnamedChannel(len(k.Bands)), xmltext.Remove(planes[min(1, len(planes)):])...))
	}
	var keptChannels, keptPlanes strings.Builder
	for i, b := range k.Bands {
		own := m.pixels.NewChild("Channel")
		if b.From != mixed && b.From < len(channels) {
			own = channels[b.From]
		}
		attributes := []any{"ID", fmt.Sprint("Channel:0:", i), "SamplesPerPixel", 1}
		if b.Name != "" {
			attributes = append(attributes, "Name", escapeXML(b.Name))
		}
		keptChannels.WriteString(own.WithAttributes(attributes...))
		for _, n := range planes {
			if n.Count("TheC", 0) == b.From || b.From == mixed && i+n.Count("TheC", 0) == 0 {
				keptPlanes.WriteString(n.WithAttributes("TheC", i))
			}
		}
	}
	edits := append(xmltext.Remove(channels[1:]), xmltext.Edit{Range: channels[0].Outer, Text: keptChannels.String()})
	if len(planes) > 0 {
		edits = append(append(edits, xmltext.Remove(planes[1:])...), xmltext.Edit{Range: planes[0].Outer, Text: keptPlanes.String()})
	}
	return xmltext.Edited(text, edits)
}

// channelAxes matches the axes in tifffile's description if they have channels, and no samples of colours.
var channelAxes = lazy.Regexp(`"axes":\s*"[A-RT-Z]*C[A-RT-Z]*"`)

// CallsBandsChannels reports whether a description says that the bands of a page are not colours, whatever its tags say.
func CallsBandsChannels(description []byte) bool {
	return bytes.HasPrefix(description, []byte("{")) && channelAxes().Match(description)
}

// LacksAxes reports whether a description is tifffile's, and has the shape of an array without the names of its axes.
func LacksAxes(description []byte) bool {
	return bytes.HasPrefix(description, []byte(`{"shape"`)) && !bytes.Contains(description, []byte(`"axes"`))
}
