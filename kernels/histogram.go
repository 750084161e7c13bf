package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

// histogram counts samples by their keys. The key of an integer is its value, and each has a bin.
//
// The key of a float32 is its place among all float32, counted from 0. Each bin has 2^shift consecutive
// keys, with the least shift for which floatBins bins reach from the lowest to the highest sample. So
// bins are narrow if samples are close together, and an outlier costs little: they are never wider than
// 1/512 of their values. Bins can be merged exactly, so the order of counting does not matter.
type histogram struct {
	sample          dtype.Type
	lowest, highest int // keys
	shift           int
	counts          []int64
}

const floatBins = 1 << 18

func newHistogram(t dtype.Type, lowest, highest int) *histogram {
	h := &histogram{sample: t, lowest: lowest, highest: highest, shift: shiftFor(lowest, highest)}
	h.counts = make([]int64, max(0, highest>>h.shift-lowest>>h.shift+1))
	return h
}

func shiftFor(lowest, highest int) (shift int) {
	for highest>>shift-lowest>>shift >= floatBins {
		shift++
	}
	return shift
}

// integerHistogram returns a histogram with a bin for each integer of a type.
func integerHistogram(t dtype.Type) *histogram {
	least, most := t.Range()
	return newHistogram(t, int(least), int(most))
}

// extremesHistogram returns a histogram that knows only its ends.
func extremesHistogram(t dtype.Type, lowest, highest int) *histogram {
	if lowest > highest {
		return &histogram{}
	}
	const bySign = 32
	return &histogram{t, lowest, highest, bySign, []int64{1, 1}[:highest>>bySign-lowest>>bySign+1]}
}

// noKeys returns an empty range.
func noKeys() (lowest, highest int) { return math.MaxInt32, math.MinInt32 }

func keyOf(t dtype.Type, v float32) int {
	if t.IsFloat() {
		return floatKey(v)
	}
	return int(v)
}

func floatKey(v float32) int {
	bits := int32(math.Float32bits(v))
	sign := bits >> 31
	return int((bits&math.MaxInt32 ^ sign) - sign)
}

// bin returns the bin of a sample, or the nearest one.
func (h *histogram) bin(v float64) int {
	return min(max(keyOf(h.sample, float32(v)), h.lowest), h.highest)>>h.shift - h.lowest>>h.shift
}

// values returns the least and the greatest sample of a bin.
func (h *histogram) values(bin int) (least, most float64) {
	value := func(key int) float64 {
		key = min(max(key, h.lowest), h.highest)
		if !h.sample.IsFloat() {
			return float64(key)
		}
		return math.Copysign(float64(math.Float32frombits(uint32(max(key, -key)))), float64(key))
	}
	first := (h.lowest>>h.shift + bin) << h.shift
	return value(first), value(first + 1<<h.shift - 1)
}

func (h *histogram) total() (n int64) {
	for _, count := range h.counts {
		n += count
	}
	return n
}

// extremeKeys returns the lowest and the highest key of all ranks. Peers can only add, so the ranks vote
// for one byte after the other, if the bytes before it are their own.
func extremeKeys(peers Peers, lowest, highest int) (int, int, error) {
	own, all := [2]int{math.MaxInt32 - lowest, highest - math.MinInt32}, [2]int{} // the greatest are wanted
	for shift := 24; shift >= 0; shift -= 8 {
		votes := make([]int64, 2*256)
		for i, v := range own {
			if v>>(shift+8) == all[i]>>(shift+8) {
				votes[256*i+v>>shift&255] = 1
			}
		}
		if err := peers.Sum(votes); err != nil {
			return 0, 0, err
		}
		for i := range all {
			digit := 255
			for digit > 0 && votes[256*i+digit] == 0 {
				digit--
			}
			all[i] |= digit << shift
		}
	}
	return math.MaxInt32 - all[0], all[1] + math.MinInt32, nil
}
