package ebcot

import (
	"image"
	"math"
)

// A sample has its sign in the highest bit. The other bits hold twice its magnitude, in the middle of the interval that
// the decoded bit planes leave open.
const signBit = 1 << 31

// lowerRegion undoes the scaling of a region of interest (H.1).
func (d *Decoder) lowerRegion(shift int) {
	for i := range d.groups {
		samples := &d.groups[i].samples
		for j, s := range samples {
			lowered := s &^ signBit >> shift
			if lowered > 1 {
				samples[j] = s&signBit | lowered
			}
		}
	}
}

// Ints stores a part of the last block, for the reversible wavelet. The block's first sample is at (0, 0), and part lies
// within the block. dst[0] gets the sample at part.Min, and rows are stride elements apart.
func (d *Decoder) Ints(dst []int32, stride int, part image.Rectangle) {
	d.pieces(part, stride, func(at int, samples []uint32, groups int) {
		if groups > 0 {
			intsAVX2(&dst[at:][:8*groups][0], &samples[0], groups)
			return
		}
		for i, s := range samples {
			sign := int32(s) >> 31
			dst[at+i] = int32(s&^signBit>>1) ^ sign - sign
		}
	})
}

// Floats is like Ints for the irreversible wavelet. step is the subband's Δb of equation E-3, whose Rb includes the
// subband's gain.
func (d *Decoder) Floats(dst []float32, stride int, part image.Rectangle, step float32) {
	step /= 2
	d.pieces(part, stride, func(at int, samples []uint32, groups int) {
		if groups > 0 {
			floatsAVX2(&dst[at:][:8*groups][0], &samples[0], groups, step)
			return
		}
		for i, s := range samples {
			magnitude := float32(float32(int32(s&^signBit)) * step)
			dst[at+i] = math.Float32frombits(math.Float32bits(magnitude) ^ s&signBit)
		}
	})
}

// pieces calls store for each row of each group within part. With AVX2, one call covers a row of several whole
// groups: then groups is their number, and samples belongs to the first.
func (d *Decoder) pieces(part image.Rectangle, stride int, store func(at int, samples []uint32, groups int)) {
	for y := part.Min.Y; y < part.Max.Y; y++ {
		stripe := d.stripe(y / 4)
		for x := part.Min.X; x < part.Max.X; {
			n := min(8-x%8, part.Max.X-x)
			groups := 0
			if useAVX2 && n == 8 {
				groups = len(stripe[x/8 : part.Max.X/8])
			}
			store((y-part.Min.Y)*stride+x-part.Min.X, stripe[x/8].samples[y%4*8+x%8:][:n], groups)
			x += max(n, 8*groups)
		}
	}
}
