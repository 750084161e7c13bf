package kernels

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
)

// gapMorphology is the fast path of morphology if samples may be missing. Before each erosion or
// dilation, they get the value that never wins. In the result they are missing again.
type gapMorphology[T sample] struct {
	gap          dtype.Gap[T]
	reach        int
	upper, lower Reader // lower is nil unless the result is a difference
	pipelines    []*Pipeline
	subtrahend   [][]byte
	src          [][]byte // the input of the current call
	first        int      // the number of its first row
	next         int      // the row after the last result
}

// bindGaps returns the fast path for m, or only for its upper part.
func (m morphologicalDifference) bindGaps(in Shape, subtracts bool) Applier {
	return vec.ByType(m.pixel.Type, newGapMorphology[uint8], newGapMorphology[uint16], newGapMorphology[int16], newGapMorphology[float32])(m, in, subtracts)
}

// gapStage returns an erosion or dilation of samples that are all valid.
func (m morphologicalDifference) gapStage(in Shape, greatest bool) Stage {
	return Stage{In: in, Out: in, Steps: []Step{{Op: morphological{m.Rectangle, greatest, Pixel{Type: m.pixel.Type}}, In: in, Out: in}}}
}

// gapBytes returns the memory of a gapMorphology.
func (m morphologicalDifference) gapBytes(in Shape) int64 {
	return int64(len(m.upper)+len(m.lower))*m.gapStage(in, erosion).Memory() + int64(min(rank.ExtremeBlock, in.Height)*in.RowBytes())
}

func newGapMorphology[T sample](m morphologicalDifference, in Shape, subtracts bool) Applier {
	g := &gapMorphology[T]{reach: m.reach(), next: -1}
	g.gap, _ = dtype.GapOf[T](m.pixel.Nodata)
	g.upper = g.after(m, m.upper, in)
	if subtracts {
		g.lower, g.subtrahend = g.after(m, m.lower, in), makeRows(Shape{in.Width, min(rank.ExtremeBlock, in.Height), in.Channels})
	}
	return g
}

// after returns the Reader of the result of some steps. Its missing samples have any value.
func (g *gapMorphology[T]) after(m morphologicalDifference, steps []bool, in Shape) Reader {
	if len(steps) == 0 {
		return func(y int, dst [][]byte) error {
			for i, row := range dst {
				copy(row, g.src[y+i-g.first])
			}
			return nil
		}
	}
	before, greatest := g.after(m, steps[:len(steps)-1], in), steps[len(steps)-1]
	least, loser := m.pixel.Type.Range()
	if greatest {
		loser = least
	}
	p := NewPipeline(m.gapStage(in, greatest), func(y int, dst [][]byte) error {
		err := before(y, dst)
		g.fill(y, dst, T(loser))
		return err
	})
	g.pipelines = append(g.pipelines, p)
	return func(y int, dst [][]byte) error { return p.Run(Rows{y, y + len(dst)}, dst) }
}

// fill writes a value where the input is missing, from row y on.
func (g *gapMorphology[T]) fill(y int, dst [][]byte, value T) {
	for i, row := range dst {
		nodata.FillHoles[T](row, g.src[y+i-g.first], float64(g.gap.Value), float64(value))
	}
}

// Apply implements Applier. Its Readers return no errors.
func (g *gapMorphology[T]) Apply(dst, src [][]byte, out Rows) {
	if out.Lo != g.next { // another picture may begin
		for _, p := range g.pipelines {
			p.forget()
		}
	}
	g.src, g.first, g.next = src, out.Lo-g.reach, out.Hi
	for y := out.Lo; y < out.Hi; y += rank.ExtremeBlock {
		rows := dst[y-out.Lo : min(y+rank.ExtremeBlock, out.Hi)-out.Lo]
		_ = g.upper(y, rows)
		if g.lower != nil {
			_ = g.lower(y, g.subtrahend[:len(rows)])
			for i, row := range rows {
				rank.SubtractSamples[T](row, row, g.subtrahend[i])
				nodata.ReplaceGaps(row, row, row, g.gap.Value, g.gap.Other, g.gap.Value)
			}
		}
		g.fill(y, rows, g.gap.Value)
	}
}
