package zarr

import (
	"cmp"

	"halorun/internal/codec/pyramid"
	"halorun/internal/metadata"
)

// volumeLevels returns the sizes and depths of a volume's levels. They end when no side is longer than a chunk. Along z,
// the width of a chunk will do, too, so that thin chunks do not cost all width and height.
func (o Output) volumeLevels() (sizes []pyramid.Size, depths []int) {
	size, depth, long := o.Size, o.Z.Size, o.elongation()
	for {
		sizes, depths = append(sizes, size), append(depths, depth)
		side := max(size.Width, size.Height)
		enough := side <= o.Block && depth <= max(o.Block, o.BlockZ)
		if o.Parent != nil {
			enough = len(sizes) >= o.Parent.Levels
		}
		if enough || side == 1 {
			return sizes, depths
		}
		size = pyramid.Size{Width: pyramid.Down.Half(size.Width), Height: pyramid.Down.Half(size.Height)}
		// Each halving counts as a factor of 2, so that an odd side does not make cubes long. Stored steps are rounded.
		if long > 1+1e-6 {
			long /= 2
		} else {
			depth = pyramid.Down.Half(depth)
		}
	}
}

// elongation returns how many times as long the voxels of level 0 are along z as across, or 1 if that is unknown.
func (o Output) elongation() float64 {
	x, y, z := o.Axes.X, o.Axes.Y, o.Z
	p := o.Parent
	if p != nil {
		x, y, z = labelAxis(x, p.X, o.Width), labelAxis(y, p.Y, o.Height), labelAxis(z, p.Z, z.Size)
	}
	return cmp.Or(min(metadata.StepRatio(z, x), metadata.StepRatio(z, y)), 1)
}
