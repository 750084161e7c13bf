package kernels

import (
	"math"

	"halorun/kernels/dtype"
)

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
	whole := len(row) / wordsz * wordsz
	s, words := at(row, 0, len(row)), t.words
	for i := 0; i < whole; i += wordsz {
		w := load(s, i)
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
	lowest, highest, ok := t.extremesOf(a, b)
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

// extremesOf returns the extremes of the samples that count in two rows of the same length. If there are
// none, lowest is above highest. ok is false for integers without assembly: counting all is just as fast.
func (t *tally) extremesOf(a, b []byte) (lowest, highest float32, ok bool) {
	const most = 1 << 18 // assembly cannot be preempted
	vector := 32
	if path >= isaAVX512 && len(a) >= 64 {
		vector = 64
	}
	lowest, highest = infinity32, -infinity32
	include := func(samples []byte) {
		for i := range len(samples) / t.sample.Bytes() {
			if v := float32(t.sample.At(samples, i)); (v < lowest || v > highest) && v-v == 0 && v != t.missing {
				lowest, highest = min(lowest, v), max(highest, v)
			}
		}
	}
	switch vectors := path >= isaAVX2 && len(a) >= vector; {
	case !t.sample.IsFloat() && (!vectors || t.missing == t.missing):
		return 0, 0, false
	case !vectors:
		include(a)
		include(b)
	case t.sample == dtype.Uint8:
		routine := extremesAVX2
		if vector == 64 {
			routine = extremesAVX512
		}
		for _, row := range [...][]byte{a, b} {
			low, high := routine(&row[0], len(row))
			lowest, highest = min(lowest, float32(low)), max(highest, float32(high))
		}
	default:
		var ends [2 * 64]byte
		for i, n := 0, 0; i < len(a); i += n {
			i = min(i, len(a)-vector) // the last vector may overlap the one before
			n = min(most, (len(a)-i)/vector*vector)
			if vector == 64 {
				deepExtremesAVX512(&ends, &a[i], &b[i:][:n][0], n, int(t.sample), t.missing)
			} else {
				deepExtremesAVX2(&ends, &a[i], &b[i:][:n][0], n, int(t.sample), t.missing)
			}
			include(ends[:2*vector])
		}
	}
	return lowest, highest, true
}

func (t *tally) countFloats(row []byte) {
	lowest, highest, _ := t.extremesOf(t.halves(row))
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
