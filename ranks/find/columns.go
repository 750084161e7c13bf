package find

import (
	"math"
	"runtime"
	"sync"
	"sync/atomic"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/features"
)

// columns is a matrix of bytes, stored column by column.
type columns struct {
	rows   int
	values []int8
}

func newColumns(rows, count int) *columns { return &columns{rows, make([]int8, rows*count)} }

func (c *columns) Dims() (int, int)    { return c.rows, len(c.values) / c.rows }
func (c *columns) At(i, j int) float64 { return float64(c.values[j*c.rows+i]) }
func (c *columns) T() mat.Matrix       { return mat.Transpose{Matrix: c} }
func (c *columns) column(j int) []int8 { return c.values[j*c.rows:][:c.rows] }

func (c *columns) transposed() *columns {
	_, n := c.Dims()
	t := newColumns(n, c.rows)
	for j := range n {
		for i, v := range c.column(j) {
			t.values[i*n+j] = v
		}
	}
	return t
}

// columnsOf returns a multiple of m whose values are bytes.
func columnsOf(m mat.Matrix) *columns {
	if c, ok := m.(*columns); ok {
		return c
	}
	c := newColumns(m.Dims())
	fill(c.values, mat.DenseCopyOf(m.T()).RawMatrix().Data)
	return c
}

// round sets bytes to scale × v, within −127 and 127.
func round(bytes []int8, v []float64, scale float64) {
	for i, x := range v {
		bytes[i] = int8(min(max(int(math.RoundToEven(x*scale)), -127), 127))
	}
}

// fill sets bytes to the largest multiple of v that fits, and returns the value of 1 in them.
func fill(bytes []int8, v []float64) (unit float64) {
	unit = max(floats.Max(v), -floats.Min(v), tiny) / 127
	round(bytes, v, 1/unit)
	return unit
}

func dot(a, b []int8) float64 {
	var product [1]int32
	features.Dots(product[:], a, b, 0)
	return float64(product[0])
}

// tiny is a length below which a vector has no direction.
const tiny = 1e-9

// withLength scales v to a length, and returns it.
func withLength(v []float64, length float64) []float64 {
	floats.Scale(length/max(math.Sqrt(floats.Dot(v, v)), tiny), v)
	return v
}

func floatsOf[T int8 | byte | int32 | int64](values []T) []float64 {
	v := make([]float64, len(values))
	for i, x := range values {
		v[i] = float64(x)
	}
	return v
}

// each calls do for 0 to n−1, on all processors.
func each(n int, do func(i int)) {
	var next atomic.Int64
	var threads sync.WaitGroup
	for range min(n, runtime.GOMAXPROCS(0)) {
		threads.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	threads.Wait()
}
