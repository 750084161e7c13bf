package vec

import "halorun/internal/span"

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

// Span is an interval of rows, columns or samples.
type Span = span.Span

// Reflect maps index i into [0, n) by the border rule reflect-101: dcb|abcd|cba.
func Reflect(i, n int) int {
	if uint(i) < uint(n) {
		return i
	}
	period := max(1, 2*(n-1))
	i = max(i, -i) % period
	return min(i, period-i)
}
