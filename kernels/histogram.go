package kernels

import (
	"math"

	"halorun/kernels/dtype"
	"halorun/kernels/internal/perpixel"
	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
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

// extremeKeys returns the lowest and the highest key of all ranks. Peers can only add, so the ranks
// find each key byte by byte, from the highest. A rank votes for its own next byte if its higher
// bytes equal those found so far. The greatest byte with a vote wins.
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

// tally counts samples for a histogram, in one goroutine. It leaves out those that are missing or not finite.
type tally struct {
	sample   dtype.Type
	missing  float32 // NaN if no sample is
	extremes bool    // only the lowest and the highest sample must be counted

	lowest, highest int // keys; integers in counts are not included
	shift           int
	counts          []int64 // index: key>>shift, modulo their number

	// words counts 16 bits at a time: one sample, or a pair of 8-bit samples, which takes half as many steps.
	words *[1 << 16]uint32
	room  int64 // how many more words can be counted without overflow
}

const wordsRoom = math.MaxUint32

func newTally(p Pixel, extremes bool) *tally {
	t := &tally{sample: p.Type, missing: float32(math.NaN()), extremes: extremes, room: wordsRoom}
	if v, ok := p.Nodata.In(p.Type); ok {
		t.missing = float32(v)
	}
	t.lowest, t.highest = noKeys()
	if p.Type.IsFloat() && !extremes {
		t.counts = make([]int64, floatBins)
	}
	return t
}

// count returns the counter of a key.
func (t *tally) count(key int) *int64 { return &t.counts[key>>t.shift&(len(t.counts)-1)] }

// add counts the samples of a row.
func (t *tally) add(row []byte) {
	switch {
	case t.extremes:
		t.addTwo(t.halves(row))
	case t.sample.IsFloat():
		t.countFloats(row)
	default:
		t.countWords(row)
	}
}

// halves returns two parts of the same length that cover a row.
func (t *tally) halves(row []byte) (a, b []byte) {
	n := (len(row)/t.sample.Bytes() + 1) / 2 * t.sample.Bytes()
	return row[:n], row[len(row)-n:]
}

func (t *tally) countWords(row []byte) {
	if t.words == nil {
		t.counts, t.words = make([]int64, 1<<(8*t.sample.Bytes())), new([1 << 16]uint32)
	}
	if t.room < int64(len(row)) {
		t.emptyWords()
	}
	t.room -= int64(len(row))
	whole := len(row) / swar.Size * swar.Size
	s, words := vec.At(row, 0, len(row)), t.words
	for i := 0; i < whole; i += swar.Size {
		w := swar.Load(s, i)
		words[uint16(w)]++
		words[uint16(w>>16)]++
		words[uint16(w>>32)]++
		words[uint16(w>>48)]++
	}
	for i := whole / t.sample.Bytes(); i < len(row)/t.sample.Bytes(); i++ {
		*t.count(int(t.sample.At(row, i)))++
	}
}

// emptyWords moves the counts of words to counts.
func (t *tally) emptyWords() {
	if t.room == wordsRoom {
		return
	}
	for word, n := range t.words {
		if t.sample != dtype.Uint8 {
			t.counts[word] += int64(n)
			continue
		}
		t.counts[word&0xff] += int64(n)
		t.counts[word>>8] += int64(n)
	}
	clear(t.words[:])
	t.room = wordsRoom
}

// addTwo counts two rows of the same length, of which only the extremes are needed. Memory delivers two
// distant rows faster than one after the other.
func (t *tally) addTwo(a, b []byte) {
	if t.sample == dtype.Uint8 && t.highest-t.lowest == math.MaxUint8 { // as soon happens in most photographs
		return
	}
	lowest, highest, ok := perpixel.ExtremesOf(t.sample, t.missing, a, b)
	switch {
	case !ok:
		t.countWords(a)
		t.countWords(b)
	case lowest <= highest:
		t.lowest, t.highest = min(t.lowest, keyOf(t.sample, lowest)), max(t.highest, keyOf(t.sample, highest))
	}
}

// ends returns the lowest and the highest key.
func (t *tally) ends() (lowest, highest int) {
	if t.words == nil {
		return t.lowest, t.highest
	}
	h := integerHistogram(t.sample)
	t.addTo(h)
	if h.total() == 0 {
		return t.lowest, t.highest
	}
	least, most := h.within(0)
	return min(t.lowest, int(least)), max(t.highest, int(most))
}

func (t *tally) countFloats(row []byte) {
	left, right := t.halves(row)
	lowest, highest, _ := perpixel.ExtremesOf(t.sample, t.missing, left, right)
	if lowest > highest {
		return
	}
	t.widen(floatKey(lowest), floatKey(highest))
	counts, shift, missing := (*[floatBins]int64)(t.counts), t.shift&63, t.missing
	for _, v := range typed[float32](row) {
		if v >= lowest && v <= highest && v != missing {
			counts[floatKey(v)>>shift&(floatBins-1)]++
		}
	}
}

// widen makes room for a range of keys, beside the present one.
func (t *tally) widen(lowest, highest int) {
	lowest, highest = min(lowest, t.lowest), max(highest, t.highest)
	shift := shiftFor(lowest, highest)
	if shift != t.shift && t.lowest <= t.highest {
		merged := make([]int64, floatBins)
		for bin := t.lowest >> t.shift; bin <= t.highest>>t.shift; bin++ {
			merged[bin>>(shift-t.shift)&(floatBins-1)] += *t.count(bin << t.shift)
		}
		t.counts = merged
	}
	t.lowest, t.highest, t.shift = lowest, highest, shift
}

// addTo adds the counts to a histogram that includes their keys.
func (t *tally) addTo(h *histogram) {
	if t.words == nil {
		for bin := t.lowest >> t.shift; bin <= t.highest>>t.shift; bin++ {
			h.counts[bin>>(h.shift-t.shift)-h.lowest>>h.shift] += *t.count(bin << t.shift)
		}
		return
	}
	t.emptyWords()
	counts, lowest, missing := t.counts, h.lowest, t.missing
	for bin := range h.counts {
		if float32(lowest+bin) != missing {
			h.counts[bin] += counts[(lowest+bin)&(len(counts)-1)]
		}
	}
}
