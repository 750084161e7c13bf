package objects

import (
	"context"
	"io"
	"slices"

	"halorun/internal/table"
)

// SeemsNumberedByPlane reports whether the table of some volumes joins objects that were numbered in each plane by
// itself. No file states that. But then a plane has all numbers below its highest, so the planes of each label lie
// within those of the label before it. And unrelated objects fill little of their common box. Scattered classes
// may do both, so the numbers must also run from top to bottom, or be many and end in fewer planes.
func SeemsNumberedByPlane(ctx context.Context, t *table.Table) bool {
	const label, area, width, height, y, z, depth = 0, 1, 2, 3, 4, 5, 6
	const many = 16
	var places [7]int
	for i, name := range []string{"label", "area", "width", "height", "centroid_y", table.Z.Name, "depth"} {
		places[i] = slices.IndexFunc(t.Columns, func(c table.Column) bool { return c.Name == name && c.Group <= table.Z.Group })
		if places[i] < 0 {
			return false
		}
	}

	var row, first [7]float64
	var voxels, boxes float64
	isCounted := false
	err := t.Each(ctx, func(cells []table.Cell) error {
		before := row
		for i, at := range places {
			row[i], _ = cells[at].Float() // 0 for the single planes in a folder
		}
		if sameVolume := before[label] != 0 && row[label] > before[label]; !sameVolume {
			first = row
		} else if row[z] < before[z] || row[z]+row[depth] > before[z]+before[depth] {
			return io.EOF
		}
		isCounted = isCounted || 4*(row[y]-first[y]) > first[height] || (row[label] > many && row[depth] < first[depth])
		if row[depth] > 1 {
			voxels, boxes = voxels+row[area], boxes+row[width]*row[height]*row[depth]
		}
		return nil
	})
	return err == nil && isCounted && 3*voxels < boxes // a ball fills half of its box
}
