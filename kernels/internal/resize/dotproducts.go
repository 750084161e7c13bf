package resize

import (
	"cmp"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/vec"
	"halorun/kernels/simd"
)

type dotRoutine func(dst, src, blocks, table *byte, count, rounds, step int)

// group is a rowRoutine.
func (run dotRoutine) group(rows rowGroup, blocks, table *byte, count, rounds, step int) {
	for i := 0; i < groupRows && rows[0][i] != nil; i++ {
		run(rows[0][i], rows[1][i], blocks, table, count, rounds, step)
	}
}

// dotCodes has the routines of AVX-512 that compute means of many neighbours, for each number of
// bands.
var dotCodes = map[int]dotRoutine{
	1: acrossDots1AVX512, 3: acrossDots3AVX512, 4: acrossDots4AVX512,
}

// wordDotCodes has the routines of AVX2 that compute means of many neighbours.
var wordDotCodes = map[int]dotRoutine{
	1: acrossDots1AVX2, 3: acrossDots3AVX2, 4: acrossDots4AVX2,
}

const (
	dotPixels = 4  // in a block
	dotParts  = 3  // of a weight, signed bytes from the highest to the lowest
	dotVector = 64 // bytes
)

// newMeanTable returns the table for means of whole windows. If a vector cannot pick the samples of
// several results, because windows are large, it computes single pixels.
func newMeanTable(by simd.Path, w windows, in, bands int) *rowTable {
	const surelyLarge = 32 // taps
	var t *rowTable
	if w.taps < surelyLarge {
		if t = newRowTable(rowCodes[by].means, w, in, bands); t != nil && t.copies == nil {
			return t
		}
	}
	var dots *rowTable
	if by == simd.AVX512 {
		dots = newByteDots(w, in, bands)
	}
	if dots == nil && by >= simd.AVX2 {
		dots = newWordDots(w, in, bands)
	}
	if dots == nil && t == nil {
		return newRowTable(rowCodes[by].means, w, in, bands)
	}
	return cmp.Or(dots, t)
}

// newWordDots returns the table for wordDotCodes, or nil.
func newWordDots(w windows, in, bands int) *rowTable {
	const taps = 8 // in a round
	rounds := (w.taps + taps - 1) / taps
	if rounds*taps > in || wordDotCodes[bands] == nil {
		return nil
	}
	w = w.widened(rounds*taps, in)
	dots := &rowTable{run: wordDotCodes[bands].group, rounds: rounds, step: taps * bands, size: 4 * w.taps, group: bands}
	dots.blocks, dots.table = make([]rowBlock, len(w.first)), vec.Aligned(len(w.first)*dots.size)
	for i, first := range w.first {
		dots.blocks[i].source[0], dots.blocks[i].result = first*int32(bands), int32(i*bands)
	}
	words := dtype.View[int16](dots.table)
	for i, weight := range w.weights {
		at := i/4*8 + i%4
		words[at], words[at+4] = int16(weight>>8), int16(weight&255)
	}
	return dots
}

// newByteDots returns the table for dotCodes, or nil.
func newByteDots(w windows, in, bands int) *rowTable {
	taps := 16 // in a round
	if bands == 1 {
		taps = dotVector
	}
	rounds := (w.taps + taps - 1) / taps
	if rounds*taps > in || len(w.first) < dotPixels || dotCodes[bands] == nil {
		return nil
	}
	w = w.widened(rounds*taps, in)
	dots := &rowTable{run: dotCodes[bands].group, rounds: rounds, step: taps * bands, group: dotPixels * bands}
	dots.blocks = make([]rowBlock, (len(w.first)+dotPixels-1)/dotPixels)
	pixelSize := rounds * dotParts * dotVector
	dots.size = dotPixels * pixelSize
	dots.table = vec.Aligned(len(dots.blocks) * dots.size)
	for b := range dots.blocks {
		first := min(b*dotPixels, len(w.first)-dotPixels)
		dots.blocks[b].result = int32(first * bands)
		for p := range dotPixels {
			dots.blocks[b].source[p] = w.first[first+p] * int32(bands)
			table := dots.table[b*dots.size+p*pixelSize:][:pixelSize]
			for i, weight := range w.weights[(first+p)*w.taps:][:w.taps] {
				vectors := table[i/taps*dotParts*dotVector:]
				for part := dotParts - 1; part >= 0; part-- {
					low := int8(weight)
					weight = (weight - int32(low)) >> 8
					for band := range bands { // the same in the lane of each
						vectors[part*dotVector+band*taps+i%taps] = byte(low)
					}
				}
			}
		}
	}
	return dots
}
