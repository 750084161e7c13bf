package kernels

// validMedians is the fast path of small medians if samples may be missing. It computes the medians of all samples,
// and then replaces the vectors that are near missing ones, with a slower network. Ranks do so at both edges.
type validMedians[T sample] struct {
	*medianRanks[T]
	routine     validMedianRoutine
	missing     *missingRows
	near, spare sampleSet
	starts      []int // of the squares of a row's vectors, in bytes
	scratch     []byte
}

type validMedianRoutine func(dst, rows *byte, starts *int, count, step int, value, scratch *byte)

const (
	validMedianBytes = 32  // in a vector
	validMedianSlots = 256 // vectors of scratch memory, as in _asm
)

// validMedianTable has the routines by type, then for sizes 3, 5 and 7.
var validMedianTable = [...][3]validMedianRoutine{
	{medianOfValid3BytesAVX2, medianOfValid5BytesAVX2, medianOfValid7BytesAVX2},
	{medianOfValid3WordsAVX2, medianOfValid5WordsAVX2, medianOfValid7WordsAVX2},
	{medianOfValid3ShortsAVX2, medianOfValid5ShortsAVX2, medianOfValid7ShortsAVX2},
	{medianOfValid3FloatsAVX2, medianOfValid5FloatsAVX2, medianOfValid7FloatsAVX2},
}

func newValidMedians[T sample](r *medianRanks[T], m medianFilter) Applier {
	samples, all := r.in.Width*r.bands, Pixel{Type: m.pixel.Type, Nodata: m.pixel.Nodata}
	return &validMedians[T]{
		medianRanks: r, routine: validMedianTable[all.Type][m.size/2-1], missing: newMissingRows(all, r.in),
		near: newSampleSet(samples), spare: newSampleSet(samples), scratch: aligned(validMedianSlots * validMedianBytes),
	}
}

// Apply implements Applier.
func (v *validMedians[T]) Apply(dst, src [][]byte, out Rows) {
	v.fast.Apply(dst, src, out)
	if !v.missing.move(len(v.missing.rows), src) {
		return
	}
	reach := v.size / 2
	for y, row := range dst {
		if !v.missing.inAny(v.near, Rows{y, y + v.size}) {
			continue
		}
		own := v.missing.rows[y+reach]
		v.near.widen(reach, v.bands, v.spare)
		v.near.subtract(own)
		v.mend(row, src[y:y+v.size])
		v.missing.gaps.erase(row, own)
	}
	v.compute(dst, src, Rows{0, reach})
	v.compute(dst, src, Rows{v.in.Width - reach, v.in.Width})
}

// mend computes vectors that cover the samples near, except at the edges.
func (v *validMedians[T]) mend(dst []byte, src [][]byte) {
	const most = 1024 // vectors of a call, which cannot be preempted
	side, lanes := v.size/2*v.bands, validMedianBytes/sizeOf[T]()
	end := v.in.Width*v.bands - side
	v.starts = v.starts[:0]
	for i := v.near.first(Rows{side, end}); i < end; i = v.near.first(Rows{i + lanes, end}) {
		v.starts = append(v.starts, (min(i, end-lanes)-side)*sizeOf[T]())
	}
	for i := 0; i < len(v.starts); i += most {
		v.routine(&dst[side*sizeOf[T]()], slicesOf(src), &v.starts[i], min(most, len(v.starts)-i), v.in.Channels, bytesAt(&v.gap.Value), &v.scratch[0])
	}
}
