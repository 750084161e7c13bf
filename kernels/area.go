package kernels

import (
	"slices"

	"halorun/kernels/dtype"
)

// newCells returns the ops of filter area for m × n whole samples of the input per sample of the
// result.
func newCells[T sample](in Shape, columns, rows *axis, bands int) []Op {
	m, n := columns.in/columns.out, rows.in/rows.out
	if sizeOf[T]() == 4 {
		return []Op{newFloatCells(in, m, n, bands)}
	}
	sums, cells, mean := sumAxis(columns, m), sumAxis(rows, n), rounding{scale: 1 / float32(m*n)}
	switch exact := m*n <= 1<<(24-8*sizeOf[T]()); { // float32 holds the sums
	case m == 2 && n == 2 && hasHalves(bands):
		return []Op{newHalved(dtype.Of[T](), bands)}
	case sizeOf[T]() == 1 && exact:
		return []Op{newAcross[float32](sums, bands, func(w float32) int32 { return int32(w) }), newFloatDown[T](cells, bands, sumOrder{rounding: mean})}
	case exact:
		return []Op{newFloatAcross[T](sums, bands), newFloatDown[T](cells, bands, sumOrder{rounding: mean})}
	}
	finish := func(sum int64) T { return rounded[T](float32(sum) * mean.scale) }
	return []Op{
		&across{
			axis: sums, bands: bands, bytes: [2]int{sizeOf[T](), 8},
			row:   func(dst, src []byte) { addCells(typed[int64](dst), typed[T](src), m, bands) },
			plain: func(in []float64, _ []float32) float64 { return sumOf(in) },
		},
		&down{
			axis: cells, bands: bands, bytes: sizeOf[T](),
			mix: func(dst []byte, src [][]byte, _ int) {
				for i := range typed[T](dst) {
					sum := int64(0)
					for _, row := range src {
						sum += typed[int64](row)[i]
					}
					typed[T](dst)[i] = finish(sum)
				}
			},
			plain: func(in []float64, _ []float32, _, _ int) float64 { return float64(finish(int64(sumOf(in)))) },
		},
	}
}

// sumAxis returns the axis that adds up n samples at a time.
func sumAxis(side *axis, n int) *axis {
	a := newAxis(side.in, side.out)
	for i := range side.out {
		a.add(i*n, slices.Repeat([]float32{1}, n)...)
	}
	return a
}

func sumOf(vs []float64) (sum float64) {
	for _, v := range vs {
		sum += v
	}
	return sum
}

// addCells adds up n neighbours for each sample of a row.
func addCells[T sample](dst []int64, src []T, n, bands int) {
	for i := 0; i < len(dst); i += bands {
		cell := src[i*n:][:n*bands]
		for c := range bands {
			sum := int64(0)
			for j := c; j < len(cell); j += bands {
				sum += int64(cell[j])
			}
			dst[i+c] = sum
		}
	}
}

// hasHalves reports whether OpenCV has special code for cells of 2 × 2 samples, which rounds halves
// up.
func hasHalves(bands int) bool { return bands != 2 && bands <= 4 }

// floatCells computes the means of cells of m × n samples of float32. OpenCV adds them up row by
// row in groups of four, so that the sums of rows are not known.
type floatCells struct {
	in, out     Shape
	m, n, bands int
}

func newFloatCells(in Shape, m, n, bands int) *floatCells {
	return &floatCells{in, Shape{in.Width / m, in.Height / n, in.Channels}, m, n, bands}
}

func (f *floatCells) OutShape(Shape) Shape { return f.out }
func (f *floatCells) InRows(out Rows) Rows { return Rows{out.Lo * f.n, out.Hi * f.n} }
func (f *floatCells) Border() Border       { return BorderNone }
func (f *floatCells) Place() Placement     { return scaled(float64(f.m), float64(f.n)) }

// Bind implements Op.
func (f *floatCells) Bind(Shape) Applier {
	const widest = 16 // vectors compute m times as many sums as are needed
	a := &floatCellsApplier{floatCells: f, cell: make([]float64, f.m*f.n)}
	if f.m == 2 && f.n == 2 && f.bands <= 4 {
		a.halver = newHalver(dtype.Float32, f.bands)
	} else if path >= isaAVX2 && f.m <= widest {
		first := newAxis(f.in.Width, f.out.Width)
		for x := range first.out {
			first.add(x*f.m, 1/float32(f.m*f.n))
		}
		a.pick, a.sums, a.group = newFloatRow[float32](path, first, f.bands), aligned(f.in.RowBytes()), aligned(f.in.RowBytes())
	}
	return a
}

// floatCellsApplier adds up the cells that begin at every column, and then picks those of the result.
type floatCellsApplier struct {
	*floatCells
	cell        []float64
	halver      halver
	pick        *floatRow // nil unless vectors add up
	sums, group []byte
	rows        [][]byte
}

// Apply implements Applier.
func (f *floatCellsApplier) Apply(dst, src [][]byte, _ Rows) {
	for y, row := range dst {
		src, row, done := src[y*f.n:], typed[float32](row), 0
		if f.pick != nil {
			f.addUp(src)
			f.pick.compute(dst[y:y+1], append(f.rows[:0], f.sums), 0, nil)
			done = len(row)
		} else if f.halver.lanes > 0 {
			done = min(f.halver.begin(dst[y], src[0], src[1], f.inPairs()), len(row)/4*4)
		}
		for i := done; i < len(row); i++ {
			for j, first := 0, i/f.bands*f.m*f.bands+i%f.bands; j < f.n; j++ {
				from := typed[float32](src[j])[first:]
				for k := range f.m {
					f.cell[j*f.m+k] = float64(from[k*f.bands])
				}
			}
			row[i] = f.mean(f.cell, i < len(row)/4*4)
		}
	}
}

// addUp computes sums in the order of mean.
func (f *floatCellsApplier) addUp(src [][]byte) {
	const size = 4 // of a group
	n, ones := (f.in.Width-f.m+1)*f.bands, [size + 1]float32{1, 1, 1, 1, 1}
	// A routine may compute samples twice, so it must not write to a row that it reads.
	for j := 0; j < f.m*f.n; j += size {
		f.rows = append(f.rows[:0], f.sums)
		for k := j; k < min(j+size, f.m*f.n); k++ {
			f.rows = append(f.rows, src[k/f.m][k%f.m*f.in.Channels:])
		}
		switch {
		case j == 0:
			f.rows = slices.Delete(f.rows, 0, 1)
		case len(f.rows) > size: // a whole group is added up first
			f.rows = append(slices.Delete(f.rows, 0, 1), f.sums)
		}
		mixRows(downCodes[path], typed[float32](f.group)[:n], f.rows, ones[:len(f.rows)], rounding{scale: 1})
		f.sums, f.group = f.group, f.sums
	}
}

// inPairs reports whether OpenCV adds up the two rows of a cell first.
func (f *floatCells) inPairs() bool { return f.m == 2 && f.n == 2 && (f.bands == 1 || f.bands == 4) }

// mean returns the mean of a cell. grouped reports whether the sample is in a whole group of four
// of its row.
func (f *floatCells) mean(cell []float64, grouped bool) float32 {
	sum := float32(0)
	if grouped && f.inPairs() {
		sum = (float32(cell[0]) + float32(cell[1])) + (float32(cell[2]) + float32(cell[3]))
	} else {
		for len(cell) >= 4 {
			sum += float32(cell[0]) + float32(cell[1]) + float32(cell[2]) + float32(cell[3])
			cell = cell[4:]
		}
		for _, v := range cell {
			sum += float32(v)
		}
	}
	return oneNaN(sum * (1 / float32(f.m*f.n)))
}

// Reference implements Op.
func (f *floatCells) Reference(in Planes) Planes {
	out := newPlanes(len(in), f.out.Height, f.out.Width)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			var cell []float64
			for j := range f.n {
				cell = append(cell, in[c].RawRowView(y*f.n + j)[x*f.m:(x+1)*f.m]...)
			}
			return float64(f.mean(cell, x*f.bands+c < f.out.Width*f.bands/4*4))
		}, plane)
	}
	return out
}
