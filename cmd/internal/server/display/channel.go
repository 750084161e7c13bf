// Package display turns samples into the colours of a screen, for tiles and previews.
//
//	what the file says ─► Describe ─► Channel (a band, its colour and range) ─► Mix ─► Screen
//	                                          ▲
//	Samples ─► Sorted ─► Auto, Histogram ─────┘
package display

import (
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/kernels/dtype"
)

// Range has the samples that are shown as black and as the full colour.
type Range [2]float64

// Channel says how a band is shown.
type Channel struct {
	Band   int    `json:"band"`   // from 1
	Colour string `json:"colour"` // six hex digits, the name of a map, or Labels
	Range  *Range `json:"range"`  // nil is automatic
}

// Values of Channel.Colour.
const (
	White  = "ffffff"
	Labels = "labels" // each number has a colour of its own
)

// Primaries are red, green and blue.
var Primaries = [3]string{"ff0000", "00ff00", "0000ff"}

// mostChannels keeps the sums of Mix within 16 bits.
const mostChannels = 256

// Parse reads channels such as 1:ff00ff:0:4095,2:viridis.
func Parse(text string) (all []Channel, err error) {
	for item := range strings.SplitSeq(text, ",") {
		c, ok := parseChannel(strings.Split(item, ":"))
		if !ok || len(all) == mostChannels {
			return nil, option.Errorf("show", " %.40q: use up to %d of BAND:COLOUR or BAND:COLOUR:MIN:MAX, such as 1:ff00ff:0:4095,2:viridis", item, mostChannels)
		}
		if slices.ContainsFunc(all, func(other Channel) bool { return other.Band == c.Band }) {
			return nil, option.Errorf("show", ": name band %d only once", c.Band) // so the image limits the work
		}
		all = append(all, c)
	}
	return all, nil
}

func parseChannel(fields []string) (c Channel, ok bool) {
	if len(fields) != 2 && len(fields) != 4 {
		return c, false
	}
	band, err := strconv.Atoi(fields[0])
	c = Channel{Band: band, Colour: fields[1]}
	ok = err == nil && band > 0 && (isColour(c.Colour) || c.Colour == Labels || slices.Contains(mapNames, c.Colour))
	if len(fields) == 4 {
		c.Range = new(Range)
		for i, text := range fields[2:] {
			c.Range[i], err = strconv.ParseFloat(text, 64)
			ok = ok && err == nil && !math.IsInf(c.Range[i], 0)
		}
		ok = ok && c.Range[0] < c.Range[1]
	}
	return c, ok
}

func isColour(text string) bool {
	rgb, err := hex.DecodeString(text)
	return err == nil && len(rgb) == 3
}

// Image describes the bands of an image, and how they are shown unless the user chooses otherwise.
type Image struct {
	Type   dtype.Type `json:"type"`
	Names  []string   `json:"names"`  // of each band, or ""
	All    []Channel  `json:"all"`    // one for each band
	Usual  []Channel  `json:"usual"`  // those that are on
	RGB    bool       `json:"rgb"`    // the first three bands share their automatic range, so that hues stay
	Labels bool       `json:"labels"` // the samples number objects
	// Maps has some colours of each map, from the first to the last.
	Maps map[string][]string `json:"maps"`
}

var (
	// Bands without names may be red, green and blue. Stains usually begin with that of nuclei, and satellites with blue.
	unnamedColours = []string{"ff0000", "00ff00", "0000ff", "ff00ff", "00ffff", "ffff00", "ff8000", "9966ff"}
	namedColours   = []string{"0000ff", "00ff00", "ff0000", "ff00ff", "00ffff", "ffff00", "ff8000", "9966ff"}
)

// Describe chooses colours and ranges for bands. mayBeRGB is false if three bands are not the colours of a pixel.
func Describe(bands []metadata.Channel, t dtype.Type, mayBeRGB, labels bool) Image {
	m := Image{Type: t, RGB: mayBeRGB && len(bands) >= 3 && metadata.AreRGB(bands), Labels: labels, Maps: mapStops()}
	coloured := slices.ContainsFunc(bands, func(b metadata.Channel) bool { return b.Colour != bands[0].Colour })
	for i, b := range bands {
		c := Channel{i + 1, unnamedColours[i%len(unnamedColours)], usualRange(b.Window, t)}
		primary := slices.Index([]string{"red", "green", "blue"}, strings.ToLower(b.Name))
		switch {
		case labels:
			c.Colour = Labels
		case len(bands) == 1:
			c.Colour = White
		case m.RGB:
		case coloured && isColour(b.Colour):
			c.Colour = strings.ToLower(b.Colour)
		case primary >= 0:
			c.Colour = Primaries[primary]
		case b.Name != "":
			c.Colour = namedColours[i%len(namedColours)]
		}
		m.Names, m.All = append(m.Names, b.Name), append(m.All, c)
	}
	on := 3
	switch {
	case labels:
		on = 1
	case m.RGB:
		ShareRange(m.All[:3])
	case coloured:
		on = 4
	}
	m.Usual = slices.Clone(m.All[:min(on, len(bands))])
	return m
}

// DescribeResult describes count bands of which only the names and colours are known.
func DescribeResult(image metadata.Image, count int, t dtype.Type, labels bool) Image {
	bands := make([]metadata.Channel, count)
	for i, b := range image.Bands[:min(count, len(image.Bands))] {
		bands[i] = metadata.Channel{Name: b.Name, Colour: b.Colour}
	}
	return Describe(bands, t, count == 3, labels)
}

// usualRange returns the file's range, or else that of 8 bits, or nil. A range of all 16 bits is only a writer's
// default, in which 12 bits would be black.
func usualRange(window Range, t dtype.Type) *Range {
	_, most := t.Range()
	switch {
	case window[0] < window[1] && (window[1] < most || t == dtype.Uint8) && !math.IsInf(window[0], 0):
		return &window
	case t == dtype.Uint8:
		return &Range{0, math.MaxUint8}
	}
	return nil
}

// ShareRange gives channels one range that covers their own.
func ShareRange(channels []Channel) {
	all := &Range{math.Inf(1), math.Inf(-1)}
	for _, c := range channels {
		if c.Range == nil {
			all = nil
			break
		}
		*all = Range{min(all[0], c.Range[0]), max(all[1], c.Range[1])}
	}
	for i := range channels {
		channels[i].Range = all
	}
}

// Sharing returns the bands whose samples decide the automatic range of one.
func (m Image) Sharing(band int) []int {
	if m.RGB && band <= 3 {
		return []int{1, 2, 3}
	}
	return []int{band}
}
