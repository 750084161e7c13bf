package metadata

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// StackAxes says how the pages of a stack lie, if OME-XML does not.
type StackAxes struct {
	Order    string // the letters Z, C and T, the slowest axis first; "" if unknown
	Sizes    []int
	Channels []StackChannel // along C; may be nil
}

// StackChannel has what a channel's pages do not say themselves.
type StackChannel struct {
	Name   string
	Colour []byte // red, green and blue; may be nil
}

// ImageJChannels returns the number of channels in ImageJ's description.
func ImageJChannels(description []byte) int { return readImageJ(description).count("channels") }

// omeTIFF returns OME-XML that lists every page. The pages have OME-XML of their own.
func (s *Stack) omeTIFF(a *account) []byte {
	if own := new(account); isOME(s.Source) {
		if text, listed := s.ome(own); listed == len(s.pages) {
			a.lost = own.lost
			return text
		}
	}
	made := Stack{Changes: s.Changes, pages: slices.Clone(s.pages)}
	for i := range made.pages {
		made.pages[i].Stored, made.pages[i].StoredBands = i, 1
	}
	axes, known := s.axes()
	if !known && describesAxes(s.Source) && !isImageJ(s.Source) && !s.unnamedAxis() || s.Axes.Order != "" && !known {
		a.lose("the stack's axes")
	}
	if s.alike() {
		made.Source, made.Axes = s.oneImage(axes), axes
	} else {
		made.Source = []byte(omeBegin)
		for i := range s.pages {
			made.Source = fmt.Appendf(made.Source, `<Image ID="Image:%d"><Pixels><TiffData IFD="%[1]d"/></Pixels></Image>`, i)
		}
		made.Source = append(made.Source, omeEnd...)
	}
	text, _ := made.ome(a)
	return text
}

// unnamedAxis reports whether tifffile's description has no more to say than the number of pages.
func (s *Stack) unnamedAxis() bool {
	return !isOME(s.Source) && strings.Trim(readShape(s.Source, 1).Axes, "QI") == ""
}

// axes returns the axes of the pages. If they are not known, the pages lie along z, as for a projection, unless
// each is a channel with a name of its own.
func (s *Stack) axes() (_ StackAxes, known bool) {
	given := s.Axes
	if d := readImageJ(s.Source); isImageJ(s.Source) {
		given.Order, given.Sizes = "", nil
		for _, axis := range slices.Backward([]byte(strings.ToUpper(cmp.Or(d.value("order"), "czt")))) {
			given.Order += string(axis)
			given.Sizes = append(given.Sizes, d.count(map[byte]string{'C': "channels", 'Z': "slices", 'T': "frames"}[axis]))
		}
	} else if given.Order == "" {
		shape := readShape(s.Source, s.pages[0].StoredBands)
		given.Order, given.Sizes = shape.Axes, shape.Shape
	}
	axes := StackAxes{Channels: given.Channels}
	for i, size := range given.Sizes[:min(len(given.Sizes), len(given.Order))] {
		axis := given.Order[i : i+1]
		if size > 1 && (axis != "Z" || !s.Projected) && strings.Contains(omeAxes, axis) && !strings.Contains(axes.Order, axis) {
			axes.Order, axes.Sizes = axes.Order+axis, append(axes.Sizes, size)
		}
	}
	if (shape{Shape: axes.Sizes}).planes() == len(s.pages) {
		return axes, true
	}
	names := map[string]bool{"": true}
	for _, p := range s.pages {
		if p.pixels != nil && p.Form.Bands == 1 {
			names[p.pixels.all("Channel")[0].get("Name")] = true
		}
	}
	if len(names) > len(s.pages) {
		return StackAxes{Order: "C", Sizes: []int{len(s.pages)}}, false
	}
	return StackAxes{Order: "Z", Sizes: []int{len(s.pages)}}, false
}

// oneImage returns the first page's OME-XML with an element Pixels that has only the axes.
func (s *Stack) oneImage(axes StackAxes) []byte {
	order, sizes := "XY", ""
	for i, axis := range slices.Backward([]byte(axes.Order)) {
		order, sizes = order+string(axis), sizes+fmt.Sprintf(` Size%c="%d"`, axis, axes.Sizes[i])
	}
	for _, axis := range "CZT" {
		if !strings.ContainsRune(order, axis) {
			order += string(axis)
		}
	}
	images := omeImages(parseTree(s.first), 1)
	if len(images) != 1 {
		return nil
	}
	return edited(s.first, images[0].pixels.replace(`DimensionOrder="`+order+`"`+sizes))
}

// attributes returns those of an element Channel that the element lacks, for node.start.
func (c StackChannel) attributes(n *node) (pairs []any) {
	if n.get("Name") == "" {
		pairs = append(pairs, "Name", escaped(c.Name))
	}
	if rgb := c.Colour; len(rgb) == 3 && n.get("Color") == "" {
		pairs = append(pairs, "Color", int32(rgb[0])<<24|int32(rgb[1])<<16|int32(rgb[2])<<8|0xff)
	}
	return pairs
}
