package kernels

import (
	"math"
	"strings"

	"halorun/kernels/dtype"
)

var (
	_ = register(channelDefinition("red", "rf", 0))
	_ = register(channelDefinition("green", "gf", 1))
	_ = register(channelDefinition("blue", "bf", 2))
)

func channelDefinition(name, alias string, c int) Definition {
	return Definition{
		Name: name, Order: 8 + c, Label: strings.ToUpper(name[:1]) + name[1:] + " filter", Group: groupFilters, Aliases: []string{alias},
		Summary: "set all channels but " + name + " to 0",
		Doc:     "keeps the " + name + " channel and sets the others to 0", Border: BorderNone, colours: true,
		Build: func(a Args, channels int) ([]Op, error) { return inColour(a, channels, keepChannel(a.Type(), c)), nil },
	}
}

// keepMask has 255 at the bytes of one channel and 0 elsewhere. Its length is the smallest common
// period of pixels and vectors of every size.
type keepMask [3 * 64]byte

func keepChannel(t dtype.Type, keep int) Op {
	var mask keepMask
	for i := range mask {
		if i/t.Bytes()%3 == keep {
			mask[i] = 0xff
		}
	}
	routine := deepRoutine{avx2: deepKeepAVX2, avx512: deepKeepAVX512, in: 3, out: 3}
	routine.factors[keep] = math.Float32frombits(math.MaxUint32)
	return routine.speedUp(t, pointwise{
		pixel: func(out, in []float64) {
			clear(out)
			out[keep] = in[keep]
		},
	}.writing(func(dst, src []byte, uncached bool) {
		n := len(dst)
		src = src[:n]
		switch {
		case path >= isaAVX512 && n >= 3*64:
			keepAVX512(&dst[0], &src[0], n/3, uncached, &mask[0])
		case path >= isaAVX2 && n >= 3*32:
			keepAVX2(&dst[0], &src[0], n/3, uncached, &mask[0])
		case path == isaNEON && n >= 3*16:
			keepNEON(&dst[0], &src[0], n, &mask[0])
		default:
			keepWords(dst, src, &mask)
		}
	}))
}

func keepWords(dst, src []byte, mask *keepMask) {
	const period = 3 * wordsz
	m0, m1, m2 := load(&mask[0], 0), load(&mask[0], 8), load(&mask[0], 16)
	whole := len(dst) / period * period
	d, s := at(dst, 0, len(dst)), at(src, 0, len(dst))
	for i := 0; i < whole; i += period {
		store(d, i, load(s, i)&m0)
		store(d, i+8, load(s, i+8)&m1)
		store(d, i+16, load(s, i+16)&m2)
	}
	for i := whole; i < len(dst); i++ {
		dst[i] = src[i] & mask[i-whole]
	}
}
