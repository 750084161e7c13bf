package recipe

import (
	"errors"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// describeAssumed describes a chain with user code before its trial calls, which only ranks can
// make. It assumes that the code returns the type and the bands of INPUT, or else one band of
// uint8. If the rest of the chain takes neither, that rest is left out.
func (q Request) describeAssumed(chain kernels.Chain, info raster.Info, reading raster.Reading) (p *Image, err error) {
	ops := chain.Open()
	alike := KindOf(info)
	if info.Mask == metadata.MaskIsAlpha {
		alike.Bands--
	}
	same, masks := slices.Repeat([]Kind{alike}, len(ops)), slices.Repeat([]Kind{{Type: dtype.Uint8, Bands: 1}}, len(ops))
	free := kernels.WithoutNodata(ops) // the assumed types may not hold the values
	for _, q.Ops = range [][]string{WithResults(free, same), WithResults(free, masks), WithResults(free[:chain.Untried()+1], masks)} {
		if len(q.Ops) < len(ops) {
			q.Table = false // its labels may be left out
		}
		if p, err = q.Describe(info, reading); err == nil {
			p.assumed = p.Ops
			p.Untried, p.Ops, p.Input.Notices, p.revisions = true, ops, info.Notices, RevisionsOf(info.Format, q.Read, chain, q.Format)
		}
		if err == nil || errors.As(err, new(undrawn)) {
			break
		}
	}
	return p, err
}

// AssumesSize reports whether the size of the result may depend on a trial call.
func (p *Image) AssumesSize() bool {
	isWhole := func(g *kernels.Grid) bool { return g.Code.Block == 0 }
	return p.Untried && (len(p.assumed) < len(p.Ops) || slices.ContainsFunc(p.Grids(), isWhole))
}

// DescribeAgain describes p's input with the results of the trial calls, if any. If p is Untried, its notices stay
// the first ones.
func (q Request) DescribeAgain(p *Image, results []Kind) (*Image, error) {
	q.Ops, q.Results = p.Ops, results
	return q.Describe(p.header, p.Reading)
}
