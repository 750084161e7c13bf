package view

import (
	"math"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// VoxelGrid is a grid of voxels that lies on a volume.
type VoxelGrid struct {
	Size  [3]int
	On    metadata.Matrix // takes the indexes of its voxels to those of the volume
	Place metadata.Affine
	Z     metadata.Axis
}

// VoxelGridOf returns how the voxels of an image lie on a volume.
func VoxelGridOf(image, volume metadata.Image) VoxelGrid {
	g := VoxelGrid{image.VolumeSize(), image.VoxelsOn(volume), image.Place, image.Z}
	g.Snap()
	return g
}

// Snap removes the noise that the single precision of NIfTI gives whole and half voxels.
func (g *VoxelGrid) Snap() {
	const noise = 2e-4
	for k := range g.On {
		for i, count := range append(g.Size[:], 1) {
			if near := math.Round(2*g.On[k][i]) / 2; math.Abs(near-g.On[k][i])*float64(count) < noise {
				g.On[k][i] = near
			}
		}
	}
}

// EdgeToEdgeOn returns how a volume of a size lies on another whose edges it shares, and reports
// whether their planes have the same proportions.
func EdgeToEdgeOn(size, other [3]int) (on metadata.Matrix, ok bool) {
	for k := range on {
		on[k][k] = float64(other[k]) / float64(size[k])
		on[k][3] = (on[k][k] - 1) / 2
	}
	return on, proportional([2]int(size[:]), [2]int(other[:]))
}

// KeepsZ reports whether the grid has the planes of its volume, as far as that is known.
func (g VoxelGrid) KeepsZ(volume metadata.Image) bool {
	moves := math.Abs((g.On[2][2]-1)*float64(g.Size[2]))+math.Abs(g.On[2][3]) > tolerance
	return g.Size[2] == volume.Z.Size && !moves
}

// worldAxis returns the axis of the world that a letter of RAS or LPI names, and its sign.
func worldAxis(letter byte) (axis int, sign float64) {
	i := strings.IndexByte("RASLPI", letter)
	return i % 3, float64(1 - i/3*2)
}

// GridAlong returns the grid whose axes point to some letters, such as RAS. With steps, in the unit
// of the volume, it is upright, and has the middle and about the bounds of the volume. Without them
// it has the volume's own voxels.
func GridAlong(volume metadata.Image, letters string, steps metadata.Vector) VoxelGrid {
	own, size := volume.Voxels(volume.Place.Unit), volume.VolumeSize()
	var grid VoxelGrid
	if steps == (metadata.Vector{}) {
		grid = turnTo(letters, volume.Place.Letters()).voxels(size)
		grid.place(volume.Place, own.After(grid.On))
		return grid
	}

	var upright metadata.Matrix
	middle, reach := own.Around(middleOf(voxelBox{hi: size}))
	for i, step := range steps {
		row, sign := worldAxis(letters[i])
		count := min(max(1, math.Round(2*reach[row]/step+1e-4)), source.MaxSide)
		upright[row][i] = sign * step
		upright[row][3] = middle[row] - float64(upright[row][i]*(count-1)/2)
		grid.Size[i] = int(count)
	}
	grid.place(volume.Place, upright)
	return VoxelGridOf(metadata.Image{Width: grid.Size[0], Height: grid.Size[1], Place: grid.Place, Z: grid.Z}, volume)
}

// place sets where the voxels lie in the world of another place.
func (g *VoxelGrid) place(world metadata.Affine, voxels metadata.Matrix) {
	var axes metadata.Axes
	world.Matrix = voxels
	axes.SetPlace(world)
	g.Place, g.Z = axes.Place, axes.Z
	g.Z.Size = g.Size[2]
}

// Unoriented returns the grid with only steps and an origin, which counts along its own axes.
func (g VoxelGrid) Unoriented() VoxelGrid {
	m, size := g.Place.Matrix, metadata.Image{Place: g.Place}.PixelSize()
	origin := func(axis int) float64 { return m.Directions().Column(axis).Dot(m.Column(3)) }
	g.Place = metadata.AffineOf(metadata.Placement{size.X, 0, origin(0), 0, size.Y, origin(1)}, size.Unit, metadata.ByOME)
	g.Place.HasOrigin, g.Z.Origin = true, origin(2)
	return g
}

// voxelBox has the voxels from lo to hi-1 along x, y and z.
type voxelBox struct{ lo, hi [3]int }

func (b voxelBox) size() [3]int {
	return [3]int{b.hi[0] - b.lo[0], b.hi[1] - b.lo[1], b.hi[2] - b.lo[2]}
}

func (b voxelBox) count() int {
	size := b.size()
	return max(0, size[0]) * max(0, size[1]) * max(0, size[2])
}

func (b voxelBox) intersect(other voxelBox) voxelBox {
	for k := range b.lo {
		b.lo[k], b.hi[k] = max(b.lo[k], other.lo[k]), min(b.hi[k], other.hi[k])
	}
	return b
}

// index returns the number of a voxel, if those of the box follow each other along x, y and z.
func (b *voxelBox) index(x, y, z int) int {
	return ((z-b.lo[2])*(b.hi[1]-b.lo[1])+y-b.lo[1])*(b.hi[0]-b.lo[0]) + x - b.lo[0]
}

// parts divides the box into parts of a size, and returns those that touch a box within it.
func (b voxelBox) parts(size [3]int, touching voxelBox) (all []voxelBox) {
	first := func(k int) int { return touching.lo[k] - (touching.lo[k]-b.lo[k])%size[k] }
	for z := first(2); z < touching.hi[2]; z += size[2] {
		for y := first(1); y < touching.hi[1]; y += size[1] {
			for x := first(0); x < touching.hi[0]; x += size[0] {
				all = append(all, b.intersect(voxelBox{[3]int{x, y, z}, [3]int{x + size[0], y + size[1], z + size[2]}}))
			}
		}
	}
	return all
}

// voxels yields the indexes of all voxels.
func (b voxelBox) voxels(yield func([3]int) bool) {
	for z := b.lo[2]; z < b.hi[2]; z++ {
		for y := b.lo[1]; y < b.hi[1]; y++ {
			for x := b.lo[0]; x < b.hi[0]; x++ {
				if !yield([3]int{x, y, z}) {
					return
				}
			}
		}
	}
}

// middleOf returns the middle of a box, and the distances from there to its faces.
func middleOf(b voxelBox) (middle, reach metadata.Vector) {
	for k, count := range b.size() {
		middle[k], reach[k] = float64(b.lo[k]+b.hi[k]-1)/2, float64(count)/2
	}
	return middle, reach
}
