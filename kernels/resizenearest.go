package kernels

import (
	"bytes"
	"fmt"
	"unsafe"

	"halorun/kernels/internal/resize"
	"halorun/kernels/internal/vec"
)

// nearest copies one sample of the input for each sample of the result.
type nearest struct {
	out           Shape
	columns, rows []int // the input's column and row for those of the result
	picker        *resize.Picker
	place         Placement
}

func newNearest(in Shape, sides [2]resize.Scaling, at func(resize.Scaling) []int) *nearest {
	out := Shape{sides[0].Out, sides[1].Out, in.Channels}
	n := &nearest{out: out, columns: at(sides[0]), rows: at(sides[1]), place: placeOf(sides)}
	n.picker = resize.NewPicker(vec.Shape(in), n.columns, n.rows)
	return n
}

func (n *nearest) OutShape(Shape) Shape { return n.out }
func (n *nearest) Border() Border       { return BorderNone }
func (n *nearest) Bind(Shape) Applier   { return fastPath{n.picker} }
func (n *nearest) Place() Placement     { return n.place }

func (n *nearest) InRows(out Rows) Rows {
	if out.Len() == 0 {
		return Rows{}
	}
	return Rows{n.rows[out.Lo], n.rows[out.Hi-1] + 1}
}

// Reference implements Op.
func (n *nearest) Reference(in Planes) Planes {
	return picked(in, n.out, func(y, x int) (int, int) { return n.rows[y], n.columns[x] })
}

// picked returns the image whose sample at (y, x) is that of the input at from(y, x).
func picked(in Planes, out Shape, from func(y, x int) (int, int)) Planes {
	planes := newPlanes(len(in), out.Height, out.Width)
	for c, plane := range planes {
		plane.Apply(func(y, x int, _ float64) float64 { return in[c].At(from(y, x)) }, plane)
	}
	return planes
}

// majority is the op of filter mode. Each pixel of the result is the most frequent one among the pixels of the input whose
// centres it covers. In a tie, it is the one that reaches the count first, as in GDAL.
type majority struct {
	in, out       Shape
	pixel         Pixel
	columns, rows []vec.Span // of the input, for each of the result
	place         Placement
	counts        map[string]int // set by Bind
}

func newMajority(in Shape, p Pixel, sides [2]resize.Scaling) majority {
	return majority{
		in: in, out: Shape{sides[0].Out, sides[1].Out, in.Channels}, pixel: p,
		columns: sides[0].Centres(), rows: sides[1].Centres(), place: placeOf(sides),
	}
}

func (m majority) OutShape(Shape) Shape { return m.out }
func (m majority) Border() Border       { return BorderNone }
func (m majority) Place() Placement     { return m.place }
func (m majority) samples() int         { return 16 }

// InRows implements Op.
func (m majority) InRows(out Rows) Rows {
	if out.Len() == 0 {
		return Rows{}
	}
	return Rows{m.rows[out.Lo].Lo, m.rows[out.Hi-1].Hi}
}

// Bind implements Op.
func (m majority) Bind(Shape) Applier {
	m.counts = make(map[string]int)
	return m
}

// votes reports whether a pixel with these samples is neither transparent nor lacks a band.
func (m majority) votes(bands int, at func(band int) float64) bool {
	if m.pixel.Alpha {
		bands--
		if at(bands) == 0 {
			return false
		}
	}
	missing, some := m.pixel.Nodata.In(m.pixel.Type)
	for band := range bands {
		v := at(band)
		if v != v || some && v == missing {
			return false
		}
	}
	return true
}

// Apply implements Applier. It counts whole runs of equal pixels.
func (m majority) Apply(dst, src [][]byte, out Rows) {
	size, first, t := m.in.Channels, m.rows[out.Lo].Lo, m.pixel.Type
	for i, row := range dst {
		rows := m.rows[out.Lo+i].Shifted(-first)
		for x, columns := range m.columns {
			best, most := src[rows.Lo][columns.Lo*size:][:size], 0
			clear(m.counts)
			for _, line := range src[rows.Lo:rows.Hi] {
				for rest := line[columns.Lo*size : columns.Hi*size]; len(rest) > 0; {
					pixel, n := rest[:size], 0
					for ; len(rest) > 0 && bytes.Equal(rest[:size], pixel); rest = rest[size:] {
						n++
					}
					if !m.votes(size/t.Bytes(), func(band int) float64 { return t.At(pixel, band) }) {
						continue
					}
					key := unsafe.String(&pixel[0], size)
					m.counts[key] += n
					if m.counts[key] > most {
						best, most = pixel, m.counts[key]
					}
				}
			}
			copy(row[x*size:], best)
		}
	}
}

// Reference implements Op.
func (m majority) Reference(in Planes) Planes {
	return picked(in, m.out, func(y, x int) (int, int) {
		rows, columns := m.rows[y], m.columns[x]
		best, most, counts := [2]int{rows.Lo, columns.Lo}, 0, make(map[string]int)
		for i := range rows.Len() * columns.Len() {
			y, x := rows.Lo+i/columns.Len(), columns.Lo+i%columns.Len()
			var samples []float64
			for _, plane := range in {
				samples = append(samples, plane.At(y, x))
			}
			if !m.votes(len(in), func(band int) float64 { return samples[band] }) {
				continue
			}
			key := fmt.Sprint(samples)
			counts[key]++
			if counts[key] > most {
				best, most = [2]int{y, x}, counts[key]
			}
		}
		return best[0], best[1]
	})
}
