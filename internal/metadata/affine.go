package metadata

import "math"

// Affine says where the pixels of an image lie, on a map, on the stage of a microscope or in a scanner. The zero value is unknown.
type Affine struct {
	// Matrix takes a point (x, y, z, 1) to the world. x and y count pixels: on a map from the corner of the first one, as
	// in GDAL, and otherwise from its centre. z is the position along Image.Z.
	Matrix Matrix
	Unit   string `json:",omitempty"` // of the world; "" if the file does not say
	// Source is what states the size of a pixel. If nothing does, Matrix has at most an origin.
	Source    string `json:",omitempty"`
	HasOrigin bool   `json:",omitempty"` // the file states an origin, even one of 0
	Nominal   bool   `json:",omitempty"` // programs write this resolution if they know no better

	// The world of a scan has x to the patient's right, y to the front and z upwards. World says what it is relative to, by
	// the codes of NIfTI: 1 is the scanner, and 0 says that the orientation is only assumed.
	World      int  `json:",omitempty"`
	Dimensions int  `json:",omitempty"` // that a NIfTI of the scan has at least
	HasQform   bool `json:",omitempty"` // its NIfTI has a second affine, without shear
}

// The values of Affine.Source.
const (
	ByGeoTIFF    = "geotiff"
	ByOME        = "ome"
	ByImageJ     = "imagej"
	BySlide      = "slide"
	ByAffine     = "affine"     // of a scan
	ByResolution = "resolution" // which is meant for printing
)

// PixelSize is the width and height of a pixel in the world, or on paper.
type PixelSize struct {
	X      float64 `json:"x"`
	Y      float64 `json:"y"`
	Unit   string  `json:"unit"`   // such as µm, m or degree; "" if the file does not say
	Source string  `json:"source"` // as in Affine
}

// AffineOf returns the place of an image whose plane lies in that of the world's x and y.
func AffineOf(p Placement, unit, source string) Affine {
	return Affine{Matrix: Matrix{{p[0], p[1], 0, p[2]}, {p[3], p[4], 0, p[5]}, {2: 1}}, Unit: unit, Source: source}
}

// plane returns the part of the matrix that concerns only x and y.
func (a Affine) plane() Placement {
	x, y := a.Matrix[0], a.Matrix[1]
	return Placement{x[0], x[1], x[3], y[0], y[1], y[3]}
}

// placed returns the place of an image that lies on that of a as p says.
func (a Affine) placed(p Placement) Affine {
	if a.Source != ByGeoTIFF {
		p = p.ofCentres()
	}
	for i, row := range a.Matrix {
		x, y := row[0], row[1]
		a.Matrix[i] = [4]float64{sum(x, p[0], y, p[3], 0), sum(x, p[1], y, p[4], 0), row[2], sum(x, p[2], y, p[5], row[3])}
		if !finite(a.Matrix[i][:]...) {
			return Affine{}
		}
	}
	return a
}

// size returns nil if the size is unknown, or if the pixels are not rectangles. Those of a map or a scan need not be.
func (a Affine) size() *PixelSize {
	if a.InSpace() {
		return &PixelSize{a.Matrix.Column(0).size(), a.Matrix.Column(1).size(), a.Unit, a.Source}
	}
	p := a.plane()
	x, y := length([2]float64{p[0], p[3]}), length([2]float64{p[1], p[4]})
	cosine, most := sum(p[0], p[1], p[3], p[4], 0)/x/y, skew
	if a.Source == BySlide {
		most = nearlySquare
	}
	rectangles := math.Abs(cosine) < most
	if !finite(x, y) || (!rectangles && a.Source != ByGeoTIFF) {
		return nil
	}
	return &PixelSize{x, y, a.Unit, a.Source}
}

// Origin returns the centre of the first pixel. It is 0 for a map, for a scan, and for an image that is turned or mirrored.
func (a Affine) Origin() (at [2]float64) {
	if p := a.plane(); a.Source != ByGeoTIFF && !a.InSpace() && p.scales() {
		at = [2]float64{p[2], p[5]}
	}
	return at
}

// SetOrigin moves an image that is not a map. A scan stays where it is.
func (a *Affine) SetOrigin(at [2]float64) {
	if !a.InSpace() {
		a.Matrix[0][3], a.Matrix[1][3] = at[0], at[1]
	}
}
