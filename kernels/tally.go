package kernels

import (
	"math"
	"slices"

	"halorun/kernels/dtype"
)

// tally counts samples for a histogram, in one goroutine. It leaves out those that are missing or not finite.
type tally struct {
	sample   dtype.Type
	missing  float32 // NaN if no sample is
	extremes bool    // only the lowest and the highest sample must be counted

	lowest, highest int // keys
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
	if t.lowest, t.highest = keysOf(p.Type); p.Type.IsFloat() {
		t.counts = make([]int64, floatBins)
	} else {
		t.counts, t.words = make([]int64, t.highest-t.lowest+1), new([1 << 16]uint32)
	}
	return t
}

// count returns the counter of a key.
func (t *tally) count(key int) *int64 { return &t.counts[key>>t.shift&(len(t.counts)-1)] }

// add counts the samples of a row.
func (t *tally) add(row []byte) {
	if t.sample.IsFloat() {
		t.countFloats(row)
	} else if !t.extremes || !t.countExtremes(row) {
		t.countWords(row)
	}
}

func (t *tally) countWords(row []byte) {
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

// countExtremes counts the lowest and the highest integer of a row, and reports whether it could. Without
// vector instructions, counting all is just as fast.
func (t *tally) countExtremes(row []byte) bool {
	var lowest, highest int
	switch bytes := t.sample == dtype.Uint8; {
	case path < isaAVX2 || len(row) < 32 || bytes && t.missing == t.missing:
		return false
	case bytes && path >= isaAVX512 && len(row) >= 64:
		lowest, highest = extremesAVX512(&row[0], len(row))
	case bytes:
		lowest, highest = extremesAVX2(&row[0], len(row))
	default:
		low, high := t.extremesOf(row)
		if low > high {
			return true
		}
		lowest, highest = int(low), int(high)
	}
	*t.count(lowest)++
	*t.count(highest)++
	return true
}

// extremesOf returns the extremes of the samples that count, which have more than 8 bits. If there are
// none, lowest is above highest.
func (t *tally) extremesOf(row []byte) (lowest, highest float32) {
	lowest, highest = infinity32, -infinity32
	n, done := len(row)/t.sample.Bytes(), 0
	for path >= isaAVX2 && n-done >= deepBlock {
		const most = 1 << 16 // assembly cannot be preempted
		var ends [2 * 64]byte
		some, lanes, from := min(most, (n-done)/deepBlock*deepBlock), 8, &row[done*t.sample.Bytes()]
		if path >= isaAVX512 {
			lanes = 16
			deepExtremesAVX512(&ends[0], from, some, int(t.sample), &[9]float32{t.missing}, false)
		} else {
			deepExtremesAVX2(&ends[0], from, some, int(t.sample), &[9]float32{t.missing}, false)
		}
		lowest = min(lowest, slices.Min(typed[float32](ends[:])[:lanes]))
		highest = max(highest, slices.Max(typed[float32](ends[64:])[:lanes]))
		done += some
	}
	for i := done; i < n; i++ {
		if v := float32(t.sample.At(row, i)); (v < lowest || v > highest) && v-v == 0 && v != t.missing {
			lowest, highest = min(lowest, v), max(highest, v)
		}
	}
	return lowest, highest
}

func (t *tally) countFloats(row []byte) {
	lowest, highest := t.extremesOf(row)
	if lowest > highest {
		return
	}
	t.widen(min(t.lowest, floatKey(lowest)), max(t.highest, floatKey(highest)))
	samples := typed[float32](row)
	if t.extremes {
		samples = []float32{lowest, highest}
	}
	counts, shift, missing := (*[floatBins]int64)(t.counts), t.shift&63, t.missing
	for _, v := range samples {
		if v >= lowest && v <= highest && v != missing {
			counts[floatKey(v)>>shift&(floatBins-1)]++
		}
	}
}

// widen makes room for a range of keys that includes the present one.
func (t *tally) widen(lowest, highest int) {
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
	t.emptyWords()
	for bin := t.lowest >> t.shift; bin <= t.highest>>t.shift; bin++ {
		if t.sample.IsFloat() || float32(bin) != t.missing {
			h.counts[bin>>(h.shift-t.shift)-h.lowest>>h.shift] += *t.count(bin << t.shift)
		}
	}
}
