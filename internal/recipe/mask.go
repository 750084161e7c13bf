package recipe

import (
	"encoding/binary"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/kernels"
)

// A mask says which blocks python and exec get, and which patches are written. It is read once, by
// the process that looks at INPUT first. So ranks need only the result:
//
//	FILE ─► compute.Prepare ─► Findings.Skips ─► Describe ─► kernels.Grid.Skipped ─► no calls, and kernels.Sparse for all before

// Skips says which blocks a mask leaves out.
type Skips struct {
	// Sets has for each call of python or exec the lengths of its runs of blocks, as unsigned varints. Runs are computed
	// and skipped in turn. Planes with equal masks share a set. The runs of patches come last.
	Sets [][][]byte       `json:"sets"`
	Of   metadata.Numbers `json:"of,omitempty"` // the set of each plane; nil if there is one
	// Volumes has such runs by volume and pass, for blocks along z with min-mask.
	Volumes map[string][]byte `json:"volumes,omitempty"`
	// Shares has for each patch that is written the share of it under the mask, in 10,000ths.
	Shares []uint16 `json:"shares,omitempty"`
	// Corrections names the fixes that apply to reading the mask. They count among the Revisions.
	Corrections []string `json:"corrections,omitempty"`
}

// Blocks counts the computed and the skipped blocks of python and exec in a job with a mask, or
// else its patches.
type Blocks struct {
	Computed int64 `json:"computed"`
	Skipped  int64 `json:"skipped"`
}

// checkMask returns an error if nothing uses the mask, or if min-mask lacks one.
func (r Recipe) checkMask() error {
	if r.Read.MaskFile() != nil && !kernels.RunsCode(r.Ops) && !r.Cuts() {
		return option.Errorf("mask", " works only with option patches=N, python or exec, whose squares it chooses; to clear pixels, name the file with option with=m=FILE, and add 'calc:expr=where(m,b[*],0)' cast:type=uint8, or the type of INPUT")
	}
	needsMask := func(code kernels.UserCode) bool { return code.MinMask > 0 }
	if r.Read.MaskFile() == nil && kernels.RunsCode(r.Ops) && slices.ContainsFunc(r.Chain().UserCode(), needsMask) {
		return option.Errorf("mask", " is missing, which min-mask needs; name a mask, or leave out min-mask")
	}
	return nil
}

// Planes yields the Image of each plane.
func (p *Image) Planes(yield func(int, *Image) bool) {
	if p.Stack == nil {
		yield(0, p)
		return
	}
	for plane := range p.Stack.Input.Count {
		if !yield(plane, p.Stack.Plane(plane)) {
			return
		}
	}
}

// Grids returns the grid of blocks of each python and exec, in the order of the chain.
func (p *Image) Grids() (all []*kernels.Grid) {
	for _, s := range p.Stages {
		if g := s.Grid(); g != nil {
			all = append(all, g)
		}
	}
	return all
}

// PackRuns encodes which blocks are skipped as run lengths for Skips.Sets. The first run counts
// computed blocks, and may be 0.
func PackRuns(skipped []bool) (runs []byte) {
	for now := false; len(skipped) > 0; now = !now {
		n := slices.Index(skipped, !now)
		if n < 0 {
			n = len(skipped)
		}
		runs, skipped = binary.AppendUvarint(runs, uint64(n)), skipped[n:]
	}
	return runs
}

// unpackRuns decodes the run lengths of PackRuns, and reports for each block whether it is skipped.
func unpackRuns(runs []byte, blocks int) []bool {
	skipped := make([]bool, blocks)
	for rest, now := skipped, false; len(runs) > 0; now = !now {
		n, size := binary.Uvarint(runs)
		for i := range n {
			rest[i] = now
		}
		runs, rest = runs[size:], rest[n:]
	}
	return skipped
}

// set returns the index in Sets for a plane.
func (s *Skips) set(plane int) int {
	if s.Of == nil {
		return 0
	}
	return s.Of[plane]
}

// First returns the first block of a plane that a call of python or exec computes, or 0 if there is none. s may be nil.
func (s *Skips) First(plane, call int) (block int, ok bool) {
	if s == nil {
		return 0, true
	}
	runs := s.Sets[s.set(plane)][call]
	if runs[0] > 0 {
		return 0, true
	}
	skipped, size := binary.Uvarint(runs[1:])
	if len(runs) == 1+size {
		return 0, false
	}
	return int(skipped), true
}

// Skipping returns the image without the blocks that a mask leaves out. s may be nil.
func (p *Image) Skipping(s *Skips) *Image {
	if s == nil {
		return p
	}
	p = new(*p)
	p.corrections = slices.Concat(p.corrections, s.Corrections)
	if p.Stack == nil {
		p.maskShares = s.Shares
		return p.skipping(s.Sets[0])
	}
	type variant struct {
		form *Image
		set  int
	}
	whole, stack, known := *p, *p.Stack, map[variant]*Image{}
	stack.masked = nil
	for plane, form := range p.Planes {
		v := variant{form, s.set(plane)}
		if known[v] == nil {
			known[v] = form.skipping(s.Sets[v.set])
		}
		stack.masked = append(stack.masked, known[v])
	}
	whole.Stack = &stack
	stack.maskVolumes(s.Volumes)
	return &whole
}

// skipping returns a copy of one plane whose grids skip the blocks that an element of Skips.Sets
// leaves out.
func (p *Image) skipping(set [][]byte) *Image {
	own := *p
	own.Stages, own.inOrder = slices.Clone(p.Stages), slices.Clone(p.inOrder)
	for _, stages := range [][]kernels.Stage{own.Stages, own.inOrder} {
		rest := set
		for i, s := range stages {
			if g := s.Grid(); g != nil {
				stages[i], rest = s.Skipping(unpackRuns(rest[0], g.Across()*g.Down())), rest[1:]
			}
		}
	}
	if own.Output.Cut != nil {
		own.skipPatches(set[len(set)-1])
	}
	return &own
}

// Blocks counts the computed and the skipped blocks of all planes. Both are 0 without a mask.
func (p *Image) Blocks() (all Blocks) {
	if p.volumes() != nil {
		return p.Stack.blocksOfVolumes()
	}
	known := map[*Image]Blocks{}
	for _, plane := range p.Planes {
		if _, ok := known[plane]; !ok {
			known[plane] = plane.blocksOfPlane()
		}
		all = all.Plus(known[plane])
	}
	return all
}

func (p *Image) blocksOfPlane() (b Blocks) {
	var all []bool
	for _, g := range p.Grids() {
		all = append(all, g.Skipped...)
	}
	if cut := p.Output.Cut; cut != nil && all == nil {
		all = cut.Skipped
	}
	for _, skipped := range all {
		if skipped {
			b.Skipped++
		} else {
			b.Computed++
		}
	}
	return b
}

// Plus returns the sums.
func (b Blocks) Plus(other Blocks) Blocks {
	return Blocks{b.Computed + other.Computed, b.Skipped + other.Skipped}
}

// Sparse returns which columns the job needs of each row of INPUT, with the rows numbered by strip.
// It returns nil if any plane needs all its pixels.
func (s *Stack) Sparse(strip *raster.Numbering) kernels.Sparse {
	needsAll := func(p *Image) bool { return p.HasTable() || p.InOrder().Stages[0].Input() == nil }
	images := s.masked
	if images == nil {
		images = s.Forms // they may leave out empty space
	}
	if slices.ContainsFunc(images, needsAll) {
		return nil
	}
	return strip.Sparse(func(plane int) kernels.Sparse { return s.Plane(plane).InOrder().Stages[0].Input() })
}

// OverlapTolerance is the part of a pixel by which a block and a pixel of the mask may overlap without touching. Grids that differ by
// less count as the same.
const OverlapTolerance = 0.01

// TooLittle reports whether a mask's share of a block is below min-mask, beyond errors of rounding.
func TooLittle(share float64, g *kernels.Grid) bool { return share < g.Code.MinMask*(1-1e-9) }
