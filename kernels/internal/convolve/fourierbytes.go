package convolve

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/fft"
	"halorun/kernels/internal/vec"
)

// singlePoint is an fft.Point in single precision. Part p of a cell has row y at [p/2][y][p%2].
type singlePoint [2][fft.Lanes][2]float32

// vectors returns which of n points the assembly moves, if point 0 is column x of an even part.
func (a *cells[T]) vectors(x, n int) (points vec.Span) {
	if vec.HasAVX2() && a.bands <= 4 {
		points = vec.Span{Lo: -x, Hi: a.in.Width - 16 - a.partWidth - x}.Clamp(n)
		points.Hi -= points.Len() % 4
	}
	return points
}

// loadBytes is load in single precision.
func (a *cells[T]) loadBytes(y int, line []fft.Point) {
	points, rows := dtype.View[singlePoint](bytesOf(line)), a.sources(y)
	clear(points[len(a.columns[3]):])
	for part, columns := range a.columns {
		left := a.x + part/2*2*a.partWidth - (a.Width-a.partWidth)/2
		done := a.vectors(left, a.Width)
		if part%2 == 0 && done.Len() > 0 {
			loadBytesAVX2(&points[done.Lo][part/2][0][0], vec.FirstByte(rows[:]), columns[done.Lo], a.partWidth*a.bands, a.bands, 1, done.Len()/4)
		}
		for _, rest := range [...]vec.Span{{Hi: min(done.Lo, len(columns))}, {Lo: done.Hi, Hi: len(columns)}} {
			for x := rest.Lo; x < rest.Hi; x++ {
				p, k, i := &points[x][part/2], part&1, columns[x]
				p[0][k], p[1][k], p[2][k], p[3][k] = float32(rows[0][i]), float32(rows[1][i]), float32(rows[2][i]), float32(rows[3][i])
			}
		}
	}
}

// storeBytes is store in single precision.
func (a *cells[T]) storeBytes(y int, line []fft.Point) {
	points, rows := dtype.View[singlePoint](bytesOf(line)), a.targets(y)
	gain, delta := float32(a.Gain), float32(a.Delta)
	for part := range a.columns {
		first, columns := a.results(part)
		done := a.vectors(a.x+part/2*2*a.partWidth, a.partWidth)
		// A load that overlaps the store before it is slow, so neighbours are left to other sweeps.
		sweeps := (3 + a.bands) / a.bands
		for x := done.Lo; part%2 == 0 && x < min(done.Hi, done.Lo+4*sweeps); x += 4 {
			storeBytesAVX2(&points[x][part/2][0][0], vec.FirstByte(rows[:]), columns[x-first], a.partWidth*a.bands,
				a.bands, sweeps, (done.Hi-x-1)/(4*sweeps)+1, gain, delta)
		}
		end := first + len(columns)
		for _, rest := range [...]vec.Span{{Lo: first, Hi: min(done.Lo, end)}, {Lo: max(done.Hi, first), Hi: end}} {
			for x := rest.Lo; x < rest.Hi; x++ {
				for lane, sums := range &points[x][part/2] {
					v := math.RoundToEven(float64(float32(sums[part&1]*gain) + delta))
					rows[lane][columns[x-first]] = T(min(max(int(v), 0), vec.White))
				}
			}
		}
	}
}
