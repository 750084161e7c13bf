package libwebp

import "halorun/internal/wasm"

// squaredErrors returns four sums of the squared differences of 16 samples.
func squaredErrors(f *wasm.Func, a, b wasm.Vec) wasm.Vec {
	difference := f.Vec(a.SubSat8(b).Or(b.SubSat8(a)))
	low, high := f.Vec(difference.Low8()), f.Vec(difference.High8())
	return low.Dot16(low).Add32(high.Dot16(high))
}

// squaredErrorOfRows returns func(a, b): the sum of the squared differences of rows of 16 samples.
func squaredErrorOfRows(height int) *wasm.Func {
	f, p := wasm.New(2)
	reachRows(f, 16, height, p...)
	sum := wasm.Ints(0)
	for y := range height {
		sum = f.Vec(squaredErrors(f, f.Vec(p[0].LoadVec(y*stride)), f.Vec(p[1].LoadVec(y*stride))).Add32(sum))
	}
	f.Return(total(f, sum))
	return f
}

// spectrum returns four weighted sums of the Hadamard spectrum of 4×4 samples.
func spectrum(f *wasm.Func, samples wasm.Vec, weights block) wasm.Vec {
	// Each round of butterflies after the first rotates the bits of the index. The samples start in
	// the order that leaves the frequencies in the order of the weights.
	sample := func(i int) int {
		order, frequency := [4]int{0, 3, 1, 2}, i&7<<1|i>>3
		return 4*order[frequency/4] + order[frequency%4]
	}
	x, y := f.Vec(widen(samples, sample)), f.Vec(widen(samples, func(i int) int { return sample(8 + i) }))
	x, y = f.Vec(x.Add16(y)), f.Vec(x.Sub16(y))
	for range 3 {
		plus, minus := wasm.Words(1, 1), wasm.Words(1, -1)
		x, y = f.Vec(x.Dot16(plus).Narrow32(y.Dot16(plus))), f.Vec(x.Dot16(minus).Narrow32(y.Dot16(minus)))
	}
	return f.Vec(x.Abs16().Dot16(weights[0]).Add32(y.Abs16().Dot16(weights[1])))
}

// texture returns how much two spectra differ.
func texture(f *wasm.Func, a, b wasm.Vec) wasm.Int {
	difference := f.Int(total(f, a.Sub32(b)))
	sign := f.Int(difference.Shr(wasm.Const(31)))
	return difference.Xor(sign).Sub(sign).Shr(wasm.Const(5))
}

// textureOfLuma returns func(a, b, weights): the sum of texture over 16×16 samples.
func textureOfLuma() *wasm.Func {
	f, p := wasm.New(3)
	weights, sum := load(f, p[2], 0), f.Int(wasm.Const(0))
	repeat(f, 4, func(y wasm.Int) {
		a, b := f.Int(p[0].Add(y.Times(4*stride))), f.Int(p[1].Add(y.Times(4*stride)))
		reachRows(f, 16, 4, a, b)
		for x := 0; x < 16; x += 4 {
			f.Set(sum, sum.Add(texture(f, spectrum(f, loadSamples(f, a, x), weights), spectrum(f, loadSamples(f, b, x), weights))))
		}
	})
	f.Return(sum)
	return f
}
