package kernels

import (
	"gonum.org/v1/gonum/mat"

	"halorun/kernels/dtype"
)

// halved computes the means of 2 × 2 pixels of integers, rounded half up.
type halved struct {
	kind  dtype.Type
	bands int
	words halver // for 16 bits
	order []byte // for the assembly: where the bytes of a vector find the samples to add
}

func newHalved(t dtype.Type, bands int) halved {
	h := halved{kind: t, bands: bands, words: newHalver(t, bands)}
	reach, parts := 64, 1
	if path == isaAVX2 {
		reach, parts = 16, 2
	}
	for range parts {
		for i := range reach {
			pair := i / 2
			h.order = append(h.order, byte(pair/bands*2*bands+pair%bands+i%2*bands)&byte(reach-1))
		}
	}
	return h
}

func (h halved) OutShape(in Shape) Shape { return Shape{in.Width / 2, in.Height / 2, in.Channels} }
func (h halved) InRows(out Rows) Rows    { return Rows{2 * out.Lo, 2 * out.Hi} }
func (h halved) Border() Border          { return BorderNone }
func (h halved) Bind(Shape) Applier      { return h }
func (h halved) Place() Placement        { return scaled(2, 2) }

// Apply implements Applier.
func (h halved) Apply(dst, src [][]byte, _ Rows) {
	for y, row := range dst {
		if h.kind != dtype.Uint8 {
			done := h.words.begin(row, src[2*y], src[2*y+1], false)
			byType(h.kind, nil, halveRest[uint16], halveRest[int16], nil)(row, src[2*y], src[2*y+1], done, h.bands)
			continue
		}
		touch(src[2*y])
		touch(src[2*y+1])
		h.row(row, src[2*y], src[2*y+1])
	}
}

func (h halved) row(dst, upper, lower []byte) {
	done := 0
	switch pixels := 16 / (2 * h.bands); {
	case len(dst) == 0:
	case path == isaAVX512:
		halveAVX512(&dst[0], &upper[0], &lower[0], &h.order[0], 64/(2*h.bands)*h.bands, len(dst))
		return
	case path == isaAVX2:
		// A block has two lanes. The second one may read and write up to a lane.
		lane := pixels * h.bands
		if blocks := min((len(dst)-8+lane)/(2*lane), (len(upper)-16+2*lane)/(4*lane)); blocks > 0 && len(dst) >= lane+8 {
			halveAVX2(&dst[0], &upper[0], &lower[0], &h.order[0], lane, blocks)
			done = blocks * 2 * lane
		}
	}
	halveRest[uint8](dst, upper, lower, done, h.bands)
}

// halveRest is the portable code for a row of pixels with n bands, from sample done on.
func halveRest[T uint8 | uint16 | int16](row, upper, lower []byte, done, n int) {
	for dst, i := typed[T](row), done; i < len(dst); i += n {
		u, l := typed[T](upper)[2*i:][:2*n], typed[T](lower)[2*i:][:2*n]
		for c := range n {
			dst[i+c] = T((int(u[c]) + int(u[c+n]) + int(l[c]) + int(l[c+n]) + 2) >> 2)
		}
	}
}

// Reference implements Op.
func (h halved) Reference(in Planes) Planes {
	height, width := in[0].Dims()
	out := newPlanes(len(in), height/2, width/2)
	for c, plane := range out {
		plane.Apply(func(y, x int, _ float64) float64 {
			return float64(int(mat.Sum(in[c].Slice(2*y, 2*y+2, 2*x, 2*x+2))+2) >> 2)
		}, plane)
	}
	return out
}
