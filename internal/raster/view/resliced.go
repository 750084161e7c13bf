package view

import (
	"image"
	"math"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// FilterAny makes a voxel of a mask other than 0 if it may overlap such a voxel.
const FilterAny = "any"

// Outside says what the voxels outside a volume are, unless it has a nodata value or alpha.
type Outside int

// The values of Outside. None changes a valid voxel.
const (
	OutsideZero   Outside = iota
	OutsideNodata         // NaN, or an integer that no voxel has; 0 if there is none
	OutsideMasked         // NaN, or hidden by a mask
)

// Resliced is the view of one series on another grid of voxels:
//
//	chunks ─► cells ─► bricks, in memory or scratch ─► the window around a part of a plane ─► samples
//
// A voxel depends only on its index, so all boxes give the same samples. As in ITK, it is inside if
// its centre lies in a stored voxel, and the outermost of those reach to their edges.
type Resliced struct {
	VoxelGrid
	From        source.Planes
	Filter      string
	Outside     Outside
	Bricks      *Bricks
	Known       *source.Info // of another process, which spares the search for OutsideNodata; may be nil
	Notices     notice.List  // for each plane
	Corrections []string

	arrangement source.Arrangement
	volumes     [][]int // the planes of From
}

// Arrange completes the view.
func (v *Resliced) Arrange() *Resliced {
	all := v.From.Arranged()
	series, places := all.Series[0], all.Places()
	v.volumes = series.Volumes()
	series.Z, series.Guessed = v.Z, false
	series.Z.Size, series.Places, series.Of = v.Size[2], nil, nil
	for _, planes := range v.volumes {
		at := places[planes[0]]
		for at.Z = 0; at.Z < v.Size[2]; at.Z++ {
			series.Places = append(series.Places, at)
		}
	}
	v.arrangement = source.Arrangement{
		Count: len(series.Places), Series: []metadata.Series{series}, Alike: true,
		Banded: all.Banded, Notices: all.Notices, Index: all.Index,
	}
	return v
}

// Arranged implements source.Planes.
func (v *Resliced) Arranged() *source.Arrangement { return &v.arrangement }

// Picks reports whether each voxel of the grid has the place and the size of a stored one.
func (g VoxelGrid) Picks() bool {
	for _, row := range g.On {
		hasFraction := slices.ContainsFunc(row[:], func(v float64) bool { return v != math.Trunc(v) })
		if hasFraction || metadata.Vector(row[:3]).Length() != 1 {
			return false
		}
	}
	return true
}

// under returns the stored voxels within some distances of the centres of a box, as if the volume
// had no bounds.
func (g VoxelGrid) under(b voxelBox, margin metadata.Vector) (stored voxelBox) {
	const rounding = 1e-6
	middle, reach := middleOf(b)
	middle, reach = g.On.Around(middle, metadata.Vector{reach[0] - 0.5, reach[1] - 0.5, reach[2] - 0.5})
	for k := range middle {
		distance := reach[k] + margin[k] + rounding
		stored.lo[k], stored.hi[k] = voxelAt(middle[k]-distance), voxelAt(middle[k]+distance)+1
	}
	return stored
}

// Exceeds reports whether the grid has voxels outside a stored volume.
func (g VoxelGrid) Exceeds(size [3]int) bool {
	needs := g.under(voxelBox{hi: g.Size}, metadata.Vector{})
	return needs.intersect(voxelBox{hi: size}) != needs
}

// voxelAt returns the index of the voxel at a position, or -1 before the first.
func voxelAt(position float64) int { return int(min(max(position+1.5, 0), source.MaxSide)) - 1 }

// Open implements source.Planes.
func (v *Resliced) Open(plane int, o source.Request) (source.Source, error) {
	planes, z := v.volumes[plane/v.Size[2]], plane%v.Size[2]
	nearest := min(max(0, voxelAt(v.On.At(metadata.Vector{2: float64(z)})[2])), len(planes)-1)
	s, err := v.From.Open(planes[nearest], o)
	if err != nil {
		return nil, err
	}
	own := source.ViewOf(Upright(s))
	h := own.Header
	p := &reslicedPlane{VoxelGrid: v.VoxelGrid, z: z, out: h}
	p.volume = &volume{Bricks: v.Bricks, from: v.From, planes: planes, request: o, stored: own.Source.Describe()}
	p.request.Bare = true
	p.divide(own.Cost, p.normal().Major())
	v.describe(h, z)

	needs := v.under(voxelBox{hi: v.Size}, metadata.Vector{})
	keepsPlanes := v.Picks() && v.On[0][0] == 1 && v.On[1][1] == 1 && needs == p.all
	if keepsPlanes && v.From.Arranged().Layer == nil {
		return &own, nil
	}
	own.Close()
	if needs.intersect(p.all).count() == 0 {
		h.Notices.Addf("it does not overlap the grid of option reslice")
	}
	if v.Exceeds(p.all.hi) {
		getsFloats := o.Policy.Use == samples.ToFloats && !h.Step.Converted && h.Type.Bytes() <= 2
		if getsFloats && v.Outside == OutsideNodata && !o.Policy.AddsMissing { // NaN is then free
			o.Policy.AddsMissing = true
			return v.Open(plane, o)
		}
		h.Resliced = []source.Reslicing{{On: v.On, Planes: v.Size[2], Stored: p.all.hi}}
		if err := v.markOutside(p); err != nil {
			return nil, err
		}
	}
	if err := p.setFilter(v.Filter); err != nil {
		return nil, err
	}

	voxelBytes := p.stored.PixelBytes()
	cost := source.Chunks{Work: own.Cost.Work + int64(2*voxelBox{hi: p.cell}.count()*voxelBytes)}
	cost.Keeps = min(p.memory(), int64(len(v.volumes)*p.all.count()*voxelBytes))
	p.Decoder = h.Decoder(cost, p.read)
	p.Cost.Memory.Full += cost.Keeps
	return p, nil
}

// describe makes the header of a stored plane that of plane z.
func (v *Resliced) describe(h *source.Header, z int) {
	h.Width, h.Height, h.Levels = v.Size[0], v.Size[1], nil
	h.Place, h.Z, h.Regridded = v.Place, v.Z.Placed(1, float64(z)), true
	h.Z.Size = 0
	h.Notices = slices.Concat(h.Notices, v.Notices)
	h.Corrections = slices.Concat(h.Corrections, v.Corrections)
	h.Meta.Resliced()
}

// markOutside decides what the voxels outside the volume are.
func (v *Resliced) markOutside(p *reslicedPlane) (err error) {
	h, t := p.out, p.out.Type
	switch _, marks := h.Nodata.In(t); {
	case marks, h.Alpha, v.Outside == OutsideZero:
	case v.Outside == OutsideMasked && !t.IsFloat():
		h.Alpha, h.Channels, h.Mask = true, h.Channels+1, metadata.MaskIsAlpha
		p.opaque = t.Sample(t.White())
	case t.Bytes() > 2:
		h.Nodata = t.Spare()
	case v.Known != nil:
		h.Nodata = v.Known.Nodata
	default:
		h.Nodata, err = v.Bricks.unused.Memo(p.samples, func() (dtype.Nodata, int64, error) {
			value, err := p.unusedEnd(v.volumes)
			return value, 0, err
		})
		if h.Nodata == "" {
			h.Notices.Add(notice.Of("voxels outside the volume are a valid 0, since no value of %v is known to be unused", t).
				Use("nodata=0", "{} makes all zeros missing"))
		}
	}
	p.outside = missingPixel(&h.Info)
	if h.Nodata == "" && !h.Alpha && p.request.Scale == nil {
		samples.Repeat(p.outside, t.Sample(h.FileBand(0).Zero()))
	}
	return err
}

// unusedEnd returns an end of the type's range that no voxel of some volumes has, and so no mean of
// voxels either. It returns "" if there is none, or if one process would have to read too much.
func (v *volume) unusedEnd(volumes [][]int) (dtype.Nodata, error) {
	const mostVoxels = 1 << 30
	if len(volumes)*v.all.count() > mostVoxels {
		return "", nil
	}
	t := v.stored.Type
	least, most := t.Range()
	spare, _ := t.Spare().Value()
	ends := []float64{spare, least + most - spare}

	defer func(own []int) { v.planes = own }(v.planes)
	for _, v.planes = range volumes {
		for _, cell := range v.all.parts(v.cell, v.all) {
			voxels, err := v.decode(cell)
			ends = slices.DeleteFunc(ends, func(end float64) bool {
				if t.Bytes() == 1 {
					return slices.Contains(voxels, byte(int(end)))
				}
				return slices.Contains(dtype.View[uint16](voxels), uint16(int(end)))
			})
			source.Recycle(voxels)
			if err != nil || len(ends) == 0 {
				return "", err
			}
		}
	}
	return dtype.NodataOf(ends[0]), nil
}

// reslicedPlane is the source of one plane.
type reslicedPlane struct {
	*source.Decoder
	*volume
	VoxelGrid
	z       int
	out     *source.Header
	outside []byte // a voxel; nil if all are inside
	opaque  []byte // the sample of the mask that voxels get; may be nil
	filter  string
	reach   metadata.Vector // of the filter, in stored voxels
}

func (p *reslicedPlane) Tally() source.Tally { return p.counter.Tally() }

// normal returns the direction across the plane, in stored voxels.
func (p *reslicedPlane) normal() metadata.Vector { return p.On.Column(0).Cross(p.On.Column(1)) }

// cuts reports whether the plane comes near enough to a box to need it.
func (p *reslicedPlane) cuts(b voxelBox) bool {
	n := p.normal()
	height := metadata.Matrix{{n[0], n[1], n[2], -n.Dot(p.On.At(metadata.Vector{2: float64(p.z)}))}}
	middle, reach := middleOf(b)
	for k := range reach {
		reach[k] += p.reach[k] + 1
	}
	middle, reach = height.Around(middle, reach)
	return math.Abs(middle[0]) <= reach[0]
}

// read halves a box until the stored voxels around it fit into the processor's cache.
func (p *reslicedPlane) read(b source.Box) error {
	const mostBytes = 512 << 10
	window := p.under(voxelBox{[3]int{b.Min.X, b.Min.Y, p.z}, [3]int{b.Max.X, b.Max.Y, p.z + 1}}, p.reach).intersect(p.all)
	bytes := window.count() * p.stored.PixelBytes()
	if bytes == 0 {
		b.Fill(p.outside)
		return nil
	}
	if bytes > mostBytes && b.Size() != image.Pt(1, 1) {
		half := chunkrows.Grid{Width: b.Dx(), Height: (b.Dy() + 1) / 2}
		if b.Dx() > b.Dy() {
			half = chunkrows.Grid{Width: (b.Dx() + 1) / 2, Height: b.Dy()}
		}
		for part := range half.Parts(b.Sub(b.Min)) {
			if err := p.read(b.Part(part.Add(b.Min))); err != nil {
				return err
			}
		}
		return nil
	}

	voxels := source.Borrow(bytes)
	defer source.Recycle(voxels)
	err := p.gather(voxels, window, p.cuts)
	if err == nil {
		p.sample(b, voxels, window)
	}
	return err
}
