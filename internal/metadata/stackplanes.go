package metadata

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"
)

// Planes says where the pages of a stack lie, whatever its format. Each place has exactly one page.
type Planes struct {
	Z, T   Axis
	Places Places   // of each page
	Names  []string // of the channels, if the pages do not know them; may be nil
	// Colours are the colours of the channels, as six hex digits, if the pages do not know them;
	// may be nil.
	Colours []string
	Guessed bool // the file does not say that pages lie along z
	// Order is the DimensionOrder of the stored pages if their channels have become bands, and otherwise "".
	Order string `json:",omitempty"`
	// Animation is zero unless the planes are the frames of a GIF or WebP.
	Animation Animation `json:",omitzero"`
}

// Place is that of a plane, from 0. C counts planes, each of which may have several bands.
type Place struct{ Z, C, T int }

// Series returns the images of a file. stored has the directory of each page.
func (c *Contents) Series(stored []int) ([]Series, error) {
	if c.isOME {
		return c.ome.storedSeries(stored)
	}
	var a Axes
	var order shape
	switch {
	case isImageJ(c.text):
		d := readImageJ(c.text)
		d.fill(&a)
		if cmp.Or(strings.ToLower(d.value("order")), "czt") != "czt" {
			return nil, errors.New("ImageJ's description has an unsupported order of axes")
		}
		order = shape{[]int{d.count("frames"), d.count("slices"), d.count("channels")}, "TZC"}
	case bytes.Contains(c.text, []byte("<PerkinElmer-QPI-ImageDescription")):
		order = shape{[]int{len(stored)}, "C"}
	default:
		order = readShape(c.text, c.bands(stored[0]))
	}
	if order.planes() == 1 {
		order = shape{[]int{len(stored)}, "Q"}
	} else if order.planes() != len(stored) {
		return nil, fmt.Errorf("the description lists %d planes, but the file has %d pages", order.planes(), len(stored))
	}
	p := Planes{Z: a.Z, T: a.T, Places: order.places()}
	for i, size := range order.Shape {
		if size > 1 && !strings.Contains("ZCT", order.Axes[i:i+1]) {
			p.Guessed = true
			if strings.Contains(order.Axes, "Z") {
				return nil, fmt.Errorf("the stack has the axis %s besides z, channels and time", order.Axes[i:i+1])
			}
		}
	}
	p, err := p.renumbered()
	if err != nil {
		return nil, err
	}
	return []Series{{Planes: p}}, nil
}

// places returns the place of each page. Unknown axes count as z.
func (s shape) places() Places {
	all := make(Places, s.planes())
	step := len(all)
	for i, size := range s.Shape {
		step /= size
		for page := 0; size > 1 && page < len(all); page++ {
			along := all[page].along(s.Axes[i])
			*along = *along*size + page/step%size
		}
	}
	return all
}

// along returns the coordinate for a capital letter.
func (at *Place) along(axis byte) *int {
	switch axis {
	case 'C':
		return &at.C
	case 'T':
		return &at.T
	}
	return &at.Z
}

func (x *omeIndex) storedSeries(stored []int) ([]Series, error) {
	switch {
	case x == nil:
		return nil, errDamagedOME
	case len(x.images) == 0:
		return nil, errAxesAway
	}
	first := x.claims[stored[0]].image
	if first == 0 {
		return nil, errors.New("the OME-XML does not list the first page")
	}
	for page, directory := range stored {
		if claim := x.claims[directory]; claim.image == 0 || claim.several || x.shared && claim.image != first {
			return nil, fmt.Errorf("by the OME-XML, page %d is not a plane of exactly one image", page+1)
		}
	}
	all, _, err := x.series(len(stored), func(page int) (int, Place) {
		claim := x.claims[stored[page]]
		return int(claim.image - 1), Place{claim.plane[0], claim.plane[1], claim.plane[2]}
	})
	return all, err
}

// series returns the images that have any of so many planes, in the order of the XML.
func (x *omeIndex) series(planes int, find func(plane int) (image int, at Place)) (all []Series, images []omeImage, err error) {
	listed := make([]Series, len(x.images))
	for plane := range planes {
		image, at := find(plane)
		s := &listed[image]
		s.Places, s.Of = append(s.Places, at), append(s.Of, plane)
	}
	for i, s := range listed {
		if s.Of == nil {
			continue
		}
		var a Axes
		m := x.images[i]
		m.fill(&a)
		s.Name, s.Z, s.T = html.UnescapeString(m.image.Attr("Name")), a.Z, a.T
		s.Z.Size, s.T.Size = m.sizes[0], m.sizes[2]
		if s.Planes, err = s.renumbered(); err != nil {
			return nil, nil, err
		}
		s.T.Coordinates = m.frameTimes(s.T)
		all, images = append(all, s), append(images, m)
	}
	if len(all) == 1 {
		all[0].Of = nil
	}
	return all, images, nil
}

// renumbered shrinks the axes to the places that have pages. The other planes are in other files,
// or were never taken.
func (p Planes) renumbered() (Planes, error) {
	var c Axis
	all := 1
	for i, axis := range []*Axis{&p.Z, &c, &p.T} {
		used := make([]int, len(p.Places))
		for j := range p.Places {
			used[j] = *p.Places[j].along(omeAxes[i])
		}
		slices.Sort(used)
		used = slices.Compact(used)
		for j := 0; j < len(p.Places) && used[len(used)-1] >= len(used); j++ {
			at := p.Places[j].along(omeAxes[i])
			*at, _ = slices.BinarySearch(used, *at)
		}
		endsEarly := axis == &p.T && len(used) > 1 && used[len(used)-1] < len(used) // which keeps the step
		if axis.Size > len(used) && !endsEarly {
			*axis = Axis{}
		}
		axis.Size, all = len(used), all*len(used)
	}
	fills, taken := all == len(p.Places), make([]bool, len(p.Places))
	for j := 0; fills && j < len(p.Places); j++ {
		at := p.Places[j]
		i := (at.T*c.Size+at.C)*p.Z.Size + at.Z
		fills, taken[i] = !taken[i], true
	}
	if !fills {
		return p, fmt.Errorf("the %d pages do not fill a stack of %d depths, %d channels and %d times", len(p.Places), p.Z.Size, c.Size, p.T.Size)
	}
	return p, nil
}

// Channels returns the number of planes that differ only by channel.
func (p Planes) Channels() int { return len(p.Places) / max(1, p.Z.Size) / max(1, p.T.Size) }

// DimensionOrder returns the value of that attribute of OME-XML that suits the places.
func (p Planes) DimensionOrder() string {
	axes := []byte(p.dimensions().Axes)
	slices.Reverse(axes)
	order := "XY" + strings.Replace(string(axes), "Q", "Z", 1)
	for _, axis := range "CZT" {
		if !strings.ContainsRune(order, axis) {
			order += string(axis)
		}
	}
	return order
}
