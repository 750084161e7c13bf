package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/bilinear"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/vec"
)

// warp is a Rearranged that moves each pixel by an affine matrix. A result is the weighted mean of
// the four pixels around its origin, as OpenCV 4.6 computes it: positions are whole 32nds of a pixel.
type warp struct {
	rearrangement
	inverse Placement // from the result to the input, between middles of pixels
	pixel   []byte    // stands for pixels outside the input
	kind    Pixel
	picks   bool // the pixel that is nearest to each origin is copied
}

// warped returns the op that moves pixels by the matrix that size returns with the result's shape.
func warped(a Args, picks bool, size func(in Shape) (Placement, Shape)) []Op {
	picks = picks || a.Bool(labelsKey)
	return []Op{moved(func(in Shape) ([]Op, error) {
		m, out := size(in)
		if err := checkSize(out); err != nil {
			return nil, err
		}
		pixel, err := a.addedPixel(in)
		w, fill := &warp{inverse: inverted(m), pixel: pixel, kind: a.Pixel(), picks: picks}, fillPicked
		if !picks {
			fill = vec.ByType(a.Type(), fillWarped[uint8], fillWarped[uint16], fillWarped[int16], fillWarped[float32])
		}
		w.rearrangement = rearrangement{in: in, out: out, blocks: w.areas, fill: func(dst, src [][]byte, b Block) {
			if !b.In.Empty() {
				fill(w, dst, src, b)
				return
			}
			for _, row := range dst {
				fillPixels(row, pixel)
			}
		}}
		return []Op{w}, err
	})}
}

// inverted returns the inverse of a matrix, rounded as OpenCV rounds it. If there is none, all
// pixels come from the top left one.
func inverted(m Placement) Placement {
	k := float64(m[0]*m[4]) - float64(m[1]*m[3])
	if k != 0 {
		k = 1 / k
	}
	a, b, d, e := m[4]*k, m[1]*-k, m[3]*-k, m[0]*k
	return Placement{a, b, float64(-a*m[2]) - float64(b*m[5]), d, e, float64(-d*m[2]) - float64(e*m[5])}
}

// Place implements Placed.
func (w *warp) Place() Placement {
	return shifted(0.5, 0.5).after(w.inverse).after(shifted(-0.5, -0.5))
}

// samples implements sampler.
func (w *warp) samples() int { return 16 }

// origin is where a pixel comes from: the pixel (x, y) of the input, and the distances to its right
// and downwards in 32nds of a pixel.
type origin struct{ x, y, right, down int }

func (w *warp) origin(x, y int) origin { return w.start(y).plus(w.step(x)) }

// position is a point of the input with 10 bits after the point.
type position bilinear.Position

// start returns where a row of the result begins in the input, plus half of a 32nd.
func (w *warp) start(y int) position {
	at := func(m []float64) int { return fixedPoint(float64(m[1]*float64(y))+m[2]) + 16 }
	return position{at(w.inverse[:3]), at(w.inverse[3:])}
}

// step returns how far from the start of its row column x begins.
func (w *warp) step(x int) position {
	return position{fixedPoint(w.inverse[0] * float64(x)), fixedPoint(w.inverse[3] * float64(x))}
}

func (w *warp) steps(columns Rows) []bilinear.Position {
	steps := make([]bilinear.Position, columns.Len())
	for i := range steps {
		steps[i] = w.step(columns.Lo + i)
	}
	return steps
}

func (p position) plus(step position) origin {
	x, y := (p[0]+step[0])>>5, (p[1]+step[1])>>5
	return origin{x >> 5, y >> 5, x & 31, y & 31}
}

// fixedPoint returns v with 10 bits after the point. Values far outside of any image stay there.
func fixedPoint(v float64) int {
	const limit = 1 << 50
	return int(min(max(math.RoundToEven(v*1024), -limit), limit))
}

// areas returns blocks whose input is small: a turned row would need a large part of the image.
func (w *warp) areas(out Rows) []Block {
	const side = 256
	var blocks []Block
	for y := out.Lo; y < out.Hi; y += side {
		for x := 0; x < w.out.Width; x += side {
			blocks = w.split(blocks, Area{Rows{y, min(y+side, out.Hi)}, Rows{x, min(x+side, w.out.Width)}})
		}
	}
	return blocks
}

// split appends the block with the given result, or its halves if it needs too much of the input.
func (w *warp) split(blocks []Block, out Area) []Block {
	in, most := w.inputOf(out), blockMemory/w.in.Channels
	rows, columns := out.Rows, out.Columns
	switch {
	case in.Rows.Len()*in.Columns.Len() <= most || rows.Len()*columns.Len() == 1:
		return append(blocks, Block{out, in})
	case rows.Len() > columns.Len():
		middle := (rows.Lo + rows.Hi) / 2
		return w.split(w.split(blocks, Area{Rows{rows.Lo, middle}, columns}), Area{Rows{middle, rows.Hi}, columns})
	}
	middle := (columns.Lo + columns.Hi) / 2
	return w.split(w.split(blocks, Area{rows, Rows{columns.Lo, middle}}), Area{rows, Rows{middle, columns.Hi}})
}

// inputOf returns the pixels of the input that a part of the result depends on.
func (w *warp) inputOf(out Area) Area {
	in := w.around(out)
	in = Area{in.Rows.Clamp(w.in.Height), in.Columns.Clamp(w.in.Width)}
	if in.Empty() {
		return Area{}
	}
	return in
}

// around returns the area that a part of the result depends on, which may exceed the input.
func (w *warp) around(out Area) Area {
	first := w.origin(out.Columns.Lo, out.Rows.Lo)
	in := Area{Rows{first.y, first.y}, Rows{first.x, first.x}}
	for _, y := range [...]int{out.Rows.Lo, out.Rows.Hi - 1} {
		for _, x := range [...]int{out.Columns.Lo, out.Columns.Hi - 1} {
			o := w.origin(x, y)
			in.Rows = Rows{min(in.Rows.Lo, o.y), max(in.Rows.Hi, o.y+2)}
			in.Columns = Rows{min(in.Columns.Lo, o.x), max(in.Columns.Hi, o.x+2)}
		}
	}
	return in
}

// neighbour returns the pixel (x, y) of the input, for a block with the rows src.
func (w *warp) neighbour(src [][]byte, in *Area, x, y int) []byte {
	x, y = x-in.Columns.Lo, y-in.Rows.Lo
	if y < 0 || y >= len(src) || x < 0 || x >= in.Columns.Len() {
		return w.pixel
	}
	return src[y][x*w.in.Channels:][:w.in.Channels]
}

// fillPicked computes a block of the result from copies of pixels.
func fillPicked(w *warp, dst, src [][]byte, b Block) {
	size, steps := w.in.Channels, w.steps(b.Out.Columns)
	for i, row := range dst {
		start := w.start(b.Out.Rows.Lo + i)
		for x, step := range steps {
			o := start.plus(step)
			copyPixel(row[x*size:], w.neighbour(src, &b.In, o.x+o.nearest()%2, o.y+o.nearest()/2), size)
		}
	}
}

// fillWarped computes a block of the result. Samples of more than 8 bits are added up in float32.
func fillWarped[T sample](w *warp, dst, src [][]byte, b Block) {
	n, width, weighed := w.in.Channels/vec.SizeOf[T](), b.In.Columns.Len(), newWeighedMean[T](w.kind)
	around := make([]T, 4*n) // two pixels above two
	rows, steps := make([][]T, len(src)), w.steps(b.Out.Columns)
	for y, row := range src {
		rows[y] = typed[T](row)
	}
	isOutside := func(o origin) bool { return o.x < -1 || o.y < -1 || o.x >= width || o.y >= len(rows) }
	size := w.in.Channels
	var vectors *bilinear.Source
	if vec.HasAVX2() {
		vectors = bilinear.NewSource(dtype.Of[T](), n, src, steps)
	}
	for i, line := range dst {
		start, row := w.start(b.Out.Rows.Lo+i), typed[T](line)
		start[0] -= b.In.Columns.Lo << 10
		start[1] -= b.In.Rows.Lo << 10

		// Origins move in one direction, so only the ends of a row can lie outside.
		lo, hi := 0, len(steps)
		for lo < hi && isOutside(start.plus(steps[lo])) {
			lo++
		}
		for lo < hi && isOutside(start.plus(steps[hi-1])) {
			hi--
		}
		fillPixels(line[:lo*size], w.pixel)
		fillPixels(line[hi*size:], w.pixel)

		computed := 0 // the columns before it have their plain means
		for x := lo; x < hi; x++ {
			if vectors != nil && x >= computed {
				computed = x + vectors.Run(line[x*size:], start, x, hi, &warpWeights)
				if weighed == nil {
					x = computed
				}
				if x == hi {
					break
				}
			}
			o, to := start.plus(steps[x]), row[x*n:][:n]
			var upper, lower []T
			if o.x >= 0 && o.y >= 0 && o.x+1 < width && o.y+1 < len(rows) {
				upper, lower = rows[o.y][o.x*n:][:2*n], rows[o.y+1][o.x*n:][:2*n]
			} else {
				for j := range 4 {
					copy(around[j*n:], typed[T](w.neighbour(src, &b.In, b.In.Columns.Lo+o.x+j%2, b.In.Rows.Lo+o.y+j/2)))
				}
				upper, lower = around[:2*n], around[2*n:]
			}
			switch {
			case x < computed:
			case vec.SizeOf[T]() == 1:
				for c := range to {
					above := int(upper[c])*(32-o.right) + int(upper[n+c])*o.right
					below := int(lower[c])*(32-o.right) + int(lower[n+c])*o.right
					to[c] = T((above*(32-o.down) + below*o.down + 512) >> 10)
				}
			default:
				k := &warpWeights[o.down&31][o.right&31]
				for c := range to {
					sum := float32(float32(upper[c])*k[0]) + float32(float32(upper[n+c])*k[1]) + float32(float32(lower[c])*k[2]) + float32(float32(lower[n+c])*k[3])
					if vec.IsFloat[T]() {
						to[c] = T(vec.OneNaN(sum))
					} else {
						to[c] = T(vec.RoundToEven32(sum)) // a mean is within the type's range
					}
				}
			}
			if weighed != nil && (weighed.alpha || weighed.touches(to, upper, lower)) {
				weighed.correct(to, upper, lower, o)
			}
		}
	}
}

// weights returns the weights of the four pixels around the origin in 1024ths: both upper ones, then
// both lower ones.
func (o origin) weights() [4]int {
	return [4]int{(32 - o.right) * (32 - o.down), o.right * (32 - o.down), (32 - o.right) * o.down, o.right * o.down}
}

// nearest returns which of the four pixels the origin lies on.
func (o origin) nearest() int { return o.right/16 + o.down/16*2 }

// warpWeights has the weights of each origin as shares, by its distances downwards and to the right.
var warpWeights = func() (all [32][32][4]float32) {
	for i := range 32 * 32 {
		for j, w := range (origin{right: i % 32, down: i / 32}).weights() {
			all[i/32][i%32][j] = float32(w) / 1024
		}
	}
	return all
}()

// weighedMean corrects the mean of four pixels that have alpha or missing samples, by the rules of
// layered. A warp reads areas instead of rows, so it cannot have layers.
type weighedMean[T sample] struct {
	vec.Extent[T]
	marker           dtype.Gap[T]
	alpha, hasNodata bool
}

// newWeighedMean returns nil if all samples have the same weight.
func newWeighedMean[T sample](p Pixel) *weighedMean[T] {
	marker, hasNodata := dtype.GapOf[T](p.Nodata)
	if !hasNodata && !p.Alpha {
		return nil
	}
	return &weighedMean[T]{vec.ExtentOf[T](), marker, p.Alpha, hasNodata}
}

// touches reports whether a mean or one of its samples has the value for nodata. If one of these is NaN, so
// is the mean.
func (m *weighedMean[T]) touches(mean, upper, lower []T) bool {
	for i, v := range upper {
		if u := mean[i/2]; v == m.marker.Value || lower[i] == m.marker.Value || u == m.marker.Value || u != u {
			return true
		}
	}
	return false
}

func (m *weighedMean[T]) correct(mean, upper, lower []T, o origin) {
	n, opaque := len(mean), true
	alphas := [4]T{m.White, m.White, m.White, m.White}
	if m.alpha {
		alphas = [4]T{upper[n-1], upper[2*n-1], lower[n-1], lower[2*n-1]}
		mean, opaque = mean[:n-1], alphas == [4]T{m.White, m.White, m.White, m.White}
	}
	if opaque && !m.hasNodata {
		return
	}
	for c := range mean {
		samples := [4]T{upper[c], upper[n+c], lower[c], lower[n+c]}
		complete := !m.hasNodata || !(m.marker.Is(samples[0]) || m.marker.Is(samples[1]) || m.marker.Is(samples[2]) || m.marker.Is(samples[3]))
		if !complete && m.marker.Is(samples[o.nearest()]) {
			mean[c] = m.marker.Value
			continue
		}
		if !complete || !opaque {
			sum, weight := 0.0, 0.0
			for j, w := range o.weights() {
				if w := float64(w) * float64(m.Weight(alphas[j])); w != 0 && (complete || !m.marker.Is(samples[j])) {
					sum, weight = sum+float64(w*float64(samples[j])), weight+w
				}
			}
			if weight > 0 {
				mean[c] = m.Nearest(sum / weight)
			} else if !complete { // all are transparent: their colours do not matter, but stay
				mean[c] = samples[o.nearest()]
			}
		}
		if m.hasNodata {
			mean[c] = m.marker.Valid(mean[c])
		}
	}
}

// Reference implements Op.
func (w *warp) Reference(in Planes) Planes {
	t := w.kind.Type
	missing, hasNodata := w.kind.Nodata.In(t)
	isMissing := func(v float64) bool { return hasNodata && (v == missing || v != v) }
	out := newPlanes(len(in), w.out.Height, w.out.Width)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			o := w.origin(x, y)
			at := func(c, j int) float64 {
				if x, y := o.x+j%2, o.y+j/2; x >= 0 && y >= 0 && x < w.in.Width && y < w.in.Height {
					return in[c].At(y, x)
				}
				return t.At(w.pixel, c)
			}
			if w.picks || o.x < -1 || o.y < -1 || o.x >= w.in.Width || o.y >= w.in.Height {
				return at(c, o.nearest())
			}
			plain, sum, weight, even, complete := float32(0), 0.0, 0.0, true, true
			for j, share := range o.weights() {
				v, alpha := at(c, j), t.White()
				plain += float32(float32(v) * (float32(share) / 1024))
				if w.kind.Alpha {
					alpha = at(len(in)-1, j)
				}
				even, complete = even && alpha == t.White(), complete && !isMissing(v)
				if alpha = float64(share) * alpha; alpha > 0 && !isMissing(v) {
					sum, weight = sum+float64(alpha*v), weight+alpha
				}
			}
			v := t.Nearest(float64(plain))
			if t == dtype.Uint8 {
				v = math.Floor(float64(plain) + 0.5)
			}
			switch {
			case w.kind.Alpha && c == len(in)-1:
				return v
			case isMissing(at(c, o.nearest())):
				return missing
			case even && complete:
			case weight > 0 && t.IsFloat():
				v = t.Nearest(sum / weight)
			case weight > 0:
				v = math.Floor(sum/weight + 0.5)
			case !complete:
				v = at(c, o.nearest())
			}
			if hasNodata {
				sample := vec.Aligned(t.Bytes())
				nodata.NewEditor(w.kind.layout(w.in)).Put(sample, 0, v)
				return t.At(sample, 0)
			}
			return v
		}, plane)
	}
	return out
}
