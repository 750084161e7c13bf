package libwebp

import "halorun/internal/wasm"

// histogram returns func(source, prediction, first, end, result). It sorts the coefficients of these
// blocks into bins by their size. The result is the count of the fullest bin, and the highest bin in use.
func histogram() *wasm.Func {
	const blockOffsets, lastBin = 13536, 31 // the address of VP8DspScan
	f, p := wasm.New(5)
	next, end, result := p[2], p[3], p[4]
	bins, highest := scratch(f, 16*16), f.Vec(wasm.Words(0))
	left, at := f.Int(end.Sub(next).Times(16)), f.Int(bins)
	f.Loop(func() wasm.Int {
		offset := f.Int(next.Times(4).Load(blockOffsets))
		source, prediction := f.Int(p[0].Add(offset)), f.Int(p[1].Add(offset))
		reachRows(f, 4, 4, source, prediction)
		b := transform(f, loadSamples(f, source, 0), loadSamples(f, prediction, 0))
		for half, v := range b {
			b[half] = v.Abs16().Shr16(3).Min16(wasm.Words(lastBin))
		}
		v := f.Vec(b[0].Narrow16(b[1]))
		f.StoreVec(at, 0, v)
		f.SetVec(highest, highest.Max8(v))
		f.Set(at, at.Plus(16))
		f.Set(next, next.Plus(1))
		return next.Less(end)
	})
	for n := 1; n < 16; n *= 2 {
		f.SetVec(highest, highest.Max8(highest.Pick(1, func(i int) int { return i ^ n })))
	}
	f.Store(result, 4, highest.Lane16U(0).And(wasm.Const(0xff)))

	// The first bins are usually the fullest, so the others need not be counted.
	bin, most := f.Int(wasm.Const(0)), f.Int(wasm.Const(0))
	f.While(most.Less(left), func() {
		wanted, counts, from := f.Vec(bin.Splat8()), f.Vec(wasm.Words(0)), f.Int(bins)
		f.Loop(func() wasm.Int {
			f.SetVec(counts, counts.Sub8(from.LoadVec(0).Equal8(wanted)))
			f.Set(from, from.Plus(16))
			return at.Sub(from)
		})
		count := f.Int(total(f, counts.Low8().Add16(counts.High8()).Dot16(wasm.Words(1))))
		f.Set(most, wasm.Select(most.Less(count), count, most))
		f.Set(left, left.Sub(count))
		f.Set(bin, bin.Plus(1))
	})
	f.Store(result, 0, most)
	return f
}
