package libwebp

import "halorun/internal/wasm"

// Costs are in 256ths of a bit.
const signCost = 256

// The kinds of blocks, as RFC 6386 numbers them in section 13.3.
const (
	lumaWithoutDC = iota
	lumaDCs
	chroma
	lumaWithDC
)

// nonzero returns a bit for each level that is not 0.
func nonzero(levels block) wasm.Int {
	return levels[0].Narrow16(levels[1]).Equal8(wasm.Words(0)).Signs8().Xor(wasm.Const(0xffff))
}

// highestBit returns -1 for 0.
func highestBit(bits wasm.Int) wasm.Int { return wasm.Const(31).Sub(bits.LeadingZeros()) }

// findLast returns func(levels, residual), which stores the levels' address in a VP8Residual, and the
// index of the last that is not 0.
func findLast() *wasm.Func {
	const last, levels = 4, 8
	f, p := wasm.New(2)
	f.Store(p[1], levels, p[0])
	f.Store(p[1], last, highestBit(nonzero(load(f, p[0], 0))))
	return f
}

// cost returns the cost of the levels at an address, and their nonzero bits. context is how many of the
// two neighbours have levels other than 0.
func cost(f *wasm.Func, encoder wasm.Int, kind int, at, context wasm.Int) (sum, used wasm.Int) {
	// The addresses of VP8EntropyCost, VP8LevelFixedCosts and VP8EncBands.
	const costsOfZero, fixedCosts, bands = 13648, 14160, 18256
	// In the encoder, each kind, band and context has a table of costs by level, and 11 probabilities.
	const tables, tableBytes, lastInTable = 8700, 136, 67
	bandOf := [16]int{0, 1, 2, 3, 6, 4, 5, 6, 6, 6, 6, 6, 6, 6, 6, 7}
	first := 0
	if kind == lumaWithoutDC {
		first = 1
	}
	endProbability := func(band, context wasm.Int) wasm.Int {
		return encoder.Add(band.Times(3).Add(context).Times(11)).Load8(probabilities + kind*8*3*11)
	}
	costOfZero := func(probability wasm.Int) wasm.Int { return probability.Times(2).Load16(costsOfZero) }

	levels := load(f, at, 0)
	used = f.Int(nonzero(levels))
	probability := f.Int(endProbability(wasm.Const(first), context))
	// The tables include the cost of not ending, except in context 0.
	sum = f.Int(costOfZero(probability.Xor(wasm.Select(used, wasm.Const(255), wasm.Const(0)))))
	f.If(used, func() {
		f.Set(sum, wasm.Select(context, wasm.Const(0), sum).Add(used.Ones().Times(signCost)))
		sizes := block{f.Vec(levels[0].Abs16()), f.Vec(levels[1].Abs16())}
		size := func(i wasm.Int) wasm.Int {
			level := f.Int(at.Add(i.Times(2)).Load16Signed(0))
			return wasm.Select(level.Less(wasm.Const(0)), wasm.Const(0).Sub(level), level)
		}
		// Only levels above 4 have fixed costs besides their sign.
		large := f.Int(wasm.Words(4).Less16(sizes[0]).Narrow16(wasm.Words(4).Less16(sizes[1])).Signs8())
		f.While(large, func() {
			f.Set(sum, sum.Add(size(large.TrailingZeros()).Times(2).Load16(fixedCosts)).Plus(-signCost))
			f.Set(large, large.And(large.Plus(-1)))
		})
		last := f.Int(highestBit(used))
		ending := costOfZero(endProbability(last.Load8(bands+1), wasm.Const(1).Less(size(last)).Plus(1)))
		f.Set(sum, sum.Add(wasm.Select(last.Less(wasm.Const(15)), ending, wasm.Const(0))))

		// The context of each later level is the size of the one before it, up to 2.
		var offsets wasm.Vec
		var add func(i int)
		add = func(i int) {
			half := i / 8
			if i == first || i == 8 {
				before := [2]wasm.Vec{wasm.Words(0), sizes[0]}[half].Shuffle(sizes[half], 2, func(i int) int { return i + 7 })
				starts, capped := make([]int, 8), f.Vec(sizes[half].Min16(wasm.Words(lastInTable)))
				for j := range starts {
					starts[j] = bandOf[8*half+j] * 3 * tableBytes
				}
				offsets = f.Vec(before.Min16(wasm.Words(2)).Mul16(wasm.Words(tableBytes)).Add16(wasm.Words(starts...)).Add16(capped).Add16(capped))
			}
			offset := offsets.Lane16U(byte(i % 8))
			if i == first {
				offset = offset.Add(context.Times(tableBytes))
			}
			f.Set(sum, sum.Add(encoder.Add(offset).Load16(tables+kind*8*3*tableBytes)))
			if i < 15 {
				f.If(wasm.Const(i).Less(last), func() { add(i + 1) })
			}
		}
		add(first)
	})
	return sum, used
}

// neighbours returns two base addresses for the block at x, y. The flag that says whether its upper
// neighbour has nonzero levels is at above+itAbove, and that of its left neighbour at left+itLeft.
func neighbours(f *wasm.Func, iterator, x, y wasm.Int) (above, left wasm.Int) {
	return f.Int(iterator.Add(x.Times(4))), f.Int(iterator.Add(y.Times(4)))
}

// costOfBlocks returns func(iterator, score): the cost of n blocks that start at an offset in a
// VP8ModeScore. place returns where each block has its neighbours.
func costOfBlocks(kind, n, offset int, place func(i wasm.Int) (x, y wasm.Int)) *wasm.Func {
	const unpackFlags = 260 // VP8IteratorNzToBytes
	f, p := wasm.New(2)
	iterator, score := p[0], p[1]
	f.Call(unpackFlags, iterator)
	encoder, sum := f.Int(iterator.Load(itEncoder)), f.Int(wasm.Const(0))
	if kind == lumaWithoutDC {
		const flag = 8 * 4
		sum, _ = cost(f, encoder, lumaDCs, f.Int(score.Plus(offset-blockBytes)), f.Int(iterator.Load(itAbove+flag).Add(iterator.Load(itLeft+flag))))
	}
	repeat(f, n, func(i wasm.Int) {
		x, y := place(i)
		above, left := neighbours(f, iterator, x, y)
		one, used := cost(f, encoder, kind, f.Int(score.Add(i.Times(blockBytes)).Plus(offset)), f.Int(above.Load(itAbove).Add(left.Load(itLeft))))
		flag := f.Int(wasm.Const(0).Less(used))
		f.Store(above, itAbove, flag)
		f.Store(left, itLeft, flag)
		f.Set(sum, sum.Add(one))
	})
	f.Return(sum)
	return f
}

func placeOfLuma(i wasm.Int) (x, y wasm.Int) { return i.And(wasm.Const(3)), i.Shr(wasm.Const(2)) }

func costOfLuma() *wasm.Func { return costOfBlocks(lumaWithoutDC, 16, 72, placeOfLuma) }

func costOfChroma() *wasm.Func {
	return costOfBlocks(chroma, 8, 584, func(i wasm.Int) (x, y wasm.Int) { // U has the flags 4 and 5, V 6 and 7
		row := i.Shr(wasm.Const(1))
		return row.And(wasm.Const(2)).Add(i.And(wasm.Const(1))).Plus(4), row.Plus(4)
	})
}
