package opacity

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/vec"
)

// acrossRows is the number of rows that a Resizer computes at a time.
const acrossRows = 8

// FewestColumns fill a block of weighColumnsAVX2 even with the smallest pixels.
const FewestColumns = 8

// acrossStrip is some pixels of the result and the columns that they read, which may reach out of the image.
type acrossStrip struct{ out, in vec.Span }

// Resizer does Mixer.Weigh and then resizes the row, in one pass.
// The 3 or 5 bands of a weighed row would leave lanes idle, so each lane has another row:
//
//	acrossRows rows of a strip ─► columns, with a vector for each band ─► sums ─► acrossRows rows of the result
type Resizer struct {
	*resize.Horizontal
	t        dtype.Type
	in       vec.Shape
	strips   []acrossStrip
	columns  []float32
	dst, src [acrossRows][]byte
	last     [acrossRows][]byte // for the last pixel of each row, since the assembly may write one more sample
}

// Apply implements vec.Applier.
func (a *Resizer) Apply(dst, src [][]byte, out vec.Span) {
	for i := resize.UsedFrom(0, len(dst), out.Lo, a.Used); i < len(dst); {
		for k := range acrossRows {
			if i == len(dst) { // spare lanes repeat a row
				a.dst[k], a.src[k] = a.dst[0], a.src[0]
				continue
			}
			a.dst[k], a.src[k] = dst[i][:4*a.Out*a.Bands], src[i][:a.in.RowBytes()] // the assembly does not check
			i = resize.UsedFrom(i+1, len(dst), out.Lo, a.Used)
		}
		for _, s := range a.strips {
			a.weigh(s.in)
			a.addUp(&a.dst, 4*a.Bands*s.out.Lo, s.out.Clamp(a.Out-1), s.in.Lo)
		}
		a.addUp(&a.last, 0, vec.Span{Lo: a.Out - 1, Hi: a.Out}, a.strips[len(a.strips)-1].in.Lo)
		for k, row := range a.dst {
			copy(row[4*a.Bands*(a.Out-1):], a.last[k])
		}
	}
}

// weigh fills a.columns with the second layer of the columns need of a.src. Columns outside the
// image repeat its edge.
func (a *Resizer) weigh(need vec.Span) {
	column := func(x int) []float32 { return a.columns[(x-need.Lo)*a.Bands*acrossRows:][:a.Bands*acrossRows] }
	inside, block := need.Clamp(a.in.Width), 16/a.in.Channels
	for _, part := range [...]vec.Span{inside, {Lo: inside.Hi - block, Hi: inside.Hi}} { // the second has the rest of the first
		weighColumnsAVX2(&column(part.Lo)[0], &a.src, part.Lo*a.in.Channels, part.Len()/block, int(a.t), a.Bands-2, &markFactors, float32(a.t.White()))
	}
	for _, outside := range [...]vec.Span{{Lo: need.Lo, Hi: inside.Lo}, {Lo: inside.Hi, Hi: need.Hi}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(column(x), column(a.Inside(x)))
		}
	}
}

// addUp writes some pixels of the result to rows, from byte at on. a.columns begins with the
// input's column origin.
func (a *Resizer) addUp(rows *[acrossRows][]byte, at int, pixels vec.Span, origin int) {
	add := addColumnsColourAVX2
	if a.Bands == 3 {
		add = addColumnsGreyAVX2
	}
	if pixels.Len() > 0 {
		add(rows, at, &a.columns[0], origin, &a.Weights[0], &a.First[pixels.Lo], &a.Ends[pixels.Lo], pixels.Len())
	}
}

// NewResizer returns the pass w for rows with alpha, whose samples have type t. It needs AVX2.
func NewResizer(w *resize.Horizontal, t dtype.Type, in vec.Shape) *Resizer {
	const cached = 160 // columns that fit into the first-level cache
	a := &Resizer{Horizontal: w, t: t, in: in}
	widest := 0
	for i := 0; i < w.Out; {
		first := min(max(w.First[i], 0), in.Width-FewestColumns)
		s := acrossStrip{vec.Span{Lo: i, Hi: i}, vec.Span{Lo: first, Hi: first + FewestColumns}}
		for most := max(cached, 4*w.Taps(i)); i < w.Out && s.in.Len() < most; i++ {
			first, weights := w.Of(i)
			s.out.Hi, s.in = i+1, s.in.Hull(vec.Span{Lo: first, Hi: first + len(weights)})
		}
		a.strips, widest = append(a.strips, s), max(widest, s.in.Len())
	}
	a.columns = dtype.View[float32](vec.Aligned(4 * widest * w.Bands * acrossRows))
	for i := range a.last {
		a.last[i] = make([]byte, 4*(w.Bands+1))
	}
	return a
}
