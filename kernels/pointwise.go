package kernels

import (
	"cmp"
	"fmt"
	"math"
	"sync"

	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/vec"
	"halorun/kernels/orient"
)

// pointwise is an op that computes each pixel only from the same pixel of its input.
type pointwise struct {
	channels int                     // bands of the result; 0 means the same as the input
	from, to dtype.Type              // needed if the type or the number of bands changes
	marks    dtype.Nodata            // the nodata value of the result; "" keeps the input's
	row      func(dst, src []byte)   // the fast path, on whole rows
	uncached func(dst, src []byte)   // row for results that are not read soon: it writes past the cache; nil if that is not faster
	pixel    func(out, in []float64) // the reference, on a pixel's channels
	watch    *watch                  // for the input; may be nil
}

// writing returns p with a fast path that can write through the cache or past it.
func (p pointwise) writing(row func(dst, src []byte, uncached bool)) pointwise {
	p.row = func(dst, src []byte) { row(dst, src, false) }
	p.uncached = func(dst, src []byte) { row(dst, src, true) }
	return p
}

func (p pointwise) OutShape(in Shape) Shape {
	in.Channels = cmp.Or(p.channels, in.Channels/p.from.Bytes()) * p.to.Bytes()
	return in
}

// outType implements retyping.
func (p pointwise) outType(in dtype.Type) dtype.Type {
	if p.from == p.to {
		return in
	}
	return p.to
}

func (p pointwise) outNodata() dtype.Nodata { return p.marks }
func (p pointwise) InRows(out Rows) Rows    { return out }
func (p pointwise) beside() int             { return 0 }
func (p pointwise) Border() Border          { return BorderNone }
func (p pointwise) Bind(Shape) Applier      { return p }

// joinsRows marks an op that is faster for adjacent rows.
func (pointwise) joinsRows() {}

// Apply implements Applier.
func (p pointwise) Apply(dst, src [][]byte, _ Rows) {
	if to, from := joined(dst), joined(src); to != nil && from != nil {
		p.row(to, from)
		return
	}
	for i, d := range dst {
		p.row(d, src[i])
	}
}

func (p pointwise) Reference(in Planes) Planes {
	h, w := in[0].Dims()
	n := p.channels
	if n == 0 {
		n = len(in)
	}
	out := newPlanes(n, h, w)
	a, b := make([]float64, len(in)), make([]float64, n)
	for y := range h {
		for x := range w {
			for c := range in {
				a[c] = in[c].At(y, x)
			}
			p.pixel(b, a)
			for c := range out {
				out[c].Set(y, x, b[c])
			}
		}
	}
	return out
}

// eachSample returns planes of the same size as in, with the results of f for each band and pixel.
func eachSample(in Planes, f func(c, y, x int) float64) Planes {
	h, w := in[0].Dims()
	out := newPlanes(len(in), h, w)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 { return f(c, y, x) }, plane)
	}
	return out
}

func newPlanes(n, h, w int) Planes {
	ps := make(Planes, n)
	for i := range ps {
		ps[i] = mat.NewDense(h, w, nil)
	}
	return ps
}

// pixel copies the samples at (x, y) from the first planes to dst.
func (ps Planes) pixel(x, y int, dst []byte) {
	for c := range dst {
		dst[c] = byte(ps[c].At(y, x))
	}
}

// grayToColour returns the op that copies a grey band to three bands.
func grayToColour(t dtype.Type) pointwise {
	return pointwise{
		channels: 3, from: t, to: t,
		row:   vec.ByType(t, triple[uint8], triple[uint16], triple[uint16], triple[uint32]),
		pixel: func(out, in []float64) { out[0], out[1], out[2] = in[0], in[0], in[0] },
	}
}

func triple[T uint8 | uint16 | uint32](to, from []byte) {
	done := orient.Triple(to, from, vec.SizeOf[T]())
	dst := typed[T](to[3*done:])
	for i, v := range typed[T](from[done:]) {
		d := dst[3*i : 3*i+3 : 3*i+3]
		d[0], d[1], d[2] = v, v, v
	}
}

// inColour returns ops for an image with the given number of channels. A grey image is first
// converted to three channels.
func inColour(a Args, channels int, ops ...Op) []Op {
	if channels == 1 {
		return append([]Op{grayToColour(a.Type())}, ops...)
	}
	return ops
}

// inGray returns ops for an image with the given number of channels. A colour image is first
// converted to grey.
func inGray(a Args, channels int, ops ...Op) []Op {
	if channels == 3 {
		return append([]Op{grayFor(a.Type())}, ops...)
	}
	return ops
}

// speedUp returns an op for samples of type t that uses the routine where it can.
func speedUp(t dtype.Type, r perpixel.Routine, factors [9]float32, op pointwise) pointwise {
	if t != dtype.Uint8 {
		return op.writing(r.Rows(t, &factors, op.row))
	}
	if rows := r.ByteRows(&factors, op.row); rows != nil {
		return op.writing(rows)
	}
	return op
}

// byColours returns the op that computes RGB pixels of a type in float32. f gives the same values as the routine.
func byColours(t dtype.Type, r perpixel.Routine, factors [9]float32, f func(r, g, b float32) (x, y, z float32)) pointwise {
	return speedUp(t, r, factors, pointwise{
		row: func(dst, src []byte) {
			const part = 3 * 128
			var buffer [4 * part]byte
			for size := t.Bytes(); len(dst) > 0; {
				n := min(part, len(dst)/size)
				floats := buffer[:4*n]
				if t.IsFloat() {
					floats = dst[:copy(dst, src[:4*n])]
				} else {
					dtype.Convert(floats, dtype.Float32, src, t, 1, 0)
				}
				for p := typed[float32](floats); len(p) >= 3; p = p[3:] {
					x, y, z := f(p[0], p[1], p[2])
					p[0], p[1], p[2] = vec.OneNaN(x), vec.OneNaN(y), vec.OneNaN(z)
				}
				if !t.IsFloat() {
					dtype.Convert(dst[:n*size], t, floats, dtype.Float32, 1, 0)
				}
				dst, src = dst[n*size:], src[n*size:]
			}
		},
		pixel: func(out, in []float64) {
			x, y, z := f(float32(in[0]), float32(in[1]), float32(in[2]))
			out[0], out[1], out[2] = t.Nearest(float64(x)), t.Nearest(float64(y)), t.Nearest(float64(z))
		},
	})
}

// line is the function gain·v + offset, or its absolute value, within limits. It has the values of OpenCV
// on processors with a fused multiply-add: the sum is rounded to float32 once.
type line struct {
	gain, offset float32
	absolute     bool
	least, most  float32
}

func (l line) at(sample float32) float32 {
	v := perpixel.Fused(l.gain, sample, l.offset)
	if l.absolute {
		v = float32(math.Abs(float64(v)))
	}
	switch {
	case v < l.least:
		return l.least
	case v > l.most:
		return l.most
	}
	return v
}

// on returns the op for samples of a type. Halves are rounded to even.
func (l line) on(t dtype.Type) pointwise {
	least, most := t.Range()
	l.least, l.most = max(l.least, float32(least)), min(l.most, float32(most))
	mask := uint32(math.MaxUint32)
	if l.absolute {
		mask >>= 1
	}
	op := byFunction(t, "", func(v float64) float64 { return t.Nearest(float64(l.at(float32(v)))) })
	return speedUp(t, perpixel.Line, [9]float32{l.gain, l.offset, l.least, l.most, math.Float32frombits(mask)}, op)
}

// matrixFor returns colourMatrix for a type. Beyond 8 bits it computes in float32, as OpenCV does.
func matrixFor(t dtype.Type, m [3][3]float64) Op {
	if t == dtype.Uint8 {
		return colourMatrix(m)
	}
	var k [9]float32
	for i := range k {
		k[i] = float32(m[i/3][i%3])
	}
	return byColours(t, perpixel.Matrix, k, func(r, g, b float32) (x, y, z float32) {
		sum := func(i int) float32 { return float32(r*k[i]) + float32(g*k[i+1]) + float32(b*k[i+2]) }
		return sum(0), sum(3), sum(6)
	})
}

// colourMatrix returns the op that multiplies each pixel (red, green, blue) by the matrix m. It
// works like OpenCV's transform for 8 bits: the weights, which must be less than 32, are rounded to
// 10-bit fixed point, and each sum is rounded once and saturated.
func colourMatrix(m [3][3]float64) Op {
	var weights perpixel.Weights
	for i, row := range m {
		for j, v := range row {
			weights[i][j] = int16(math.RoundToEven(float64(float32(v)) * perpixel.WeightOne))
		}
		weights[i][3] = perpixel.WeightOne / 2
	}
	return pointwise{
		row: func(dst, src []byte) { perpixel.Transform(dst, src, &weights) },
		pixel: func(out, in []float64) {
			for i, row := range weights {
				sum := float64(row[0])*in[0] + float64(row[1])*in[1] + float64(row[2])*in[2]
				out[i] = min(max(math.Floor(sum/perpixel.WeightOne+0.5), 0), 255)
			}
		},
	}
}

// byTable returns the op that replaces every sample v by the one nearest to f(v). Halves are rounded away
// from 0. f must depend on nothing but a.
func byTable(a Args, f func(v float64) float64) pointwise {
	t := a.Type()
	return byFunction(t, fmt.Sprintf("%p %v", f, a), func(v float64) float64 {
		if t.IsFloat() {
			return t.Nearest(f(v))
		}
		return t.Nearest(math.Round(f(v)))
	})
}

// byFunction returns the op that replaces every sample v by f(v), which must be a sample. Integers are looked
// up in a table. Functions with the same name are equal, unless it is "".
func byFunction(t dtype.Type, name string, f func(v float64) float64) pointwise {
	op := pointwise{pixel: func(out, in []float64) {
		for i, v := range in {
			out[i] = f(v)
		}
	}}
	switch t {
	case dtype.Uint8:
		var table [256]byte
		for v := range table {
			table[v] = byte(f(float64(v)))
		}
		op = op.writing(func(dst, src []byte, uncached bool) { perpixel.LookUp(dst, src, &table, uncached) })
	case dtype.Float32:
		op.row = func(dst, src []byte) {
			to := typed[float32](dst)
			for i, v := range typed[float32](src) {
				to[i] = vec.OneNaN(float32(f(float64(v))))
			}
		}
	default:
		table := sharedTable(name, sync.OnceValue(func() *perpixel.WordTable { return newWordTable(t, f) }))
		op.row = func(dst, src []byte) { perpixel.LookUpWords(typed[uint16](dst), typed[uint16](src), table()) }
	}
	return op
}

func newWordTable(t dtype.Type, f func(v float64) float64) *perpixel.WordTable {
	table := new(perpixel.WordTable)
	least, most := t.Range()
	for v := int(least); v <= int(most); v++ {
		table[uint16(v)] = uint16(int(f(float64(v))))
	}
	return table
}

// sharedTables has recent tables by name. A folder builds its chain for each image, and a table takes
// longer than a small image.
var sharedTables struct {
	sync.Mutex
	byName map[string]func() *perpixel.WordTable
}

// sharedTable returns the table with a name, which is table if there is none yet.
func sharedTable(name string, table func() *perpixel.WordTable) func() *perpixel.WordTable {
	const most = 32
	if name == "" {
		return table
	}
	sharedTables.Lock()
	defer sharedTables.Unlock()
	if known := sharedTables.byName[name]; known != nil {
		return known
	}
	if len(sharedTables.byName)%most == 0 {
		sharedTables.byName = map[string]func() *perpixel.WordTable{}
	}
	sharedTables.byName[name] = table
	return table
}
