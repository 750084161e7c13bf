package features

import (
	"math/bits"

	"halorun/kernels/simd"
)

// path is the instruction set in use. A job reports a wrong choice.
var path, _ = simd.Chosen()

func fast() bool { return path >= simd.AVX2 }

// addWeighted adds weight × row to the first sums.
func addWeighted(sums []int32, row []byte, weight int32) {
	sums, done := sums[:len(row)], 0
	if len(row) >= 8 && fast() {
		done = len(row) &^ 7
		addWeightedAVX2(&sums[0], &row[0], done, int(weight))
	}
	for i := done; i < len(row); i++ {
		sums[i] += weight * int32(row[i])
	}
}

// shiftIn shifts each word down by a byte, and makes its rounded sum>>16 the highest. It clears the sums.
func shiftIn(words []uint32, sums []int32) {
	words, done := words[:len(sums)], 0
	if len(sums) >= 8 && fast() {
		done = len(sums) &^ 7
		shiftInAVX2(&words[0], &sums[0], done)
	}
	for i := done; i < len(sums); i++ {
		words[i], sums[i] = words[i]>>8|uint32(sums[i]+1<<15)>>16<<24, 0
	}
}

// Nearest returns the index of the first of others with the least Hamming distance from a, and that
// distance. others may have up to 65,536 elements. If it is empty, the distance is above 128.
func (a Bits) Nearest(others []Bits) (index, distance int) {
	least, done := 129<<16, 0
	if len(others) >= 4 && fast() {
		var lanes [4]uint64
		done = len(others) &^ 3
		nearestAVX2(&lanes, &a[0], &others[0][0], done)
		least = int(min(lanes[0], lanes[1], lanes[2], lanes[3]))
	}
	for i := done; i < len(others); i++ {
		least = min(least, (bits.OnesCount64(a[0]^others[i][0])+bits.OnesCount64(a[1]^others[i][1]))<<16|i)
	}
	return least & 0xffff, least >> 16
}

// dotsAtOnce is how many bytes one call of assembly reads, since Go cannot preempt it.
const dotsAtOnce = 1 << 20

// Dots sets dots[i] to the dot product of q and rows[i*stride:]. No value may be −128.
func Dots(dots []int32, q, rows []int8, stride int) {
	if len(dots) == 0 {
		return
	}
	rows = rows[:(len(dots)-1)*stride+len(q)]
	done := 0
	if len(q) >= 8 && fast() {
		done = len(q) &^ 7
		for i, n := 0, dotsAtOnce/done+1; i < len(dots); i += n {
			dotsAVX2(&dots[i], &q[0], &rows[i*stride], done, stride, min(n, len(dots)-i))
		}
	} else {
		clear(dots)
	}
	if q = q[done:]; len(q) == 0 {
		return
	}
	for i := range dots {
		row, sum := rows[i*stride+done:][:len(q)], int32(0)
		for j, v := range q {
			sum += int32(v) * int32(row[j])
		}
		dots[i] += sum
	}
}
