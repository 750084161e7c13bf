package preview

import (
	"context"
	"fmt"
	"slices"

	"halorun/kernels"
)

// trimmed returns the chain with a crop instead of each trim. guess reports that a smaller layer was
// measured, because the whole image would have taken too long.
func (p *Image) trimmed(ctx context.Context, chain kernels.Chain, canvas kernels.Canvas) (_ kernels.Chain, guess bool, err error) {
	chain = slices.Clone(chain)
	for i, call := range chain {
		if !call.Def.Content {
			continue
		}
		crop, guessed, err := p.measure(ctx, chain[:i], canvas, call)
		if err != nil {
			return nil, false, err
		}
		chain[i], guess = crop, guess || guessed
	}
	return chain, guess, nil
}

// measure returns the crop for a trim after the chain before.
func (p *Image) measure(ctx context.Context, before kernels.Chain, canvas kernels.Canvas, trim kernels.Call) (crop kernels.Call, guess bool, err error) {
	known, err := p.newPlan(before, canvas)
	if err != nil {
		return crop, false, err
	}
	c, err := p.choose(known, 0, whole)
	if err != nil {
		return crop, false, err
	}
	rows, err := c.Compute(ctx, p.layers[c.layer].read, threads())
	if err != nil {
		return crop, false, err
	}
	remains := kernels.NewRemains(trim.Open())
	if err := remains.SetPixel(known.pixel()); err != nil {
		return crop, false, &ChainError{err}
	}
	remains.Add(0, rows, c.out.Channels, known.pixel().Alpha)
	op, ok := remains.Crop()
	if !ok {
		op = "crop" // as compute.Trim does
	}
	chain, err := kernels.Parse([]string{op})
	if err == nil && c.layer > 0 && ok {
		chain, err = kernels.Parse([]string{enlarged(chain[0].Args, 1<<c.layer, known.out())})
	}
	if err != nil {
		return crop, false, err
	}
	return chain[0], c.layer > 0 || c.guess, nil
}

// enlarged returns a crop of a smaller copy for the whole image.
func enlarged(crop kernels.Args, by int, in kernels.Shape) string {
	x, y := min(crop.Int("x")*by, in.Width-1), min(crop.Int("y")*by, in.Height-1)
	return fmt.Sprintf("crop:x=%d,y=%d,width=%d,height=%d", x, y, min(crop.Int("width")*by, in.Width-x), min(crop.Int("height")*by, in.Height-y))
}
