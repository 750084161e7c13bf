// Package regions numbers the rows of a stack's result in the order of work.
//
// A region is a run of rows of one plane. Planes that share chunks form a layer, and take turns: the same rows of all
// its planes follow each other, so that a chunk is used up soon after it is decoded.
//
//	          plane 0   plane 1   plane 2         plane 3
//	         ┌───────┐ ┌───────┐ ┌───────┐       ┌───────┐
//	turn 0   │   0   │ │   1   │ │   2   │       │   6   │
//	turn 1   │   3   │ │   4   │ │   5   │       │   7   │
//	         └───────┘ └───────┘ └───────┘       └───────┘
//	          a layer of three planes             of one
//
// So a run of numbers stands for many regions, and a plan stays one-dimensional and short.
//
// # Laws
//
// Each row of each plane has one number, and the numbers have no gaps. Without layers, they go plane by plane.
package regions

import (
	"iter"
	"slices"
	"sort"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/kernels/slabs"
)

// AllPlanes stands in place of a plane if rows are numbered by an Order.
const AllPlanes = -1

// Region is a run of rows of a plane.
type Region struct {
	Plane int
	kernels.Rows
}

// Form describes the result of a plane.
type Form struct {
	Height, RowBytes int
	Step             int // runs may begin at its multiples; it is also the height of a turn
	// Joins says that the plane shares chunks of the result with the one before it in its layer, or is decoded from that
	// one. So no run begins with it, unless that plane is done.
	Joins bool
}

// Order numbers the rows of all planes. It does not change.
type Order struct {
	// Divisible says that Form.Joins only saves some decoding or waiting, which is not worth idle threads.
	Divisible bool
	// Cyclic says that threads that would be idle may take the planes of a unit in turn.
	Cyclic bool
	// Window is the number of planes that stay together even then. It may be 0.
	Window int

	form   func(plane int) Form
	planes []int // layer by layer
	firsts []int // by layer: its first index in planes. The last is their number.
	tops   []int // by layer: the number of its first row. The last is the number of all rows.
	index  []int // by plane: its index in planes
}

// New returns the Order of some planes. layers has the layer of each, or is nil. Planes of a layer must have one Form,
// Joins aside.
func New(count int, layers []int, form func(plane int) Form) *Order {
	o := &Order{form: form, planes: make([]int, count), index: make([]int, count), tops: []int{0}}
	for plane := range count {
		o.planes[plane] = plane
	}
	if layers != nil {
		slices.SortStableFunc(o.planes, func(a, b int) int { return layers[a] - layers[b] })
	}
	rows := 0
	for i, plane := range o.planes {
		if i == 0 || layers == nil || layers[plane] != layers[o.planes[i-1]] {
			o.firsts, o.tops = append(o.firsts, i), append(o.tops, rows)
		}
		rows += form(plane).Height
		o.index[plane], o.tops[len(o.tops)-1] = i, rows
	}
	o.firsts = append(o.firsts, count)
	return o
}

// InLayers returns the Order of planes that take their turns as listed. Each plane from 0 on must occur once.
func InLayers(layers [][]int, form func(plane int) Form) *Order {
	o := &Order{form: form, planes: slices.Concat(layers...), firsts: []int{0}, tops: []int{0}}
	o.index = make([]int, len(o.planes))
	for i, plane := range o.planes {
		o.index[plane] = i
	}
	for i, planes := range layers {
		o.firsts, o.tops = append(o.firsts, o.firsts[i]+len(planes)), append(o.tops, o.tops[i]+len(planes)*form(planes[0]).Height)
	}
	return o
}

// OfVolume returns the Order that has the numbers of a layout, whose height and step f must have. Its planes are those along z.
func OfVolume(l slabs.Layout, f Form) *Order {
	layers := make([]int, l.Depth)
	for z := range layers {
		layers[z] = z / l.Thick
	}
	return New(l.Depth, layers, func(int) Form { return f })
}

// Len returns the number of all rows.
func (o *Order) Len() int { return o.tops[len(o.tops)-1] }

func (o *Order) layer(i int) []int { return o.planes[o.firsts[i]:o.firsts[i+1]] }

// Numbered yields the regions of some runs, each with the number of its first row.
func (o *Order) Numbered(runs []kernels.Rows) iter.Seq2[int, Region] {
	return func(yield func(int, Region) bool) {
		for _, run := range runs {
			for run.Lo < run.Hi {
				r := o.at(run.Lo)
				r.Hi = min(r.Hi, r.Lo+run.Len())
				if !yield(run.Lo, r) {
					return
				}
				run.Lo += r.Len()
			}
		}
	}
}

// at returns the longest region that begins with a number.
func (o *Order) at(n int) Region {
	i := sort.SearchInts(o.tops, n+1) - 1
	planes := o.layer(i)
	f := o.form(planes[0])
	n -= o.tops[i]
	if len(planes) == 1 {
		return Region{planes[0], kernels.Rows{Lo: n, Hi: f.Height}}
	}
	top := n / (f.Step * len(planes)) * f.Step
	height := min(f.Step, f.Height-top)
	n -= top * len(planes)
	return Region{planes[n/height], kernels.Rows{Lo: top + n%height, Hi: top + height}}
}

// First returns the first region of a plane's layer.
func (o *Order) First(plane int) Region {
	return o.at(o.tops[sort.SearchInts(o.firsts, o.index[plane]+1)-1])
}

// Turn returns the number of rows in the first turn of the first layer.
func (o *Order) Turn() int { return o.form(0).Step * len(o.layer(0)) }

// Turns returns a region with all rows of the turns that r touches.
func (o *Order) Turns(r Region) Region {
	f := o.form(r.Plane)
	return Region{r.Plane, kernels.Rows{Lo: r.Lo - r.Lo%f.Step, Hi: min(f.Height, (r.Hi+f.Step-1)/f.Step*f.Step)}}
}

// Numbers returns those of some regions, which may come in any order.
func (o *Order) Numbers(all []Region) rowset.Set {
	var runs []kernels.Rows
	for _, r := range all {
		i := sort.SearchInts(o.firsts, o.index[r.Plane]+1) - 1
		f, depth, place := o.form(r.Plane), len(o.layer(i)), o.index[r.Plane]-o.firsts[i]
		for y := r.Lo; y < r.Hi; {
			top := y - y%f.Step
			height := min(f.Step, f.Height-top)
			n, rows := o.tops[i]+top*depth+place*height+y-top, min(r.Hi, top+height)-y
			runs, y = append(runs, kernels.Rows{Lo: n, Hi: n + rows}), y+rows
		}
	}
	return rowset.Union(runs)
}

// Unit is a run of numbers that should not be divided.
type Unit struct {
	kernels.Rows
	Bytes int64 // of its result
	// Opens says that it shares no chunk of INPUT with the unit before it, halos aside.
	Opens bool
}

// UnitsFor is Units for so many threads.
func (o *Order) UnitsFor(numbers rowset.Set, threads int) []Unit {
	all := o.Units(numbers)
	if !o.Divisible || 4*len(all) > 3*threads {
		return all
	}
	divided := *o
	divided.form = func(plane int) Form {
		f := o.form(plane)
		f.Joins = f.Joins && plane%max(1, o.Window) > 0
		return f
	}
	return divided.Units(numbers)
}

// Units cuts a set of numbers wherever a run may begin.
func (o *Order) Units(numbers rowset.Set) (all []Unit) {
	for n, r := range o.Numbered(numbers) {
		f := o.form(r.Plane)
		i := sort.SearchInts(o.firsts, o.index[r.Plane]+1) - 1
		for y := r.Lo; y < r.Hi; {
			rows := min(r.Hi, y-y%f.Step+f.Step) - y
			if !f.Joins || len(all) == 0 || all[len(all)-1].Hi != n {
				all = append(all, Unit{Lo: n, Opens: o.firsts[i] == o.index[r.Plane]})
			}
			u := &all[len(all)-1]
			u.Hi, u.Bytes = n+rows, u.Bytes+int64(rows)*int64(f.RowBytes)
			n, y = n+rows, y+rows
		}
	}
	return all
}
