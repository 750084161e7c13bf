package ranks

import (
	"slices"

	"halorun/internal/raster"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// assume is Describe for a chain that has not been tried, since only ranks run code. It assumes results like INPUT,
// or else masks. If the rest of the chain takes neither, it is left out.
func (j Job) assume(chain kernels.Chain, info raster.Info, reading raster.Reading) (p *Picture, err error) {
	ops := chain.Open()
	same, masks := slices.Repeat([]Kind{{info.Type, info.Channels}}, len(ops)), slices.Repeat([]Kind{{dtype.Uint8, 1}}, len(ops))
	for _, j.Ops = range [][]string{WithResults(ops, same), WithResults(ops, masks), WithResults(ops[:chain.Untried()+1], masks)} {
		if len(j.Ops) < len(ops) {
			j.Table = File{} // its labels may be left out
		}
		if p, err = j.Describe(info, reading); err == nil {
			p.assumed = p.Ops
			p.Untried, p.Ops, p.Input.Notices, p.revisions = true, ops, info.Notices, RevisionsOf(info.Format, j.Read, chain, j.Format)
			break
		}
	}
	return p, err
}

// DescribeAgain describes p's input with the results of the trial calls, if any. If p is Untried, its notices stay
// the first ones.
func (j Job) DescribeAgain(p *Picture, results []Kind) (*Picture, error) {
	j.Ops = WithResults(p.Ops, results)
	return j.Describe(p.header, p.Reading)
}
