package recipe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// A trial call finds the type and the bands of the result of python or exec. WithResults writes them into the
// operation's text.

// Trial is a trial call.
type Trial struct {
	Code  kernels.UserCode
	Block worker.Block
}

// Kind is the type and the number of bands of a picture, or of a result of python or exec.
type Kind struct {
	Type  dtype.Type `json:"type"`
	Bands int        `json:"bands"`
	// These are only for results, and as in worker.Result. Bool is set only if the code gets a nodata value.
	Bool   bool `json:"bool,omitempty"`
	Masked bool `json:"masked,omitempty"`
	// Ignored has names that are separated by spaces, so that kinds are comparable.
	Ignored string `json:"ignored,omitempty"`
}

// String is a part of the keys of checkpoints.
func (k Kind) String() string {
	if k.Ignored != "" {
		return fmt.Sprintf("{%v %d %t %t %s}", k.Type, k.Bands, k.Bool, k.Masked, k.Ignored)
	}
	if k.Bool || k.Masked {
		return fmt.Sprintf("{%v %d %t %t}", k.Type, k.Bands, k.Bool, k.Masked)
	}
	return fmt.Sprintf("{%v %d}", k.Type, k.Bands)
}

func kindReturned(code kernels.UserCode, r worker.Result, b worker.Block) Kind {
	// Integers need a nodata value for the NaNs of partners, as for a masked array.
	masked := r.Masked || !r.Type.IsFloat() && !code.MayFill() && b.HasUnmarkedNaN(r.Ignored)
	return Kind{r.Type, r.Bands, r.Bool && b.Nodata != "", masked, strings.Join(r.Ignored, " ")}
}

// marksAs reports whether a trial call with this result would have given the code the same nodata value.
func (k Kind) marksAs(code kernels.UserCode) bool {
	return code.NamesNodata() || k.Bool == code.Bool && k.Masked == (code.Nodata == kernels.NodataAuto)
}

// in returns a call of python or exec that has this result.
func (k Kind) in(call kernels.Call) kernels.Call {
	call = call.Returning(k.Type, k.Bands)
	if k.Bool {
		call = call.ReturningBool()
	}
	if k.Masked {
		call = call.ReturningMasked()
	}
	return call.Ignoring(k.Ignored)
}

// UsageError says that the job's options do not suit what a trial call has found.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// WithResults returns the operations in which each python and exec without type and bands has the next of results.
func WithResults(ops []string, results []Kind) []string {
	ops = slices.Clone(ops)
	for i := range ops {
		if len(results) == 0 || !kernels.RunsCode(ops[i:i+1]) {
			continue
		}
		if one, _ := kernels.Parse(ops[i : i+1]); one.Untried() == 0 { // Describe reports the error
			ops[i], results = results[0].in(one[0]).Open(), results[1:]
		}
	}
	return ops
}

// Try makes a trial call for each python and exec without type and bands.
func (c Caller) Try(ctx context.Context, r Recipe, in *raster.Reader) ([]Kind, error) {
	return r.TryAll(ctx, in, c.TryBlock)
}

func (c Caller) TryBlock(ctx context.Context, t Trial) (Kind, error) {
	t.Block.Name, t.Block.Page = c.Name, cmp.Or(t.Block.Page, c.Page)
	returned, err := c.Workers.Try(ctx, t.Code, t.Block)
	if e, ok := errors.AsType[*worker.Error](err); ok && !slices.ContainsFunc(t.Block.Samples, func(b byte) bool { return b != 0 }) {
		line, _, _ := strings.Cut(e.Text, "\n")
		e.Text = line + " (the trial call got only zeros; type= and bands= spare it)" + e.Text[len(line):]
	}
	return kindReturned(t.Code, returned, t.Block), err
}

func kindOf(in raster.Info) Kind { return Kind{Type: in.Type, Bands: in.Channels} }

// kindsOf returns the different kinds of a stack's planes.
func kindsOf(s *raster.StackInfo) (kinds []Kind) {
	for _, f := range s.Forms {
		if !slices.Contains(kinds, kindOf(f.Info)) {
			kinds = append(kinds, kindOf(f.Info))
		}
	}
	return kinds
}

// TryAll is Caller.Try with any function for the calls. For a stack it returns the results for each kind of plane in turn.
func (r Recipe) TryAll(ctx context.Context, in *raster.Reader, try func(context.Context, Trial) (Kind, error)) (all []Kind, err error) {
	stack := in.Stack()
	if stack == nil {
		return r.tryPlane(ctx, r.Ops, 0, in, try)
	}
	for _, kind := range kindsOf(stack.StackInfo) {
		plane, ops := r.trialPlane(stack.StackInfo, kind), r.Ops
		if r.Crops != nil {
			ops = withCrops(ops, r.Crops[plane])
		}
		first, err := stack.Described(plane)
		if err != nil {
			return nil, err
		}
		results, err := r.tryPlane(ctx, ops, plane, first, func(ctx context.Context, t Trial) (Kind, error) {
			t.Block.Page = stack.Page(plane)
			return try(ctx, t)
		})
		first.Close()
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}

// trialPlane returns the first plane of a kind that has a block to compute, or else the first of that kind.
func (r Recipe) trialPlane(s *raster.StackInfo, kind Kind) int {
	for plane := range s.Count {
		if _, ok := r.Skips.first(plane, 0); ok && kindOf(s.Forms[s.FormOf(plane)].Info) == kind {
			return plane
		}
	}
	return s.Forms[slices.IndexFunc(s.Forms, func(f raster.Form) bool { return kindOf(f.Info) == kind })].Plane
}

func (r Recipe) tryPlane(ctx context.Context, ops []string, plane int, in *raster.Reader, try func(context.Context, Trial) (Kind, error)) (results []Kind, err error) {
	chain, _ := kernels.Parse(ops) // Describe reports the error
	for i := range chain {
		if chain[i:].Untried() != 0 {
			continue
		}
		code := chain[i:].UserCode()[0]
		number, computed := r.Skips.first(plane, len(chain[:i].UserCode()))
		block, err := r.trialBlock(ctx, WithResults(ops[:i], results), code, in, number, computed)
		if err != nil {
			return nil, err
		}
		found, err := try(ctx, Trial{code, block})
		if err != nil {
			return nil, err
		}
		results = append(results, found)
	}
	return results, nil
}

// trialBlock returns a block after the given operations. Its samples are 0 if they need the whole picture or run code, or
// if the job will not compute it.
func (r Recipe) trialBlock(ctx context.Context, ops []string, code kernels.UserCode, in *raster.Reader, number int, computed bool) (worker.Block, error) {
	p, err := r.describeWithPartners(ops, in)
	if err != nil {
		return worker.Block{}, &UsageError{err}
	}
	last := p.Stages[len(p.Stages)-1]
	holes, with := p.Canvas.Holes, p.Input.With
	g := holes.NewGrid(code, last.Out, last.OutPixel, with)
	seen := sight{p.place, p.effect, last.OutPixel.Bands(with.Without(last.Out)), len(ops) == 0}
	area := g.Area(number)
	area.Rows, area.Columns = area.Rows.Grow(code.Halo).Clamp(g.In.Height), area.Columns.Grow(code.Halo).Clamp(g.In.Width)
	rows := rowbuf.New(area.Rows.Len(), area.Columns.Len()*g.In.Channels)
	if computed && len(p.Stages) == 1 && !p.RunsCode() {
		if err := r.computeArea(ctx, ops, in, area, rows); err != nil {
			return worker.Block{}, err
		}
	}
	block, err := grid.One(ctx, g, number, func(y int, dst [][]byte) error {
		for i, row := range dst {
			copy(row[area.Columns.Lo*g.In.Channels:], rows[y+i-area.Rows.Lo])
		}
		return nil
	})
	block.Image = seen.of(in.Info().Image)
	block.WithBands = in.Info().WithBands
	if seen.first {
		grid.AsStored(&block, in.Info().OwnNodata)
	}
	return block, err
}

// computeArea fills rows with an area of the result of operations that make one stage.
func (r Recipe) computeArea(ctx context.Context, ops []string, in *raster.Reader, a kernels.Area, rows [][]byte) error {
	crop := fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", a.Columns.Lo, a.Rows.Lo, a.Columns.Len(), a.Rows.Len())
	p, err := r.describeWithPartners(append(slices.Clip(ops), crop), in)
	if err != nil {
		return err
	}
	p.Stages[0] = p.Stages[0].Sparing()
	return p.Alone(ctx, in, func(y int, part [][]byte) error {
		for i, row := range part {
			copy(rows[y+i], row)
		}
		return nil
	}, nil)
}
