package view

import (
	"math"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// Turn says how the axes x, y and z of a grid run through a scan.
type Turn [3]struct {
	From     int // the axis of the scan
	Reversed bool
	// Position v of the grid is Scale·v + Shift of the scan after it is turned. Both count voxels from the first one's edge.
	Scale, Shift float64
}

// TurnOnto returns how a scan lies on a grid, or an error if their axes are not parallel. It does not name the scan.
func TurnOnto(scan, grid metadata.Image, gridName string) (t Turn, err error) {
	const most = 0.1 // voxels, over the whole grid; a qform is less exact than a geotransform
	on, size := grid.VoxelsOn(scan), grid.VolumeSize()
	taken := [3]bool{}
	for i := range t {
		step, axis := on.Column(i), &t[i]
		axis.From = step.Major()
		along := step[axis.From]
		step[axis.From] = 0
		if taken[axis.From] || !(step.Length()*float64(size[i]) <= most) {
			return t, notice.Errorf("its voxels are oblique to those of %s; name that file in option reslice", gridName)
		}
		taken[axis.From] = true

		first := on[axis.From][3]
		if axis.Reversed = along < 0; axis.Reversed {
			first = float64(scan.VolumeSize()[axis.From]-1) - first
		}
		axis.Scale = roundedWithin(math.Abs(along), tolerance/float64(size[i]))
		axis.Shift = roundedWithin(first+0.5-axis.Scale/2, tolerance)
	}
	return t, nil
}

// roundedWithin returns v rounded to sixteenths if that changes it by less than most, or else v.
func roundedWithin(v, most float64) float64 {
	if near := math.Round(v*16) / 16; math.Abs(near-v) < most {
		return near
	}
	return v
}

// IsNone reports whether the axes of both have the same order and directions.
func (t Turn) IsNone() bool {
	return t[0].From == 0 && t[1].From == 1 && !t[0].Reversed && !t[1].Reversed && !t[2].Reversed
}

// Placement returns how the pixels of the grid lie on those of the turned scan.
func (t Turn) Placement() metadata.Placement {
	return metadata.Placement{t[0].Scale, 0, t[0].Shift, 0, t[1].Scale, t[1].Shift}
}

// turnTo returns the turn that makes the axes of a scan point to some letters instead of its own.
func turnTo(letters, own string) (t Turn) {
	for i := range t {
		axis, _ := worldAxis(letters[i])
		t[i].From = strings.IndexAny(own, [...]string{"RL", "AP", "SI"}[axis])
		t[i].Reversed = own[t[i].From] != letters[i]
	}
	return t
}

// voxels returns the grid of a turned scan of a size, without a place.
func (t Turn) voxels(size [3]int) (g VoxelGrid) {
	for i, axis := range t {
		row := &g.On[axis.From]
		g.Size[i], row[i] = size[axis.From], 1
		if axis.Reversed {
			row[i], row[3] = -1, float64(g.Size[i]-1)
		}
	}
	return g
}

// Grid returns the voxels of a scan with the axes of a grid, and with their place in the terms of
// that grid.
func (t Turn) Grid(scan, grid metadata.Image) VoxelGrid {
	g := t.voxels(scan.VolumeSize())
	back, _ := t.Placement().Inverse() // both places are valid
	g.Place, g.Z = grid.Placed(back).Place, grid.Z.Placed(1/t[2].Scale, -t[2].Shift/t[2].Scale)
	return g
}

// placeInSpace returns how a scan lies on another one. Turn.Grid has given a partner the same axes.
func (t Grid) placeInSpace(grid Grid) (Placing, error) {
	on := grid.Image
	on.Width, on.Height = grid.Width, grid.Height
	turn, err := TurnOnto(t.Image, on, grid.Name)
	if err == nil && !turn.IsNone() {
		err = notice.Errorf("its axes point to %s, but those of %s to %s; name that file in option reslice", t.Image.Place.Letters(), grid.Name, on.Place.Letters())
	}
	return Placing{Width: grid.Width, Height: grid.Height, Grid: turn.Placement(), Image: metadata.Identity, stated: true}, err
}
