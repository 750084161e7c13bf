package raster

import (
	"bytes"
	"cmp"
	"image"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
)

// MaskName is the With.Name of the mask that says which blocks user code gets. No partner can have it.
const MaskName = "--mask"

// IsMask reports whether the file is that mask. It is found, identified and aligned like a partner, but its samples
// are in no pixel of INPUT.
func (w With) IsMask() bool { return w.Name == MaskName }

// Partners returns With without the mask, the cutline and the grid, or nil.
func (o PartnerOptions) Partners() (all []With) {
	for _, w := range o.With {
		if w.isPartner() {
			all = append(all, w)
		}
	}
	return all
}

// MaskFile returns the mask among With, or nil.
func (o PartnerOptions) MaskFile() *With { return o.withNamed(MaskName) }

// CutlineFile returns the file of crop:polygons among With, or nil.
func (o PartnerOptions) CutlineFile() *With { return o.withNamed(CutlineName) }

func (o PartnerOptions) withNamed(name string) *With {
	if i := slices.IndexFunc(o.With, func(w With) bool { return w.Name == name }); i >= 0 {
		return &o.With[i]
	}
	return nil
}

// Mask is the open mask of an image.
type Mask struct {
	*partner
	input *Reader
	// Of sets these for Read.
	warp   *partner   // the mask, warped to the CRS of INPUT if necessary
	window *view.Grid // nil unless both ends of a global map are joined
	// Corrections has those of the planes that were aligned so far.
	Corrections []string
}

func (p *partner) blame(err error) error { return &InputError{Err: p.Blame(err)} }

// OpenMask opens the entry of Options.With that has MaskName or CutlineName. It returns nil if
// there is none. All errors of a mask are of type *InputError.
func (r *Reader) OpenMask(name string) (*Mask, error) {
	if r.options == nil || r.options.withNamed(name) == nil {
		return nil, nil
	}
	o := *r.options
	p := newPartner(*o.withNamed(name), o)
	p.options.Unscale = false
	if err := p.open(r.file, o, func() (source.Planes, error) { return r.file.views(o) }); err != nil {
		partners{p}.Close()
		if failed := source.UnlessFailed(r.file.In, nil); failed != nil { // INPUT then seems to lack planes
			return nil, &InputError{Name: r.name, Err: failed}
		}
		return nil, p.blame(err)
	}
	return &Mask{partner: p, input: r}, nil
}

// Close closes the file.
func (m *Mask) Close() { partners{m.partner}.Close() }

// MaskPlane is what a mask has for a plane of INPUT.
type MaskPlane struct {
	Planes        []int // several if the mask is finer along z, and none beyond its depth
	Width, Height int
	Place         metadata.Placement // how INPUT, at its full size, lies on it
}

// Of aligns the mask with a plane of INPUT, which is 0 unless that is a stack.
func (m *Mask) Of(plane int) (own MaskPlane, _ notice.List, err error) {
	in := m.input
	if plane > 0 {
		if in, err = m.input.stack.Described(plane); err != nil {
			return own, nil, err
		}
		defer in.Close()
	}
	grid := in.grid()
	grid.Name, grid.Image = "INPUT", in.Info().Image
	if m.input.name != "" {
		grid.Name = m.input.name
	}
	grid.Width, grid.Height = in.Info().FullSize()
	grid, own.Planes = m.withRule(grid), m.planesOf(m.input.planes.Original(plane))
	if m.vectors != nil {
		grid.OnFull = in.Info().OnFull
		return m.ofPolygons(own.Planes[0], grid)
	}
	if m.warp, err = m.onto(cmp.Or(own.Planes...), grid); err != nil {
		return own, nil, m.blame(err)
	}
	r, err := m.warp.stored(cmp.Or(own.Planes...), 0)
	if err = source.UnlessFailed(m.file.In, err); err != nil {
		return own, nil, m.blame(err)
	}
	defer r.Close()
	t := view.GridOf(r.Describe(), m.Shown)
	p, found, err := t.PlaceOn(grid, "")
	m.Corrections = withCorrections(m.Corrections, slices.Concat(p.Corrections, m.match.Corrections))
	m.window = nil
	if p.Turn != 0 {
		t = t.Window(view.Placing{Grid: p.Image, Image: p.Grid}.Area(grid.Width, grid.Height).Inset(-1))
		m.window = &t
		p, _, err = t.PlaceOn(grid, "")
	}
	if err != nil {
		return own, nil, m.blame(err)
	}
	own.Width, own.Height, own.Place = t.Width, t.Height, p.Relative()
	m.Corrections = withCorrections(m.Corrections, r.Describe().Corrections)
	const mostColours = 4
	if Named(r.Describe().Format).Array() && r.Describe().Channels > mostColours && m.input.stack != nil && m.input.stack.options.Axes == "" {
		found = append(found, notice.Of("it is read as one plane with many bands").
			Use("axes=zyx", "if it is a volume, add {}"))
	}
	return own, m.Notices(found...), nil
}

func (m *Mask) openPlane(plane int) (source.Source, error) {
	if m.window != nil {
		return m.warp.aligned(plane, *m.window, 1)
	}
	return m.warp.stored(plane, 0)
}

// MaskRow is a row of a mask, whose missing and transparent pixels are 0.
type MaskRow struct {
	Lo, Hi     int    // the columns that it has
	samples    []byte // nil if none of them is 0
	pixelBytes int
}

// Any reports whether some pixel from column lo to hi-1 is not 0.
func (r MaskRow) Any(lo, hi int) bool {
	if r.samples == nil {
		return lo < r.Hi && hi > r.Lo
	}
	part := r.samples[lo*r.pixelBytes : hi*r.pixelBytes]
	return bytes.Count(part, []byte{0}) < len(part)
}

// Runs calls do for each run of pixels that are not 0. It covers at least the columns lo to hi-1.
func (r MaskRow) Runs(lo, hi int, do func(lo, hi int)) {
	if r.samples == nil {
		do(r.Lo, r.Hi)
		return
	}
	for x := lo; x <= hi; x++ {
		if x == hi || !r.Any(x, x+1) {
			if lo < x {
				do(lo, x)
			}
			lo = x + 1
		}
	}
}

// Read calls do for each row of an area, at the full resolution, unless the row is 0. Other columns are undefined.
func (m *Mask) Read(plane int, area image.Rectangle, do func(y int, row MaskRow)) error {
	if m.vectors != nil {
		return m.readPolygons(plane, area, do)
	}
	r, err := m.openPlane(plane)
	if err != nil {
		return m.blame(err)
	}
	defer r.Close()
	size, y := r.Describe().PixelBytes(), area.Min.Y
	err = source.EachRow(source.Checked(view.Mask(r), ""), area, func(samples []byte) {
		if row := (MaskRow{area.Min.X, area.Max.X, samples, size}); row.Any(area.Min.X, area.Max.X) {
			do(y, row)
		}
		y++
	})
	if err != nil {
		return m.blame(err)
	}
	return nil
}
