package objects

//go:generate sh ../../../kernels/_asm/generate internal/recipe/objects

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/simd"
)

// group has the sums of eight bands over an object's latest pixels, as vector instructions need them. Its zero value is empty.
type group struct {
	gaps, inverse, most, sum [8]uint32    // inverse is the complement of the least sample
	squares                  [2][4]uint64 // of the even and of the odd bands
}

const (
	// mostGrouped is the number of pixels for whose sums a group has room.
	mostGrouped = 1 << 16
	// overread is how many bytes after the last pixel a grouper may read.
	overread = 16
)

// grouper adds at most mostGrouped pixels of step bytes to the groups of an object. They must begin with the bands.
type grouper func(o *object, pixels []byte, step int)

// groups returns how many groups an object has. It is 0 without vector instructions for the samples.
func (l *Layout) groups() int {
	if !simd.Uses(simd.AVX2) || l.Type != dtype.Uint8 && l.Type != dtype.Uint16 || l.Bands < 2 {
		return 0
	}
	return (l.Bands + 7) / 8
}

// grouper returns nil if objects have no groups.
func (l *Layout) grouper() grouper {
	if l.groups() == 0 {
		return nil
	}
	add, missing := addBytesAVX2, uint32(math.MaxUint32)
	if l.Type == dtype.Uint16 {
		add = addWordsAVX2
	}
	if v, ok := l.Nodata.In(l.Type); ok {
		missing = uint32(v)
	}
	return func(o *object, pixels []byte, step int) {
		n := len(pixels) / step
		if o.grouped+n > mostGrouped {
			o.emptyGroups()
		}
		o.grouped += n
		add(&o.groups[0].gaps[0], len(o.groups), &pixels[0], n, step, missing)
	}
}

// emptyGroups moves the sums of the groups to the bands.
func (o *object) emptyGroups() {
	for i := 0; o.grouped > 0 && i < len(o.bands); i++ {
		b, g, k := &o.bands[i], &o.groups[i/8], i%8
		if count := o.grouped - int(g.gaps[k]); count > 0 {
			b.note(uint64(count), uint64(^g.inverse[k])^signBit, uint64(g.most[k])^signBit)
			b.sum, b.squares = b.sum.plus(wide{0, uint64(g.sum[k])}), b.squares.plus(wide{0, g.squares[k%2][k/2]})
		}
	}
	clear(o.groups)
	o.grouped = 0
}
