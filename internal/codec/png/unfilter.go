package png

import "halorun/kernels/simd"

// maxCallBytes limits the work of each call of an assembly routine, so that it takes far less than
// a millisecond. The Go scheduler cannot interrupt such calls.
const maxCallBytes = 64 << 10

// fast reports whether there are assembly routines for this processor. An invalid choice in the
// environment is reported where the kernels run.
func fast() bool { return simd.Uses(simd.AVX2) }

// pixelRoutine undoes a filter for n pixels; see the assembly.
type pixelRoutine func(row, above *byte, n int)

// pixelRoutines returns the routines for pixels of the given size, by filter, and how many bytes
// they access after the last pixel. Where plain Go is as fast, there is no routine.
func pixelRoutines(size int) (routines [5]pixelRoutine, reach int) {
	switch size {
	case 2:
		return [5]pixelRoutine{1: unfilterSub2AVX2, 3: unfilterAverage2AVX2, 4: unfilterPaeth2AVX2}, 2
	case 3:
		return [5]pixelRoutine{1: unfilterSub3AVX2, 3: unfilterAverage3AVX2, 4: unfilterPaeth3AVX2}, 4
	case 4:
		return [5]pixelRoutine{1: unfilterSub4AVX2, 3: unfilterAverage4AVX2, 4: unfilterPaeth4AVX2}, 4
	case 6:
		return [5]pixelRoutine{1: unfilterSub6AVX2, 3: unfilterAverage6AVX2, 4: unfilterPaeth6AVX2}, 8
	case 8:
		return [5]pixelRoutine{1: unfilterSub8AVX2, 3: unfilterAverage8AVX2, 4: unfilterPaeth8AVX2}, 8
	}
	return routines, 0
}

// unfilterer undoes the filters of rows. A pixel has size bytes.
type unfilterer struct {
	size     int
	fast     bool
	routines [5]pixelRoutine
	reach    int
}

func newUnfilterer(size int) *unfilterer {
	u := &unfilterer{size: size, fast: fast()}
	if u.fast {
		u.routines, u.reach = pixelRoutines(size)
	}
	return u
}

// Filter types.
const (
	filterNone = iota
	filterSub
	filterUp
	filterAverage
	filterPaeth
	filters // number of filters
)

// undo undoes a filter in place. If above is nil, it counts as zeros.
func (u *unfilterer) undo(filter byte, row, above []byte) {
	switch {
	case filter == filterNone:
	case above == nil:
		u.undoFirst(filter, row)
	case filter == filterUp:
		u.undoUp(row, above[:len(row)])
	default:
		u.undoPixels(filter, row, above[:len(row)])
	}
}

func (u *unfilterer) undoFirst(filter byte, row []byte) {
	switch filter {
	case filterSub, filterPaeth:
		u.undoPixels(filterSub, row, row) // the routine ignores the row above
	case filterAverage:
		for i := u.size; i < len(row); i++ {
			row[i] += row[i-u.size] / 2
		}
	}
}

func (u *unfilterer) undoUp(row, above []byte) {
	done := 0
	if u.fast {
		for len(row)-done >= 32 {
			n := min(len(row)-done, maxCallBytes) &^ 31
			unfilterUpAVX2(&row[done], &above[done], n)
			done += n
		}
	}
	addRow(row[done:], above[done:])
}

func (u *unfilterer) undoPixels(filter byte, row, above []byte) {
	n := u.size
	switch filter { // the first pixel has no left neighbour
	case filterAverage:
		for i := range n {
			row[i] += above[i] / 2
		}
	case filterPaeth:
		addRow(row[:n], above[:n])
	}
	at := n
	if f := u.routines[filter]; f != nil {
		// The routines also access the reach bytes after the last pixel, which must belong to the
		// row.
		for len(row)-at >= u.size+u.reach {
			pixels := min((len(row)-at-u.reach)/u.size, maxCallBytes/8)
			f(&row[at], &above[at], pixels)
			at += pixels * u.size
		}
	}
	switch filter {
	case filterSub:
		undoSub(row, at, u.size)
	case filterAverage:
		undoAverage(row, above, at, u.size)
	case filterPaeth:
		undoPaeth(row, above, at, u.size)
	}
}
