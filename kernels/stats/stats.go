// Package stats measures the bands of an image. The results do not depend on the order of rows, nor on how
// rows are shared, because all that is added up is an integer.
//
// Percentiles are exact. Each pass over the image finds more leading bits of the samples that they need,
// from a histogram of the samples that begin with the bits known so far.
//
// These bits are those of a sample's key: an unsigned integer of the same size that sorts as the
// samples do. The leading bits that are known so far are the key's prefix.
package stats

import (
	"math"
	"math/bits"
	"slices"

	"halorun/kernels/dtype"
)

// Percents are the percentiles of a Band.
var Percents = [...]float64{0.5, 2, 25, 50, 75, 98, 99.5}

// Band describes the valid samples of a band, and counts the others. Without valid samples, all floats are
// NaN.
type Band struct {
	Valid, Nodata, NaN, Infinite int64

	Min, Max, Mean float64
	Deviation      float64                // the root of the mean square: numpy.std
	Percentiles    [len(Percents)]float64 // interpolated between the two nearest samples: numpy.percentile
}

const (
	mostBins = 1 << 20 // of all histograms of a pass
	mostBits = 16      // that one pass finds
	// wanted is the number of samples that are searched in a band: the extremes, and two for each percentile.
	wanted = 2 + 2*len(Percents)
)

// Survey is the state between passes. Tallies of a pass may be filled concurrently.
type Survey struct {
	kind        dtype.Type
	nodata      float64 // NaN if there is none
	nanIsNodata bool
	bands       []band
	known       int // bits of the wanted samples
	step        int // bits that this pass finds
	size        int // of a Tally
}

type band struct {
	Band
	centre   float64          // is subtracted before squares are taken, so that they do not cancel
	samples  [wanted]searched // the minimum, the maximum, and the two around each percentile
	prefixes []uint64         // of the samples, each once; each has a histogram
	slots    [256]uint8       // a hash table of their indexes plus 1
	start    int              // of its part of a Tally
}

// searched is a sample whose value is being searched, such as the minimum. It has the index after,
// from 0, among the sorted samples whose keys begin with prefix.
type searched struct {
	prefix uint64
	after  int64
}

// New returns a Survey before its first pass. One band stands for all samples of an image together.
func New(kind dtype.Type, bands int, nodata dtype.Nodata) *Survey {
	s := &Survey{kind: kind, nodata: math.NaN(), bands: make([]band, bands)}
	if v, ok := nodata.In(kind); ok {
		s.nodata, s.nanIsNodata = v, v != v
	}
	s.plan()
	return s
}

// plan lays out the next pass.
func (s *Survey) plan() {
	histograms := 0
	for i := range s.bands {
		b := &s.bands[i]
		b.prefixes, b.slots = b.prefixes[:0], [256]uint8{}
		for _, sample := range b.samples {
			if !slices.Contains(b.prefixes, sample.prefix) {
				b.prefixes = append(b.prefixes, sample.prefix)
				slot := uint8(sample.prefix)
				for b.slots[slot] != 0 {
					slot++
				}
				b.slots[slot] = uint8(len(b.prefixes))
			}
		}
		histograms += len(b.prefixes)
	}
	s.step, s.size = min(8*s.kind.Bytes()-s.known, mostBits, bits.Len(uint(mostBins/histograms))-1), 0
	for i := range s.bands {
		s.bands[i].start = s.size
		s.size += firstBin + len(s.bands[i].prefixes)<<s.step
	}
}

// Done reports whether no further pass is needed.
func (s *Survey) Done() bool { return s.step == 0 }

// Last reports whether the present pass is the last one.
func (s *Survey) Last() bool { return s.known+s.step == 8*s.kind.Bytes() }

// TallyBytes returns the largest size of a Tally, in this or any later pass.
func (s *Survey) TallyBytes() int {
	if s.Last() {
		return 8 * s.size
	}
	return 8 * (mostBins + len(s.bands)*firstBin)
}

// Finish ends a pass. t must have counted each row once.
func (s *Survey) Finish(t Tally) {
	for i := range s.bands {
		b := &s.bands[i]
		own := t[b.start:]
		if s.known == 0 {
			b.count(own, s.step)
			if s.nanIsNodata {
				b.Nodata, b.NaN = b.NaN, 0
			}
		}
		b.Mean, b.Deviation = moments(own, b.Valid, b.centre)
		if b.Mean-b.Mean == 0 {
			b.centre = b.Mean
		}
		for j := range b.samples {
			sample := &b.samples[j]
			histogram := own[firstBin+slices.Index(b.prefixes, sample.prefix)<<s.step:][:1<<s.step]
			bin := 0
			for ; bin < len(histogram)-1 && sample.after >= histogram[bin]; bin++ {
				sample.after -= histogram[bin]
			}
			sample.prefix = sample.prefix<<s.step | uint64(bin)
		}
	}
	s.known += s.step
	s.plan()
}

// count takes the numbers of samples from the first pass, and chooses those to search.
func (b *band) count(own Tally, step int) {
	b.Nodata, b.NaN, b.Infinite = own[nodataCount], own[nanCount], own[infiniteCount]
	for _, n := range own[firstBin:][:1<<step] {
		b.Valid += n
	}
	b.samples[1].after = b.Valid - 1
	for i := range Percents {
		below, _ := b.place(i)
		b.samples[2+2*i].after, b.samples[3+2*i].after = below, min(below+1, b.Valid-1)
	}
}

// place returns where a percentile lies among the sorted samples.
func (b *band) place(percentile int) (below int64, share float64) {
	whole, share := math.Modf(float64(b.Valid-1) * Percents[percentile] / 100)
	return int64(whole), share
}

// Bands returns the results of a Survey that is Done.
func (s *Survey) Bands() []Band {
	all := make([]Band, len(s.bands))
	for i, b := range s.bands {
		var v [wanted]float64
		for j, sample := range b.samples {
			v[j] = valueOf(sample.prefix, s.kind)
			if b.Valid == 0 {
				v[j] = math.NaN()
			}
		}
		b.Min, b.Max = v[0], v[1]
		for j := range Percents {
			_, share := b.place(j)
			half := v[3+2*j]/2 - v[2+2*j]/2 // the whole difference may overflow
			b.Percentiles[j] = v[2+2*j] + float64(2*share*half)
		}
		all[i] = b.Band
	}
	return all
}
