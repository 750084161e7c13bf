package recipe

import (
	"cmp"
	"fmt"

	"halorun/internal/metadata"
	"halorun/internal/recipe/objects"
	"halorun/internal/table"
)

// RowPlace is a column that says where the rows of the user's code lie on INPUT.
type RowPlace struct {
	Name    string
	Factors [4]float64 // of a row's x, y and z, and of 1
}

// movesRows reports whether rows may have other positions than on INPUT. The answer does not depend on what
// the operations do to this image, so all images of a folder get the same columns.
func (p *Image) movesRows() bool {
	return len(p.Ops) > 1 || p.Input.OnFull != metadata.Placement{} || p.ListsPieces()
}

// RowPlaces returns the columns for the pixels of INPUT at its full size, and for its map or its physical unit.
// Where the header has a function's own positions, they are placed like the centroids of objects.
func (p *Image) RowPlaces(header []byte) (all []RowPlace) {
	at, level := p.table, cmp.Or(p.Input.OnFull, metadata.Identity)
	planes := cmp.Or(at.z.Downsample, 1)
	// pixel has the size of a pixel of INPUT, from whose centre own positions count. It is 0 for a map.
	add := func(pattern string, t [6]float64, pixel metadata.Placement, stepZ float64) {
		addAxis := func(name string, factors [4]float64, side float64) {
			var ahead, back float64
			for i, axis := range "xyz" {
				if factors[i] != 0 && table.IsCentred(header, axis) {
					ahead += factors[i]
					back = side
				}
			}
			factors[3] += float64((ahead - back) / 2)
			all = append(all, RowPlace{fmt.Sprintf(pattern, name), factors})
		}

		addAxis("x", [4]float64{t[0], t[1], 0, t[2]}, pixel[0])
		addAxis("y", [4]float64{t[3], t[4], 0, t[5]}, pixel[4])
		if stepZ != 0 && !p.ListsPieces() && p.Stages[p.TableStages()-1].Layout.IsVolume() {
			addAxis("z", [4]float64{2: stepZ * at.scaleZ, float64(stepZ * at.shiftZ)}, stepZ/planes)
		}
	}
	full := at.place.On(level)
	if p.movesRows() {
		add("input_%s", full, metadata.Identity, planes)
	}
	if f := p.TableFrame(); f.CRS != table.Pixels {
		add("map_%s", f.Transform, metadata.Placement{}, 0)
	} else if s := p.Input.Stated().PhysicalSize(); s != nil && objects.UnitName(s.Unit) != "" {
		pixel := metadata.Placement{0: s.X / level[0], 4: s.Y / level[4]}
		add("%s_"+objects.UnitName(s.Unit), full.On(pixel), pixel, at.z.StepIn(s.Unit))
	}

	var inVoxel metadata.Vector
	for i, axis := range "xyz" {
		if table.IsCentred(header, axis) {
			inVoxel[i] = 0.5
		}
	}
	if m := p.toPatient(inVoxel); m != nil {
		all = append(all, RowPlace{"patient_x", m[0]}, RowPlace{"patient_y", m[1]}, RowPlace{"patient_z", m[2]})
	}
	return all
}

// toPatient returns the matrix from the positions in a table to RAS in mm, or nil unless INPUT is a scan with an
// orientation. Position 0 lies at inVoxel from the corner of the first voxel.
func (p *Image) toPatient(inVoxel metadata.Vector) *metadata.Matrix {
	in, at := p.Input.Stated(), p.table
	if !in.Place.InSpace() || in.Place.World == 0 || p.Input.Projected > 1 {
		return nil
	}
	x, y := at.place.At(inVoxel[0], inVoxel[1])
	onInput := metadata.Matrix{{at.place[0], at.place[1], 0, x - 0.5}, {at.place[3], at.place[4], 0, y - 0.5}}
	if !p.ListsPieces() && p.Stages[p.TableStages()-1].Layout.IsVolume() {
		onInput[2] = [4]float64{2: at.scaleZ, float64(at.scaleZ*inVoxel[2]) + at.shiftZ - 0.5}
	} else {
		onInput[2][3] = at.aboveZ
	}
	return new(in.Voxels("mm").After(onInput))
}

// AppendDate appends the line for the column date, if that of a plane is known. A frame of a video has the column time.
func AppendDate(b []byte, t metadata.Axis, plane int) []byte {
	if t.Video() != nil && plane < len(t.Coordinates.Values) {
		return table.AppendConstant(b, table.Added("time", table.Float64), fmt.Appendf(nil, "%.6f", t.Coordinates.Values[plane]))
	}
	if date := t.Coordinates.Date(plane); date != "" {
		return table.AppendConstant(b, table.Added("date", table.Text), table.AppendText(nil, date))
	}
	return b
}
