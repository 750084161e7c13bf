package preview

import (
	"cmp"
	"context"
	"fmt"
	"runtime"

	"golang.org/x/sync/errgroup"

	"halorun/cmd/internal/server/display"
	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
)

// View says which part of a result to show, and how large.
type View struct {
	Chain  kernels.Chain
	Canvas kernels.Canvas
	Output raster.Output // how the result is written; zero: without loss
	Area   Rect          // in pixels of the whole result; empty: all of it
	Zoom   float64       // pixels on the screen for a pixel of the result
	Fit    [2]int        // if Zoom is 0: width and height that the view has on the screen; 0: as large as possible
	// Show has the channels. Without any, Usual chooses them as the viewer does. Otherwise the first bands share a range.
	Show  []display.Channel
	Usual bool
}

// Part is a part of a result.
type Part struct {
	File           []byte
	Type           string // its media type
	display.Screen        // until they are shown, Rows have the samples of the result
	Labels         bool   // Rows have their colours
	Exact          bool   // Rows are the same in the whole result
	Whole          kernels.Shape
	Area, Source   Rect           // that Rows show, in pixels of the whole result and of the input
	Covered        Rect           // Source on the result; it is smaller than Area on a canvas
	Expected       int64          // bytes of the whole result
	Stretch        *display.Range // of the first channel; nil unless the result's samples were converted for the screen

	meta     metadata.Metadata  // of the result
	quality  int                // of the result, if File must be a JPEG that shows it
	fineness *metadata.Fineness // replaces quality, unless it is nil
}

// ChainError says why a chain has no such result.
type ChainError struct{ Err error }

func (e *ChainError) Error() string { return e.Err.Error() }

// threads returns how many threads compute a view.
func threads() int { return min(runtime.GOMAXPROCS(0), 16) }

// Result returns the shape of the whole result.
func (p *Image) Result(ctx context.Context, chain kernels.Chain, canvas kernels.Canvas) (kernels.Shape, error) {
	plan, err := p.plan(ctx, chain, canvas)
	if err != nil {
		return kernels.Shape{}, err
	}
	return plan.out(), nil
}

// Trimmed returns the chain with a crop instead of each trim.
func (p *Image) Trimmed(ctx context.Context, chain kernels.Chain, canvas kernels.Canvas) (kernels.Chain, error) {
	plan, err := p.plan(ctx, chain, canvas)
	if err != nil {
		return nil, err
	}
	return plan.chain, nil
}

// Part computes a view.
func (p *Image) Part(ctx context.Context, v View) (*Part, error) {
	plan, err := p.plan(ctx, v.Chain, v.Canvas)
	if err != nil {
		return nil, err
	}
	out := plan.out()
	if v.Area == (Rect{}) {
		v.Area = Rect{0, 0, float64(out.Width), float64(out.Height)}
	}
	v.Area = v.Area.within(out)
	if v.Area.Empty() {
		return nil, &ChainError{fmt.Errorf("the area lies outside of the result, which has %d×%d pixels", out.Width, out.Height)}
	}
	o := v.Output
	pixel := plan.pixel()
	o.Format, o.Width, o.Height, o.Palette = cmp.Or(o.Format, "raw"), out.Width, out.Height, nil // copies have the colours
	o.Type, o.Channels, o.Alpha = pixel.Type, out.Channels/pixel.Type.Bytes(), pixel.Alpha
	c, err := p.choose(plan, p.layerFor(v), func(small kernels.Shape) kernels.Area { return around(v.Area.on(out, small), small, o) })
	if err != nil {
		return nil, err
	}
	if c.guess {
		if err := p.guide(ctx, plan, c.layer, c.Excerpt); err != nil {
			return nil, err
		}
	}
	rows, err := c.Compute(ctx, p.layers[c.layer].read, threads())
	if err != nil {
		return nil, err
	}
	shown := v.Area.on(out, c.out)
	part := &Part{
		Rows: rows, Shape: kernels.Shape{Width: shown.Columns.Len(), Height: shown.Rows.Len(), Channels: c.out.Channels}, Alpha: o.Alpha,
		Exact: c.layer == 0 && !c.guess && !plan.guess, Whole: out, Area: rectOf(shown).scaled(c.out, out), meta: o.Meta,
	}
	place := kernels.PlacementOf(plan.stages)
	part.Source, part.Covered = placed(part.Area, place).within(p.Shape()), part.Area
	if back, ok := metadata.Placement(place).Inverse(); ok && (place[1] == 0 || place[0] == 0) { // a slanted box would grow
		part.Covered = placed(part.Source, kernels.Placement(back))
	}
	var g errgroup.Group
	g.Go(func() (err error) {
		part.Expected, err = p.expect(ctx, plan, o, rows)
		return err
	})
	g.Go(func() error {
		if err := part.finish(ctx, o, shown, c.out); err != nil {
			return err
		}
		return p.show(ctx, plan, v, part)
	})
	return part, g.Wait()
}
