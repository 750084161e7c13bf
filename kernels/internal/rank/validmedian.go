package rank

import (
	"halorun/kernels/dtype"
	"halorun/kernels/internal/nodata"
	"halorun/kernels/internal/vec"
)

// validMedians is the fast path of small medians if samples may be missing. It first computes all
// medians as if no sample were missing. A slower sorting network then recomputes the vectors of
// results whose windows have a missing sample. At the left and right edges of the image, the
// embedded medianRanks recomputes them instead.
type validMedians[T dtype.Number] struct {
	*medianRanks[T]
	routine     validMedianRoutine
	missing     *nodata.MissingRows
	near, spare nodata.Set
	starts      []int // of the squares of a row's vectors, in bytes
	scratch     []byte
}

type validMedianRoutine func(dst, rows *byte, starts *int, count, step int, value, scratch *byte)

const (
	validMedianBytes = 32  // in a vector
	validMedianSlots = 256 // vectors of scratch memory; the generator has the same constant
)

// validMedianTable has the routines by type, then for sizes 3, 5 and 7.
var validMedianTable = [...][3]validMedianRoutine{
	{medianOfValid3BytesAVX2, medianOfValid5BytesAVX2, medianOfValid7BytesAVX2},
	{medianOfValid3WordsAVX2, medianOfValid5WordsAVX2, medianOfValid7WordsAVX2},
	{medianOfValid3ShortsAVX2, medianOfValid5ShortsAVX2, medianOfValid7ShortsAVX2},
	{medianOfValid3FloatsAVX2, medianOfValid5FloatsAVX2, medianOfValid7FloatsAVX2},
}

func newValidMedians[T dtype.Number](r *medianRanks[T], value dtype.Nodata) vec.Applier {
	samples, all := r.in.Width*r.bands, nodata.Layout{Type: dtype.Of[T](), Nodata: value, Width: r.in.Width, Bands: r.bands}
	return &validMedians[T]{
		medianRanks: r, routine: validMedianTable[all.Type][r.size/2-1], missing: nodata.NewMissingRows(all),
		near: nodata.NewSet(samples), spare: nodata.NewSet(samples), scratch: vec.Aligned(validMedianSlots * validMedianBytes),
	}
}

// Apply implements vec.Applier.
func (v *validMedians[T]) Apply(dst, src [][]byte, out vec.Span) {
	v.fast.Apply(dst, src, out)
	if !v.missing.Move(len(v.missing.Rows), src) {
		return
	}
	reach := v.size / 2
	for y, row := range dst {
		if !v.missing.InAny(v.near, vec.Span{Lo: y, Hi: y + v.size}) {
			continue
		}
		own := v.missing.Rows[y+reach]
		v.near.Widen(reach, v.bands, v.spare)
		v.near.Subtract(own)
		v.recompute(row, src[y:y+v.size])
		v.missing.Editor.MakeMissing(row, own)
	}
	v.compute(dst, src, vec.Span{Hi: reach})
	v.compute(dst, src, vec.Span{Lo: v.in.Width - reach, Hi: v.in.Width})
}

// recompute computes vectors that cover the samples near, except at the edges.
func (v *validMedians[T]) recompute(dst []byte, src [][]byte) {
	const most = 1024 // vectors of a call, which cannot be preempted
	side, lanes := v.size/2*v.bands, validMedianBytes/vec.SizeOf[T]()
	end := v.in.Width*v.bands - side
	v.starts = v.starts[:0]
	for i := v.near.First(vec.Span{Lo: side, Hi: end}); i < end; i = v.near.First(vec.Span{Lo: i + lanes, Hi: end}) {
		v.starts = append(v.starts, (min(i, end-lanes)-side)*vec.SizeOf[T]())
	}
	for i := 0; i < len(v.starts); i += most {
		v.routine(&dst[side*vec.SizeOf[T]()], vec.FirstByte(src), &v.starts[i], min(most, len(v.starts)-i),
			v.in.Channels, vec.BytesAt(&v.marker.Value), &v.scratch[0])
	}
}
