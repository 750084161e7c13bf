package opacity

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/convolve"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

// Blur is the fast path of a Gaussian blur for 8-bit grey or RGB with alpha. The sums of its second layer are
// exact, so it computes them in whole numbers, with the instructions of convolve.Gauss. These take bytes, so a tile is split into
// planes, which lie side by side in each row of pairs:
//
//	first layer: the colours │ second layer: alpha, then the low and the high byte of each colour × alpha
//
// It needs no marks: where all alpha is the same, both layers round to the same colours. So most tiles need only one
// layer.
type Blur struct {
	in          vec.Shape
	colours     int
	column, row convolve.GaussTaps
	code        alphaBlurCode
	columns     func(mid *int16, stride int, pairs, steps *byte, count, blocks, pairStride, twos int)
	strip       int // pixels in a row of a tile
	stride      int // bytes between rows of pairs, and between rows of mid
	pairs       []byte
	mid         []int16 // convolve.GaussMids rows of column sums
	sums        []int32 // of one row, strip for each plane
	rows        [][]byte
	stage       [2][]byte // for pixels at the ends of rows
}

// blurLayers is a set of the layers of an Blur. The assembly depends on its bits.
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
var alphaBlurCodes = map[simd.Path][2]alphaBlurCode{
	simd.AVX2: {
		{pairPlanesGreyAVX2, planeRowAVX2, joinPlanesGreyAVX2},
		{pairPlanesColourAVX2, planeRowAVX2, joinPlanesColourAVX2},
	},
	simd.AVX512: {
		{pairPlanesGreyAVX512, planeRowAVX512, joinPlanesGreyAVX512},
		{pairPlanesColourAVX512, planeRowAVX512, joinPlanesColourAVX512},
	},
}

// NewBlur returns the filter for an instruction set, which must be in alphaBlurCodes.
func NewBlur(column, row []int, in vec.Shape, by simd.Path) *Blur {
	const fewest = 5 * convolve.GaussBlock // pixels of a strip, so that the padding costs little
	p := &Blur{in: in, colours: in.Channels - 1, row: convolve.NewGaussTaps(row, 4, 16), columns: convolve.GaussCodes[by][0].Columns}
	p.code = alphaBlurCodes[by][p.colours/2]
	p.strip = vec.RoundedUp(min(max(fewest, 2*p.row.Reach), in.Width), convolve.GaussBlock)
	planes, plane := 3*p.colours+1, p.planeWidth(p.strip)
	p.stride = vec.Stride(2 * (planes*plane + convolve.GaussUnit))
	p.column = convolve.NewGaussTaps(column, p.stride, 8)
	p.pairs = vec.Aligned((convolve.GaussRows/2 + p.column.Reach) * p.stride)
	p.mid, p.sums = dtype.View[int16](vec.Aligned(convolve.GaussMids*p.stride)), dtype.View[int32](vec.Aligned(4*planes*p.strip))
	p.stage = [2][]byte{vec.Aligned(plane * in.Channels), vec.Aligned(plane * in.Channels)}
	return p
}

// planeWidth returns the pixels in a row of a plane for n pixels of the result.
func (p *Blur) planeWidth(n int) int { return vec.RoundedUp(n+2*p.row.Reach, planeBlock) }

// Apply implements vec.Applier. It applies the border rule itself: src has only rows within the image.
func (p *Blur) Apply(dst, src [][]byte, out vec.Span) {
	first := max(0, out.Lo-p.column.Reach-p.column.Trimmed)
	p.rows = MirroredRows(p.rows, src, first, out.Grow(p.column.Reach), p.in.Height)
	for y := 0; y < len(dst); y += convolve.GaussRows {
		end := min(y+convolve.GaussRows, len(dst))
		for x := 0; x < p.in.Width; x += p.strip {
			p.applyTile(dst[y:end], p.rows[y:end+2*p.column.Reach], vec.Span{Lo: x, Hi: min(x+p.strip, p.in.Width)})
		}
	}
}

// layersOf returns the layers that some columns of the result need, and the alpha of pixels from the first layer.
func (p *Blur) layersOf(src [][]byte, columns vec.Span) (blurLayers, byte) {
	limits := noByteLimits()
	for _, row := range src {
		limits.add(vec.PixelsOf(row, columns.Grow(p.row.Reach).Clamp(p.in.Width), p.in))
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

func (p *Blur) applyTile(dst, src [][]byte, columns vec.Span) {
	layers, alpha := p.layersOf(src, columns)
	plane, planes := p.planeWidth(columns.Len()), vec.Span{Lo: p.colours, Hi: p.colours}
	if layers&plainLayer != 0 {
		planes.Lo = 0
	}
	if layers&weighedLayer != 0 {
		planes.Hi += 2*p.colours + 1
	}
	need := vec.Span{Hi: plane}.Shifted(columns.Lo - p.row.Reach)
	blocks, paired := (planes.Len()*plane+convolve.GaussUnit-1)/convolve.GaussUnit, 0
	for y := 0; y < len(dst); y += convolve.GaussMids {
		twos := (min(convolve.GaussMids, len(dst)-y) + 1) / 2
		for ; paired < y/2+twos+p.column.Reach; paired++ {
			// If the number of rows is odd, the partner of the last row has no effect.
			a, b := p.pixels(src[2*paired], need, p.stage[0]), p.pixels(src[min(2*paired+1, len(src)-1)], need, p.stage[1])
			to := p.pairs[paired*p.stride:]
			p.code.pair(&to[0], &to[2*p.colours*plane], &a[0], &b[0], 2*plane, plane, layers)
		}
		pairs := p.pairs[y/2*p.stride+2*planes.Lo*plane:]
		p.columns(&p.mid[planes.Lo*plane], p.stride, &pairs[0], vec.FirstByte(p.column.Steps), len(p.column.Steps), blocks, p.stride, twos)
		for i, row := range dst[y:min(y+convolve.GaussMids, len(dst))] {
			for c := planes.Lo; c < planes.Hi; c++ {
				mid := p.mid[i*p.stride/2+c*plane:]
				p.code.row(&p.sums[c*p.strip], &mid[0], vec.FirstByte(p.row.Steps), len(p.row.Steps), (columns.Len()+convolve.GaussBlock-1)/convolve.GaussBlock)
			}
			p.join(vec.PixelsOf(row, columns, p.in), layers, alpha)
		}
	}
}

// pixels returns some columns of a row. If they reach out of the image, it puts them together in stage.
func (p *Blur) pixels(row []byte, need vec.Span, stage []byte) []byte {
	inside, size := need.Clamp(p.in.Width), p.in.Channels
	if inside == need {
		return vec.PixelsOf(row, need, p.in)
	}
	copy(stage[(inside.Lo-need.Lo)*size:], vec.PixelsOf(row, inside, p.in))
	for _, outside := range [...]vec.Span{{Lo: need.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: min(need.Hi, inside.Hi+p.row.Reach)}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(stage[(x-need.Lo)*size:][:size], row[vec.Reflect(x, p.in.Width)*size:])
		}
	}
	return stage
}

// join computes a row of a tile from its sums.
func (p *Blur) join(dst []byte, layers blurLayers, alpha byte) {
	n, to := vec.RoundedUp(len(dst)/p.in.Channels, planeBlock), dst
	if n*p.in.Channels > len(dst) {
		to = p.stage[0]
	}
	p.code.join(&to[0], &p.sums[0], &p.sums[p.colours*p.strip], 4*p.strip, n, layers, uint32(alpha))
	if len(to) > len(dst) {
		copy(dst, to)
	}
}

// MirroredRows returns the rows need of an image, in the memory of to. src begins with row first.
func MirroredRows(to, src [][]byte, first int, need vec.Span, height int) [][]byte {
	to = to[:0]
	for y := need.Lo; y < need.Hi; y++ {
		to = append(to, src[vec.Reflect(y, height)-first])
	}
	return to
}
