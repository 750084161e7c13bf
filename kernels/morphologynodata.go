package kernels

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/rank"
	"halorun/kernels/internal/vec"
)

// nodataMorphology is the fast path of morphology if samples may be missing. Before each erosion or
// dilation, they get the value that never wins. In the result they are missing again.
type nodataMorphology[T sample] struct {
	marker       dtype.Gap[T]
	reach        int
	upper, lower Reader // lower is nil unless the result is a difference
	pipelines    []*Pipeline
	subtrahend   [][]byte
	src          [][]byte // the input of the current call
	first        int      // the number of its first row
	next         int      // the row after the last result
}

// bindNodata returns the fast path for m, or only for its upper part.
func (m morphologicalDifference) bindNodata(in Shape, subtracts bool) Applier {
	return vec.ByType(m.pixel.Type, newNodataMorphology[uint8], newNodataMorphology[uint16], newNodataMorphology[int16], newNodataMorphology[float32])(m, in, subtracts)
}

// validStage returns an erosion or dilation of samples that are all valid.
func (m morphologicalDifference) validStage(in Shape, greatest bool) Stage {
	return Stage{In: in, Out: in, Steps: []Step{{Op: morphological{m.Window, greatest, Pixel{Type: m.pixel.Type}}, In: in, Out: in}}}
}

// nodataBytes returns the memory of a nodataMorphology.
func (m morphologicalDifference) nodataBytes(in Shape) int64 {
	return int64(len(m.upper)+len(m.lower))*m.validStage(in, erosion).Memory() + int64(min(rank.ExtremeBlock, in.Height)*in.RowBytes())
}

func newNodataMorphology[T sample](m morphologicalDifference, in Shape, subtracts bool) Applier {
	g := &nodataMorphology[T]{reach: m.reach(), next: -1}
	g.marker, _ = dtype.GapOf[T](m.pixel.Nodata)
	g.upper = g.after(m, m.upper, in)
	if subtracts {
		g.lower, g.subtrahend = g.after(m, m.lower, in), makeRows(Shape{in.Width, min(rank.ExtremeBlock, in.Height), in.Channels})
	}
	return g
}

// after returns the Reader of the result of some steps. Its missing samples have any value.
func (g *nodataMorphology[T]) after(m morphologicalDifference, steps []bool, in Shape) Reader {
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
	p := NewPipeline(m.validStage(in, greatest), func(y int, dst [][]byte) error {
		err := before(y, dst)
		g.fill(y, dst, T(loser))
		return err
	})
	g.pipelines = append(g.pipelines, p)
	return func(y int, dst [][]byte) error { return p.Run(Rows{y, y + len(dst)}, dst) }
}

// fill writes a value where the input is missing, from row y on.
func (g *nodataMorphology[T]) fill(y int, dst [][]byte, value T) {
	for i, row := range dst {
		nodata.FillMissing[T](row, g.src[y+i-g.first], float64(g.marker.Value), float64(value))
	}
}

// Apply implements Applier. Its Readers return no errors.
func (g *nodataMorphology[T]) Apply(dst, src [][]byte, out Rows) {
	if out.Lo != g.next { // another image may begin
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
				nodata.Replace(row, row, row, g.marker.Value, g.marker.Other, g.marker.Value)
			}
		}
		g.fill(y, rows, g.marker.Value)
	}
}
