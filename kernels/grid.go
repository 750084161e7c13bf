package kernels

import (
	"cmp"
	"fmt"
	"slices"

	"halorun/kernels/slabs"
)

// Grid is the op of python and exec: user code computes the blocks of a fixed grid. It has neither an Applier
// nor a Reference, because this package runs no such code. See Stage.Cut.
//
// Any row of the result costs a whole Strip. So the rest of its stage reads no neighbouring rows.
//
// Blocks are numbered by z, y and x, and so are rows of blocks. Strips have the numbers of Layout, which in an image are
// the rows of the result. All other places and sizes are those of the input; see Result. The Grid
// of a volume is followed by a Global at once.
//
// A block's halo is the margin of neighbouring pixels that the code also gets. A slab is the planes
// of a volume that share their blocks. A batch is the blocks of one call.
type Grid struct {
	Op
	Code              UserCode
	In, Out           Shape // with the partners that their rows have
	InPixel, OutPixel Pixel
	Width, Height     int // of a block without its halo; the last ones may be smaller
	// Depth is the planes of a block without its halo, and Planes those of the volume. Both are 0 in an image.
	Depth, Planes int

	// Skipped says by block that it is not computed. It is nil without a mask.
	Skipped []bool

	With           Partners // in the rows of In
	PassesPartners bool     // the rows of Out have them, too

	HidesMask bool // the input's alpha is a mask, which the code does not get
	AddsAlpha bool // the result gets the input's alpha after the bands that the code returns
	Keeps     bool // what is missing in the input is missing in the result
	Spares    bool // the code does not know the result's nodata value, so it means such samples to be valid

	Stretches    bool // the result has a size of its own, and is only assumed to cover the input
	zoomX, zoomY ratio
}

// FromBlocks is the Decision after a Grid whose code returns labels or rows. Its Global follows the Grid at once, and
// its rows are whole rows of blocks. It gets the results of these blocks, so nobody calls Put or Local. Each plan fills
// a new decision: checkpoints have the blocks.
type FromBlocks interface {
	Decision
	// PutBlock stores the result of a block, and must not keep the slice. Blocks are numbered by z, y, x. One
	// goroutine puts them in that order, and leaves out those that are skipped.
	PutBlock(block int, result []byte) error
}

func buildGrid(name string) func(Args, int) ([]Op, error) {
	return func(a Args, _ int) ([]Op, error) {
		code := userCode(name, a)
		if code.Bands == 0 {
			return nil, errOnlyInJobs
		}
		if code.Alpha && code.Bands == 1 {
			return nil, errOnlyAlpha
		}
		return []Op{moved(func(in Shape) ([]Op, error) {
			g := a[holesKey].holes.NewGrid(code, in, a.Pixel(), a.partners())
			if err := checkSize(g.Out); err != nil && code.Zoom != "" {
				return nil, err
			}
			if code.Returns == ReturnsRows {
				return []Op{g, blockRows{}}, nil
			}
			if names, bands := len(bandNames(a)), g.OutPixel.Bands(g.Out); names > 0 && names != bands {
				return nil, fmt.Errorf("the result has bands=%d, but names has %d; give one name for each band, with commas", bands, names)
			}
			if a.Bool(passesKey) {
				g.PassesPartners = true
				g.Out.Channels += g.With.Bytes()
			}
			if code.Returns == ReturnsLabels {
				return []Op{g, stitching{grid: g}}, nil
			}
			if code.AlongZ() {
				return []Op{g, keep{}}, nil
			}
			return []Op{g}, nil
		})}, nil
	}
}

// NewGrid returns the grid for an image whose rows may have partners. The rows of the result have none.
func (h Holes) NewGrid(code UserCode, in Shape, p Pixel, with Partners) *Grid {
	g := &Grid{
		Code: code, In: in, Out: Shape{Channels: code.Bands * code.Type.Bytes()}, InPixel: p, With: with,
		Width: min(cmp.Or(code.Block, in.Width), in.Width), Height: min(cmp.Or(code.Block, in.Height), in.Height),
	}
	g.chooseSize()
	g.choosePixel(h)
	if g.AddsAlpha {
		g.Out.Channels += code.Type.Bytes()
	}
	return g
}

// InVolume returns the grid for a volume of so many planes. Its code must be AlongZ.
func (g Grid) InVolume(planes int) *Grid {
	g.Depth, g.Planes = min(g.Code.BlockZ, planes), planes
	return &g
}

// Layout numbers the pixel rows of all planes of the result, so that those of a row of blocks are
// consecutive. An image counts as one plane.
func (g *Grid) Layout() slabs.Layout { return g.Blocks().Layout() }

// InBytes returns the size of a pixel of the input without its partners.
func (g *Grid) InBytes() int { return g.In.Channels - g.With.Bytes() }

// OutBytes returns the size of a pixel of the result without its partners.
func (g *Grid) OutBytes() int {
	if g.PassesPartners {
		return g.Out.Channels - g.With.Bytes()
	}
	return g.Out.Channels
}

// Offered yields the partners that the code may take, and the first byte of each in a pixel of the input.
func (g *Grid) Offered(yield func(at int, p Partner) bool) {
	at := g.InBytes()
	for _, p := range g.With {
		if g.Code.MayTake(p.Name) && !yield(at, p) {
			return
		}
		at += p.Bytes()
	}
}

// Repacks reports whether a call needs a spare buffer for each block, because the code gets or
// returns other bands than the rows have.
func (g *Grid) Repacks() bool { return g.HidesMask || g.AddsAlpha || len(g.With) > 0 }

// OutShape implements Op.
func (g *Grid) OutShape(Shape) Shape { return g.Out }

// Border implements Op.
func (g *Grid) Border() Border { return BorderReflect101 }

// InRows implements Op.
func (g *Grid) InRows(out Rows) Rows {
	if !g.Code.AlongZ() {
		out = g.Strip(g.StripAt(out.Lo)).hull(g.Strip(g.StripAt(out.Hi - 1)))
	}
	height := g.Result().Height
	return g.needed(g.Rows(out.Lo/height).hull(g.Rows((out.Hi-1)/height)), g.In.Height)
}

// Rows returns the pixel rows of the i-th row of blocks, in each of its planes.
func (g *Grid) Rows(i int) Rows {
	top := i % g.Down() * g.Height
	return Rows{top, min(top+g.Height, g.In.Height)}
}

// Slab returns the planes of the i-th row of blocks.
func (g *Grid) Slab(i int) Rows {
	l := g.Layout()
	planes, _ := l.Turn(i/g.Down()*l.Thick, 0)
	return planes
}

// Numbers returns the numbers that Layout gives to the pixel rows of the i-th row of blocks.
func (g *Grid) Numbers(i int) Rows {
	planes, rows := g.Slab(i), g.Result().Rows(i)
	first := g.Layout().Number(planes.Lo, rows.Lo)
	return Rows{first, first + planes.Len()*rows.Len()}
}

// RowAt returns the row of blocks that contains the pixel row with the given number of Layout.
func (g *Grid) RowAt(number int) int {
	l := g.Layout()
	z, y := l.At(number)
	return z/l.Thick*g.Down() + y/l.Step
}

// Reach returns the planes and the rows of the i-th row of blocks with its padding and its halo.
// They may lie outside the input. Frames count from the first one of the block.
func (g *Grid) Reach(i int) (planes, rows Rows) {
	if g.Code.Frames > 0 {
		return Rows{Hi: g.Code.Frames}, g.around(g.Rows(i))
	}
	return slabs.Around(g.Slab(i), g.Code.PadZ, g.Code.HaloZ), g.around(g.Rows(i))
}

func (g *Grid) around(blocks Rows) Rows { return slabs.Around(blocks, g.Code.Pad, g.Code.Halo) }

func (g *Grid) needed(blocks Rows, side int) Rows {
	return slabs.Needs(blocks, g.Code.Pad, g.Code.Halo, side)
}

// Columns returns the pixel columns of the i-th block in a row.
func (g *Grid) Columns(i int) Rows { return Rows{i * g.Width, min((i+1)*g.Width, g.In.Width)} }

// Area returns the pixels of a block without its halo, in each of its planes.
func (g *Grid) Area(block int) Area {
	return Area{g.Rows(block / g.Across()), g.Columns(block % g.Across())}
}

// Pixels returns how many a block has with its halo.
func (g *Grid) Pixels(block int) int {
	planes, rows := g.Reach(block / g.Across())
	return planes.Len() * rows.Len() * g.around(g.Area(block).Columns).Len()
}

// BlocksIn returns the numbers of the blocks that have any of the rows.
func (g *Grid) BlocksIn(rows Rows) Rows {
	return Rows{g.RowAt(rows.Lo) * g.Across(), (g.RowAt(rows.Hi-1) + 1) * g.Across()}
}

// Strip returns the rows of the i-th strip: the blocks that one rank reads together. That is one row of blocks, or enough
// rows for a few batches, so that most batches are full.
func (g *Grid) Strip(i int) Rows {
	end := min((i+1)*g.stripRows(), g.Deep()*g.Down())
	return Rows{g.Numbers(i * g.stripRows()).Lo, g.Numbers(end - 1).Hi}
}

// StripAt returns the strip that has row y.
func (g *Grid) StripAt(y int) int { return g.RowAt(y) / g.stripRows() }

// Strips returns the number of strips.
func (g *Grid) Strips() int { return g.StripAt(g.Layout().Len()-1) + 1 }

// stripRows returns the rows of blocks in a strip.
func (g *Grid) stripRows() int {
	const batches = 4
	if g.Code.Batch <= 1 {
		return 1
	}
	return (batches*g.Code.Batch + g.Across() - 1) / g.Across()
}

// GivesBlocks reports whether the results go to a FromBlocks.
func (g *Grid) GivesBlocks() bool { return g.Code.Returns != ReturnsPixels }

// Skips reports whether a block is left out.
func (g *Grid) Skips(block int) bool { return g.Skipped != nil && g.Skipped[block] }

// SkipsRow reports whether all of the i-th row of blocks is left out.
func (g *Grid) SkipsRow(i int) bool {
	return g.Skipped != nil && !slices.Contains(g.Skipped[i*g.Across():][:g.Across()], false)
}

// Across returns the number of blocks in a row.
func (g *Grid) Across() int { return (g.In.Width + g.Width - 1) / g.Width }

// Down returns the number of rows of blocks in a slab.
func (g *Grid) Down() int { return (g.In.Height + g.Height - 1) / g.Height }

// Deep returns the number of slabs, which is 1 in an image.
func (g *Grid) Deep() int {
	l := g.Layout()
	return (l.Depth + l.Thick - 1) / l.Thick
}

// BlockBytes returns the memory that holds a block with its halo, before or after the call.
func (g *Grid) BlockBytes() int {
	return max(g.Pixels(0), g.Result().Pixels(0)) * max(g.In.Channels, g.Out.Channels)
}

// BatchBytes returns the memory that holds the blocks of one call with their halos.
func (g *Grid) BatchBytes() int {
	return min(max(1, g.Code.Batch), g.Across()*g.Down()*g.Deep()) * g.BlockBytes()
}

// The most memory for blocks that wait for their call, and for results that wait for their rows.
const (
	waitingBytes = 32 << 20
	tightBytes   = 4 << 20
)

// BlockMemory returns the bytes of the blocks of a call, and of those that wait. tight says that memory is limited.
func (g *Grid) BlockMemory(tight bool) int64 {
	call, waiting := int64(g.BatchBytes()), int64(waitingBytes)
	if g.Repacks() || g.Code.Zoom != "" || g.Code.Frames > 0 {
		call *= 2
	}
	if tight {
		shared := int64(min(2*g.Code.Halo+g.Code.Pad, g.In.Height)) * int64(g.In.RowBytes())
		waiting = min(tightBytes, int64(g.BlocksIn(g.Strip(0)).Len())*int64(g.BlockBytes())+shared)
	}
	return call + max(waiting, int64(g.BatchBytes()))
}

// Grid returns the stage's Grid, or nil.
func (s Stage) Grid() *Grid {
	for _, step := range s.Steps {
		if g, ok := step.Op.(*Grid); ok {
			return g
		}
	}
	return nil
}

// WithGrid returns the stage with another Grid in place of its own.
func (s Stage) WithGrid(g *Grid) Stage {
	s.Steps = slices.Clone(s.Steps)
	for i, step := range s.Steps {
		switch op := step.Op.(type) {
		case *Grid:
			s.Steps[i].Op = g
		case stitching:
			op.grid = g
			s.Steps[i].Op = op
		}
	}
	return s
}

// Cut returns the parts of a stage before and after its Grid. Each of them can have a Pipeline.
func (s Stage) Cut() (before, after Stage) {
	g := s.Grid()
	i := slices.IndexFunc(s.Steps, func(step Step) bool { return step.Op == Op(g) })
	return Stage{Rearrange: s.Rearrange, Steps: s.Steps[:i], In: s.In, Out: g.In, InPixel: s.InPixel, OutPixel: g.InPixel, sparse: s.sparse},
		Stage{Steps: s.Steps[i+1:], In: s.Steps[i].Out, Out: s.Out, InPixel: g.OutPixel, OutPixel: s.OutPixel}
}

// mayFollowGrid reports whether each row of a step's result depends only on the same row of its input.
func (s Step) mayFollowGrid() bool {
	_, calls := s.Op.(*Grid)
	first, last := Rows{0, 1}, Rows{s.In.Height - 1, s.In.Height}
	return !calls && s.In.Height == s.Out.Height && s.Op.InRows(first) == first && s.Op.InRows(last) == last
}

// Keeping returns the stage with a decision that keeps its rows. It must not have a Global.
func (s Stage) Keeping() Stage {
	s.Steps = append(slices.Clip(s.Steps), Step{Op: keep{}, In: s.Out, Out: s.Out})
	return s
}
