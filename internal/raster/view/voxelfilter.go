package view

import (
	"cmp"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// Each filter is the mean over a box along the stored axes. That of FilterLinear has the size of a
// stored voxel, and that of FilterArea the size of a new one.

func (p *reslicedPlane) setFilter(filter string) error {
	const mostBytes = 64 << 20 // under one voxel
	if p.Picks() || (p.out.HasClasses() && filter != FilterAny) {
		filter = FilterNearest
	}
	p.filter = filter
	switch half := (metadata.Vector{0.5, 0.5, 0.5}); filter {
	case FilterLinear:
		p.reach = half
	case FilterAny:
		_, p.reach = p.On.Around(metadata.Vector{}, half)
		p.out.Nodata = ""
		clear(p.outside)
	case FilterArea:
		for k, row := range p.On {
			p.reach[k] = metadata.Vector(row[:3]).Length() / 2
		}
	}
	if max(1, 2*p.reach[0])*max(1, 2*p.reach[1])*max(1, 2*p.reach[2])*float64(p.stored.PixelBytes()) > mostBytes {
		return option.Errorf("reslice", ": one new voxel would average more than 64 MiB; choose smaller voxels")
	}
	return nil
}

// tap is where a voxel lies along one stored axis.
type tap struct {
	at, next int32   // samples from the beginning of the window; at is beyond if the voxel is outside
	part     float64 // the weight of next
}

// beyond makes the sum of three taps negative, without overflow.
const beyond = math.MinInt32 / 4

// voxelRow is a row of a plane, with the stored voxels around it.
type voxelRow struct {
	*reslicedPlane
	voxels []byte
	window voxelBox
	left   int             // its first column
	start  metadata.Vector // where column 0 lies
	taps   [3][]tap
	line   []float64 // for blendLines
	dst    []byte
}

// position returns where voxel x of the row lies along a stored axis.
func (r *voxelRow) position(axis, x int) float64 {
	return r.start[axis] + float64(r.On[axis][0]*float64(r.left+x))
}

func (r *voxelRow) setTaps(axis int) {
	size := r.window.size()
	stride := r.stored.Channels * [3]int{1, size[0], size[0] * size[1]}[axis]
	first, last := r.window.lo[axis], float64(r.all.hi[axis]-1)
	taps, picks := r.taps[axis], r.filter != FilterLinear
	for x := range taps {
		t := tap{at: beyond}
		switch position := r.position(axis, x); {
		case position < -0.5 || position+1.5 >= last+2:
		case picks || position <= 0 || position >= last:
			t.at = int32((int(position+1.5) - 1 - first) * stride)
		default:
			t.at, t.part = int32((int(position)-first)*stride), position-float64(int(position))
		}
		if t.next = t.at; t.part > 0 {
			t.next += int32(stride)
		}
		taps[x] = t
		if r.On[axis][0] == 0 { // all are the same
			for n := 1; n < len(taps); n *= 2 {
				copy(taps[n:], taps[:n])
			}
			return
		}
	}
}

// sample fills a box from the voxels of a window.
func (p *reslicedPlane) sample(b source.Box, voxels []byte, window voxelBox) {
	r := &voxelRow{reslicedPlane: p, voxels: voxels, window: window, left: b.Min.X, line: make([]float64, window.size()[0])}
	for axis := range r.taps {
		r.taps[axis] = make([]tap, b.Dx())
	}
	var fill func(*voxelRow)
	switch t := p.out.Type; {
	case p.filter == FilterAny:
		clearMissing(voxels, &p.stored.Info)
		fill = anyRow
	case p.filter == FilterNearest:
		fill = [...]func(*voxelRow){1: pickRow[uint8], 2: pickRow[uint16], 4: pickRow[uint32], 8: pickRow[uint64]}[t.Bytes()]
	case p.filter == FilterLinear && !p.stored.Alpha:
		fill = [...]func(*voxelRow){
			dtype.Uint8: blendRow[uint8], dtype.Uint16: blendRow[uint16], dtype.Int16: blendRow[int16],
			dtype.Int32: blendRow[int32], dtype.Float32: blendRow[float32], dtype.Float64: blendRow[float64],
		}[t]
	}

	for y, row := range b.Rows() {
		r.dst, r.start = row, p.On.At(metadata.Vector{0, float64(b.Min.Y + y), float64(p.z)})
		for axis := range r.taps {
			if y == 0 || p.On[axis][1] != 0 {
				r.setTaps(axis)
			}
		}
		if fill != nil {
			fill(r)
			if p.outside == nil || p.filter == FilterAny {
				continue
			}
		}
		for x := range b.Dx() {
			if r.taps[0][x].at+r.taps[1][x].at+r.taps[2][x].at < 0 {
				copy(row[x*b.PixelBytes:], p.outside)
				continue
			}
			if fill == nil {
				r.average(x)
			}
			if p.opaque != nil {
				copy(row[(x+1)*b.PixelBytes-len(p.opaque):], p.opaque)
			}
		}
	}
}

func pickRow[T any](r *voxelRow) {
	ys, zs, step := r.taps[1], r.taps[2], r.out.Channels
	for band := range r.stored.Channels {
		dst, src := dtype.View[T](r.dst)[band:], dtype.View[T](r.voxels)[band:]
		for i, x := range r.taps[0] {
			if at := x.at + ys[i].at + zs[i].at; at >= 0 {
				dst[i*step] = src[at]
			}
		}
	}
}

func between(a, b, part float64) float64 { return a + float64(part*(b-a)) }

// blendRow is FilterLinear. It leaves the voxels beside missing or infinite ones to average.
func blendRow[T dtype.Number | int32 | float64](r *voxelRow) {
	value, marks := r.stored.Nodata.In(r.stored.Type)
	nodata, rounder := T(value), 0.0
	if !r.stored.Type.IsFloat() {
		rounder = 3 << 51 // a sum with it has no fraction
	}
	xs, step := r.taps[0], r.out.Channels
	ys, zs := r.taps[1][:len(xs)], r.taps[2][:len(xs)]
	if r.On[1][0] == 0 && r.On[2][0] == 0 && step == 1 && !marks {
		blendLines[T](r, rounder)
		return
	}
	for band := range r.stored.Channels {
		dst, src := dtype.View[T](r.dst)[band:], dtype.View[T](r.voxels)[band:]
		for i, x := range xs {
			y, z := &ys[i], &zs[i]
			if x.at+y.at+z.at < 0 {
				continue
			}
			along := func(row int32) float64 {
				a, b := src[row+x.at], src[row+x.next]
				if marks && (a == nodata || b == nodata) {
					return math.NaN()
				}
				return between(float64(a), float64(b), x.part)
			}
			front := between(along(z.at+y.at), along(z.at+y.next), y.part)
			back := between(along(z.next+y.at), along(z.next+y.next), y.part)
			v := between(front, back, z.part) + rounder - rounder
			dst[i*step] = T(v)
			if v != v || (marks && T(v) == nodata) {
				r.average(i)
			}
		}
	}
}

// blendLines is blendRow for a row of one band that runs along the stored rows. It mixes the four
// nearest of these first.
func blendLines[T dtype.Number | int32 | float64](r *voxelRow, rounder float64) {
	y, z := r.taps[1][0], r.taps[2][0]
	if y.at+z.at < 0 {
		return
	}
	dst, line := dtype.View[T](r.dst), r.line
	row := func(at int32) []T { return dtype.View[T](r.voxels)[at:][:len(line)] }
	a, b, c, d := row(z.at+y.at), row(z.at+y.next), row(z.next+y.at), row(z.next+y.next)
	for i := range line {
		front, back := between(float64(a[i]), float64(b[i]), y.part), between(float64(c[i]), float64(d[i]), y.part)
		line[i] = between(front, back, z.part)
	}
	for i, x := range r.taps[0] {
		if x.at < 0 {
			continue
		}
		v := between(line[x.at], line[x.next], x.part) + rounder - rounder
		if dst[i] = T(v); v != v {
			r.average(i)
		}
	}
}

// average computes voxel x for any type and filter. A sample is missing if the nearest one is.
// Other missing ones are left out, and colours count by their alpha.
func (r *voxelRow) average(x int) {
	in, t := r.stored, r.stored.Type
	nodata, marks := r.out.Nodata.In(t)
	missing := func(v float64) bool { return marks && (v == nodata || v != v) }
	centre, box := r.around(x)
	overlap := func(k, i int) float64 {
		return min(centre[k]+r.reach[k], float64(i)+0.5) - max(centre[k]-r.reach[k], float64(i)-0.5)
	}
	nearest := r.window.index(voxelAt(centre[0]), voxelAt(centre[1]), voxelAt(centre[2])) * in.Channels

	for band := range in.Channels {
		isColour := band < in.Colours()
		if isColour && missing(t.At(r.voxels, nearest+band)) {
			t.Set(r.dst, x*r.out.Channels+band, nodata)
			continue
		}
		var sum, weights float64
		for at := range box.voxels {
			first := r.window.index(at[0], at[1], at[2]) * in.Channels
			v, weight := t.At(r.voxels, first+band), float64(overlap(0, at[0])*overlap(1, at[1])*overlap(2, at[2]))
			if in.Alpha && isColour {
				weight = float64(weight * t.At(r.voxels, first+in.Channels-1))
			}
			if weight > 0 && !(isColour && missing(v)) {
				sum, weights = sum+float64(weight*v), weights+weight
			}
		}
		mean := t.Nearest(sum / cmp.Or(weights, 1))
		if mean != mean {
			mean = math.NaN() // processors differ in its bits
		} else if isColour && missing(mean) && !r.request.Policy.Holds.Scan {
			mean = t.Neighbour(nodata)
		}
		t.Set(r.dst, x*r.out.Channels+band, mean)
	}
}

// around returns where voxel x lies, and the stored voxels that its filter reaches.
func (r *voxelRow) around(x int) (centre metadata.Vector, box voxelBox) {
	const touching = 1e-9
	for k := range centre {
		centre[k] = r.position(k, x)
		box.lo[k], box.hi[k] = voxelAt(centre[k]-r.reach[k]+touching), voxelAt(centre[k]+r.reach[k]-touching)+1
	}
	return centre, box.intersect(r.window)
}

func anyRow(r *voxelRow) {
	size := r.stored.PixelBytes()
	clear(r.dst)
	for x := range r.taps[0] {
		_, box := r.around(x)
		for at := range box.voxels {
			voxel := r.voxels[r.window.index(at[0], at[1], at[2])*size:][:size]
			if slices.Max(voxel) > 0 {
				samples.Repeat(r.dst[x*size:][:size], []byte{1})
				break
			}
		}
	}
}
