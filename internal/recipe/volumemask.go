package recipe

import (
	"fmt"
	"math"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// Skips has the blocks of each plane of INPUT. In a chain that works along z, a block is left out only if all planes
// of INPUT under it leave it out. With min-mask, the mean of their shares decides.

// volumePass names a pass of a volume, since volumes share their Passes but not their masks.
type volumePass struct {
	volume *Volume
	pass   int
}

// skippedIn reports for each block of a python or exec whether the mask leaves it out in all the
// given planes of part. call counts these operations from the beginning of part.
func (s *Stack) skippedIn(v *Volume, part PlaneStages, call int, planes kernels.Rows) (skipped []bool) {
	var latest *Image
	for _, plane := range v.under(part, planes) {
		p := s.masked[plane]
		if p == latest { // neighbours often share their mask
			continue
		}
		latest = p

		grid := p.Grids()[p.callsBefore(part)+call]
		skipped = skippedByBoth(skipped, grid.Skipped)
	}
	return skipped
}

// callsBefore returns how many calls of python and exec the whole chain p has before part.
func (p *Image) callsBefore(part PlaneStages) int { return len(p.Transforms) - len(part.Transforms) }

// volumes returns nil unless the chain works along z.
func (p *Image) volumes() []*Volume {
	if p.Stack == nil {
		return nil
	}
	return p.Stack.Volumes
}

// under returns the planes of INPUT under some planes of part, or the nearest one.
func (v *Volume) under(part PlaneStages, planes kernels.Rows) []int {
	inInput := func(z int) float64 { return float64(part.scaleZ*float64(z)) + part.shiftZ }

	// A plane that they only touch does not count.
	margin := OverlapTolerance * min(1, math.Abs(part.scaleZ))
	from, to := inInput(planes.Lo), inInput(planes.Hi)
	first, end := min(from, to)+margin, max(from, to)-margin

	return v.In[v.nearest(first) : v.nearest(math.Ceil(end)-1)+1]
}

// SkipsByShare returns Skips.Volumes. covered gives the mask's share of each block in a plane of INPUT.
func (p *Image) SkipsByShare(covered func(plane, call int) []float64) map[string][]byte {
	all := map[string][]byte{}
	for n, v := range p.volumes() {
		for i, pass := range v.Passes {
			if pass.codeImage == nil || pass.Deciding.Grid().Code.MinMask == 0 {
				continue
			}
			call := p.Stack.Plane(v.In[0]).callsBefore(pass.end())
			all[fmt.Sprint(n, i)] = PackRuns(v.skippedByShare(pass, call, covered))
		}
	}
	return all
}

// skippedByShare reports for each block of a pass whether the mean share of the mask in its planes is too small.
func (v *Volume) skippedByShare(pass *Pass, call int, covered func(plane, call int) []float64) []bool {
	g := pass.Deciding.Grid()
	inSlab := g.Across() * g.Down()

	skipped := make([]bool, inSlab*g.Deep())
	for block := range skipped {
		planes := v.under(pass.end(), g.Slab(block/g.Across()))
		sum := 0.0
		for _, plane := range planes {
			sum += covered(plane, call)[block%inSlab]
		}
		skipped[block] = TooLittle(sum/float64(len(planes)), g)
	}
	return skipped
}

// skippedByBoth returns the blocks that a and b skip. It modifies a, which may be nil to skip all.
func skippedByBoth(a, b []bool) []bool {
	if a == nil {
		return slices.Clone(b)
	}
	for i := range a {
		a[i] = a[i] && b[i]
	}
	return a
}

// maskVolumes gives each pass that ends with user code a Grid without the blocks that the volume's
// mask leaves out.
func (s *Stack) maskVolumes(byShare map[string][]byte) {
	s.maskedCalls = make(map[volumePass]*kernels.Grid)
	for n, v := range s.Volumes {
		for i, pass := range v.Passes {
			if pass.codeImage == nil {
				continue
			}

			g := *pass.Deciding.Grid()
			for slab := range g.Deep() {
				planes := g.Slab(slab * g.Down())
				g.Skipped = append(g.Skipped, s.skippedIn(v, pass.end(), 0, planes)...)
			}
			// With min-mask, the launcher has already decided.
			if runs := byShare[fmt.Sprint(n, i)]; runs != nil {
				g.Skipped = unpackRuns(runs, len(g.Skipped))
			}
			s.maskedCalls[volumePass{v, i}] = &g
		}
	}
}

// Masked returns a copy of part's image that skips the blocks which the mask leaves out in plane z.
func (s *Stack) Masked(v *Volume, part PlaneStages, z int) *Image {
	own := *part.Image
	own.Stages = slices.Clone(own.Stages)

	call := 0
	for i, stage := range own.Stages {
		if s.masked != nil && stage.Grid() != nil {
			own.Stages[i] = stage.Skipping(s.skippedIn(v, part, call, rowset.One(z)))
			call++
		}
	}
	return &own
}

// blocksOfVolumes counts the computed and the skipped blocks of a chain that works along z.
func (s *Stack) blocksOfVolumes() (all Blocks) {
	if s.masked == nil {
		return all
	}
	for _, v := range s.Volumes {
		for i, pass := range v.Passes {
			// Code may run on each plane, and at the end of a pass on blocks of several planes.
			for _, part := range pass.PlaneStages {
				for z := 0; part.RunsCode() && z < part.Planes; z++ {
					all = all.Plus(s.Masked(v, part, z).blocksOfPlane())
				}
			}
			if pass.codeImage != nil {
				all = all.Plus(s.Calling(v, i).blocksOfPlane())
			}
		}
	}
	return all
}

// SparseOfVolumes returns which columns a chain that works along z needs of each row of INPUT, or
// nil for all. If a step along z comes before the code, all columns are needed; rows of blocks that
// are left out are still not read.
func (s *Stack) SparseOfVolumes(strip *raster.Numbering) kernels.Sparse {
	if s.masked == nil {
		return nil
	}

	needed := make([]kernels.Sparse, s.Input.Count)
	for _, v := range s.Volumes {
		form := s.Plane(v.In[0])
		first := v.Passes[0].PlaneStages[0]
		switch {
		case form.HasTable() && form.TableLayout().Bands > 0: // the table measures all pixels
			return nil
		case first.Stages[0].Grid() != nil: // the chain begins with code on each plane
			for z, plane := range v.In {
				needed[plane] = s.Masked(v, first, z).Stages[0].Input()
			}
		case v.Passes[0].HandsOnRows(): // it begins with code on blocks of several planes
			s.findNeeded(v, needed)
		default:
			return nil
		}
	}
	return strip.Sparse(func(plane int) kernels.Sparse { return needed[plane] })
}

// findNeeded sets for each plane of a volume what the blocks of its first pass need of it, with their halos.
func (s *Stack) findNeeded(v *Volume, needed []kernels.Sparse) {
	g := s.maskedCalls[volumePass{v, 0}]
	inSlab := g.Across() * g.Down()

	// Planes that the same slabs read need the same columns.
	known := make(map[kernels.Rows]kernels.Sparse)
	for z, plane := range v.In {
		readers := slabsReading(g, z)
		if known[readers] == nil {
			var skipped []bool
			for slab := readers.Lo; slab < readers.Hi; slab++ {
				skipped = skippedByBoth(skipped, g.Skipped[slab*inSlab:][:inSlab])
			}
			known[readers] = v.Passes[0].Deciding.Skipping(skipped).Input()
		}
		needed[plane] = known[readers]
	}
}

// slabsReading returns the slabs of a grid whose blocks or halos have plane z.
func slabsReading(g *kernels.Grid, z int) kernels.Rows {
	near := rowset.One(z).Grow(g.Code.HaloZ).Clamp(g.Planes)
	readers := kernels.Rows{Lo: near.Lo / g.Depth, Hi: (near.Hi-1)/g.Depth + 1}

	// The padding of the last slab may mirror the plane.
	lastSlab := g.Slab(g.Deep()*g.Down() - 1)
	if z >= slabs.Needs(lastSlab, g.Code.PadZ, g.Code.HaloZ, g.Planes).Lo {
		readers.Hi = g.Deep()
	}
	return readers
}
