package recipe

import (
	"cmp"
	"errors"
	"fmt"
	"math"

	"halorun/internal/colour"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/samples"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Cutouts has the polygons of crop, drawn on each grid on which the chain needs them. Only the
// process that calls compute.Prepare reads their file:
//
//	FILE ─► DrawCutouts ─► Findings.Cutouts ─► Describe, in all processes
type Cutouts struct {
	ByGrid      map[string]*raster.Cutout
	Corrections []string `json:",omitempty"`
	// GreyAlpha and ColourAlpha say which images without nodata get alpha for the outside.
	GreyAlpha, ColourAlpha bool
}

// NewCutouts returns Cutouts without any grid.
func (r Recipe) NewCutouts() *Cutouts {
	c, chain := &Cutouts{ByGrid: map[string]*raster.Cutout{}}, r.Chain()

	// Formats for pictures have no nodata value. In others, alpha keeps white pixels white, unless
	// operations would see what it hides.
	c.GreyAlpha = !r.OnlyTable() && !raster.Named(r.sampleFormat()).Writes.AnyBands
	suitsAlpha := raster.HoldsAlpha(r.alphaFormat()) && !raster.Named(r.Format).Array() && r.Read.Alpha != raster.AlphaDrop
	c.ColourAlpha = c.GreyAlpha || suitsAlpha && !chain.KeepsDepth() && !chain.SeesHidden()
	return c
}

// undrawn is the error of Describe for the grids that Cutouts lacks.
type undrawn []struct {
	key string
	raster.CutGrid
}

func (undrawn) Error() string {
	return "crop:polygons needs the size of the image before the job starts; give python and exec their type, bands and zoom"
}

// DrawCutouts draws the polygons, unless they are nil, on each grid that Describe needs.
func (q Request) DrawCutouts(polygons *raster.Mask, in *raster.Reader) (all notice.List, _ error) {
	for polygons != nil {
		_, err := q.Describe(in.Info(), in.Reading()) // the caller's description reports other errors
		grids, lacksAny := errors.AsType[undrawn](err)
		if !lacksAny {
			break
		}
		for _, grid := range grids {
			if q.Cutouts.ByGrid[grid.key] != nil {
				continue
			}
			drawn, notices, err := polygons.Cut(grid.CutGrid)
			if err != nil {
				return nil, err
			}
			q.Cutouts.ByGrid[grid.key], all = drawn, append(all, notices...)
		}
		q.Cutouts.Corrections = polygons.Corrections
	}
	return all, nil
}

// CutGrids returns the grids on which crop:polygons cuts an input. Cutouts must have none.
func (q Request) CutGrids(in *raster.Reader) (all []raster.CutGrid, _ error) {
	_, err := q.Describe(in.Info(), in.Reading())
	grids, ok := errors.AsType[undrawn](err)
	if !ok {
		return nil, err
	}
	for _, grid := range grids {
		all = append(all, grid.CutGrid)
	}
	return all, nil
}

// cut implements kernels.Canvas.Cut.
func (d *draft) cut(on kernels.Canvas, at kernels.Placement) (extent kernels.Area, inside kernels.Sparse, marks kernels.Pixel, err error) {
	c, in, size := d.Cutouts, d.p.header, on.World

	// Series may lie apart, and trim may move each plane differently.
	key := fmt.Sprint(in.World(kernels.Units{Box: true}).Map, in.CRS, size.Width, size.Height, int(math.Round(at[2])), int(math.Round(at[5])))
	found := c.ByGrid[key]
	if found == nil {
		return extent, nil, marks, undrawn{{key, raster.CutGrid{In: in, Width: size.Width, Height: size.Height, At: metadata.Placement(at)}}}
	}

	d.p.cutout = found.Extent

	switch {
	case in.HasIndexes():
		marks.Nodata = dtype.NodataOf(samples.SpareIndex(in.Palette, in.Type))
	case on.Labels && on.Pixel.Nodata == "" && d.Read.GivenNodata() == "0":
		marks.Nodata = "0"
		d.cutsLabels = true
	case on.Colours == 1 || on.Colours == 3:
		marks.Alpha = c.GreyAlpha || c.ColourAlpha && on.Colours == 3 && !on.Measurements
	}
	return found.Extent, found.Inside, marks, nil
}

// chooseBackground sets the background if OUTPUT is not to get the alpha that the chain has added.
func (d *draft) chooseBackground(result kernels.Pixel) {
	canvas := &d.p.Canvas
	unwanted := !raster.HoldsAlpha(d.alphaFormat()) || d.Read.Background != nil || d.Read.Alpha == raster.AlphaDrop
	if result.Alpha && !canvas.Pixel.Alpha && unwanted && canvas.Background == nil {
		canvas.Background = cmp.Or(d.Read.Background, &colour.White)
	}
}

// clearMissingIndex makes the nodata index of the result's palette transparent, if OUTPUT has no
// nodata value.
func (d *draft) clearMissingIndex() {
	in, out := &d.p.Input, &d.p.Output
	index, marks := out.Nodata.In(out.Type)
	if !marks || !d.Cutouts.GreyAlpha || !in.HasIndexes() {
		return
	}
	palette := make(metadata.Palette, max(len(in.Palette), int(index)+1))
	copy(palette, in.Palette)
	palette[int(index)].A = 0
	in.Palette, out.Nodata = palette, ""
}
