package metadata

import (
	"slices"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Edits records what has happened to an image since it was read, in this order. The typed fields follow at once, and the
// foreign text only in Image.UpToDate.
type Edits struct {
	Unscaled    bool        `json:",omitempty"`
	NoUnits     bool        `json:",omitempty"`
	Grid        *OnGrid     `json:",omitempty"`
	Orientation int         `json:",omitempty"` // that was applied
	Calibration Calibration `json:",omitzero"`
	Strip       Strip       `json:",omitempty"`
	SRGB        bool        `json:",omitempty"` // the colours were converted
	Moves       []Move      `json:",omitempty"`
}

// Move says how an image of Width × Height pixels lies on the one before.
type Move struct {
	Placement     Placement
	Width, Height int
}

// OnGrid is a Move onto the grid of another image, whose GeoTIFF tags then hold.
type OnGrid struct {
	Move
	Other Metadata
}

// Unscale drops the scales and offsets, which were applied or do not hold. noUnits drops the units, too.
func (m *Image) Unscale(noUnits bool) {
	m.FileBands = slices.Clone(m.FileBands)
	for i, b := range m.FileBands {
		m.FileBands[i] = Meaning{Channel: b.Channel, Role: b.Role}
		if b.Unit != "" && !noUnits {
			m.FileBands[i].measure("unittype", b.Unit)
		}
	}
	m.Meta.Edits.Unscaled, m.Meta.Edits.NoUnits = true, noUnits
}

// Moved is Placed, but also records the move for the foreign text.
func (m Image) Moved(to Move) Image {
	m.Meta.Edits.Moves = append(slices.Clip(m.Meta.Edits.Moves), to)
	return m.Placed(to.Placement)
}

// On returns the description of an image that lies on m, and has the pixels of a grid.
func (m Image) On(grid Image, to Move) Image {
	m = m.Placed(to.Placement)
	m.Map, m.CRS = grid.Map, grid.CRS
	m.Heights, m.Ground = grid.Heights, grid.Ground
	m.SlideCorner = [2]float64{} // polygons count the pixels of the grid
	switch {
	case grid.Transform() != nil:
		m.Place = grid.Place
	case m.Transform() != nil:
		m.Place = Affine{}
	case grid.PhysicalSize() != nil:
		m.Place.SetOrigin(grid.Place.Origin())
	default:
		m.Place.SetOrigin([2]float64{})
	}
	m.Meta.Edits.Grid = &OnGrid{to, grid.Meta}
	m.Meta.Derivation = m.Meta.Derivation.placed(to.Placement.tidy(), to.Width, to.Height)
	return m
}

// Upright notes that the pixels were turned according to an orientation, 1 to 8. The position is then unknown.
func (m *Image) Upright(orientation int) (notices notice.List) {
	m.Meta.Edits.Orientation = orientation
	if orientation == 1 {
		return nil
	}
	if slices.ContainsFunc(m.Meta.Geo, isGeoTIFF) {
		m.Meta.Geo = nil
		m.dropMap()
		notices.AddDropped("GeoTIFF tags dropped: they do not hold for the turned image")
	}
	p := &m.Place
	if orientation > 4 {
		p.Matrix[0][0], p.Matrix[1][1] = p.Matrix[1][1], p.Matrix[0][0]
	}
	p.SetOrigin([2]float64{})
	p.HasOrigin = false
	return notices
}

// DropBarePositions forgets the positions along axes without a step. They serve only to find a step.
func (m *Image) DropBarePositions() {
	if m.Place.Source == "" {
		m.Place = Affine{}
	}
	for _, a := range []*Axis{&m.Z, &m.T} {
		if a.Step == 0 {
			a.Origin, a.Unit = 0, ""
		}
	}
}

func (m *Image) dropMap() {
	if m.Transform() != nil {
		m.Place = Affine{}
	}
	m.Map, m.CRS = Map{}, ""
	m.Heights, m.Ground = 0, Ground{}
}

// UpToDate returns Meta with foreign text that is true of the image, and notices about the parts that could not follow.
func (m Image) UpToDate() (Metadata, notice.List) {
	meta, notices := m.Meta.edited(m.Type)
	if m.Meta.Edits.Strip == StripText {
		meta.Geo = m.geoWithoutText(meta)
	}
	if meta.Dialect == Unwritten {
		meta.render(m)
	}
	return meta, notices
}

// edited applies the Edits to the text of an image with samples of a type.
func (m Metadata) edited(t dtype.Type) (_ Metadata, notices notice.List) {
	e := m.Edits
	m.Edits = Edits{}
	apply := func(edited Metadata, lost notice.List) {
		m = edited
		notices.Add(lost...)
	}
	if e.Unscaled {
		m = m.WithoutScales()
	}
	if e.NoUnits {
		m = m.withoutUnits()
	}
	if g := e.Grid; g != nil {
		other, _ := g.Other.edited(t)
		apply(m.placeText(g.Placement.tidy(), g.Width, g.Height))
		m = m.withPlace(other.Geo)
	}
	if k := m.Derivation; e.Orientation > 4 || m.Orientation() > 4 { // the decoder of HEIC turns by itself
		m = m.sized(k.Width, k.Height, e.Orientation > 4)
	}
	if e.Orientation > 0 {
		apply(m.standalone().upright(e.Orientation))
	}
	if e.Calibration.X > 0 {
		apply(m.calibrated(e.Calibration, t))
	}
	if e.Strip == StripPlace {
		apply(m.withoutPlace())
	}
	if e.SRGB {
		m = m.InSRGB()
	}
	for _, to := range e.Moves {
		apply(m.Placed(to.Placement, to.Width, to.Height))
	}
	return m, notices
}

// render gives m the typed fields of an image as OME-XML, for formats that have only a description.
func (m *Metadata) render(from Image) {
	a, k := from.Axes(), &m.Derivation
	if from.PhysicalSize() == nil {
		a.X, a.Y = Axis{}, Axis{}
	}
	form := OMEForm{Width: k.Width, Height: k.Height, Bands: k.StoredBands, Type: k.StoredType}
	m.EXIF, m.Dialect, k.Shifted = nil, OME, false
	m.setDescription(form.xmlWithPixels(Metadata{}.newOMEImage(a), nil))

	const printed = 1000 // larger pixels, in micrometres, are those of maps
	microns := [2]float64{a.X.Step * micrometres[a.X.Unit], a.Y.Step * micrometres[a.Y.Unit]}
	if a.X.Step > 0 && (max(microns[0], microns[1]) < printed || m.Resolution != nil) {
		m.Resolution = Slide{Microns: microns}.Resolution()
	}
}
