package libwebp

import "halorun/internal/wasm"

// callWriteTokens replaces the loop over a page of tokens in the module's encode.
func callWriteTokens() wasm.Splice {
	f, locals := wasm.New(8)
	f.Drop(wasm.Call(writeTokensIndex, locals[7], locals[1], locals[0]))
	return wasm.Splice{From: 0x70f6, To: 0x7154, With: f}
}

// writeTokens returns func(writer, page, encoder): the arithmetic coder of RFC 6386, section 7.3, with
// its state in variables and without a branch for each bit. A page starts with the address of the next,
// and is filled from its end. A token has its bit at the top, then a flag, and then either a
// probability or its index.
func writeTokens() *wasm.Func {
	const rangeAt, valueAt, pendingAt = 0, 4, 12 // in a VP8BitWriter
	const freeAt, pageSizeAt = 356, 360          // in the encoder
	const flush, isProbability = 386, 1 << 14
	f, p := wasm.New(3)
	writer, page, encoder := p[0], p[1], p[2]
	first := f.Int(page.Add(wasm.Select(page.Load(0), wasm.Const(0), encoder.Load(freeAt)).Times(2)))
	at := f.Int(page.Add(encoder.Load(pageSizeAt).Times(2)))
	width, value, pending := f.Int(writer.Load(rangeAt).Plus(1)), f.Int(writer.Load(valueAt)), f.Int(writer.Load(pendingAt))
	save := func() {
		f.Store(writer, pendingAt, pending)
		f.Store(writer, valueAt, value)
	}
	f.While(at.Sub(first), func() {
		token := f.Int(at.Load16Signed(2))
		f.Set(at, at.Plus(-2))
		one, index := f.Int(token.Shr(wasm.Const(31))), f.Int(token.And(wasm.Const(isProbability-1)))
		probability := wasm.Select(token.And(wasm.Const(isProbability)), index, encoder.Add(index).Load8(probabilities))
		split := f.Int(width.Plus(-1).Mul(probability).Shr(wasm.Const(8)).Plus(1))
		f.Set(width, wasm.Select(one, width.Sub(split), split))
		shift := f.Int(width.LeadingZeros().Plus(-24))
		f.Set(width, width.Shl(shift))
		f.Set(value, value.Add(split.And(one)).Shl(shift))
		f.Set(pending, pending.Add(shift))
		f.If(wasm.Const(0).Less(pending), func() {
			save()
			f.Call(flush, writer)
			f.Set(pending, writer.Load(pendingAt))
			f.Set(value, writer.Load(valueAt))
		})
	})
	save()
	f.Store(writer, rangeAt, width.Plus(-1))
	f.Return(wasm.Const(0))
	return f
}
