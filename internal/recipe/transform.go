package recipe

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/worker"
	"halorun/kernels"
)

// InputTransform says how the image that python or exec gets comes from the input. It holds for all inputs of a shape.
type InputTransform struct {
	Place  metadata.Placement
	effect metadata.Effect
	bands  int  // without alpha
	First  bool // no operation comes before
}

// Of returns the description of the image that the code gets for an input.
func (s InputTransform) Of(input metadata.Image) metadata.Image {
	return input.Placed(s.Place).Computed(s.effect, s.bands)
}

// describeCode sets what depends on the calls of python and exec, before the first stage is narrowed.
func (p *Image) describeCode(chain kernels.Chain) {
	call, corrected := 0, false
	for i, s := range p.Stages {
		g := s.Grid()
		if g == nil {
			continue
		}
		call += slices.IndexFunc(chain[call:], func(c kernels.Call) bool { return c.Def.RunsCode })
		before, _ := s.Cut()
		place := p.placement(append(slices.Clip(p.Stages[:i]), before))
		p.Transforms = append(p.Transforms, InputTransform{place, effectOf(chain[:call], p.Input.Channels < 3), g.InPixel.Bands(g.With.Without(g.In)), call == 0})
		call++
		corrected = corrected || g.InPixel.Nodata != "" || g.HidesMask
	}
	// This includes results that have not changed, because corrections are chosen before the trial calls.
	// Checkpoints notice a result that gains a nodata value.
	if corrected {
		p.addCorrection("missing samples of functions")
	}
}

// ResultTransform returns the InputTransform for code that would get the result.
func (p *Image) ResultTransform() InputTransform {
	last := p.Stages[len(p.Stages)-1]
	return InputTransform{p.place, p.effect, last.OutPixel.Bands(p.Input.With.Without(last.Out)), len(p.Ops) == 0}
}

// OnInput says where the image of a transform lies on INPUT, in the pixels of the column input_x.
func (p *Image) OnInput(s InputTransform) worker.Input {
	level := cmp.Or(p.Input.OnFull, metadata.Identity)
	width, height := p.header.FullSize()
	x, y := level.At(float64(width), float64(height))
	return worker.Input{Width: int(math.Round(x)), Height: int(math.Round(y)), Place: s.Place.On(level)}
}
