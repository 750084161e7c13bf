package compute

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/internal/rowbuf"
	"halorun/internal/worker"
	"halorun/internal/worker/grid"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// A trial call finds the type and the bands of the result of python or exec, and with block=whole
// its size. WithResults writes them into the operation's text.

// Trial is a trial call.
type Trial struct {
	Code  kernels.UserCode
	Block worker.Block
}

func kindReturned(code kernels.UserCode, r worker.Result, b worker.Block) recipe.Kind {
	// Integers need a nodata value for the NaNs of partners, as for a masked array.
	masked := r.Masked || !r.Type.IsFloat() && !code.MayFill() && b.HasUnmarkedNaN(r.Ignored)
	return recipe.Kind{Type: r.Type, Bands: r.Bands, Bool: r.Bool && b.Nodata != "", Masked: masked, Ignored: strings.Join(r.Ignored, " "), Size: r.Size}
}

// marksAs reports whether a trial call that returned k would have led to the nodata value that the
// code already has.
func marksAs(k recipe.Kind, code kernels.UserCode) bool {
	return code.NamesNodata() || k.Bool == code.Bool && k.Masked == (code.Nodata == kernels.NodataAuto)
}

// Try makes a trial call for each python and exec without type and bands.
func (c Caller) Try(ctx context.Context, r recipe.Request, in *raster.Reader) ([]recipe.Kind, error) {
	return TryAll(ctx, r, in, c.TryBlock)
}

func (c Caller) TryBlock(ctx context.Context, t Trial) (recipe.Kind, error) {
	t.Block.Name, t.Block.Page = c.Name, cmp.Or(t.Block.Page, c.Page)
	returned, err := c.Workers.Try(ctx, t.Code, t.Block)
	if e, ok := errors.AsType[*worker.Error](err); ok && !slices.ContainsFunc(t.Block.Samples, func(b byte) bool { return b != 0 }) {
		e.Remark("the trial call got only zeros; type= and bands= spare it")
	}
	return kindReturned(t.Code, returned, t.Block), err
}

// TryAll calls try with one block for each python and exec without type and bands, and returns the
// results. For a stack it does so for each kind of plane, one after the other.
func TryAll(ctx context.Context, r recipe.Request, in *raster.Reader, try func(context.Context, Trial) (recipe.Kind, error)) (all []recipe.Kind, err error) {
	stack, chain := in.Stack(), r.Chain()
	if stack == nil {
		return tryPlane(ctx, r, chain, tried{in: in}, try)
	}
	for _, kind := range recipe.KindsOf(stack.StackInfo) {
		plane := trialPlane(r, stack.StackInfo, kind)
		first, err := stack.Described(plane)
		if err != nil {
			return nil, err
		}
		results, err := tryPlane(ctx, r, chain, tried{first, plane, in}, func(ctx context.Context, t Trial) (recipe.Kind, error) {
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
func trialPlane(r recipe.Request, s *raster.StackInfo, kind recipe.Kind) int {
	for plane := range s.Count {
		if _, ok := r.Skips.First(plane, 0); ok && recipe.KindOf(s.Forms[s.FormOf(plane)].Info) == kind {
			return plane
		}
	}
	return s.Forms[slices.IndexFunc(s.Forms, func(f source.Form) bool { return recipe.KindOf(f.Info) == kind })].Plane
}

// tried is the plane of INPUT on which trial calls are made.
type tried struct {
	in    *raster.Reader
	plane int
	whole *raster.Reader // of its stack, or nil
}

// tryPlane makes the trial calls of a chain.
func tryPlane(ctx context.Context, r recipe.Request, chain kernels.Chain, on tried,
	try func(context.Context, Trial) (recipe.Kind, error)) (results []recipe.Kind, err error) {
	ops := r.OpsOf(on.plane)
	for i := range chain {
		if chain[i:].Untried() != 0 {
			continue
		}
		code := chain[i:].UserCode()[0]
		number, computed := r.Skips.First(on.plane, len(chain[:i].UserCode()))
		block, err := trialBlock(ctx, r, recipe.WithResults(ops[:i], results), chain[i:], on, number, computed)
		if err != nil {
			return nil, err
		}
		found, err := try(ctx, Trial{code, block})
		if err != nil {
			return nil, err
		}
		if found.Size != "" && r.Skips != nil && chain[i+1:].UserCode() != nil {
			err := option.Errorf("mask", ": the blocks of a later python or exec depend on the size of a result; give it, as with zoom=%s", found.Size)
			return nil, &recipe.UsageError{Err: err}
		}
		results = append(results, found)
	}
	return results, nil
}

// trialBlock returns a block after the given operations. Its samples are 0 if they need more than
// that block or run code, or if the job will not compute it. rest begins with the call, and number
// counts the blocks of a plane.
func trialBlock(ctx context.Context, r recipe.Request, ops []string, rest kernels.Chain, on tried, number int, computed bool) (worker.Block, error) {
	code, in := rest.UserCode()[0], on.in
	p, err := r.DescribeWithPartners(ops, in)
	if err != nil {
		return worker.Block{}, &recipe.UsageError{Err: err}
	}
	last := p.Stages[len(p.Stages)-1]
	holes, with := p.Canvas.Holes, p.Input.With
	g := holes.NewGrid(code, last.Out, last.OutPixel, with)
	seen := p.ResultTransform()
	area := g.Area(number)
	area.Rows = slabs.Needs(area.Rows, code.Pad, code.Halo, g.In.Height)
	area.Columns = slabs.Needs(area.Columns, code.Pad, code.Halo, g.In.Width)
	isWhole := code.Block == 0 && !slices.ContainsFunc(r.Chain(), kernels.Call.AlongZ) // the size may depend on the samples
	computed = computed && (len(p.Stages) == 1 || isWhole) && !p.RunsCode()
	var axisZ metadata.Axis
	if code.AlongZ() {
		v, axis, err := p.TrialVolume(on.whole.Stack().StackInfo, on.plane, rest)
		if err != nil {
			return worker.Block{}, &recipe.UsageError{Err: err}
		}
		z := v.ResultAt(on.plane)
		inside := min(max(z, 0), axis.Size-1)
		g, axisZ = g.InVolume(axis.Size), axis
		computed = computed && len(on.whole.Stack().Forms) == 1 && (z == inside || r.Skips == nil)
		number += inside / g.Depth * g.Across() * g.Down()
	}
	if err := checkCall(code, g.BlockMemory(true)); err != nil {
		return worker.Block{}, err
	}
	crop := fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", area.Columns.Lo, area.Rows.Lo, area.Columns.Len(), area.Rows.Len())
	ops = append(slices.Clip(ops), crop)
	block, err := grid.One(ctx, g, number, func(planes, _ kernels.Rows, use func(int, kernels.Reader) error) error {
		take := func(z int, rows [][]byte) (err error) {
			read := func(y int, dst [][]byte) error {
				for i, row := range dst {
					copy(row[area.Columns.Lo*g.In.Channels:], rows[y+i-area.Rows.Lo])
				}
				return nil
			}
			for i := 0; i < max(1, code.Frames) && err == nil; i++ { // the plane stands in for its neighbours
				err = use(z+i, read)
			}
			return err
		}
		switch {
		case !computed: // the block begins with zeros
			return nil
		case code.AlongZ():
			return computeBox(ctx, r, ops, on, planes, take)
		}
		return computeArea(ctx, r, ops, in, take)
	})
	block.Image = seen.Of(in.Info().Image)
	block.StepZ = stepZ(axisZ, block.Image)
	block.Input = p.OnInput(seen)
	block.WithBands = in.Info().WithBands
	if seen.First {
		grid.AsStored(&block, in.Info().OwnNodata)
	}
	return block, err
}

// computeBox passes some planes of the result of operations that make one stage to take.
func computeBox(ctx context.Context, r recipe.Request, ops []string, on tried, planes kernels.Rows, take func(z int, rows [][]byte) error) error {
	p, err := r.DescribeWithPartners(ops, on.whole)
	if err == nil {
		err = CheckHostMemory(p, 1)
	}
	if err != nil {
		return err
	}
	l := inWholeRows(p).(volumes)
	task := l.task(p.Stack.VolumeFrom(on.plane), 0, planes, kernels.Rows{Hi: p.Output.Height})
	return l.walk(Thread{Input: on.whole, buffers: new(buffers)}, task, func(w *walk) error { return w.run(ctx, take) })
}

// computeArea passes the whole result of operations to take, as plane 0.
func computeArea(ctx context.Context, r recipe.Request, ops []string, in *raster.Reader, take func(z int, rows [][]byte) error) error {
	p, err := r.DescribeWithPartners(ops, in)
	if err != nil {
		return err
	}
	p.Stages[0] = p.Stages[0].Sparing()
	out := p.Stages[len(p.Stages)-1].Out
	rows := rowbuf.New(out.Height, out.RowBytes())
	err = All(ctx, p, in, func(y int, part [][]byte) error { return EachRow(y, part, copyTo(rows, 0)) })
	if err != nil {
		return err
	}
	return take(0, rows)
}
