package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// weighedAcross weighs grey or RGB by alpha and resizes the rows, so that the second layer never exists at the size of
// the input. Its 3 or 5 bands would leave lanes idle, so each lane has another row:
//
//	acrossRows rows of a strip ─► columns, with a vector for each band ─► sums ─► acrossRows rows of the result
type weighedAcross struct {
	*across
	t dtype.Type
}

// acrossRows is the number of rows that a weighedAcross computes at a time.
const acrossRows = 8

// withWeighing returns a stage that computes the second layer of l from the input of l. ok is false if there is none.
func withWeighing(l *layered) (s Stage, ok bool) {
	s = l.averages
	first, ok := s.Steps[0].Op.(*across)
	if !ok || path < isaAVX2 || l.light != nil || !isGreyOrRGB(l.from.Bands(l.in)) || l.in.Width < fewestColumns {
		return s, false
	}
	s.In, s.InPixel, s.Steps = l.in, l.from, slices.Clone(s.Steps)
	s.Steps[0].Op, s.Steps[0].In = weighedAcross{first, l.from.Type}, l.in
	return s, true
}

// fewestColumns fill a block of weighColumnsAVX2 even with the smallest pixels.
const fewestColumns = 8

// acrossStrip is some pixels of the result and the columns that they read, which may reach out of the picture.
type acrossStrip struct{ out, in Rows }

// Bind implements Op.
func (w weighedAcross) Bind(in Shape) Applier {
	const cached = 160 // columns that fit into the first-level cache
	a := &weighedAcrossApplier{weighedAcross: w, in: in}
	widest := 0
	for i := 0; i < w.out; {
		first := min(max(w.first[i], 0), in.Width-fewestColumns)
		s := acrossStrip{Rows{i, i}, Rows{first, first + fewestColumns}}
		for most := max(cached, 4*w.taps(i)); i < w.out && s.in.Len() < most; i++ {
			first, weights := w.of(i)
			s.out.Hi, s.in = i+1, s.in.hull(Rows{first, first + len(weights)})
		}
		a.strips, widest = append(a.strips, s), max(widest, s.in.Len())
	}
	a.columns = typed[float32](aligned(4 * widest * w.bands * acrossRows))
	for i := range a.last {
		a.last[i] = make([]byte, 4*(w.bands+1))
	}
	return a
}

type weighedAcrossApplier struct {
	weighedAcross
	in       Shape
	strips   []acrossStrip
	columns  []float32
	dst, src [acrossRows][]byte
	last     [acrossRows][]byte // for the last pixel of each row, since the assembly may write one more sample
}

// Apply implements Applier.
func (a *weighedAcrossApplier) Apply(dst, src [][]byte, out Rows) {
	for i := usedFrom(0, len(dst), out.Lo, a.used); i < len(dst); {
		for k := range acrossRows {
			if i == len(dst) { // spare lanes repeat a row
				a.dst[k], a.src[k] = a.dst[0], a.src[0]
				continue
			}
			a.dst[k], a.src[k] = dst[i][:4*a.out*a.bands], src[i][:a.in.RowBytes()] // the assembly does not check
			i = usedFrom(i+1, len(dst), out.Lo, a.used)
		}
		for _, s := range a.strips {
			a.weigh(s.in)
			a.addUp(&a.dst, 4*a.bands*s.out.Lo, s.out.Clamp(a.out-1), s.in.Lo)
		}
		a.addUp(&a.last, 0, Rows{a.out - 1, a.out}, a.strips[len(a.strips)-1].in.Lo)
		for k, row := range a.dst {
			copy(row[4*a.bands*(a.out-1):], a.last[k])
		}
	}
}

// weigh fills columns.
func (a *weighedAcrossApplier) weigh(need Rows) {
	column := func(x int) []float32 { return a.columns[(x-need.Lo)*a.bands*acrossRows:][:a.bands*acrossRows] }
	inside, block := need.Clamp(a.in.Width), 16/a.in.Channels
	for _, part := range [...]Rows{inside, {inside.Hi - block, inside.Hi}} { // the second has the rest of the first
		weighColumnsAVX2(&column(part.Lo)[0], &a.src, part.Lo*a.in.Channels, part.Len()/block, int(a.t), a.bands-2, &markFactors, float32(a.t.White()))
	}
	for _, outside := range [...]Rows{{need.Lo, inside.Lo}, {inside.Hi, need.Hi}} {
		for x := outside.Lo; x < outside.Hi; x++ {
			copy(column(x), column(a.inside(x)))
		}
	}
}

// addUp writes some pixels of the result to rows, from byte at on. columns begins with column origin.
func (a *weighedAcrossApplier) addUp(rows *[acrossRows][]byte, at int, pixels Rows, origin int) {
	add := addColumnsColourAVX2
	if a.bands == 3 {
		add = addColumnsGreyAVX2
	}
	if pixels.Len() > 0 {
		add(rows, at, &a.columns[0], origin, &a.weights[0], &a.first[pixels.Lo], &a.ends[pixels.Lo], pixels.Len())
	}
}
