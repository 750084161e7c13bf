package kernels

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
)

// eachBandParam is for operations that otherwise treat all bands as one.
var eachBandParam = Param{
	Name: "each-band", Label: "Each band by itself", Kind: KindBool, optional: true,
	Doc: "true gives each band its own range, as for fluorescence or false colours; it shifts the colours of a photograph",
}

// eachBand is the op that runs the ops for a grey image on each band of an image, as if that band were alone.
type eachBand struct {
	grey   Stage
	bands  int
	planar bool // each row of Apply's result has one band after the other
}

// forEachBand returns the op for images of shape in. ops belong to def, are for one band and keep its size. Only the
// last one may be a Global.
func forEachBand(in Shape, p Pixel, def *Definition, ops []Op) (Op, error) {
	bands := p.Bands(in)
	in.Channels, p = p.Type.Bytes(), p.opaque()
	grey := newStageList(in, p)
	if err := grey.addAll(def, respect{nodata: def.ownNodata}, ops...); err != nil {
		return nil, err
	}
	if steps := grey[0].Steps; len(steps) == 1 && p.Nodata == "" {
		if op, ok := steps[0].Op.(pointwise); ok && op.channels == 0 {
			return op, nil // it computes each sample by itself
		}
	}
	if op, ok := grey[0].Steps[0].Op.(levels); ok && bands <= mostLevelBands {
		op.bands = bands
		return op, nil
	}
	if grey[0].Global() != nil {
		return eachBandGlobal{&eachBand{grey[0], bands, true}}, nil
	}
	return &eachBand{grey[0], bands, false}, nil
}

func (e *eachBand) outType(dtype.Type) dtype.Type { return e.grey.OutPixel.Type }
func (e *eachBand) outNodata() dtype.Nodata       { return e.grey.OutPixel.Nodata }
func (e *eachBand) InRows(out Rows) Rows          { return e.grey.InRows(out) }
func (e *eachBand) Border() Border                { return BorderNone } // those of the grey ops apply
func (e *eachBand) scratchBytes(Shape) int64      { return e.grey.Memory() }

// OutShape implements Op.
func (e *eachBand) OutShape(in Shape) Shape {
	in.Channels = e.bands * e.grey.Out.Channels
	return in
}

// samples implements sampler. Taking bands apart and joining them has vector instructions only for four.
func (e *eachBand) samples() int {
	return 8 + int(e.grey.Work()/(int64(e.grey.In.Height)*int64(e.grey.In.RowBytes())))
}

// Reference implements Op.
func (e *eachBand) Reference(in Planes) (out Planes) {
	for band := range in {
		out = append(out, e.grey.reference(in[band:band+1])...)
	}
	return out
}

// Bind implements Op. All bands share one pipeline, since there may be a thousand.
func (e *eachBand) Bind(in Shape) Applier {
	a, size := &eachBandApplier{eachBand: e, width: in.Width}, e.grey.In.Channels
	a.pipeline = NewPipeline(e.grey.narrow(Rows{Hi: in.Width}), func(y int, dst [][]byte) error {
		for i, row := range dst {
			orient.CopyParts(row, size, a.src[y-a.first+i][a.band*size:], in.Channels, size, in.Width)
		}
		return nil
	})
	return a
}

type eachBandApplier struct {
	*eachBand
	width    int
	pipeline *Pipeline
	band     int      // that the pipeline reads
	src      [][]byte // the input of the current call
	first    int      // the number of its first row
	rows     [][]byte // the result for one band
}

// Apply implements Applier. It begins with the band that came last, because appliers take rows that follow their
// latest ones for the same image.
func (a *eachBandApplier) Apply(dst, src [][]byte, out Rows) {
	size := a.grey.Out.Channels
	a.src, a.first = src, a.InRows(out).Lo
	for n := range a.bands {
		if n > 0 {
			a.band = (a.band + 1) % a.bands
		}
		a.pipeline.forget()
		a.rows = run(a.pipeline, out, a.rows, Shape{a.width, out.Len(), size})
		for i, row := range dst {
			if a.planar {
				copy(row[a.band*a.width*size:], a.rows[i])
			} else {
				orient.CopyParts(row[a.band*size:], a.bands*size, a.rows[i], size, size, a.width)
			}
		}
	}
}

// eachBandGlobal runs ops that end with a Global on each band of an image separately. It decides
// one band after the other, because the histograms and tables of all bands together may need
// gigabytes. For this it keeps its rows twice.
type eachBandGlobal struct{ *eachBand }

// DecisionBytes implements Global.
func (g eachBandGlobal) DecisionBytes(in Shape) int64 {
	return 2*keep{}.DecisionBytes(in) + g.grey.Global().DecisionBytes(g.grey.Out)
}

// Decide implements Global.
func (g eachBandGlobal) Decide(in Shape, runs []Rows, room Room) (Decision, error) {
	d := &eachBandDecision{global: g.grey.Global(), band: Shape{in.Width, in.Height, g.grey.Out.Channels}, room: room}
	planes := Shape{g.bands, in.Height, d.band.RowBytes()}
	local, err := newKept(planes, runs, d.room)
	if err != nil {
		return nil, err
	}
	d.Kept, d.room.Bytes = local, max(0, d.room.Bytes-local.Bytes())
	if d.final, err = newKept(planes, runs, d.room); err != nil {
		local.Close()
		return nil, err
	}
	d.room.Bytes = max(0, d.room.Bytes-d.final.Bytes())
	d.buffers.New = func() any { return new(vec.Aligned(in.RowBytes())) }
	return d, nil
}

// eachBandDecision is the decision of an eachBandGlobal. A column of its kept rows is a row of one band.
type eachBandDecision struct {
	*Kept   // the local rows
	final   *Kept
	global  Global
	band    Shape
	room    Room      // for the decision of a band
	buffers sync.Pool // of *[]byte, for a final row
}

// Resolve implements Decision.
func (d *eachBandDecision) Resolve(peers Peers) error {
	for band := range d.shape.Width {
		if err := d.resolveBand(peers, band); err != nil {
			return err
		}
	}
	return nil
}

func (d *eachBandDecision) resolveBand(peers Peers, band int) error {
	one, err := d.global.Decide(d.band, d.runs, d.room)
	if err != nil {
		return err
	}
	defer one.Close()
	err = d.eachRow(peers, func(y int, row []byte) error {
		if err := d.Area(Area{Rows{y, y + 1}, Rows{band, band + 1}}, [][]byte{row}); err != nil {
			return err
		}
		return one.Put(y, row)
	})
	if err == nil {
		err = one.Resolve(peers)
	}
	if err != nil {
		return err
	}
	return d.eachRow(peers, func(y int, row []byte) error {
		if err := one.Row(y, row); err != nil {
			return err
		}
		return d.final.putFrom(y, band, row)
	})
}

// eachRow calls do for each local row, with memory for a row of one band.
func (d *eachBandDecision) eachRow(peers Peers, do func(y int, row []byte) error) error {
	const laneBytes = 4 << 20 // less is not worth a histogram of its own
	ctx, lanes := context.Background(), 1
	if team, ok := peers.(Team); ok {
		ctx, lanes = team.Context(), min(team.Lanes(), 1+d.count*d.band.RowBytes()/laneBytes)
	}
	var g errgroup.Group
	for lane := range lanes {
		g.Go(func() error {
			row, own := vec.Aligned(d.band.RowBytes()), Rows{d.count * lane / lanes, d.count * (lane + 1) / lanes}
			for i, run := range d.runs {
				part := run.Intersect(own.shifted(run.Lo - d.starts[i]))
				for y := part.Lo; y < part.Hi && ctx.Err() == nil; y++ {
					if err := do(y, row); err != nil {
						return err
					}
				}
			}
			return context.Cause(ctx)
		})
	}
	return g.Wait()
}

// Row implements Decision.
func (d *eachBandDecision) Row(y int, dst []byte) error {
	planes := d.buffers.Get().(*[]byte)
	defer d.buffers.Put(planes)
	err := d.final.Row(y, *planes)
	size, bands := d.band.Channels, d.shape.Width
	for band := range bands {
		orient.CopyParts(dst[band*size:], bands*size, (*planes)[band*d.band.RowBytes():], size, size, d.band.Width)
	}
	return err
}

// Bytes implements Decision.
func (d *eachBandDecision) Bytes() int64 { return d.Kept.Bytes() + d.final.Bytes() }

// Close implements Decision.
func (d *eachBandDecision) Close() {
	d.Kept.Close()
	d.final.Close()
}
