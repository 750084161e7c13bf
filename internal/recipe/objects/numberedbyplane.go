package objects

import (
	"context"
	"io"
	"slices"

	"halorun/internal/table"
)

// SeemsNumberedByPlane reports whether the table of some volumes joins objects that were numbered in each plane by
// itself. No file states that. But then a plane has all numbers below its highest, so the planes of each label lie
// within those of the label before it. And unrelated objects fill little of their common box.
func SeemsNumberedByPlane(ctx context.Context, t *table.Table) bool {
	const label, area, width, height, z, depth = 0, 1, 2, 3, 4, 5
	var places [6]int
	for i, name := range []string{"label", "area", "width", "height", table.Z.Name, "depth"} {
		places[i] = slices.IndexFunc(t.Columns, func(c table.Column) bool { return c.Name == name && c.Group <= table.Z.Group })
		if places[i] < 0 {
			return false
		}
	}
	var row [6]float64
	var voxels, boxes float64
	err := t.Each(ctx, func(cells []table.Cell) error {
		before := row
		for i, at := range places {
			row[i], _ = cells[at].Float() // 0 for the single planes in a folder
		}
		sameVolume := before[label] != 0 && row[label] > before[label]
		if sameVolume && (row[z] < before[z] || row[z]+row[depth] > before[z]+before[depth]) {
			return io.EOF
		}
		if row[depth] > 1 {
			voxels, boxes = voxels+row[area], boxes+row[width]*row[height]*row[depth]
		}
		return nil
	})
	return err == nil && t.Rows > 1 && 3*voxels < boxes // a ball fills half of its box
}
