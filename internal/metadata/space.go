package metadata

import (
	"cmp"
	"math"

	"halorun/internal/metadata/xmltext"
)

// This file serves scans: images whose Affine says where the voxels lie in three dimensions.

// Matrix takes a point (x, y, z, 1) to another one.
type Matrix [3][4]float64

// Vector is a column of a Matrix.
type Vector [3]float64

// Dot returns the scalar product.
func (v Vector) Dot(w Vector) float64 { return sum(v[0], w[0], v[1], w[1], float64(v[2]*w[2])) }

// Length returns the length of the vector.
func (v Vector) Length() float64 { return math.Sqrt(v.Dot(v)) }

// size returns the length without the noise that the single precision of NIfTI gives an oblique vector.
func (v Vector) size() float64 { return shortDecimal(v.Length(), 5, 3e-7) }

// Major returns the axis along which the vector goes furthest, from 0.
func (v Vector) Major() (axis int) {
	for i := range v {
		if math.Abs(v[i]) > math.Abs(v[axis]) {
			axis = i
		}
	}
	return axis
}

// Cross returns the vector product.
func (v Vector) Cross(w Vector) Vector {
	return Vector{sum(v[1], w[2], -v[2], w[1], 0), sum(v[2], w[0], -v[0], w[2], 0), sum(v[0], w[1], -v[1], w[0], 0)}
}

// Column returns the step along an axis, from 0, or the origin for 3.
func (m Matrix) Column(i int) Vector { return Vector{m[0][i], m[1][i], m[2][i]} }

// At returns where the matrix takes a point.
func (m Matrix) At(point Vector) (to Vector) {
	for k, row := range m {
		to[k] = point.Dot(Vector(row[:3])) + row[3]
	}
	return to
}

// Around returns the bounds of a transformed box. A box is a middle and its distances to the faces.
func (m Matrix) Around(middle, reach Vector) (_, around Vector) {
	for k, row := range m {
		around[k] = reach.Dot(Vector{math.Abs(row[0]), math.Abs(row[1]), math.Abs(row[2])})
	}
	return m.At(middle), around
}

// After returns the matrix that applies first and then m.
func (m Matrix) After(first Matrix) (both Matrix) {
	for k, row := range m {
		for i := range row {
			both[k][i] = first.Column(i).Dot(Vector(row[:3]))
		}
		both[k][3] += row[3]
	}
	return both
}

// Scaled returns the matrix whose first columns are multiplied by factors.
func (m Matrix) Scaled(factors ...float64) Matrix {
	for row := range m {
		for i, f := range factors {
			m[row][i] *= f
		}
	}
	return m
}

// Directions returns the matrix whose steps have the length 1.
func (m Matrix) Directions() Matrix {
	return m.Scaled(1/m.Column(0).Length(), 1/m.Column(1).Length(), 1/m.Column(2).Length())
}

// Determinant returns the volume of a voxel. It is negative if the axes are mirrored.
func (m Matrix) Determinant() float64 { return m.Column(0).Cross(m.Column(1)).Dot(m.Column(2)) }

// Valid reports whether all numbers are finite, and voxels have a volume.
func (m Matrix) Valid() bool {
	return math.Abs(m.Directions().Determinant()) > 1e-6 && finite(m.Column(3).Length())
}

// InSpace reports whether the image is a scan.
func (a Affine) InSpace() bool { return a.Source == ByAffine }

// Meets reports whether both are scans whose places can be compared: both state an orientation, or neither does.
func (a Affine) Meets(other Affine) bool {
	return a.InSpace() && other.InSpace() && (a.World == 0) == (other.World == 0)
}

// Shear returns the volume of a voxel, divided by the product of its sides.
func (a Affine) Shear() float64 {
	if part := math.Abs(a.Matrix.Directions().Determinant()); a.InSpace() && part < 1-1e-8 {
		return part
	}
	return 1
}

// SetPlace gives the axes x, y and z the steps of a scan. In scan, Matrix must be Valid, and z counts planes.
func (a *Axes) SetPlace(scan Affine) {
	for i, axis := range []*Axis{&a.X, &a.Y, &a.Z} {
		axis.Step, axis.Unit = scan.Matrix.Column(i).size(), scan.Unit
	}
	a.Place = scan
	a.Place.Matrix, a.Place.Source = scan.Matrix.Scaled(1, 1, 1/a.Z.Step), ByAffine
}

// Voxels returns the matrix from the indexes of a voxel to the world, in the given unit. The index z
// counts from this plane. An unknown step between planes counts as 1.
func (m Image) Voxels(unit string) Matrix {
	factor := func(from, to string) float64 { return cmp.Or(Axis{Step: 1, Unit: from}.StepIn(to), 1) }
	z, v := m.Z.ofPlane(m.At.Z), m.Place.Matrix
	ofZ, ofPlace := factor(z.Unit, m.Place.Unit), factor(m.Place.Unit, unit)
	for row := range v {
		v[row][3] += float64(v[row][2] * z.Origin * ofZ)
	}
	return v.Scaled(ofPlace, ofPlace, cmp.Or(z.Step*ofZ*ofPlace, 1), ofPlace)
}

// VolumeSize returns the numbers of voxels along x, y and z.
func (m Image) VolumeSize() [3]int { return [3]int{m.Width, m.Height, max(1, m.Z.Size)} }

// Resliced drops the text that describes the stored planes.
func (m *Metadata) Resliced() {
	if text := m.description(); isSlide(text) || m.Dialect == OME && xmltext.Parse(text) != nil && saysMoreThanAxes(xmltext.Parse(text)) {
		m.Rest.Saw("the description")
	} else if m.Dialect < OME && m.EXIF != nil {
		m.Rest.Saw("EXIF")
	}
	m.outdateRest()
	m.Dialect, m.EXIF, m.Resolution = Unwritten, nil, nil
	m.Derivation.Moved, m.Derivation.Resampled = true, true
}

// FirstBand returns the meaning of the first band, or zero.
func (m Image) FirstBand() (b Meaning) {
	if len(m.Bands) > 0 {
		b = m.Bands[0]
	}
	return b
}

// Zero returns the stored sample that stands for 0.
func (b Meaning) Zero() float64 { return 0 - b.Offset/cmp.Or(b.Scale, 1) }

// VoxelsOn returns the matrix that takes the voxels of a scan to those of another one.
func (m Image) VoxelsOn(other Image) (on Matrix) {
	from, to := m.Voxels(m.Place.Unit), other.Voxels(m.Place.Unit)
	for row := range from {
		from[row][3] -= to[row][3]
	}
	for row := range on { // Cramer's rule
		normal := to.Column((row + 1) % 3).Cross(to.Column((row + 2) % 3))
		for i := range on[row] {
			on[row][i] = normal.Dot(from.Column(i)) / to.Determinant()
		}
	}
	return on
}

// Letters returns where the axes x, y and z of a scan point to, such as RAS for right, anterior and superior.
func (a Affine) Letters() (letters string) {
	m := a.Matrix
	for i := range 3 {
		row := m.Column(i).Major()
		names := "LPI"
		if m[row][i] > 0 {
			names = "RAS"
		}
		letters += names[row : row+1]
		m[row] = [4]float64{} // no other axis may get this direction
	}
	return letters
}

// calibrated returns the place of a scan with the size of c.
func (a Affine) calibrated(c Calibration) Affine {
	a.Matrix = a.Matrix.Directions().Scaled(c.X, c.Y, 1, Axis{Step: 1, Unit: a.Unit}.StepIn(c.Unit))
	a.Unit = c.Unit
	return a
}
