package recipe

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/recipe/objects"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/table"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// ErrNoLabels means that a job has a table, but its chain finds no objects.
var ErrNoLabels = errors.New("option table needs the operation components, which finds the objects; add it, as in 'otsu components', or give python or exec returns=labels")

// labelPlace says how the labels of a picture lie on INPUT.
type labelPlace struct {
	place    metadata.Placement
	in       kernels.Shape // of INPUT
	unmoved  bool          // each label has the place of a pixel of INPUT
	outlines bool

	// In a volume, position z of the labels lies at scaleZ·z + shiftZ on the axis z of INPUT.
	z              metadata.Axis
	scaleZ, shiftZ float64
}

// hasLines reports whether the decision of a stage can give a table.
func hasLines(s kernels.Stage) bool { return s.Labels() || s.Measures() || s.ReturnsRows() }

// TableStages returns the number of stages up to the last one whose decision has the lines of a table, or 0.
func (p *Picture) TableStages() int {
	if p.Volume != nil {
		return p.Volume.tablePass() + 1
	}
	n := len(p.Stages)
	for n > 0 && !hasLines(p.Stages[n-1]) {
		n--
	}
	return n
}

// placeLabels must be called before the first stage is narrowed.
func (p *Picture) placeLabels(outlines bool) (*labelPlace, error) {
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
	return &labelPlace{place: p.placement(stages), in: stages[0].In, unmoved: !moved, outlines: outlines}, nil
}

// TableLayout returns the layout of the table. The job must have one.
func (p *Picture) TableLayout() *objects.Layout {
	stage, in := p.Stages[p.TableStages()-1], p.Input
	l := &objects.Layout{Width: stage.Out.Width, Height: stage.Out.Height, Type: in.Type, Nodata: in.Nodata, Connected: stage.Connects()}
	if stage.Measures() {
		l.Bands, l.Alpha, l.Names = stage.InPixel.Bands(in.With.Without(stage.In)), in.Alpha, in.Names()
		l.Sums, l.Labels = true, in.With[0]
		l.Properties = in.Properties
	} else if p.table.unmoved && stage.Labels() {
		l.Bands = in.Channels
	}
	l.Locate(p.Input.Meta, p.table.place, p.Input.OnFull)
	if stage.Layout.IsVolume() {
		l.Slabs, l.Height, l.Connected = stage.Layout, stage.Layout.Height, false
		l.LocateZ(p.Input.Meta, p.table.z, p.table.scaleZ, p.table.shiftZ)
	}
	if p.table.outlines {
		l.Frame = p.TableFrame()
	}
	return l
}

// TableFrame says where the pixels that the table describes lie: on the map, or else on INPUT at its full size.
func (p *Picture) TableFrame() *table.Frame {
	outer, crs := cmp.Or(p.Input.OnFull, metadata.Identity), table.Pixels
	image := metadata.Image{}.With(p.Input.Meta)
	if image.Map != nil && image.Map.Transform != nil {
		t := image.Map.Transform
		outer, crs = metadata.Placement{t[1], t[2], t[0], t[4], t[5], t[3]}, image.CRS
	}
	f, inner := &table.Frame{CRS: crs}, p.table.place
	f.Transform[2], f.Transform[5] = outer.At(inner[2], inner[5])
	outer[2], outer[5] = 0, 0
	f.Transform[0], f.Transform[3] = outer.At(inner[0], inner[3])
	f.Transform[1], f.Transform[4] = outer.At(inner[1], inner[4])
	return f
}

// TableBytes returns the memory for measuring objects on some lanes.
func (p *Picture) TableBytes(lanes int) int64 {
	if p.table == nil {
		return 0
	}
	return p.TableLayout().Memory(lanes)
}

// aloneBudget is the memory for the finished lines of linesAlone.
const aloneBudget = 4 << 20

// Lines is the part of a table that one process has.
type Lines interface {
	// Sources returns the lines for Write in this process.
	Sources() ([]objects.Source, error)
	// Send calls send with the pieces of one Source for another process, and then with an empty piece.
	Send(send func(piece []byte) error) error
	// Write writes the whole table from the sources of all processes.
	Write(to io.Writer, all ...objects.Source) error
	Close()
}

// Objects are the Lines of labelled objects.
type Objects struct {
	*objects.Pages
	Layout *objects.Layout
}

// NewObjects returns Objects without measurements, which use a scratch file beyond room bytes.
func (p *Picture) NewObjects(room int64) *Objects {
	layout := p.TableLayout()
	return &Objects{layout.NewPages(room, p.Output.Scratch), layout}
}

// Write implements Lines.
func (o *Objects) Write(to io.Writer, all ...objects.Source) error {
	return o.Layout.Write(to, all...)
}

// LinesIn returns the Lines that a resolved decision has, or nil if it has labels that must still be measured.
func (c Caller) LinesIn(p *Picture, d kernels.Decision) Lines {
	switch d := d.(type) {
	case *Measured:
		return lentObjects{&Objects{d.Pages, p.TableLayout()}}
	case *kernels.BlockRows:
		return returnedRows{p, c, d}
	}
	return nil
}

// tableAlone writes the table of a resolved decision in the calling goroutine.
func (p *Picture) tableAlone(ctx context.Context, l *Lane, d kernels.Decision) error {
	lines, err := p.linesAlone(ctx, l, d)
	if err != nil {
		lines.Close()
		return err
	}
	defer lines.Close()
	sources, err := lines.Sources()
	if err != nil {
		return err
	}
	return l.Table(l.plane, func(to io.Writer) error { return lines.Write(to, sources...) })
}

// linesAlone returns all Lines of a decision. They must be closed, even after an error.
func (p *Picture) linesAlone(ctx context.Context, l *Lane, d kernels.Decision) (Lines, error) {
	if lines := l.Caller.LinesIn(p, d); lines != nil {
		return lines, nil
	}
	o, labels := p.NewObjects(aloneBudget), d.(kernels.Labelled)
	all := kernels.Rows{Hi: p.Stages[p.TableStages()-1].Out.Height}
	st, tileRows := p.Measuring()
	measure := func(read kernels.Reader) error {
		return MeasureTiles(ctx, o.NewLane(), labels, st.In, rowset.Cut(rowset.Set{all}, tileRows), read, func() {})
	}
	switch {
	case o.Layout.Bands == 0:
		return o, measure(nil)
	case p.Volume != nil:
		return o, p.MeasureBoxes(ctx, o.NewLane(), labels, l.again, []kernels.Rows{all}, func() {})
	case l.samples != nil:
		return o, l.samples.use(all, nil, measure)
	}
	return o, l.read(all, nil, measure)
}

// MeasureTiles measures the objects in sorted tiles, and calls step before each. read is nil unless it reads INPUT,
// which has the shape in.
func MeasureTiles(ctx context.Context, lane *objects.Lane, labels kernels.Labelled, in kernels.Shape, tiles []kernels.Rows, read kernels.Reader, step func()) error {
	var rows [][]byte
	for _, tile := range tiles {
		step()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if read != nil {
			if len(rows) < tile.Len() {
				rows = rowbuf.New(tile.Len(), in.RowBytes())
			}
			if err := read(tile.Lo, rows[:tile.Len()]); err != nil {
				return err
			}
		}
		for y := tile.Lo; y < tile.Hi; y++ {
			var pixels []byte
			if read != nil {
				pixels = rows[y-tile.Lo]
			}
			if err := lane.Row(labels, y, pixels); err != nil {
				return err
			}
		}
	}
	return lane.Finish()
}

// HasTable reports whether the job writes a table of objects.
func (p *Picture) HasTable() bool { return p.table != nil }

// Measuring returns a stage that only reads INPUT, and the height of its tiles.
func (p *Picture) Measuring() (_ kernels.Stage, tileRows int) {
	in := p.table.in
	return kernels.Stage{In: in, Out: in}, max(1, tilesize.LocalBytes/in.RowBytes())
}
