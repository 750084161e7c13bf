package recipe

import (
	"cmp"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/recipe/objects"
	"halorun/internal/table"
	"halorun/kernels"
)

// ErrNoLabels means that a job has a table, but its chain finds no objects.
var ErrNoLabels = notice.Errorf("option table needs the operation components, which finds the objects; add it, as in 'otsu components', or give python or exec returns=labels")

// labelPlacement says how the labels of an image lie on INPUT.
type labelPlacement struct {
	place    metadata.Placement
	in       kernels.Shape // of INPUT
	unmoved  bool          // each label has the place of a pixel of INPUT
	outlines bool
	add      objects.Extras

	// In a volume, position z of the labels lies at scaleZ·z + shiftZ on the axis z of INPUT.
	z              metadata.Axis
	scaleZ, shiftZ float64
	aboveZ         float64 // by how many planes a single plane of the labels lies above the one that describes it
}

// givesTable reports whether the decision of a stage can give a table.
func givesTable(s kernels.Stage) bool { return s.Labels() || s.Measures() || s.ReturnsRows() }

// TableStages returns the number of stages up to the last one whose decision has the lines of a table, or 0.
func (p *Image) TableStages() int {
	n := len(p.Stages)
	for n > 0 && !givesTable(p.Stages[n-1]) {
		n--
	}
	return n
}

// changesLabels reports whether the objects of a chain's result may differ from those that its last labelling has found.
func changesLabels(chain kernels.Chain) bool {
	for _, call := range slices.Backward(chain) {
		if call.FindsObjects() {
			break
		}
		if !slices.Contains([]string{"cast", "colormap", "flip", "transpose"}, call.Def.Name) {
			return true
		}
	}
	return false
}

// placeLabels returns how the labels lie on INPUT. It must be called before the first stage is
// narrowed to the columns that it reads.
func (p *Image) placeLabels(outlines bool) (*labelPlacement, error) {
	stages := p.Stages[:p.TableStages()]
	if len(stages) == 0 {
		return nil, ErrNoLabels
	}
	moves := func(s kernels.Step) bool {
		place := metadata.Placement(kernels.PlacementOf([]kernels.Stage{{Steps: []kernels.Step{s}}}))
		return place != metadata.Identity || s.In.Width != s.Out.Width || s.In.Height != s.Out.Height
	}
	moved := p.Reduced || slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		return s.Rearrange != nil && moves(*s.Rearrange) || slices.ContainsFunc(s.Steps, moves)
	})
	return &labelPlacement{place: p.placement(stages), in: stages[0].In, unmoved: !moved, outlines: outlines}, nil
}

// TableLayout returns the layout of the table. The job must have one.
func (p *Image) TableLayout() *objects.Layout {
	stage, in := p.Stages[p.TableStages()-1], p.Input
	l := &objects.Layout{Width: stage.Out.Width, Height: stage.Out.Height, Type: in.Type, Nodata: in.Nodata, Connected: stage.Connects()}
	if stage.Measures() {
		l.Bands, l.Alpha, l.Names = stage.InPixel.Bands(in.With.Without(stage.In)), in.Alpha, in.Names()
		l.Sums, l.Labels = true, in.With[0]
		l.Zones, l.Properties = in.Zones, in.Properties.ForTable(p.table.add&objects.IDs != 0, p.table.outlines)
		l.Extras, l.Scratch = p.table.add, p.Output.Scratch
	} else if p.table.unmoved && stage.Labels() {
		l.Bands = in.Channels
	}
	l.Locate(in.Stated(), p.table.place, p.Input.OnFull)
	if stage.Layout.IsVolume() {
		l.Slabs, l.Height, l.Connected = stage.Layout, stage.Layout.Height, false
		l.LocateZ(in.Stated(), p.table.z, p.table.scaleZ, p.table.shiftZ)
	}
	l.Patient = p.toPatient(metadata.Vector{0.5, 0.5, 0.5})
	if p.table.outlines {
		l.Frame = p.TableFrame()
	}
	return l
}

// TableFrame says where the pixels that the table describes lie: on the map, or else on INPUT at its full size,
// as polygons count its pixels.
func (p *Image) TableFrame() *table.Frame {
	outer, crs := p.Input.FromSlideCorner(cmp.Or(p.Input.OnFull, metadata.Identity)), table.Pixels
	if t := p.Input.Stated().Transform(); t != nil {
		outer, crs = *t, p.Input.CRS
	}
	return &table.Frame{Transform: p.table.place.On(outer), CRS: crs}
}

// TableBytes returns the memory for measuring objects on some threads.
func (p *Image) TableBytes(threads int) int64 {
	if p.table == nil {
		return 0
	}
	return p.TableLayout().Memory(threads)
}

// HasTable reports whether the job writes a table of objects.
func (p *Image) HasTable() bool { return p.table != nil }

// Sampled returns the image with one stage, which only reads the samples of INPUT for the table.
func (p *Image) Sampled() *Image {
	return &Image{Stages: []kernels.Stage{{In: p.table.in, Out: p.table.in}}}
}
