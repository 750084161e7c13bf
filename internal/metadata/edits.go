package metadata

import (
	"slices"

	"halorun/internal/notice"
)

// Move says how an image of Width × Height pixels lies on the one before.
type Move struct {
	Placement     Placement
	Width, Height int
	Geo           []Tag `json:",omitempty"` // of the grid, for Image.OnGrid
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
	m.NoScales, m.NoUnits = true, noUnits
}

// AsGrid returns the description with no foreign text but the GeoTIFF tags of its present pixels.
func (m Image) AsGrid() Image {
	tags := m.Meta.Geo
	if m.OnGrid != nil {
		tags = m.OnGrid.Geo
	}
	if m.OnLevel != nil {
		tags, _ = placeGeo(tags, m.OnLevel.Placement.tidy())
	}
	m.Meta, m.OnGrid, m.OnLevel = Metadata{Geo: tags}, nil, nil
	return m
}

// On returns the description of an image that lies on m, and has the pixels of a grid from AsGrid.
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
	if m.OnLevel != nil && grid.Transform() != nil { // the tags of the grid are those of the level already
		to.Placement, m.OnLevel = to.Placement.On(m.OnLevel.Placement), nil
	}
	to.Geo = grid.Meta.Geo
	m.OnGrid = &to
	m.Meta.Derivation = m.Meta.Derivation.placed(to.Placement.tidy(), to.Width, to.Height)
	return m
}

// Upright notes that the pixels were turned according to an orientation, 1 to 8. The position is then unknown.
func (m *Image) Upright(orientation int) (notices notice.List) {
	m.Turned = orientation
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
func (m Image) UpToDate() (meta Metadata, notices notice.List) {
	meta = m.Meta
	apply := func(changed Metadata, lost notice.List) {
		meta = changed
		notices.Add(lost...)
	}
	if m.NoScales {
		meta = meta.WithoutScales()
	}
	if m.NoUnits {
		meta = meta.withoutUnits()
	}

	if to := m.OnGrid; to != nil {
		apply(meta.placeText(to.Placement.tidy(), to.Width, to.Height))
		meta = meta.withPlace(to.Geo)
	}
	if k := meta.Derivation; m.Turned > 4 || meta.Orientation() > 4 { // the decoder of HEIC turns by itself
		meta = meta.sized(k.Width, k.Height, m.Turned > 4)
	}
	if m.Turned > 0 {
		apply(meta.standalone().upright(m.Turned))
	}
	if m.Calibration.X > 0 {
		apply(meta.calibrated(m.Calibration, m.Type))
	}
	if m.Stripped == StripPlace {
		apply(meta.withoutPlace())
	}
	if m.SRGB && m.Stripped != StripAll {
		meta = meta.InSRGB()
	}
	if to := m.OnLevel; to != nil {
		apply(meta.Placed(to.Placement, to.Width, to.Height))
	}

	if m.Stripped == StripText {
		meta.Geo = m.geoWithoutText(meta)
	}
	if meta.Dialect == Unwritten {
		meta.render(m)
	}
	return meta, notices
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
