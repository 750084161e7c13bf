package kernels

import (
	"slices"

	"halorun/internal/notice"
)

// Partner describes another input of a job, which lies on the grid of the image.
//
// Partners travel in the image's rows, so whatever moves rows moves them, too. In each pixel, their samples follow
// those of the image without a gap, in the order of the partners:
//
//	bands, alpha │ bands, alpha of the first partner │ bands, alpha of the second │ …
//
// A sample of a partner is missing if it is NaN or Nodata, or if the partner's alpha is 0.
type Partner struct {
	Name   string
	Pixel       // of its own samples
	Bands  int  // without alpha
	Labels bool `json:",omitempty"` // the samples number objects or classes
	Scaled bool `json:",omitempty"` // some band has a scale or an offset that was not applied

	LikeLabels bool `json:",omitempty"` // the samples look like labels; only resize:voxel asks
}

// Bytes returns the size of the partner's part of a pixel.
func (p Partner) Bytes() int {
	if p.Alpha {
		return (p.Bands + 1) * p.Type.Bytes()
	}
	return p.Bands * p.Type.Bytes()
}

// Partners are in the order of their samples.
type Partners []Partner

// Bytes returns the size of their part of a pixel.
func (all Partners) Bytes() (n int) {
	for _, p := range all {
		n += p.Bytes()
	}
	return n
}

// Without returns the shape of the image alone, for rows that have the partners. Only that shape suits Pixel.Bands.
func (all Partners) Without(wide Shape) Shape {
	wide.Channels -= all.Bytes()
	return wide
}

// The keys of Args for a call that uses partners. No parameter has such a name.
const (
	partnersKey = " partners"
	passesKey   = " passes partners" // a later call uses them, too
)

// partners returns the partners in the input of a call that uses any. No operation changes their
// descriptions.
func (a Args) partners() Partners { return a[partnersKey].partners }

// The code below builds the stages of a chain whose rows have partners. A call that uses them is a user: calc if it names
// one, and any python or exec. The calls before the last user carry the partners along, and the last user drops them.

// uses reports whether the call is a user of the partners.
func (c Call) uses(with Partners) bool {
	return slices.ContainsFunc(with, func(p Partner) bool { return c.Def.RunsCode || Chain{c}.NamesPartner(p.Name) })
}

// LastUser returns the index of the last call that uses any of the partners, or -1.
func (c Chain) LastUser(with Partners) int {
	i := len(c) - 1
	for i >= 0 && !c[i].uses(with) {
		i--
	}
	return i
}

// CheckPartners returns an error if a call before the last user cannot carry the partners along.
func (c Chain) CheckPartners(with Partners) error {
	last := c.LastUser(with)
	for _, call := range c[:max(0, last)] {
		if call.losesPartners() {
			return notice.Errorf("%s moves pixels away from those of option with; put it after %s (only crop, trim and resize without a canvas may come before)", call.Def.Name, c[last].Def.Name)
		}
	}
	return nil
}

// losesPartners reports whether the call moves pixels in a way that does not apply to partners.
func (c Call) losesPartners() bool {
	carries := slices.Contains([]string{"crop", "overlay", "resize", "trim"}, c.Def.Name) && !hasCanvas(c.Args)
	return c.Def.Group == groupSize && !carries
}

// addWide adds the ops of a call for rows with partners. later is the rest of the chain. passes says that the result has the
// partners, too.
func (l *stageList) addWide(call Call, labels bool, with Partners, later Chain, passes bool) error {
	switch {
	case call.uses(with):
		return l.addUser(call, labels, with, passes)
	case call.losesPartners():
		return notice.Errorf("moves pixels away from those of option with; put it after calc, python or exec")
	case call.Def.Name == "crop": // it moves whole pixels, and Stage.Narrowed must see it
		return l.addCall(call, labels)
	case call.Def.Name == "resize":
		return l.addResize(call, labels, with, later)
	}
	return l.carry(with, func(own *stageList) error { return own.addCall(call, labels) })
}

// carry adds the ops that add makes for the image alone. They must leave each pixel in its place.
func (l *stageList) carry(with Partners, add func(own *stageList) error) error {
	own := newStageList(with.Without(l.out()), l.pixel())
	if err := add(&own); err != nil {
		return err
	}
	for _, s := range own {
		parts := partsOf(l.out(), l.pixel(), with)
		parts[0].Stage = s
		l.addParts(parts)
	}
	return nil
}

// addUser adds a call whose ops read the partners.
func (l *stageList) addUser(call Call, labels bool, with Partners, passes bool) error {
	in, p := l.out(), l.pixel()
	call = call.with(partnersKey, value{partners: with})
	if passes {
		call = call.told(passesKey)
	}
	if call.Def.RunsCode || !passes { // a Grid passes them on by itself
		return l.addCall(call, labels)
	}
	result := newStageList(in, p)
	if err := result.addCall(call, labels); err != nil {
		return err
	}
	all := partsOf(in, p, with)
	all[0] = part{Stage: result[0], planes: Rows{0, all[len(all)-1].planes.Hi}}
	l.addParts(all)
	return nil
}

// addResize resizes the image and each partner as if it were alone, but the partners keep their types.
func (l *stageList) addResize(call Call, labels bool, with Partners, later Chain) error {
	parts := partsOf(l.out(), l.pixel(), with)
	own := stageList{parts[0].Stage}
	if err := own.addCall(call, labels); err != nil {
		return err
	}
	parts[0].Stage = own[0]
	// A new pixel size may move samples although the image keeps its size.
	in, out := own[0].In, own[0].Out
	if in.Width == out.Width && in.Height == out.Height && PlacementOf(own) == scaled(1, 1) && !call.AlongZ() {
		l.addParts(parts)
		return nil
	}
	if asked, ok := call.Args[askedFilterKey]; ok {
		call = call.with("filter", asked)
	}
	for i, p := range with {
		p.Labels = p.Labels || later.NeedsUnmixed(p.Name)
		var err error
		if parts[1+i].Stage, err = l.resized(call, p, parts[1+i].In); err != nil {
			return err
		}
	}
	l.addParts(parts)
	return nil
}

// resized returns the stage of a call of resize for a partner of shape in. Its notice goes to l.
func (l stageList) resized(call Call, p Partner, in Shape) (Stage, error) {
	if p.LikeLabels && !p.Labels && call.resamplesVoxels() && call.Args["filter"].omitted {
		p.Labels = true
		l.addNotice(surprise{Notice: notice.Of("resize: the samples of %s look like labels, so they were picked; add filter=linear for measurements", p.Name)})
	}

	inexact := !p.Type.IsFloat() && p.Type.Bytes() >= 4 // in float32
	if !call.picks() && (p.Labels || inexact) {
		call = call.with("filter", value{text: "nearest-exact"})
		if !p.Labels {
			l.addNotice(surprise{Notice: notice.Of("resize: %s may hold flags or labels, so its samples were picked as by nearest-exact; to average them, convert its file with cast:type=float32", p.Name)})
		}
	}
	alone := newStageList(in, p.Pixel)
	err := alone.addCall(call, false)
	if err == nil && alone.pixel().Type != p.Type {
		err = alone.addAll(call.Def, respect{nodata: true}, restored(p.Pixel))
	}
	return alone[0], err
}

// addParts adds the op that computes the parts side by side, unless that would only copy the rows. The first part is
// the image's.
func (l *stageList) addParts(parts []part) {
	if slices.ContainsFunc(parts[0].Steps, Step.IsVolumetric) {
		before, along, after := cutAlongZ(parts)
		l.addParts(before)
		l.add(newSideBySidePlanes(l.out(), along))
		l.addParts(after)
		return
	}
	last := &(*l)[len(*l)-1]
	last.notices = append(last.notices, parts[0].notices...)
	op := newSideBySide(l.out(), parts)
	if op.out == op.in && !slices.ContainsFunc(parts, part.Computes) {
		return
	}
	if g := parts[0].Global(); g != nil {
		l.add(sideBySideGlobal{op, parted{g, tailParts{op.out.Channels, op.out.Channels - parts[0].Out.Channels}}})
	} else {
		l.add(op)
	}
}
