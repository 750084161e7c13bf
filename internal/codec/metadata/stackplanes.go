package metadata

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Planes says where the pages of a stack lie, whatever its format. Each place has exactly one page.
type Planes struct {
	Z, T    Axis
	Places  Places   // of each page
	Names   []string // of the channels, if the pages do not know them; may be nil
	Colours []string // likewise, as in Channel
	Guessed bool     // the file does not say that pages lie along z
}

// Place is that of a plane, from 0. C counts planes, each of which may have several bands.
type Place struct{ Z, C, T int }

// ReadPlanes returns the Planes of a TIFF by its description. stored has the directory or slice of each page, from
// 0, and bands are those of the first.
func ReadPlanes(description []byte, stored []int, bands int) (Planes, error) {
	var a Axes
	var order shape
	switch {
	case isOME(description):
		return omePlanes(parseTree(description), stored, bands)
	case isImageJ(description):
		d := readImageJ(description)
		d.fill(&a)
		if cmp.Or(strings.ToLower(d.value("order")), "czt") != "czt" {
			return Planes{}, errors.New("ImageJ's description has an unsupported order of axes")
		}
		order = shape{[]int{d.count("frames"), d.count("slices"), d.count("channels")}, "TZC"}
	case bytes.Contains(description, []byte("<PerkinElmer-QPI-ImageDescription")):
		order = shape{[]int{len(stored)}, "C"}
	default:
		order = readShape(description, bands)
	}
	p := Planes{Z: a.Z, T: a.T, Places: make([]Place, len(stored))}
	if order.planes() == 1 {
		order = shape{[]int{len(stored)}, "Q"}
	} else if order.planes() != len(stored) {
		return p, fmt.Errorf("the description lists %d planes, but the file has %d pages", order.planes(), len(stored))
	}
	for page := range p.Places {
		at, step := &p.Places[page], len(stored)
		for i, size := range order.Shape {
			along := cmp.Or(map[byte]*int{'C': &at.C, 'T': &at.T}[order.Axes[i]], &at.Z)
			if size > 1 && !strings.Contains("ZCT", order.Axes[i:i+1]) {
				p.Guessed = true
				if strings.Contains(order.Axes, "Z") {
					return p, fmt.Errorf("the stack has the axis %s besides z, channels and time", order.Axes[i:i+1])
				}
			}
			step /= size
			*along = *along*size + page/step%size
		}
	}
	return p.renumbered()
}

func omePlanes(root *node, stored []int, bands int) (p Planes, err error) {
	if root == nil {
		return p, errors.New("the OME-XML is damaged or too large, so the axes are unknown")
	}
	images := omeImages(root, bands)
	if len(images) == 0 {
		return p, errors.New("the axes are in the OME-XML of another file")
	}
	var a Axes
	var m omeImage
	own := root.get("UUID")
	// With several files, the others' images are listed too.
	if i := slices.IndexFunc(images, func(m omeImage) bool { return len(m.planesIn(stored[0], own)) > 0 }); i >= 0 {
		m = images[i]
	} else {
		return p, errors.New("the OME-XML does not list the first page")
	}
	m.fill(&a)
	p.Z, p.T = a.Z, a.T
	p.Z.Size, p.T.Size = m.sizes[0], m.sizes[2]
	blocks := m.blocks(own)
	for page, directory := range stored {
		for _, b := range blocks {
			if at, ok := m.planeOf(b, directory); ok {
				p.Places = append(p.Places, Place{at[0], at[1], at[2]})
			}
		}
		if len(p.Places) != page+1 {
			return p, fmt.Errorf("by the OME-XML, page %d is not a plane of the same image as page 1", page+1)
		}
	}
	return p.renumbered()
}

// Projected returns the planes that are left if each of the given pages, from 1, stands for all along z.
func (p Planes) Projected(pages []int) (Planes, error) {
	all := p.Places
	p.Z, p.Places = Axis{}, nil
	for _, page := range pages {
		p.Places = append(p.Places, Place{C: all[page-1].C, T: all[page-1].T})
	}
	return p.renumbered()
}

// renumbered shrinks the axes to the places that have pages. The other planes are in other files.
func (p Planes) renumbered() (Planes, error) {
	var c Axis
	all := 1
	for axis, of := range map[*Axis]func(*Place) *int{
		&p.Z: func(at *Place) *int { return &at.Z }, &c: func(at *Place) *int { return &at.C }, &p.T: func(at *Place) *int { return &at.T },
	} {
		var used []int
		for i := range p.Places {
			used = append(used, *of(&p.Places[i]))
		}
		used = slices.Compact(slices.Sorted(slices.Values(used)))
		for i := range p.Places {
			at := of(&p.Places[i])
			*at, _ = slices.BinarySearch(used, *at)
		}
		if axis.Size > len(used) {
			*axis = Axis{}
		}
		axis.Size, all = len(used), all*len(used)
	}
	taken := make(map[Place]bool)
	for _, at := range p.Places {
		taken[at] = true
	}
	if len(taken) != len(p.Places) || all != len(p.Places) {
		return p, fmt.Errorf("the %d pages do not fill a stack of %d depths, %d channels and %d times", len(p.Places), p.Z.Size, c.Size, p.T.Size)
	}
	return p, nil
}

// Channels returns the number of planes that differ only by channel.
func (p Planes) Channels() int { return len(p.Places) / max(1, p.Z.Size) / max(1, p.T.Size) }
