package distance

import (
	"math"
	"math/bits"

	"halorun/kernels/dtype"
	"halorun/kernels/label"
)

// marks has a bit for each target of a row, and then one for each missing pixel. Both halves fill
// whole words.
type marks []uint64

func (m marks) targets() []uint64 { return m[:len(m)/2] }
func (m marks) missing() []uint64 { return m[len(m)/2:] }

func (r Rule) words() int { return (r.Width + 63) / 64 }

// MarkBytes returns the size of the marks of a row.
func (r Rule) MarkBytes() int { return 2 * 8 * r.words() }

// LocalBytes returns how much of a row a Plane needs. It always fits into a row of the result.
func (r Rule) LocalBytes() int {
	switch {
	case r.Labels:
		return r.Width * r.PixelBytes()
	case r.MayBeMissing():
		return 2 * r.packedBytes()
	}
	return r.packedBytes()
}

// packedBytes returns the size of a half of the marks, in whole bytes.
func (r Rule) packedBytes() int { return (r.Width + 7) / 8 }

// Marker finds the targets and the missing pixels of rows. Only one goroutine may use it at a time.
type Marker struct {
	rule    Rule
	objects *label.Marker
	marks   []byte
}

// NewMarker returns a Marker.
func NewMarker(r Rule) *Marker {
	return &Marker{r, label.NewMarker(label.Rule{}, r.Width, r.Samples), make([]byte, r.MarkBytes())}
}

// Mark writes the marks of a row of the input.
func (m *Marker) Mark(dst, row []byte) {
	clear(dst)
	own := marks(dtype.View[uint64](dst))
	targets, missing := own.targets(), own.missing()
	m.objects.Mark(dst, row)
	m.objects.MarkMissing(missing, row)

	for i := range targets {
		missing[i] &^= targets[i] // another band makes it an object
		if m.rule.Inside {
			targets[i] ^= 1<<(m.rule.Width-64*i) - 1
		}
	}
}

// Local writes what Plane.Put needs of a row of the input.
func (m *Marker) Local(dst, row []byte) {
	if m.rule.Labels {
		copy(dst, row)
		return
	}
	m.Mark(m.marks, row)
	half := copy(dst, m.marks[:m.rule.packedBytes()])
	copy(dst[half:m.rule.LocalBytes()], m.marks[len(m.marks)/2:])
}

// unpack writes the marks of a result of Local. The bits beyond the width must already be 0.
func (m *Marker) unpack(dst, local []byte) {
	if m.rule.Labels {
		m.Mark(dst, local)
		return
	}
	half := copy(dst, local[:m.rule.packedBytes()])
	copy(dst[len(dst)/2:], local[half:])
}

// gaps yields the ranges of columns between the words that have only targets.
func gaps(targets []uint64, width int) func(yield func(lo, hi int) bool) {
	return func(yield func(lo, hi int) bool) {
		for i := 0; i < len(targets); i++ {
			first := i
			for i < len(targets) && targets[i] != math.MaxUint64 {
				i++
			}
			if i > first && !yield(64*first, min(64*i, width)) {
				return
			}
		}
	}
}

// columns yields the columns whose bits are set in word i of a row.
func columns(i int, word uint64) func(yield func(int) bool) {
	return func(yield func(int) bool) {
		for ; word != 0 && yield(64*i+bits.TrailingZeros64(word)); word &= word - 1 {
		}
	}
}
