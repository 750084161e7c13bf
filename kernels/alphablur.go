package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// alphaBlur is the fast path of a Gaussian blur for 8-bit grey or RGB with alpha. The sums of its second layer are
// exact, so it computes them in whole numbers, with the instructions of gauss. These take bytes, so a tile is split into
// planes, which lie side by side in each row of pairs:
//
//	first layer: the colours │ second layer: alpha, then the low and the high byte of each colour × alpha
//
// It needs no marks: where all alpha is the same, both layers round to the same colours. So most tiles need only one
// layer.
type alphaBlur struct {
	in          Shape
	colours     int
	column, row gaussTaps
	code        alphaBlurCode
	columns     func(mid *int16, stride int, pairs, steps *byte, count, blocks, pairStride, twos int)
	strip       int // pixels in a row of a tile
	stride      int // bytes between rows of pairs, and between rows of mid
	pairs       []byte
	mid         []int16 // gaussMids rows of column sums
	sums        []int32 // of one row, strip for each plane
	rows        [][]byte
	stage       [2][]byte // for pixels at the ends of rows
}

// blurLayers is a set of the layers of an alphaBlur. The assembly depends on its bits.
type blurLayers = int

const (
	plainLayer blurLayers = 1 << iota
	weighedLayer
)

// planeBlock is the number of pixels in a block of the routines that pair and join planes.
const planeBlock = 32

// alphaBlurCode has the assembly for an instruction set and a number of colours.
type alphaBlurCode struct {
	pair func(plain, weighed, a, b *byte, planeBytes, n, layers int)
	row  func(sums *int32, mid *int16, steps *byte, count, blocks int)
	join func(dst *byte, plain, weighed *int32, planeBytes, n, layers int, alpha uint32)
}

// alphaBlurCodes has the assembly for each instruction set, for one colour and for three.
var alphaBlurCodes = map[isa][2]alphaBlurCode{
	isaAVX2: {
		{pairPlanesGreyAVX2, planeRowAVX2, joinPlanesGreyAVX2},
		{pairPlanesColourAVX2, planeRowAVX2, joinPlanesColourAVX2},
	},
	isaAVX512: {
		{pairPlanesGreyAVX512, planeRowAVX512, joinPlanesGreyAVX512},
		{pairPlanesColourAVX512, planeRowAVX512, joinPlanesColourAVX512},
	},
}

// alphaBlurOf returns the blur of l if alphaBlur can compute it, else nil.
func alphaBlurOf(l *layered) *Convolution {
	if path < isaAVX2 || l.average == nil || l.from.Type != dtype.Uint8 || !isGreyOrRGB(l.plain.In.Channels) || len(l.plain.Steps) != 1 {
		return nil
	}
	fits := func(weights []int) bool { return total(weights) == 256 && slices.Max(weights) < 256 }
	k, ok := l.plain.Steps[0].Op.(*Convolution)
	if !ok || !k.isBlur() || !fits(k.column) || !fits(k.row) {
		return nil
	}
	return k
}

func roundedUp(n, unit int) int { return (n + unit - 1) / unit * unit }

// newAlphaBlur returns the filter for an instruction set, which must be in alphaBlurCodes.
func newAlphaBlur(column, row []int, in Shape, by isa) *alphaBlur {
	const fewest = 5 * gaussBlock // pixels of a strip, so that the padding costs little
	p := &alphaBlur{in: in, colours: in.Channels - 1, row: newGaussTaps(row, 4, 16), columns: gaussCodes[by][0].columns}
	p.code = alphaBlurCodes[by][p.colours/2]
	p.strip = roundedUp(min(max(fewest, 2*p.row.reach), in.Width), gaussBlock)
	planes, plane := 3*p.colours+1, p.planeWidth(p.strip)
	p.stride = stride(2 * (planes*plane + gaussUnit))
	p.column = newGaussTaps(column, p.stride, 8)
	p.pairs = aligned((gaussRows/2 + p.column.reach) * p.stride)
	p.mid, p.sums = typed[int16](aligned(gaussMids*p.stride)), typed[int32](aligned(4*planes*p.strip))
	p.stage = [2][]byte{aligned(plane * in.Channels), aligned(plane * in.Channels)}
	return p
}

// planeWidth returns the pixels in a row of a plane for n pixels of the result.
func (p *alphaBlur) planeWidth(n int) int { return roundedUp(n+2*p.row.reach, planeBlock) }

// Apply implements Applier. As for a layered, src has only rows within the picture.
func (p *alphaBlur) Apply(dst, src [][]byte, out Rows) {
	first := max(0, out.Lo-p.column.reach-p.column.trimmed)
	p.rows = mirroredRows(p.rows, src, first, out.Grow(p.column.reach), p.in.Height)
	for y := 0; y < len(dst); y += gaussRows {
		end := min(y+gaussRows, len(dst))
		for x := 0; x < p.in.Width; x += p.strip {
			p.applyTile(dst[y:end], p.rows[y:end+2*p.column.reach], Rows{x, min(x+p.strip, p.in.Width)})
		}
	}
}

// layersOf returns the layers that some columns of the result need, and the alpha of pixels from the first layer.
func (p *alphaBlur) layersOf(src [][]byte, columns Rows) (blurLayers, byte) {
	limits := noByteLimits()
	for _, row := range src {
		limits.add(pixelsOf(row, columns.Grow(p.row.reach).Clamp(p.in.Width), p.in))
	}
	least, most := limits.of(p.colours, p.in.Channels)
	switch {
	case least == most:
		return plainLayer, least
	case least == 0: // transparent results have the colours of the first layer
		return plainLayer | weighedLayer, 0
	}
	return weighedLayer, 0
}

func (p *alphaBlur) applyTile(dst, src [][]byte, columns Rows) {
	layers, alpha := p.layersOf(src, columns)
	plane, planes := p.planeWidth(columns.Len()), Rows{p.colours, p.colours}
	if layers&plainLayer != 0 {
		planes.Lo = 0
	}
	if layers&weighedLayer != 0 {
		planes.Hi += 2*p.colours + 1
	}
	need := Rows{0, plane}.shifted(columns.Lo - p.row.reach)
	blocks, paired := (planes.Len()*plane+gaussUnit-1)/gaussUnit, 0
	for y := 0; y < len(dst); y += gaussMids {
		twos := (min(gaussMids, len(dst)-y) + 1) / 2
		for ; paired < y/2+twos+p.column.reach; paired++ {
			// If the number of rows is odd, the partner of the last row has no effect.
			a, b := p.pixels(src[2*paired], need, p.stage[0]), p.pixels(src[min(2*paired+1, len(src)-1)], need, p.stage[1])
			to := p.pairs[paired*p.stride:]
			p.code.pair(&to[0], &to[2*p.colours*plane], &a[0], &b[0], 2*plane, plane, layers)
		}
		pairs := p.pairs[y/2*p.stride+2*planes.Lo*plane:]
		p.columns(&p.mid[planes.Lo*plane], p.stride, &pairs[0], gaussSteps(p.column.steps), len(p.column.steps), blocks, p.stride, twos)
		for i, row := range dst[y:min(y+gaussMids, len(dst))] {
			for c := planes.Lo; c < planes.Hi; c++ {
				mid := p.mid[i*p.stride/2+c*plane:]
				p.code.row(&p.sums[c*p.strip], &mid[0], gaussSteps(p.row.steps), len(p.row.steps), (columns.Len()+gaussBlock-1)/gaussBlock)
			}
			p.join(pixelsOf(row, columns, p.in), layers, alpha)
		}
	}
}

// pixels returns some columns of a row. If they reach out of the picture, it puts them together in stage.
func (p *alphaBlur) pixels(row []byte, need Rows, stage []byte) []byte {
	inside, size := need.Clamp(p.in.Width), p.in.Channels
	if inside == need {
		return pixelsOf(row, need, p.in)
	}
	copy(stage[(inside.Lo-need.Lo)*size:], pixelsOf(row, inside, p.in))
	for _, outside := range [...]Rows{{need.Lo, inside.Lo}, {inside.Hi, min(need.Hi, inside.Hi+p.row.reach)}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(stage[(x-need.Lo)*size:][:size], row[BorderReflect101.At(x, p.in.Width)*size:])
		}
	}
	return stage
}

// join computes a row of a tile from its sums.
func (p *alphaBlur) join(dst []byte, layers blurLayers, alpha byte) {
	n, to := roundedUp(len(dst)/p.in.Channels, planeBlock), dst
	if n*p.in.Channels > len(dst) {
		to = p.stage[0]
	}
	p.code.join(&to[0], &p.sums[0], &p.sums[p.colours*p.strip], 4*p.strip, n, layers, uint32(alpha))
	if len(to) > len(dst) {
		copy(dst, to)
	}
}
