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
	unmoved  bool // each label has the place of a pixel of INPUT
	outlines bool
}

// LabelStages returns the number of stages up to the last one that labels objects, or 0.
func (p *Picture) LabelStages() int {
	n := len(p.Stages)
	for n > 0 && !p.Stages[n-1].Labels() {
		n--
	}
	return n
}

// placeLabels must be called before the first stage is narrowed.
func (p *Picture) placeLabels(outlines bool) (*labelPlace, error) {
	stages := p.Stages[:p.LabelStages()]
	if len(stages) == 0 {
		return nil, ErrNoLabels
	}
	moves := func(s kernels.Step) bool {
		place := metadata.Placement(kernels.PlacementOf([]kernels.Stage{{Steps: []kernels.Step{s}}}))
		return place != metadata.Identity || s.In.Width != s.Out.Width || s.In.Height != s.Out.Height
	}
	return &labelPlace{p.placement(stages), !p.Reduced && !slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		return s.Rearrange != nil && moves(*s.Rearrange) || slices.ContainsFunc(s.Steps, moves)
	}), outlines}, nil
}

// TableLayout returns the layout of the table. The job must have one.
func (p *Picture) TableLayout() *objects.Layout {
	stage := p.Stages[p.LabelStages()-1]
	labels := stage.Out
	l := &objects.Layout{Width: labels.Width, Height: labels.Height, Type: p.Input.Type, Nodata: p.Input.Nodata, Connected: stage.Connects()}
	if p.table.unmoved {
		l.Bands = p.Input.Channels
	}
	l.Locate(p.Input.Meta, p.table.place, p.Input.Downsample)
	if p.table.outlines {
		l.Frame = p.TableFrame()
	}
	return l
}

// TableFrame says where the pixels that the table describes lie: on the map, or else on INPUT at its full size.
func (p *Picture) TableFrame() *table.Frame {
	by := p.Input.Downsample
	outer, crs := metadata.Placement{cmp.Or(by[0], 1), 0, 0, 0, cmp.Or(by[1], 1), 0}, table.Pixels
	if image := p.Input.Meta.Image(metadata.Labels, 0); image.Map != nil && image.Map.Transform != nil {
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

// aloneBudget is the memory for the finished lines of measureAlone.
const aloneBudget = 4 << 20

// measureAlone writes the table of objects in the calling goroutine.
func (p *Picture) measureAlone(ctx context.Context, l *Lane, labels kernels.Labelled) (err error) {
	layout := p.TableLayout()
	pages, all := layout.NewPages(aloneBudget, p.Output.Scratch), kernels.Rows{Hi: layout.Height}
	defer pages.Close()
	st, tileRows := p.Measuring()
	measure := func(read kernels.Reader) error {
		return MeasureTiles(ctx, pages.NewLane(), labels, st.In, rowset.Cut(rowset.Set{all}, tileRows), read, func() {})
	}
	if layout.Bands > 0 {
		err = l.read(all, measure)
	} else {
		err = measure(nil)
	}
	if err != nil {
		return err
	}
	sources, err := pages.Sources()
	if err != nil {
		return err
	}
	return l.Table(func(to io.Writer) error { return layout.Write(to, sources...) })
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
	in := p.Stages[0].In
	return kernels.Stage{In: in, Out: in}, max(1, tilesize.LocalBytes/in.RowBytes())
}
