package vec

// Applier computes rows of a result. Only one goroutine may use it at a time.
type Applier interface {
	// Apply computes the rows out into dst. src has all rows that they need, including those that
	// the border rule puts above and below the image. Apply handles the left and right edges.
	Apply(dst, src [][]byte, out Span)
}

// Shape is the size of an image: Width × Height pixels of Channels bytes. A kernels.Shape converts to it.
type Shape struct{ Width, Height, Channels int }

// RowBytes returns the number of bytes in a row.
func (s Shape) RowBytes() int { return s.Width * s.Channels }

// NewRows allocates the rows of an image.
func NewRows(s Shape) [][]byte {
	rows := make([][]byte, s.Height)
	all := make([]byte, s.Height*s.RowBytes())
	for y := range rows {
		rows[y] = all[y*s.RowBytes():][:s.RowBytes():s.RowBytes()]
	}
	return rows
}

// PixelsOf returns some columns of a row.
func PixelsOf(row []byte, columns Span, s Shape) []byte {
	return row[columns.Lo*s.Channels : columns.Hi*s.Channels]
}

// Span is the half-open interval [Lo, Hi) of rows, columns or samples. A kernels.Rows converts to it.
type Span struct{ Lo, Hi int }

// Len returns the length. It is 0 if Hi is less than Lo.
func (s Span) Len() int { return max(0, s.Hi-s.Lo) }

// Clamp returns the part of s that lies within [0, n).
func (s Span) Clamp(n int) Span { return s.Intersect(Span{0, n}) }

// Intersect returns the part that is in both s and o.
func (s Span) Intersect(o Span) Span {
	lo := max(s.Lo, o.Lo)
	return Span{lo, max(lo, min(s.Hi, o.Hi))}
}

// Hull returns the smallest span that contains s and o.
func (s Span) Hull(o Span) Span { return Span{min(s.Lo, o.Lo), max(s.Hi, o.Hi)} }

// Grow returns s with n more at each end.
func (s Span) Grow(n int) Span { return Span{s.Lo - n, s.Hi + n} }

// Shifted returns s with n added to both ends.
func (s Span) Shifted(n int) Span { return Span{s.Lo + n, s.Hi + n} }

// Reflect maps index i into [0, n) by the border rule reflect-101: dcb|abcd|cba.
func Reflect(i, n int) int {
	if uint(i) < uint(n) {
		return i
	}
	period := max(1, 2*(n-1))
	i = max(i, -i) % period
	return min(i, period-i)
}
