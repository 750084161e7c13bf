package recipe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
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
	stack, chain := in.Stack(), r.Chain()
	if stack == nil {
		return r.tryPlane(ctx, r.Ops, chain, tried{in: in}, try)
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
		results, err := r.tryPlane(ctx, ops, chain, tried{first, plane, in}, func(ctx context.Context, t Trial) (Kind, error) {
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
	return s.Forms[slices.IndexFunc(s.Forms, func(f source.Form) bool { return kindOf(f.Info) == kind })].Plane
}

// tried is the plane of INPUT on which trial calls are made.
type tried struct {
	in    *raster.Reader
	plane int
	whole *raster.Reader // of its stack, or nil
}

// tryPlane makes the trial calls of a chain. ops are its texts, with the plane's crops instead of trim.
func (r Recipe) tryPlane(ctx context.Context, ops []string, chain kernels.Chain, on tried,
	try func(context.Context, Trial) (Kind, error)) (results []Kind, err error) {
	for i := range chain {
		if chain[i:].Untried() != 0 {
			continue
		}
		code := chain[i:].UserCode()[0]
		number, computed := r.Skips.first(on.plane, len(chain[:i].UserCode()))
		block, err := r.trialBlock(ctx, WithResults(ops[:i], results), chain[i:], on, number, computed)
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
// if the job will not compute it. rest begins with the call, and number counts the blocks of a plane.
func (r Recipe) trialBlock(ctx context.Context, ops []string, rest kernels.Chain, on tried, number int, computed bool) (worker.Block, error) {
	code, in := rest.UserCode()[0], on.in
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
	computed = computed && len(p.Stages) == 1 && !p.RunsCode()
	var axisZ metadata.Axis
	if code.AlongZ() {
		s, v, err := on.volume(p, rest)
		if err != nil {
			return worker.Block{}, &UsageError{err}
		}
		end := v.last()
		z := int(math.Floor((float64(slices.Index(v.In, on.plane)) - end.shiftZ) / end.scaleZ))
		inside := min(max(z, 0), end.planes-1)
		g, axisZ = g.InVolume(end.planes), s.axisZ(v, end)
		computed = computed && len(on.whole.Stack().Forms) == 1 && (z == inside || r.Skips == nil)
		number += inside / g.Depth * g.Across() * g.Down()
	}
	if err := checkCall(code, g.BlockMemory(true)); err != nil {
		return worker.Block{}, err
	}
	crop := fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", area.Columns.Lo, area.Rows.Lo, area.Columns.Len(), area.Rows.Len())
	ops = append(slices.Clip(ops), crop)
	block, err := grid.One(ctx, g, number, func(planes, _ kernels.Rows, use func(int, kernels.Reader) error) error {
		take := func(z int, rows [][]byte) error {
			return use(z, func(y int, dst [][]byte) error {
				for i, row := range dst {
					copy(row[area.Columns.Lo*g.In.Channels:], rows[y+i-area.Rows.Lo])
				}
				return nil
			})
		}
		switch {
		case !computed: // the block begins with zeros
			return nil
		case code.AlongZ():
			return r.computeBox(ctx, ops, on, planes, take)
		}
		return r.computeArea(ctx, ops, in, take)
	})
	block.Image = seen.of(in.Info().Image)
	block.StepZ = stepZ(axisZ, block.Image)
	block.WithBands = in.Info().WithBands
	if seen.first {
		grid.AsStored(&block, in.Info().OwnNodata)
	}
	return block, err
}

// volume returns the one that has the plane, with the passes of p. The chain works along z.
func (t tried) volume(p *Picture, chain kernels.Chain) (s *Stack, v *Volume, err error) {
	s = &Stack{Input: t.whole.Stack().StackInfo, Forms: []*Picture{p}}
	if err := s.findVolumes(); err != nil {
		return nil, nil, errNoZ(chain, err.Error())
	}
	v = t.among(s.Volumes)
	v.Passes, err = p.passes(len(v.In))
	return s, v, err
}

func (t tried) among(all []*Volume) *Volume {
	return all[slices.IndexFunc(all, func(v *Volume) bool { return slices.Contains(v.In, t.plane) })]
}

// computeBox passes some planes of the result of operations that make one stage to take.
func (r Recipe) computeBox(ctx context.Context, ops []string, on tried, planes kernels.Rows, take func(z int, rows [][]byte) error) error {
	p, err := r.describeWithPartners(ops, on.whole)
	if err == nil {
		err = p.CheckHostMemory(1)
	}
	if err != nil {
		return err
	}
	task := Task{Volume: on.among(p.Stack.Volumes), Box: Box{planes, kernels.Rows{Hi: p.Output.Height}}}
	return p.Stack.Walk(ctx, new(Lane), &Feed{Planes: on.whole.Stack()}, task, take)
}

// computeArea is computeBox for a picture.
func (r Recipe) computeArea(ctx context.Context, ops []string, in *raster.Reader, take func(z int, rows [][]byte) error) error {
	p, err := r.describeWithPartners(ops, in)
	if err != nil {
		return err
	}
	p.Stages[0] = p.Stages[0].Sparing()
	rows := rowbuf.New(p.Stages[0].Out.Height, p.Stages[0].Out.RowBytes())
	err = p.Alone(ctx, in, func(y int, part [][]byte) error {
		for i, row := range part {
			copy(rows[y+i], row)
		}
		return nil
	}, nil)
	if err != nil {
		return err
	}
	return take(0, rows)
}
