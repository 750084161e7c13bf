package icc

import (
	"encoding/binary"
	"slices"
)

// fractions are numbers from 0 to 1, each of size bytes.
type fractions struct {
	b    []byte
	size int
}

func (f fractions) at(i int) float64 {
	if f.size == 1 {
		return float64(f.b[i]) / 255
	}
	return float64(binary.BigEndian.Uint16(f.b[2*i:])) / 65535
}

// curve interpolates between two numbers or more.
func (f fractions) curve(v float64) float64 {
	i, part := cell(v, len(f.b)/f.size)
	return f.at(i) + float64(part*(f.at(i+1)-f.at(i)))
}

// cell returns the last of n evenly spaced points before v, and how far v is on the way to the next.
func cell(v float64, n int) (int, float64) {
	v = float64(unit(v) * float64(n-1))
	i := min(int(v), n-2)
	return i, v - float64(i)
}

// tetrahedron returns the four points of a table around a colour, and their weights.
func tetrahedron(v [3]float64, points [3]int) (at [4]int, weights [4]float64) {
	strides := [3]int{points[1] * points[2], points[2], 1}
	for k := range v {
		var i int
		i, v[k] = cell(v[k], points[k])
		at[0] += i * strides[k]
	}
	for _, k := range [...]int{0, 1, 0} { // the largest part first
		if v[k] < v[k+1] {
			v[k], v[k+1], strides[k], strides[k+1] = v[k+1], v[k], strides[k+1], strides[k]
		}
	}
	for k, stride := range strides {
		at[k+1] = at[k] + stride
	}
	return at, [4]float64{1 - v[0], v[0] - v[1], v[1] - v[2], v[2]}
}

// samples are the three or four numbers of a colour.
type samples [4]float64

// stage is a step on the way from RGB or CMYK to XYZ or Lab. A nil stage stands for damaged data.
type stage func(samples) samples

func curvesStage(curves []func(float64) float64) stage {
	return func(v samples) samples {
		for i, f := range curves {
			v[i] = unit(f(unit(v[i])))
		}
		return v
	}
}

// tableStage interpolates in a table with the given number of points along each axis. A table of four
// axes is a row of tables of three.
func tableStage(f fractions, points []byte) stage {
	size := 3 * f.size
	for _, n := range points {
		size *= int(n)
	}
	if slices.Min(points) < 2 || f.size < 1 || f.size > 2 || len(f.b) < size {
		return nil
	}
	first := len(points) - 3
	inner := [3]int{int(points[first]), int(points[first+1]), int(points[first+2])}
	stride := inner[0] * inner[1] * inner[2]
	return func(v samples) (sum samples) {
		at, weights := tetrahedron([3]float64(v[first:]), inner)
		table, part := 0, 0.0
		if first > 0 {
			table, part = cell(v[0], int(points[0]))
		}
		for next, share := range []float64{1 - part, part}[:1+first] {
			for i, w := range weights {
				w, point := float64(w*share), 3*((table+next)*stride+at[i])
				for k := range 3 {
					sum[k] += float64(w * f.at(point+k))
				}
			}
		}
		return sum
	}
}

// lutStages reads a lut8Type or lut16Type (ICC.1:2010, 10.8 and 10.9) after its header.
func lutStages(b []byte, inputs, size int, points byte, before, after int) []stage {
	table, length := inputs*before*size, 3*size
	for range inputs {
		length *= int(points)
	}
	if min(before, after) < 2 || len(b) < table+length+3*after*size {
		return []stage{nil}
	}
	curves := func(b []byte, channels, n int) stage {
		f := make([]func(float64) float64, channels)
		for i := range f {
			f[i] = fractions{b[i*n*size:][:n*size], size}.curve
		}
		return curvesStage(f)
	}
	axes := slices.Repeat([]byte{points}, inputs)
	return []stage{curves(b, inputs, before), tableStage(fractions{b[table:], size}, axes), curves(b[table+length:], 3, after)}
}

// aToBStages reads a lutAToBType (ICC.1:2010, 10.10). Its header has the offsets of the stages, the
// last one first.
func aToBStages(b []byte, inputs int) (stages []stage) {
	const table = 1 // the stage that leaves three channels
	for i, read := range []func([]byte, int) stage{aToBCurves, aToBTable, aToBCurves, aToBMatrix, aToBCurves} {
		if at := int(binary.BigEndian.Uint32(b[28-4*i:])); at > 0 {
			stages = append(stages, read(b[min(at, len(b)):], inputs))
			if i == table {
				inputs = 3
			}
		}
	}
	if inputs != 3 {
		return []stage{nil}
	}
	return stages
}

func aToBCurves(b []byte, inputs int) stage {
	f := make([]func(float64) float64, inputs)
	for i := range f {
		var err error
		if f[i], err = readCurve(b); err != nil {
			return nil
		}
		n := 2 * int(binary.BigEndian.Uint32(b[8:]))
		if string(b[:4]) == "para" {
			n = 4 * parameterCounts[b[9]]
		}
		b = b[min(12+(n+3)&^3, len(b)):]
	}
	return curvesStage(f)
}

func aToBTable(b []byte, inputs int) stage {
	if len(b) < 20 {
		return nil
	}
	return tableStage(fractions{b[20:], int(b[16])}, b[:inputs])
}

func aToBMatrix(b []byte, _ int) stage {
	if len(b) < 48 {
		return nil
	}
	var m matrix
	for i := range m {
		m[i] = fixed(b[4*i:])
	}
	return func(in samples) samples {
		v := m.times([3]float64(in[:]))
		return samples{v[0] + fixed(b[36:]), v[1] + fixed(b[40:]), v[2] + fixed(b[44:])}
	}
}

// inLab reports whether the profile leads to Lab instead of XYZ.
func (p *profile) inLab() bool { return string(p.b[20:24]) == "Lab " }

// fromLab returns the XYZ of a colour.
func fromLab(l, a, b float64) [3]float64 {
	y := (l + 16) / 116
	v := [3]float64{y + a/500, y, y - b/200}
	for i, t := range v {
		v[i] = t * t * t * d50[i]
		if t < 6.0/29 {
			v[i] = (t - 4.0/29) * 108 / 841 * d50[i]
		}
	}
	return v
}

// tables returns the function from 3 or 4 samples to linear sRGB, for the colorimetric intent if the
// profile has it.
func (p *profile) tables(inputs int) (func(samples) [3]float32, error) {
	b := p.tags["A2B1"]
	if b == nil {
		b = p.tags["A2B0"]
	}
	if len(b) < 52 || int(b[8]) != inputs || b[9] != 3 {
		return nil, errDamaged
	}
	stages, labScale := []stage{nil}, 1.0
	switch string(b[:4]) {
	case "mft1":
		stages = lutStages(b[48:], inputs, 1, b[10], 256, 256)
	case "mft2":
		stages = lutStages(b[52:], inputs, 2, b[10], int(binary.BigEndian.Uint16(b[48:])), int(binary.BigEndian.Uint16(b[50:])))
		labScale = 65535.0 / 65280
	case "mAB ":
		stages = aToBStages(b, inputs)
	}
	if slices.ContainsFunc(stages, func(s stage) bool { return s == nil }) {
		return nil, errDamaged
	}
	return func(v samples) [3]float32 {
		for _, s := range stages {
			v = s(v)
		}
		const most = 65535.0 / 32768
		xyz := [3]float64{v[0] * most, v[1] * most, v[2] * most}
		if p.inLab() {
			xyz = fromLab(float64(v[0]*labScale*100), float64(v[1]*labScale*255)-128, float64(v[2]*labScale*255)-128)
		}
		light := toSRGB.times(xyz)
		return [3]float32{float32(light[0]), float32(light[1]), float32(light[2])}
	}, nil
}

// gridPoints puts a point at every fifth sample.
const gridPoints = 52

// grid holds linear sRGB for evenly spaced colours. Interpolating is faster than a profile's stages.
type grid [gridPoints * gridPoints * gridPoints][3]float32

func (g *grid) at(rgb [3]byte) (light [3]float32) {
	v := [3]float64{float64(rgb[0]) / 255, float64(rgb[1]) / 255, float64(rgb[2]) / 255}
	at, weights := tetrahedron(v, [3]int{gridPoints, gridPoints, gridPoints})
	for i, w := range weights {
		for k := range light {
			light[k] += float32(float32(w) * g[at[i]][k])
		}
	}
	return light
}

// readTables reads a profile with tables instead of a matrix, as scanners write.
func (c *Conversion) readTables(p *profile) error {
	light, err := p.tables(3)
	if err != nil {
		return err
	}
	const n = gridPoints
	c.grid = new(grid)
	for i := range c.grid {
		c.grid[i] = light(samples{float64(i/n/n) / (n - 1), float64(i/n%n) / (n - 1), float64(i%n) / (n - 1)})
	}
	for v := range c.curves[0] { // for grey images
		c.curves[0][v] = c.grid.at([3]byte{byte(v), byte(v), byte(v)})[1]
	}
	return nil
}
