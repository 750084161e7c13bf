package libwebp

import "halorun/internal/wasm"

// transform returns the DCT of the differences of 4×4 samples. Each pass gets the elements 0 and 1 of
// four lines as pairs, and 3 and 2 as other pairs.
func transform(f *wasm.Func, source, prediction wasm.Vec) block {
	first := func(i int) int { return i/2*4 + i%2 }
	last := func(i int) int { return i/2*4 + 3 - i%2 }
	fold := func(a, b wasm.Vec) (sums, differences wasm.Vec) {
		a, b = f.Vec(a), f.Vec(b)
		return f.Vec(a.Add16(b)), f.Vec(a.Sub16(b))
	}
	weigh := func(pairs wasm.Vec, a, b, bias, shift int) wasm.Vec {
		return pairs.Dot16(wasm.Words(a, b)).Add32(wasm.Ints(bias)).Shr32(shift)
	}
	const cos, sin = 5352, 2217
	even, odd := fold(widen(source, first).Sub16(widen(prediction, first)), widen(source, last).Sub16(widen(prediction, last)))
	left := f.Vec(even.Dot16(wasm.Words(8, 8)).Narrow32(weigh(odd, cos, sin, 1812, 9)))
	right := f.Vec(even.Dot16(wasm.Words(8, -8)).Narrow32(weigh(odd, sin, -cos, 937, 9)))
	even, odd = fold(left.Shuffle(right, 2, first), left.Shuffle(right, 2, last))
	// Row 1 gets 1 more unless its first difference is 0.
	unless := odd.And(wasm.Ints(0xffff)).Equal32(wasm.Ints(0))
	return block{
		f.Vec(weigh(even, 1, 1, 7, 4).Narrow32(weigh(odd, cos, sin, 12000+1<<16, 16).Add32(unless))),
		f.Vec(weigh(even, 1, -1, 7, 4).Narrow32(weigh(odd, sin, -cos, 51000, 16))),
	}
}

// transformBlocks returns func(source, prediction, coefficients), for two blocks side by side.
func transformBlocks() *wasm.Func {
	f, p := wasm.New(3)
	reachRows(f, 8, 4, p[0], p[1])
	for i := 1; i >= 0; i-- {
		transform(f, loadSamples(f, p[0], 4*i), loadSamples(f, p[1], 4*i)).store(f, p[2], i*blockBytes)
	}
	return f
}

// reconstruct returns the prediction plus the inverse DCT of RFC 6386, section 14.4.
func reconstruct(f *wasm.Func, prediction wasm.Vec, coefficients block) wasm.Vec {
	// pass transforms four lines. It returns their elements 0 and 1, and then 3 and 2.
	pass := func(b block, index func(line, element int) int) block {
		even := f.Vec(b[0].Shuffle(b[1], 2, func(i int) int { return index(i/2, i%2*2) }))
		odd := f.Vec(b[0].Shuffle(b[1], 2, func(i int) int { return index(i/2, i%2*2+1) }))
		const cos, sin = 20091, 35468 - 1<<16 // both factors are 1 more than these fractions of 65536
		part := func(x, y int) wasm.Vec { return odd.Dot16(wasm.Words(x, y)).Shr32(16) }
		outer := part(cos, 0).Add32(part(0, sin)).Add32(odd.Dot16(wasm.Words(1, 1)))
		inner := part(sin, 0).Sub32(part(0, cos)).Add32(odd.Dot16(wasm.Words(1, -1)))
		base := f.Vec(even.Dot16(wasm.Words(1, 1)).Narrow32(even.Dot16(wasm.Words(1, -1))))
		change := f.Vec(outer.Narrow32(inner))
		return block{f.Vec(base.Add16(change)), f.Vec(base.Sub16(change))}
	}
	order := [4]int{0, 1, 3, 2}
	columns := pass(pass(coefficients, func(x, y int) int { return 4*y + x }), func(y, x int) int { return 4*order[y] + x })
	for half, v := range columns {
		columns[half] = v.Add16(wasm.Words(4)).Shr16(3).Add16(widen(prediction, func(i int) int { return i%4*4 + order[2*half+i/4] }))
	}
	return f.Vec(columns[0].NarrowToU16(columns[1]).Pick(1, func(i int) int { return 4*order[i%4] + i/4 }))
}

// reconstructBlocks returns func(prediction, coefficients, result, _), for two blocks side by side.
func reconstructBlocks() *wasm.Func {
	f, p := wasm.New(4)
	reachRows(f, 8, 4, p[0], p[2])
	for i := 1; i >= 0; i-- {
		storeSamples(f, p[2], 4*i, reconstruct(f, loadSamples(f, p[0], 4*i), load(f, p[1], i*blockBytes)))
	}
	return f
}

// matrixBytes is the size of a VP8Matrix.
const matrixBytes = 224

// quantize returns the levels in zigzag order, and the coefficients that a decoder makes of them.
func quantize(f *wasm.Func, coefficients block, matrix wasm.Int) (levels, decoded block) {
	const steps, reciprocals, biases, sharpening = 0, 32, 64, 192 // in the matrix
	const fractionBits, mostLevel = 17, 2047
	f.Reach(matrix, matrixBytes)
	var plain block
	for half, value := range coefficients {
		at := 16 * half
		size, negative := f.Vec(value.Abs16().Add16(matrix.LoadVec(sharpening+at))), f.Vec(value.Less16(wasm.Words(0)))
		divide := func(v wasm.Vec, at int) wasm.Vec {
			return v.Mul32(matrix.LoadWidened16U(reciprocals + at)).Add32(matrix.LoadVec(biases + 2*at)).Shr32(fractionBits)
		}
		level := divide(size.Low16U(), at).Narrow32(divide(size.High16U(), at+8)).Min16(wasm.Words(mostLevel))
		plain[half] = f.Vec(level.Xor(negative).Sub16(negative))
		decoded[half] = f.Vec(plain[half].Mul16(matrix.LoadVec(steps + at)))
	}
	zigzag := [16]int{0, 1, 4, 8, 5, 2, 3, 6, 9, 12, 13, 10, 7, 11, 14, 15}
	for half := range levels {
		levels[half] = f.Vec(plain[0].Shuffle(plain[1], 2, func(i int) int { return zigzag[8*half+i] }))
	}
	return levels, decoded
}

// quantizeBlocks returns func(coefficients, levels, matrix), which also changes the coefficients. Its
// result has a bit for each block with a level other than 0.
func quantizeBlocks(n int) *wasm.Func {
	f, p := wasm.New(3)
	result := wasm.Const(0)
	for i := n - 1; i >= 0; i-- {
		levels, decoded := quantize(f, load(f, p[0], i*blockBytes), p[2])
		decoded.store(f, p[0], i*blockBytes)
		levels.store(f, p[1], i*blockBytes)
		result = f.Int(result.Add(result).Or(levels[0].Or(levels[1]).Any()))
	}
	f.Return(result)
	return f
}
