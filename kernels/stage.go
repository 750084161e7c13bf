package kernels

import (
	"errors"
	"fmt"
	"slices"

	"halorun/internal/notice"
	"halorun/kernels/dtype"
	"halorun/kernels/slabs"
)

// Stage is a part of a chain that ranks compute without communicating. Only its last op may be a
// Global, which needs a decision among all ranks.
type Stage struct {
	// Rearrange is a Rearranged op through which the stage reads areas of its source: the rows that
	// the stage before it has kept (Kept). It is nil if the stage reads rows from top to bottom.
	Rearrange *Step
	Steps     []Step
	In, Out   Shape // In is the result of Rearrange

	InPixel, OutPixel Pixel // beside In and Out

	// OverVolume says that the Global decides for all planes along z together.
	OverVolume bool
	// Layout is zero unless the stage is Tall.
	Layout slabs.Layout
	// Joins counts the further stages that version 0.5 had in place of this one. Checkpoints still number the stages in that way.
	Joins int

	notices []surprise // those that do not depend on samples
	// sparse, unless nil, returns what is needed of the input of each step up to a Grid, and of their result.
	sparse func() []Sparse
	duties *duties    // nil unless the stage is from StagesWith
	empty  *emptiness // where the result is constant; nil unless Within has found that
}

// Computes reports whether the stage changes its input. Otherwise it copies it.
func (s Stage) Computes() bool { return s.Rearrange != nil || len(s.Steps) > 0 }

// OnlyKeeps reports whether the stage only keeps its input for the next one. It can be left out if
// areas of the input can be read where they are.
func (s Stage) OnlyKeeps() bool { return len(s.Steps) == 1 && s.Steps[0].Op == Op(keep{}) }

// Global returns the last op of the stage if it is a Global, or nil. Pipelines then leave its decision to the caller.
func (s Stage) Global() Global {
	if s.duties != nil {
		s.duties.decide.Store(false)
	}
	g, _ := s.last().(Global)
	return g
}

// Step is an op with the shapes of its input and its result.
type Step struct {
	Op      Op
	In, Out Shape

	watch *watch // of its input; may be nil
}

// Stages builds the chain for 8-bit samples without alpha.
func (c Chain) Stages(in Shape) ([]Stage, error) { return c.StagesOf(in, Pixel{}) }

// StagesOf builds the chain for images of shape in. It returns at least one stage. A stage without
// steps copies its input.
func (c Chain) StagesOf(in Shape, p Pixel) ([]Stage, error) { return c.StagesWith(in, p, nil, false) }

// StagesWith builds the chain for rows with partners. The shape in includes their bytes. The result
// has the partners only if passOn is set.
func (c Chain) StagesWith(in Shape, p Pixel, with Partners, passOn bool) ([]Stage, error) {
	stages, err := c.UncheckedStages(in, p, with, passOn)
	for i, s := range stages {
		stages[i].duties = dutiesOf(s)
	}
	return stages, err
}

// UncheckedStages is StagesWith for a caller that decides and rearranges elsewhere, as on another rank.
// Their Pipelines compute the Steps without checking for that.
func (c Chain) UncheckedStages(in Shape, p Pixel, with Partners, passOn bool) ([]Stage, error) {
	stages, last := newStageList(in, p), c.LastUser(with)
	if passOn && len(with) > 0 {
		last = len(c)
	} else if last < 0 {
		stages.addParts(partsOf(in, p, with)[:1])
	}
	for i, call := range c {
		labels := call.Args.Bool(labelsKey) || c[:i].GivesLabels()
		var err error
		alongZ := stages.alongZ()
		if i <= last {
			err = stages.addWide(call, labels, with, c[i+1:], i < last)
		} else {
			err = stages.addCall(call, labels)
		}
		if last := &stages[len(stages)-1]; call.Args.Bool(streamsKey) && last.Global() == nil {
			last.Joins++
		}
		if err == nil && call.AlongZ() {
			last := &stages[len(stages)-1]
			last.OverVolume = (call.Def.Global && last.Global() != nil) || call.Def.RunsCode
			if stages.alongZ() == alongZ {
				err = errFlattened
			}
		}
		if errors.Is(err, errBands) && slices.ContainsFunc(c[:i], func(c Call) bool { return c.Def.RunsCode || c.Def.Formula }) {
			err = fmt.Errorf("%w; if the last band of python, exec or calc is alpha, add alpha=true", err)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", Short(call.text(stages.pixel().Type != dtype.Uint8)), err)
		}
	}
	return stages, nil
}

// errBands is completed by what to do.
var errBands = errors.New("needs a grey or an RGB image")

// addCall adds the ops of a call. labels says that the samples are the numbers of objects.
func (l *stageList) addCall(call Call, labels bool) error {
	if call.Args.Bool(sameTypeKey) {
		return l.addOnLabels(call)
	}
	with := call.Args.partners()
	in := operand{with.Without(l.out()), l.pixel(), labels}
	if err := l.makeComputable(call); err != nil {
		return err
	}
	p := l.pixel()
	if _, ok := p.Nodata.In(p.Type); !ok {
		p.Nodata = ""
	}
	bands := p.Bands(with.Without(l.out()))
	if call.Def.colours && bands != 1 && bands != 3 {
		return notice.Errorf("%w, and this one has %d bands; choose one or three with option bands", errBands, bands)
	}
	if to := p.withTransparency(); to != p && call.fillsTransparently() {
		all := []Rows{{0, l.out().Width}}
		l.add(cutout{func(Rows) []Rows { return all }, bands, p, to})
		p = to
	}
	a, err := call.on(p)
	if err != nil {
		return err
	}
	apart := call.Def.eachBand && (bands != 3 || call.OnEachBand()) || a.Bool(eachBandParam.Name)
	if apart && bands > 1 {
		return l.addForEachBand(call.Def, a)
	}
	stages, steps := len(*l), len((*l)[len(*l)-1].Steps)
	input := call.fillWatch(p)
	if text := call.Args.Text(mayBeClassesKey); text != "" {
		input = classWatch(text, p, input)
	}
	input = call.maskWatch(p, input)
	if input != nil && call.AlongZ() { // no Pipeline runs the ops along z
		l.add(identity)
	}
	ops, err := call.Def.Build(a, bands)
	if err != nil {
		return err
	}
	var n surprise
	if call.Def.notice != nil {
		n = call.Def.notice(a, in)
	}
	if call.Def.choose != nil {
		ops[0], n = call.Def.choose(ops[0], a, l.out())
	}
	l.addNotice(n)
	input = l.noteRounding(ops, with, input)
	err = l.addAll(call.Def, respect{call.Def.ownAlpha, call.Def.ownNodata}, watched(ops, n, p)...)
	if first := l.stepAfter(stages, steps); first != nil && input != nil {
		first.watch = input
	}
	if err == nil && p.Alpha && call.hasOpaqueCanvas(p.Type) {
		ground, _ := a.addedPixel(l.out()) // the margins have it already
		l.flatten(bands, func(band int) float64 { return p.Type.At(ground, band) })
	}
	return err
}

// stepAfter returns the first step that was added after a position, or nil. The position is an
// earlier number of stages, and of steps in the last of them. stepAfter skips a keep.
func (l stageList) stepAfter(stages, steps int) *Step {
	switch added := l[stages-1].Steps[steps:]; {
	case len(added) > 0 && added[0].Op != Op(keep{}):
		return &added[0]
	case stages == len(l):
		return nil
	case l[stages].Rearrange != nil:
		return l[stages].Rearrange
	}
	return &l[stages].Steps[0]
}

// makeComputable makes samples float32 if the call does arithmetic, and their type does not compute.
func (l *stageList) makeComputable(call Call) error {
	p := l.pixel()
	if p.Type.Computes() || call.picks() || call.Def.AnyType {
		return nil
	}
	op := computable(p)
	op.watch = roundingWatch(partsOf(l.out(), p, nil)[0], nil)
	return l.addAll(call.Def, respect{nodata: true}, op)
}

// addForEachBand adds the op that does to each band what a definition does to a grey image.
func (l *stageList) addForEachBand(def *Definition, a Args) error {
	ops, err := def.Build(a, 1)
	if err != nil {
		return err
	}
	op, err := forEachBand(l.out(), l.pixel(), def, ops)
	if err != nil {
		return err
	}
	return l.addAll(def, respect{nodata: true}, op)
}

// stageList is a chain of stages that grows op by op.
type stageList []Stage

func newStageList(in Shape, p Pixel) stageList { return stageList{stageOf(in, p)} }

// out returns the shape of the result so far.
func (l stageList) out() Shape { return l[len(l)-1].Out }

// pixel returns the pixel of the result so far.
func (l stageList) pixel() Pixel { return l[len(l)-1].OutPixel }

// respect says whether ops handle alpha and missing samples themselves. If they do not, addAll
// wraps them with withAlpha or withNodata.
type respect struct{ alpha, nodata bool }

// addAll adds ops of a definition.
func (l *stageList) addAll(def *Definition, own respect, ops ...Op) (err error) {
	for n := 0; len(ops) > 0 && err == nil; ops = ops[n:] {
		op, in, p := ops[0], l.out(), l.pixel()
		_, hasNodata := p.Nodata.In(p.Type)
		hasNodata, alpha := hasNodata && !own.nodata, p.Alpha && !own.alpha
		_, resamples := op.(*resampling)
		n = 1
		_, needsBytes := op.(*Convolution)
		switch f, fits := op.(Fitted); {
		case needsBytes && p.Type != dtype.Uint8:
			err = fmt.Errorf("NewConvolution is for 8-bit samples, not %v; use the operation conv", p.Type)
		case Step{Op: op}.IsVolumetric():
			l.add(op)
		case fits && !(resamples && (hasNodata || alpha)):
			err = l.addFitted(def, own, f)
		case hasNodata:
			if op, n, err = withNodata(in, p, def, own.alpha, ops); err == nil {
				l.add(op)
			}
		case alpha:
			l.add(withAlpha(in, p, op))
		default:
			l.add(op)
		}
	}
	return err
}

func (l *stageList) addFitted(def *Definition, own respect, op Fitted) error {
	if f, ok := op.(fitted); ok {
		own = respect{own.alpha || f.ownAlpha, own.nodata || f.ownNodata}
	}
	in := l.out()
	if !own.alpha {
		in = l.pixel().colours(in)
	}
	ops, err := op.Fit(in)
	if err != nil {
		return err
	}
	return l.addAll(def, own, ops...)
}

func (l *stageList) add(op Op) {
	_, rearranges := op.(Rearranged)
	in, pixel := l.out(), l.pixel()
	step := Step{Op: op, In: in, Out: op.OutShape(in)}
	if s := (*l)[len(*l)-1]; rearranges || s.Grid() != nil && s.Global() == nil && !step.mayFollowGrid() {
		l.add(keep{})
	}
	switch {
	case rearranges:
		*l = append(*l, Stage{Rearrange: &step, In: step.Out, InPixel: pixel})
	case (*l)[len(*l)-1].Global() != nil:
		*l = append(*l, Stage{In: in, InPixel: pixel})
	}
	last := &(*l)[len(*l)-1]
	last.Out, last.OutPixel = step.Out, pixel.after(op)
	if !rearranges {
		last.Steps = append(last.Steps, step)
	}
}

// HasSections reports whether a range of the result's columns can be computed as an image of its own.
func (s Stage) HasSections() bool {
	_, ok := s.sectionReach()
	return ok && s.Rearrange == nil && s.Global() == nil
}

// sectionReach returns how many columns beside a pixel the stage reads. ok is false unless each op
// is a filter or a crop that keeps the width.
func (s Stage) sectionReach() (reach int, ok bool) {
	s.Steps = slices.DeleteFunc(slices.Clone(s.Steps), func(step Step) bool {
		_, crops := step.Op.(crop)
		return crops && step.Out.Width == step.In.Width
	})
	return besideAll(s)
}

// Section returns the same stage for an input that has only the columns have. They include out, in which the result is
// that of the whole image. HasSections must be true.
func (s Stage) Section(out Rows) (section Stage, have Rows) {
	reach, _ := s.sectionReach()
	have = wholeRuns(out.Grow(reach)).Clamp(s.In.Width)
	section = s.narrow(have)
	if s.empty == nil {
		return section, have
	}
	own := &emptiness{blank: s.empty.blank}
	for _, p := range s.empty.patches {
		var columns []Rows
		for _, run := range p.columns {
			columns = append(columns, run.Intersect(out).shifted(-have.Lo))
		}
		columns = Merged(columns)
		if len(columns) > 0 {
			own.patches = append(own.patches, patch{p.rows, columns})
		}
	}
	return section.leaving(own), have
}
