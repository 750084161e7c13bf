package distance

import (
	"math"

	"halorun/kernels/dtype"
)

// Slice is the same rows of one plane of a volume, and their marks from Marker.Mark.
type Slice struct{ Samples, Marks [][]byte }

// Volume computes rows of a volume from those within reach. Only one goroutine may use it at a time.
type Volume struct {
	finisher
	columns line // those of one word, one after the other
	rows    line // of the result, likewise
}

// NewVolume returns a Volume.
func NewVolume(r Rule) *Volume { return &Volume{finisher: finisher{Rule: r}} }

// VolumeBytes returns the memory of a Volume for slices of so many rows.
func (r Rule) VolumeBytes(rows int) int64 { return 16 * int64(rows+2) * int64(r.Width+128) }

// Apply computes some rows of slice z, from row top on.
func (v *Volume) Apply(dst [][]byte, slices []Slice, z, top int) {
	height := len(slices[z].Marks)
	if len(v.columns.squares) < 64*height || len(v.rows.squares) < len(dst)*v.Width {
		v.columns, v.rows = v.newLine(64*height), v.newLine(len(dst)*v.Width)
	}

	for i := range v.words() {
		for y := range height {
			v.alongZ(slices, z, y, i)
		}
		for x := 64 * i; x < min(64*(i+1), v.Width); x++ {
			column := v.columns.part(x%64*height, (x%64+1)*height)
			v.lower(column.squares, column.labels, v.Weights[1], v.Limit)
			for y := range dst {
				v.rows.squares[y*v.Width+x] = column.squares[top+y]
				if v.Labels {
					v.rows.labels[y*v.Width+x] = column.labels[top+y]
				}
			}
		}
	}

	for y, row := range dst {
		own := marks(dtype.View[uint64](slices[z].Marks[top+y]))
		v.finish(row, v.rows.part(y*v.Width, (y+1)*v.Width), own, slices[z].Samples[top+y], v.Limit)
	}
}

// alongZ finds the nearest targets along z for word i of row y.
func (v *Volume) alongZ(slices []Slice, z, y, i int) {
	height, wanted := len(slices[z].Marks), uint64(math.MaxUint64)
	for steps := 0; wanted != 0 && steps <= max(z, len(slices)-1-z); steps++ {
		square, found := v.Weights[2]*float64(steps*steps), uint64(0)
		for _, other := range [2]int{z - steps, z + steps} {
			if other < 0 || other >= len(slices) {
				continue
			}
			targets := dtype.View[uint64](slices[other].Marks[y])[i] & wanted
			for bit := range columns(0, targets) {
				at := bit*height + y
				v.columns.squares[at] = square
				if !v.Labels {
					continue
				}
				label := v.labelAt(slices[other].Samples[y], 64*i+bit)
				if found>>bit&1 == 0 || label < v.columns.labels[at] {
					v.columns.labels[at] = label
				}
			}
			found |= targets
		}
		wanted &^= found
	}
	for bit := range columns(0, wanted) {
		v.columns.squares[bit*height+y] = math.Inf(1)
	}
}
