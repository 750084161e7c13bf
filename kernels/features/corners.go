package features

import (
	"cmp"
	"slices"
)

type corner struct{ x, y, strength int }

// corners returns the local maxima of Harris's measure in a plane with a margin, the strongest first.
// Those near the edge count less, since frames make them and crops lose them.
func corners(p Plane) (found []corner) {
	const weakest, edge = 1 << 12, 3
	w, h := p.Width-2*margin, p.Height-2*margin
	n := w - 2*edge
	if n < 1 {
		return nil
	}
	// Each of the three steps takes a pixel from all sides. They keep their last three rows.
	var m [3]moments
	var measure [3][longestRow]float32
	row, peak := func(y int) []byte { return p.row(margin + y)[margin:][:w] }, make([]float32, n)
	for last := 2; last < h; last++ {
		a, b, c, y := (last+1)%3, (last+2)%3, last%3, last-edge
		m[c].set(row(last-2), row(last-1), row(last))
		harris(measure[c][:n+2], &m[a], &m[b], &m[c])
		if y < edge {
			continue
		}
		peaks(peak, &measure[a], &measure[b], &measure[c])
		for i, v := range peak {
			x := i + edge
			if v > weakest {
				inside := min(256*min(x, w-1-x)/w, 256*min(y, h-1-y)/h, 64)
				found = append(found, corner{x, y, root(int(v)) * inside * inside})
			}
		}
	}
	slices.SortFunc(found, func(a, b corner) int { return cmp.Or(b.strength-a.strength, a.y-b.y, a.x-b.x) })
	return found[:min(len(found), maxKeypoints/3)]
}

// longestRow is at least the side of the largest level. The assembly knows it, too.
const longestRow = 200

// moments are the products xx, xy and yy of the gradients in a row.
type moments [3][longestRow]int32

// set sets the moments for all pixels of a row but the first and the last.
func (m *moments) set(above, row, below []byte) {
	n := len(row) - 2
	if n >= 8 && fast() {
		momentsAVX2(&m[0][0], &above[0], &row[0], &below[0], n)
		return
	}
	for i := range n {
		x, y := int32(row[i+2])-int32(row[i]), int32(below[i+1])-int32(above[i+1])
		m[0][i], m[1][i], m[2][i] = x*x, x*y, y*y
	}
}

// harris computes Harris's measure of 3 × 3 moments with the weights 1 2 1.
func harris(out []float32, a, b, c *moments) {
	if len(out) >= 8 && fast() {
		harrisAVX2(&out[0], &a[0][0], &b[0][0], &c[0][0], len(out))
		return
	}
	var down moments
	for m := range down {
		for i := range len(out) + 2 {
			down[m][i] = a[m][i] + 2*b[m][i] + c[m][i]
		}
	}
	for i := range out {
		across := func(m int) float32 { return float32(down[m][i] + 2*down[m][i+1] + down[m][i+2]) }
		xx, xy, yy := across(0), across(1), across(2)
		out[i] = float32(xx*yy) - float32(xy*xy) - float32(float32((xx+yy)*(xx+yy))/32)
	}
}

// peaks sets out to the middle of 3 × 3 values if it is the first of the largest, and otherwise to 0.
func peaks(out []float32, above, row, below *[longestRow]float32) {
	if len(out) >= 8 && fast() {
		peaksAVX2(&out[0], &above[0], &row[0], &below[0], len(out))
		return
	}
	clear(out)
	for i := range out {
		if v := row[i+1]; v > row[i] && v >= row[i+2] && v > max(above[i], above[i+1], above[i+2]) && v >= max(below[i], below[i+1], below[i+2]) {
			out[i] = v
		}
	}
}
