package metadata

import (
	"image"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Image is the whole description of an image, in no format's words. Its typed fields are the only truth, and the zero value
// of each means unknown. Read fills them, views and operations change them, and writers render them.
type Image struct {
	// Axes. Z and T are those of the plane's series. For a plane that is read by itself, their Size is 0.
	Width, Height int
	Z, T          Axis  `json:",omitzero"`
	At            Place `json:",omitzero"`  // of the plane, along these
	Levels        int   `json:",omitempty"` // of the pyramid whose full size the image is
	Series        int   `json:",omitempty"` // how many images the file has; 0 counts as 1

	// Bands.
	Channels    int        // the samples of a pixel, with alpha
	Type        dtype.Type `json:",omitempty"`
	Kind        Kind       `json:",omitempty"`
	Bands       []Meaning  `json:",omitempty"` // without alpha
	FileBands   []Meaning  `json:",omitempty"` // as the file stores them; the last ones may be missing
	NotRGB      bool       `json:",omitempty"` // three or more bands are not marked as colours
	Classes     bool       `json:",omitempty"` // levels pick samples as they pick labels, although nothing marks them so
	White       float64    `json:",omitempty"` // the sample that is white, if it is less than the greatest of Type
	Palette     Palette    `json:",omitempty"` // the colours for which the samples stand; may be nil
	Intensities bool       `json:",omitempty"` // Palette is only for the screen, so operations compute with the indexes
	SRGB        bool       `json:",omitempty"` // the colours are converted to sRGB
	NoScales    bool       `json:",omitempty"` // the file's scales and offsets do not hold; see Unscale
	NoUnits     bool       `json:",omitempty"` // nor do its units

	// Missing data.
	Alpha     bool           // the last sample of each pixel is alpha; colours are not multiplied by it
	Nodata    dtype.Nodata   `json:",omitempty"` // such samples are missing
	OwnNodata []dtype.Nodata `json:",omitempty"` // the file's value for each band; nil unless they differ
	Mask      MaskUse        `json:",omitempty"`
	Tagged    bool           `json:",omitempty"` // the file names a value for missing samples

	// Place.
	Place   Affine `json:",omitzero"`
	Map     Map    `json:",omitzero"`
	CRS     string `json:",omitempty"` // of a map, as GDAL and PROJ take it: EPSG:N or WKT
	Heights int    `json:",omitempty"` // the EPSG code of the vertical CRS, or 0
	Ground  Ground `json:",omitzero"`  // the units of a map and of its heights
	// Metres is the length of the unit of Place. It is 0 if that is unknown or for printing, and without ToScale.
	Metres float64 `json:",omitempty"`
	// SlideCorner is the corner of a slide's bounds, from which QuPath counts pixels. It is in pixels of level 0.
	SlideCorner [2]float64  `json:",omitzero"`
	Calibration Calibration `json:",omitzero"`  // of level 0, if the user has given it
	Turned      int         `json:",omitempty"` // the orientation that was applied
	OnLevel     *Move       `json:",omitempty"` // nil unless the pixels are those of a reduced level
	OnGrid      *Move       `json:",omitempty"` // nil unless they are those of another grid

	// Meta has the foreign text, as the file stores it: profile, EXIF, XMP, tags and descriptions. Only a writer brings it
	// up to date. Stripping it changes no other field.
	Meta     Metadata
	Stripped Strip `json:",omitempty"`
	// Ignored names what the file states and Halorun does not use.
	Ignored notice.List `json:",omitempty"`
}

// Map has the rest of Georeferencing, whose transform is Image.Place.
type Map struct {
	Code          string `json:",omitempty"` // of the CRS, such as EPSG:32633, or "user-defined"
	ControlPoints int    `json:",omitempty"`
	RPC           bool   `json:",omitempty"`
	NoData        string `json:",omitempty"`
	Tagged        bool   `json:",omitempty"` // there are GeoTIFF tags, even if they give no place
}

// MaskUse says what stands for the mask of a file.
type MaskUse int

// The values of MaskUse.
const (
	MaskUnused   MaskUse = iota
	MaskIsNodata         // the pixels that it hides are Nodata
	MaskIsAlpha          // a format that has masks writes that alpha as a mask again
)

// Bounds returns the rectangle of all pixels.
func (m *Image) Bounds() image.Rectangle { return image.Rect(0, 0, m.Width, m.Height) }

// Colours returns the number of bands without alpha.
func (m Image) Colours() int {
	if m.Alpha {
		return m.Channels - 1
	}
	return m.Channels
}

// HasLabels reports whether the samples number objects or classes.
func (m Image) HasLabels() bool { return m.Kind == Labels || m.Classes }

// HasIndexes reports whether the samples only choose colours of a palette, and measure nothing.
func (m Image) HasIndexes() bool { return m.Palette != nil && !m.Intensities }

// HasClasses reports whether the mean of two samples would be a third class.
func (m Image) HasClasses() bool { return m.HasLabels() || m.HasIndexes() }

// Kind says what the bands of an Image are.
type Kind int

// The kinds.
const (
	Colours      Kind = iota // grey, or red, green and blue
	Channels                 // they count as Colours, although the file or the user calls them channels
	Measurements             // bands that are never mixed as colours
	Labels                   // numbers of objects or classes
)

// Transform returns how the pixels lie on the map, or nil.
func (m Image) Transform() *Placement {
	if m.Place.Source != ByGeoTIFF {
		return nil
	}
	return new(m.Place.plane())
}

// IsMap reports whether the image is georeferenced in any way.
func (m Image) IsMap() bool { return m.Map.Tagged }

// Georeferencing returns the place in the words of GDAL, or nil if nothing of it is known.
func (m Image) Georeferencing() *Georeferencing {
	if m.Transform() == nil && m.Map == (Map{Tagged: m.Map.Tagged}) {
		return nil
	}
	g := &Georeferencing{CRS: m.Map.Code, ControlPoints: m.Map.ControlPoints, RPC: m.Map.RPC, NoData: m.Map.NoData}
	if p := m.Transform(); p != nil {
		g.Transform = []float64{p[2], p[0], p[1], p[5], p[3], p[4]}
	}
	return g
}

// PixelSize returns the size of a pixel, or nil if it is unknown.
func (m Image) PixelSize() *PixelSize {
	s := m.Place.size()
	if s != nil && m.Metres > 0 {
		s.X, s.Y = snapped(s.X), snapped(s.Y)
	}
	return s
}

// PhysicalSize is PixelSize, but nil for a map and for a resolution that is meant for printing.
func (m Image) PhysicalSize() *PixelSize {
	if m.Place.Source == ByResolution || m.Place.Source == ByGeoTIFF {
		return nil
	}
	return m.PixelSize()
}

// Placed returns the description with the place of an image that lies on m as p says.
func (m Image) Placed(p Placement) Image {
	if p = p.tidy(); p == Identity {
		return m
	}
	m.Place = m.Place.placed(p)
	for row := 0; m.Metres > 0 && row < len(m.Place.Matrix); row++ {
		snap(m.Place.Matrix[row][:], 0, 1)
	}
	return m
}
