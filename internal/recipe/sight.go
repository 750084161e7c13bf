package recipe

import (
	"slices"

	"halorun/internal/codec/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
)

// sight says how the picture that python or exec gets comes from the input. It holds for all inputs of a shape.
type sight struct {
	place  metadata.Placement
	effect metadata.Effect
	bands  int  // without alpha
	first  bool // no operation comes before
}

func (s sight) of(input metadata.Image) metadata.Image {
	return input.Placed(s.place).Computed(s.effect, s.bands)
}

// describeCode sets what depends on the calls of python and exec, before the first stage is narrowed.
func (p *Picture) describeCode(chain kernels.Chain) {
	call, corrected := 0, false
	for i, s := range p.Stages {
		g := s.Grid()
		if g == nil {
			continue
		}
		call += slices.IndexFunc(chain[call:], func(c kernels.Call) bool { return c.Def.RunsCode })
		before, _ := s.Cut()
		place := p.placement(append(slices.Clip(p.Stages[:i]), before))
		p.sights = append(p.sights, sight{place, effectOf(chain[:call], p.Input.Channels < 3), g.InPixel.Bands(g.In), call == 0})
		call++
		corrected = corrected || g.InPixel.Nodata != "" || g.HidesMask
	}
	// The trial calls come too late to narrow this down. Checkpoints notice a result that gains a nodata value.
	if corrected {
		p.correct("missing samples of functions")
	}
}

// codeNamesNodata reports whether a call of python or exec has the result's nodata value as a parameter.
func codeNamesNodata(stages []kernels.Stage) bool {
	return slices.ContainsFunc(stages, func(s kernels.Stage) bool {
		g := s.Grid()
		return g != nil && g.Code.NamesNodata() && g.OutPixel.Nodata == stages[len(stages)-1].OutPixel.Nodata
	})
}

// holes returns what python and exec need to know about missing pixels.
func (r Recipe) holes(in raster.Info) kernels.Holes {
	if !kernels.RunsCode(r.Ops) {
		return kernels.Holes{}
	}
	// In arrays, alpha would be one more band.
	apart := r.Format == "cog" || r.Format == "tiff" || !raster.Named(r.Format).Writes.AnyBands
	return kernels.Holes{Keep: r.KeepsAll(), Masked: in.Masked, AlphaIsMask: in.AlphaFromMask, AddsAlpha: apart && raster.HoldsAlpha(r.alphaHolder())}
}
