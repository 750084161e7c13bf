package kernels

import "halorun/kernels/dtype"

var _ = register(Definition{
	Name: "invert", Order: 6, Label: "Invert colours", Group: groupFilters, Aliases: []string{"iv"}, Doc: "255 − v for every sample v (bitwise_not)",
	Border: BorderNone, keeps: keepsBands,
	Summary: "make the negative",
	Build:   func(a Args, _ int) ([]Op, error) { return []Op{invertFor(a.Type())}, nil },
})

// invertFor returns the op that gives 1 − v for floats, and flips all bits of integers.
func invertFor(t dtype.Type) pointwise {
	if t.IsFloat() {
		return line{gain: -1, offset: 1, least: -infinity32, most: infinity32}.on(t)
	}
	op := invert
	op.pixel = func(out, in []float64) {
		least, most := t.Range()
		for i, v := range in {
			out[i] = least + most - v
		}
	}
	return op
}

var invert = pointwise{}.writing(func(dst, src []byte, uncached bool) {
	n := len(dst)
	src = src[:n]
	switch {
	case path >= isaAVX512 && n >= 64:
		invertAVX512(&dst[0], &src[0], n, uncached)
	case path >= isaAVX2 && n >= 64:
		invertAVX2(&dst[0], &src[0], n, uncached)
	case path == isaNEON && n >= 16:
		invertNEON(&dst[0], &src[0], n)
	default:
		invertWords(dst, src)
	}
})

func invertWords(dst, src []byte) {
	const block = 4 * wordsz
	whole := len(dst) / block * block
	d, s := at(dst, 0, len(dst)), at(src, 0, len(dst))
	for i := 0; i < whole; i += block {
		store(d, i, ^load(s, i))
		store(d, i+8, ^load(s, i+8))
		store(d, i+16, ^load(s, i+16))
		store(d, i+24, ^load(s, i+24))
	}
	for i := whole; i < len(dst); i++ {
		dst[i] = ^src[i]
	}
}
