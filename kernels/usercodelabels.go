package kernels

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"halorun/internal/notice"
	"halorun/kernels/slabs"
	"halorun/kernels/stitch"
)

// stitching is the Global after a Grid whose code returns labels. The result of a block is what a stitch.Packer has made
// of its labels, and then the partners of its pixels, plane by plane, if the Grid passes them on.
type stitching struct {
	keep
	grid *Grid
}

// Blocks returns the grid of the result for package stitch.
func (g *Grid) Blocks() stitch.Grid {
	g = g.Result()
	return stitch.Grid{
		Width: g.In.Width, Height: g.In.Height, BlockWidth: g.Width, BlockHeight: g.Height, Halo: g.Code.Halo,
		Planes: g.Planes, BlockPlanes: g.Depth, HaloZ: g.Code.HaloZ, Pad: g.Code.Pad,
	}
}

// scratchBytes implements scratcher.
func (s stitching) scratchBytes(Shape) int64 { return s.grid.Blocks().WorkBytes() }

// DecideVolume implements VolumeGlobal.
func (s stitching) DecideVolume(in Shape, layout slabs.Layout, runs []Rows, room Room) (Decision, error) {
	if layout != s.grid.Layout() {
		return nil, fmt.Errorf("the rows of the volume have the layout %+v, but its blocks have %+v", layout, s.grid.Layout())
	}
	in.Height = layout.Len()
	return s.Decide(in, runs, room)
}

// Decide implements Global.
func (s stitching) Decide(in Shape, runs []Rows, room Room) (_ Decision, err error) {
	d := &stitched{grid: s.grid.Result()}
	if s.grid.PassesPartners {
		if d.partners, err = newKept(Shape{in.Width, in.Height, s.grid.With.Bytes()}, runs, room); err != nil {
			return nil, err
		}
		room.Bytes -= d.partners.Bytes()
	}
	// Resolve replaces all that it holds, and the collector frees that only later.
	d.Labels = stitch.New(s.grid.Blocks(), labelRows(runs), room.Bytes/2, room.labelScratch())
	if d.partners == nil {
		return d, nil
	}
	layers := newLayeredDecision(in, d, d.partners, tailParts{in.Channels, s.grid.With.Bytes()})
	return stitchedWithPartners{layeredLabels{layers, d}, d}, nil
}

// stitched is the decision that joins the labels of all blocks into objects of the whole image. It
// implements FromBlocks and Labelled.
type stitched struct {
	*stitch.Labels
	grid     *Grid
	partners *Kept // nil unless they are passed on
}

var errOnlyBlocks = errors.New("the labels of user code come in blocks, not in rows")

func (*stitched) Put(int, []byte) error   { return errOnlyBlocks }
func (*stitched) Local(int, []byte) error { return errOnlyBlocks }

// PutBlock implements FromBlocks.
func (d *stitched) PutBlock(block int, result []byte) error {
	if d.partners != nil {
		numbers, columns := d.grid.Numbers(block/d.grid.Across()), d.grid.Area(block).Columns
		size := columns.Len() * d.grid.With.Bytes()
		for y := numbers.Hi - 1; y >= numbers.Lo && len(result) >= size; y-- {
			if err := d.partners.putFrom(y, columns.Lo, result[len(result)-size:]); err != nil {
				return err
			}
			result = result[:len(result)-size]
		}
	}
	return d.Labels.Put(block, result)
}

// Resolve implements Decision.
func (d *stitched) Resolve(peers Peers) error {
	if team, ok := peers.(Team); ok {
		return d.Labels.Resolve(team.Context(), team.Lanes(), team)
	}
	return d.Labels.Resolve(context.Background(), 1, nil)
}

// stitchedWithPartners is stitched whose rows have the partners.
type stitchedWithPartners struct {
	layeredLabels
	blocks *stitched
}

// PutBlock implements FromBlocks.
func (d stitchedWithPartners) PutBlock(block int, result []byte) error {
	return d.blocks.PutBlock(block, result)
}

// checkLabels checks the parameters of a call with returns=labels.
func checkLabels(a Args) error {
	if a.Int("bands") > 1 || a.Text("nodata") != "" {
		return errors.New("returns=labels gives one band of uint32, with 0 for the background; leave out type, bands and nodata")
	}
	return nil
}

// noticeOfSeams warns if python or exec returns labels for several blocks without a halo.
func noticeOfSeams(a Args, in operand) surprise {
	code := userCode("", a)
	if code.Returns != ReturnsLabels || code.Halo > 0 || code.Block == 0 || code.Block >= max(in.Width, in.Height) {
		return surprise{}
	}
	return surprise{Notice: notice.Of("returns=labels: without a halo, objects end at the edges of blocks; add a halo that exceeds the largest object, such as halo=64")}
}

// SeamCounts says how many objects of returns=labels may differ from those of the whole image.
type SeamCounts = stitch.Counts

// Seams has the counts by page and stage, since several ranks may report the same ones. It is never modified.
type Seams map[string]SeamCounts

// With returns the counts of both, such as those of two ranks.
func (s Seams) With(other Seams) Seams {
	all := make(Seams)
	maps.Copy(all, s)
	maps.Copy(all, other)
	return all
}

// Total returns the sums, or nil without any counts.
func (s Seams) Total() (total *SeamCounts) {
	for _, counts := range s {
		total = total.Plus(&counts)
	}
	return total
}

// Seams returns the counts so far.
func (w *Watcher) Seams() Seams {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.seams)
}

// Resolved notes what the decision of a stage has found in a page. w may be nil.
func (w *Watcher) Resolved(d Decision, page, stage int) {
	if wide, ok := d.(stitchedWithPartners); ok {
		d = wide.blocks
	}
	labels, ok := d.(*stitched)
	if !ok || w == nil {
		return
	}
	counts, code := labels.Counts(), labels.grid.Code
	if counts.Large > 0 && labels.grid.Deep() > 1 && code.HaloZ == 0 {
		w.Note(code.Op + ": without halo-z, objects end at the first and last planes of blocks; add one that exceeds the largest object, such as halo-z=16")
	} else if counts.Large > 0 && max(code.Halo, code.HaloZ) > 0 {
		w.Note(code.Op + ": some objects reach beyond the halo, so they were joined from parts; option report counts them, and a larger halo shows them whole")
	}
	if counts.Disputed > 0 {
		w.Note(code.Op + ": blocks disagreed about some objects at their seams, so each decided its own pixels; option report counts them, and a larger halo may help")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.seams == nil {
		w.seams = make(Seams)
	}
	w.seams[fmt.Sprint(page, "/", stage)] = counts
}
