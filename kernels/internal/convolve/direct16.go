package convolve

import (
	"cmp"
	"math"
	"slices"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// direct16 does the arithmetic of Direct on eight samples at a time. It is for kernels without a shift
// whose positive products and whose negative products each add up to at most 15 bits.
type direct16 struct {
	Finish
	plus, minus partners
	signed      partners           // all taps, for the assembly
	zeros       [stripSamples]byte // zero samples, the partner of a tap without one
}

// partners are the taps of one sign, in pairs of equal weight.
type partners struct {
	taps      [][]tap
	pairs     []pair
	even, odd [stripSamples / swar.Size]uint64
}

// newDirect16 returns nil if the kernel is not suitable.
func newDirect16(taps []tap, f Finish) *direct16 {
	var plus, minus []tap
	most, least := max(f.Delta, 0), min(f.Delta, 0)
	for _, t := range taps {
		most, least = most+vec.White*max(t.weight, 0), least+vec.White*min(t.weight, 0)
		if t.weight > 0 {
			plus = append(plus, t)
		} else {
			t.weight = -t.weight
			minus = append(minus, t)
		}
	}
	if f.Shift > 0 || most > math.MaxInt16 || least < -math.MaxInt16 {
		return nil
	}
	return &direct16{Finish: f, plus: newPartners(plus), minus: newPartners(minus), signed: newSigned(taps)}
}

// newSigned pairs any two taps. The weight of a pair holds both weights as signed bytes. The result
// is empty if a weight does not fit.
func newSigned(taps []tap) (p partners) {
	for _, t := range taps {
		if t.weight < math.MinInt8 || t.weight > math.MaxInt8 {
			return partners{}
		}
	}
	for ; len(taps) > 0; taps = taps[min(2, len(taps)):] {
		weight := uint64(uint8(taps[0].weight))
		if len(taps) > 1 {
			weight |= uint64(uint8(taps[1].weight)) << 8
		}
		p.taps = append(p.taps, taps[:min(2, len(taps))])
		p.pairs = append(p.pairs, pair{weight: weight})
	}
	return p
}

// tapsBlock is the smallest number of samples that the assembly can compute.
const tapsBlock = 64

// row computes all samples of out, which starts at sample lo, in assembly. It returns false if the
// assembly is unavailable or out is too short.
func (s *direct16) row(out []byte, rows [][]byte, lo, channels int) bool {
	n := len(out)
	if !vec.HasAVX2() || n < tapsBlock || len(s.signed.pairs) == 0 {
		return false
	}
	const strip = 16 * stripSamples // limits the time of one call, which cannot be preempted
	for x := 0; x < n; x += strip {
		x := min(x, n-tapsBlock) // the last strip may overlap the one before
		s.taps(out[x:min(x+strip, n)], rows, lo+x, channels)
	}
	return true
}

// taps computes the samples of out, which starts at sample lo, in assembly.
func (s *direct16) taps(out []byte, rows [][]byte, lo, channels int) {
	n, pairs := len(out), s.signed.pairs
	for i, ts := range s.signed.taps {
		a := ts[0]
		b := ts[len(ts)-1] // the same as a if the tap is alone; its second weight is 0
		pairs[i].a, pairs[i].b = vec.At(rows[a.row], lo+a.right*channels, n), vec.At(rows[b.row], lo+b.right*channels, n)
	}
	first := vec.FirstByte(pairs)
	wide := vec.HasAVX512() && n >= 2*64
	switch {
	case wide && s.Abs:
		tapsAbsAVX512(&out[0], first, len(pairs), n, s.Delta)
	case wide:
		tapsAVX512(&out[0], first, len(pairs), n, s.Delta)
	case s.Abs:
		tapsAbsAVX2(&out[0], first, len(pairs), n, s.Delta)
	default:
		tapsAVX2(&out[0], first, len(pairs), n, s.Delta)
	}
}

func newPartners(taps []tap) (p partners) {
	slices.SortStableFunc(taps, func(a, b tap) int { return cmp.Compare(a.weight, b.weight) })
	for len(taps) > 0 {
		n := 1
		if len(taps) > 1 && taps[1].weight == taps[0].weight {
			n = 2
		}
		p.taps = append(p.taps, taps[:n])
		p.pairs = append(p.pairs, pair{weight: uint64(taps[0].weight)})
		taps = taps[n:]
	}
	return p
}

// point makes the pairs point to their n samples for the n results that start at sample lo.
func (p *partners) point(rows [][]byte, lo, channels int, zeros []byte) {
	n := len(zeros)
	for i, ts := range p.taps {
		p.pairs[i].a, p.pairs[i].b = vec.At(rows[ts[0].row], lo+ts[0].right*channels, n), vec.At(zeros, 0, n)
		if len(ts) == 2 {
			p.pairs[i].b = vec.At(rows[ts[1].row], lo+ts[1].right*channels, n)
		}
	}
}

// strip computes the samples of out, which starts at sample lo.
func (s *direct16) strip(out []byte, rows [][]byte, lo, channels int) {
	s.plus.point(rows, lo, channels, s.zeros[:len(out)])
	s.minus.point(rows, lo, channels, s.zeros[:len(out)])
	count := (len(out) - 1) / swar.Size
	even, odd := s.plus.even[:count], s.plus.odd[:count]
	evenMinus, oddMinus := s.minus.even[:count], s.minus.odd[:count]
	weigh(even, odd, s.plus.pairs)
	weigh(evenMinus, oddMinus, s.minus.pairs)
	more, less := uint64(max(s.Delta, 0))*swar.Ones, uint64(max(-s.Delta, 0))*swar.Ones
	first := vec.At(out, 0, count*swar.Size)
	for i, e := range even {
		swar.Store(first, i*swar.Size, swar.Interleave(s.lanes(e+more, evenMinus[i]+less), s.lanes(odd[i]+more, oddMinus[i]+less)))
	}
	for i := count * swar.Size; i < len(out); i++ {
		out[i] = s.of(int32(weighOne(i, s.plus.pairs)) - int32(weighOne(i, s.minus.pairs)))
	}
}

// lanes does in each lane what Finish does with one sum. It returns plus − minus, or its absolute
// value, saturated. delta is already included.
func (s *direct16) lanes(plus, minus uint64) uint64 {
	const sign = 0x8000 * swar.Ones
	// The set sign bit keeps the subtraction within its lane. Flipping it afterwards gives the
	// difference in two's complement.
	diff := ((plus | sign) - minus) ^ sign
	negative := diff & sign >> 15 // 1 in each lane
	all := negative * 0xffff
	if s.Abs {
		diff = (diff ^ all) + negative
	} else {
		diff &^= all
	}
	over := (diff + (0x8000-256)*swar.Ones) & sign >> 15
	return diff | over*0xff
}
