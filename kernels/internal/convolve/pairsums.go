package convolve

import (
	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// pair is two rows of samples, starting at a and b, that have the same weight in a sum.
type pair struct {
	a, b   *byte
	weight uint64
}

// weigh adds up rows of samples: Σ weight·(a+b) over the pairs. Of each eight samples, the sums of
// samples 0, 2, 4 and 6 go to the 16-bit lanes of a word in even, those of 1, 3, 5 and 7 to a word
// in odd. Each sum must fit into 16 bits. All pointers must be valid for 8·len(even)+1 bytes.
func weigh(even, odd []uint64, pairs []pair) {
	const block = 4 // words
	blocks := 0
	if vec.HasAVX2() {
		blocks = len(even) / block
	}
	if blocks > 0 {
		weighAVX2(&even[0], &odd[0], vec.FirstByte(pairs), len(pairs), blocks)
	}
	weighWords(even[blocks*block:], odd[blocks*block:], blocks*block*swar.Size, pairs)
}

// weighWords is the portable weigh, for the samples from byte x on. With the even samples E in the
// lanes and the odd samples O, whole words add up to E + O<<8 modulo 2^64, so that carries between
// lanes do no harm. Subtracting O<<8 at the end saves masking the even samples.
func weighWords(even, odd []uint64, x int, pairs []pair) {
	if len(pairs)%2 == 1 {
		weighPair(even, odd, pairs[0].from(x))
		pairs = pairs[1:]
	} else {
		clear(even)
		clear(odd)
	}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		addTwoPairs(even, odd, pairs[0].from(x), pairs[1].from(x))
	}
	odd = odd[:len(even)]
	for i, o := range odd {
		even[i] -= o << 8
	}
}

// from returns the pair starting x bytes later.
func (p pair) from(x int) pair {
	return pair{vec.Add(p.a, x), vec.Add(p.b, x), p.weight}
}

// Each loop has its own function, because the compiler runs out of registers if they share one.

//go:noinline
func weighPair(even, odd []uint64, p pair) {
	odd = odd[:len(even)]
	for i := range even {
		even[i] = (swar.Load(p.a, i*swar.Size) + swar.Load(p.b, i*swar.Size)) * p.weight
		odd[i] = (swar.Load(p.a, i*swar.Size+1)&swar.Lanes + swar.Load(p.b, i*swar.Size+1)&swar.Lanes) * p.weight
	}
}

// addTwoPairs adds two pairs at once, so that the sums are loaded and stored half as often.
//
//go:noinline
func addTwoPairs(even, odd []uint64, p, q pair) {
	odd = odd[:len(even)]
	for i := range even {
		x := i * swar.Size
		even[i] += (swar.Load(p.a, x)+swar.Load(p.b, x))*p.weight + (swar.Load(q.a, x)+swar.Load(q.b, x))*q.weight
		odd[i] += (swar.Load(p.a, x+1)&swar.Lanes+swar.Load(p.b, x+1)&swar.Lanes)*p.weight +
			(swar.Load(q.a, x+1)&swar.Lanes+swar.Load(q.b, x+1)&swar.Lanes)*q.weight
	}
}

// weighOne returns the sum for sample i.
func weighOne(i int, pairs []pair) (sum uint64) {
	for _, p := range pairs {
		sum += p.weight * (uint64(*vec.Add(p.a, i)) + uint64(*vec.Add(p.b, i)))
	}
	return sum
}

// wide is the number of bytes of a sample in a wide row: 32 bits, little-endian. A word holds two
// of them.
const wide = 4 // bytes

// widen writes the sums in the 16-bit lanes of even and odd to a wide row, in order.
func widen(row []byte, even, odd []uint64) {
	const lane = 0xffff // the low lane
	to := vec.At(row, 0, len(even)*swar.Size*wide)
	odd = odd[:len(even)]
	for i, e := range even {
		o := odd[i]
		x := i * swar.Size * wide
		swar.Store(to, x, e&lane|o&lane<<32)
		swar.Store(to, x+8, e>>16&lane|o>>16&lane<<32)
		swar.Store(to, x+16, e>>32&lane|o>>32&lane<<32)
		swar.Store(to, x+24, e>>48|o>>48<<32)
	}
}

// weighWide adds up wide rows and rounds: out = (Σ weight·(a+b) + 2^15) >> 16. Each result must fit
// into a byte. All pointers must be valid for len(out) samples, rounded up to a whole word. sums is
// scratch memory of four words for each word of out.
func weighWide(out []byte, sums []uint64, pairs []pair) {
	sums = sums[:(len(out)+swar.Size-1)/swar.Size*wide]
	if len(pairs)%2 == 1 {
		weighWidePair(sums, pairs[0])
		pairs = pairs[1:]
	} else {
		clear(sums)
	}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		addTwoWidePairs(sums, pairs[0], pairs[1])
	}
	whole := len(out) / swar.Size
	to := vec.At(out, 0, len(out))
	for i := range whole {
		swar.Store(to, i*swar.Size, roundWide(sums[4*i:4*i+4:4*i+4]))
	}
	if rest := out[whole*swar.Size:]; len(rest) > 0 {
		last := roundWide(sums[4*whole:])
		for i := range rest {
			rest[i] = byte(last >> (8 * i))
		}
	}
}

// roundWide returns the eight results for four words of sums.
func roundWide(sums []uint64) uint64 {
	const half, bytes = 1<<15 | 1<<47, 0xff | 0xff<<32
	a, b := (sums[0]+half)>>16&bytes, (sums[1]+half)>>16&bytes
	c, d := (sums[2]+half)>>16&bytes, (sums[3]+half)>>16&bytes
	// Results 0 and 1 are 32 bits apart. So are results 2 and 3, two bytes higher.
	ab, cd := a|b<<16, c|d<<16
	return uint64(uint32(ab|ab>>24)) | (cd|cd>>24)<<32
}

//go:noinline
func weighWidePair(sums []uint64, p pair) {
	for i := range sums {
		sums[i] = (swar.Load(p.a, i*swar.Size) + swar.Load(p.b, i*swar.Size)) * p.weight
	}
}

// addTwoWidePairs adds two pairs at once, so that the sums are loaded and stored half as often.
//
//go:noinline
func addTwoWidePairs(sums []uint64, p, q pair) {
	for i := range sums {
		x := i * swar.Size
		sums[i] += (swar.Load(p.a, x)+swar.Load(p.b, x))*p.weight + (swar.Load(q.a, x)+swar.Load(q.b, x))*q.weight
	}
}
