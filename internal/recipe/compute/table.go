package compute

import (
	"cmp"
	"context"
	"errors"
	"io"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/recipe/objects"
	"halorun/internal/rowset"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// linesBudget is the memory for the finished lines of a thread that writes a table by itself.
const linesBudget = 4 << 20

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

// NewObjects returns Objects without measurements, which use a scratch file beyond budget bytes.
func NewObjects(p *recipe.Image, budget int64) *Objects {
	layout := p.TableLayout()
	return &Objects{layout.NewPages(budget, p.Output.Scratch), layout}
}

// Write implements Lines.
func (o *Objects) Write(to io.Writer, all ...objects.Source) error {
	return o.Layout.Write(to, all...)
}

// LinesIn returns the Lines that a resolved decision has, or nil if it has labels that must still be measured.
func (c Caller) LinesIn(p *recipe.Image, d kernels.Decision) Lines {
	switch d := d.(type) {
	case *Measured:
		return lentObjects{&Objects{d.Pages, p.TableLayout()}}
	case *kernels.BlockRows:
		return returnedRows{p, c, d}
	}
	return nil
}

// Measured is the decision of a stage that Measures, and its Lines. It has no rows.
type Measured struct {
	kernels.Decision
	*Objects
	thread *objects.Thread // of Put
}

// NewMeasured returns a decision without measurements, which uses a scratch file beyond budget
// bytes.
func NewMeasured(p *recipe.Image, budget int64) *Measured {
	o := NewObjects(p, budget)
	return &Measured{Objects: o, thread: o.NewThread()}
}

// Put implements kernels.Decision for a single goroutine. Several need a thread each.
func (m *Measured) Put(y int, row []byte) error { return MeasureRow(m.thread, y, row) }

// Resolve implements kernels.Decision.
func (m *Measured) Resolve(kernels.Peers) error { return m.thread.Finish() }

// Bytes implements kernels.Decision.
func (m *Measured) Bytes() int64 { return 0 }

// Close implements kernels.Decision.
func (m *Measured) Close() { m.Objects.Close() }

// lentObjects are Lines whose Close leaves the measurements to the decision.
type lentObjects struct{ *Objects }

func (lentObjects) Close() {}

// MeasureRow adds a row of a stage that Measures to a thread.
func MeasureRow(thread *objects.Thread, y int, row []byte) error {
	err := thread.Row(nil, y, row)
	if _, ok := errors.AsType[*objects.NumberError](err); ok {
		return &raster.InputError{Err: err}
	}
	return err
}

// writeTable writes the table of a resolved decision, without other threads.
func (t Thread) writeTable(ctx context.Context, p Part, d kernels.Decision) error {
	image, err := p.TableImage(t.Input)
	if err != nil {
		return err
	}
	lines := t.Caller.LinesIn(image, d)
	if lines == nil {
		o, reading := NewObjects(image, linesBudget), Thread{Input: t.Input, plane: t.samples, buffers: t.buffers}
		lines, err = o, reading.Measure(ctx, p.Sampling(), allRows(image.Stages[image.TableStages()-1]), d, o, func() {})
	}
	defer lines.Close()
	if err != nil {
		return err
	}
	sources, err := lines.Sources()
	if err != nil {
		return err
	}
	return t.Table(p.Plane, func(to io.Writer) error { return lines.Write(to, sources...) })
}

// Measure adds the objects in some runs of a decision's labels to o, and calls step before each tile. It reads their samples
// from a result of Staged.Sampling, if the table has any.
func (t Thread) Measure(ctx context.Context, sampling Part, runs []kernels.Rows, d kernels.Decision, o *Objects, step func()) (err error) {
	thread, labels := o.NewThread(), d.(kernels.Labelled)
	add := rowsTo(func(y int, pixels []byte) error { return thread.Row(labels, y, pixels) })
	measure := func(tile Tile, rows [][]byte) ([][]byte, error) {
		step()
		return add(tile, rows)
	}
	t.TileRows = tilesize.RowsFor(sampling.Image.Stages[0], tilesize.LocalBytes)
	if o.Layout.Bands > 0 {
		err = t.Compute(ctx, sampling, 0, runs, measure)
	} else {
		for tiles := rowset.Cut(runs, t.TileRows); len(tiles) > 0 && err == nil; tiles = tiles[1:] {
			_, err = measure(Tile{Rows: tiles[0]}, make([][]byte, tiles[0].Len()))
			err = cmp.Or(err, context.Cause(ctx))
		}
	}
	if err != nil {
		return err
	}
	return thread.Finish()
}
