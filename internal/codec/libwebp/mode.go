package libwebp

import "halorun/internal/wasm"

// What chooseMode leaves in the frame of VP8Decimate, in the place of its temporary levels.
const (
	chosenMode = 4 * iota
	chosenError
	chosenTexture
	chosenModeCost
	chosenLevelsCost
	chosenUsed // 1 if a level is not 0
)

// callChooseMode replaces the loop over the modes of a subblock in VP8Decimate.
func callChooseMode() wasm.Splice {
	f, locals := wasm.New(36)
	iterator, frame, modeCosts := locals[0], locals[4], locals[22]
	f.Call(chooseModeIndex, iterator, frame, modeCosts)
	f.Set(locals[8], frame.Load(chosenMode))
	f.Set(locals[17], frame.Load(chosenUsed).Shl(iterator.Load(itSubblock)))
	f.SetLong(locals[30], frame.Load(chosenLevelsCost))
	f.SetLong(locals[33], frame.Load(chosenError))
	f.SetLong(locals[34], frame.Load(chosenTexture))
	f.SetLong(locals[35], frame.Load(chosenModeCost))
	return wasm.Splice{From: 0x3d5f4, To: 0x3d957, With: f}
}

// chooseMode returns func(iterator, frame, modeCosts). It finds the first mode with the least score for
// the current subblock, and stores its samples and levels. Scores stay below 2³¹.
//
// It first computes a lower bound of each score, without branches. The costly rest of a score is
// needed only for the mode with the least bound, and for those that could still beat it.
func chooseMode() *wasm.Func {
	const blockOffsets, textureWeights = 20624, 21328                              // the addresses of VP8Scan and kWeightY
	const segmentBytes, matrixAt, lambdaAt, textureLambdaAt = 744, 408, 1108, 1124 // in the encoder
	const keptLevels = 136                                                         // in the frame
	const flatCost, mostFlatLevels, errorWeight = 140, 3, 256
	// Each trial has these parts.
	const levelsAt, samplesAt, errorAt, flatAt, trialBytes = 0, 32, 48, 52, 64
	f, p := wasm.New(3)
	iterator, frame, modeCosts := p[0], p[1], p[2]
	f.Reach(iterator, itLeft)
	encoder, subblock := f.Int(iterator.Load(itEncoder)), f.Int(iterator.Load(itSubblock))
	segment := f.Int(iterator.Load(itMacroblock).Load8(0).Shr(wasm.Const(5)).And(wasm.Const(3)).Times(segmentBytes).Add(encoder))
	matrix, lambda := f.Int(segment.Plus(matrixAt)), f.Int(segment.Load(lambdaAt))
	offset := f.Int(subblock.Times(2).Load16(blockOffsets))
	at := f.Int(iterator.Load(itSource).Add(offset))
	reachRows(f, 4, 4, at)
	source, predictions := loadSamples(f, at, 0), f.Int(iterator.Load(itPredictions))
	bounds := scratch(f, (1+subblockModes)*trialBytes)
	trialOf := func(mode wasm.Int) wasm.Int {
		trial := f.Int(bounds.Add(mode.Plus(1).Times(trialBytes)))
		f.Reach(trial, trialBytes)
		return trial
	}
	modeCost := func(mode wasm.Int) wasm.Int { return modeCosts.Add(mode.Times(2)).Load16(0) }

	const never = 1<<31 - 1
	mode, least := f.Int(wasm.Const(0)), f.Int(wasm.Const(never))
	repeat(f, subblockModes, func(m wasm.Int) {
		trial := trialOf(m)
		prediction := f.Vec(predictions.Add(m.Times(16)).LoadVec(subblockPredictions))
		levels, decoded := quantize(f, transform(f, source, prediction), matrix)
		levels.store(f, trial, levelsAt)
		used := f.Int(nonzero(levels))
		// A flat block should not take a complex mode.
		isFlat := used.Shr(wasm.Const(1)).Ones().Less(wasm.Const(mostFlatLevels + 1)).And(wasm.Const(0).Less(m))
		flat := f.Int(isFlat.Times(flatCost))
		f.Store(trial, flatAt, flat)
		bound := f.Int(used.Ones().Times(signCost).Add(flat).Add(modeCost(m)).Mul(lambda))
		samples := reconstruct(f, prediction, decoded)
		f.StoreVec(trial, samplesAt, samples)
		squared := f.Int(total(f, squaredErrors(f, source, samples)))
		f.Store(trial, errorAt, squared)
		f.Set(bound, bound.Add(squared.Times(errorWeight)))
		f.Store(bounds.Add(m.Times(4)), 0, bound)
		f.Set(mode, wasm.Select(bound.Less(least), m, mode))
		f.Set(least, wasm.Select(bound.Less(least), bound, least))
	})

	x, y := placeOfLuma(subblock)
	above, left := neighbours(f, iterator, x, y)
	context := f.Int(above.Load(itAbove).Add(left.Load(itLeft)))
	weights := load(f, f.Int(wasm.Const(textureWeights)), 0)
	wanted := spectrum(f, source, weights)
	open, best := f.Int(wasm.Const(1<<subblockModes-1)), f.Int(wasm.Const(0))
	f.Set(least, wasm.Const(never))
	f.Loop(func() wasm.Int {
		trial := trialOf(mode)
		lost := texture(f, wanted, spectrum(f, f.Vec(trial.LoadVec(samplesAt)), weights))
		lost = f.Int(lost.Mul(segment.Load(textureLambdaAt)).Plus(128).Shr(wasm.Const(8)))
		levelsCost, used := cost(f, encoder, lumaWithDC, trial, context)
		f.Set(levelsCost, levelsCost.Add(trial.Load(flatAt)))
		score := f.Int(levelsCost.Add(modeCost(mode)).Mul(lambda).Add(trial.Load(errorAt).Add(lost).Times(errorWeight)))
		f.If(score.Sub(mode.Less(best)).Less(least), func() { // an earlier mode wins a tie
			f.Set(least, score)
			f.Set(best, mode)
			f.Store(frame, chosenUsed, wasm.Const(0).Less(used))
			f.Store(frame, chosenLevelsCost, levelsCost)
			f.Store(frame, chosenTexture, lost)
		})
		limit := f.Vec(least.Splat32())
		beaten := func(i int) wasm.Vec { return limit.Less32(bounds.LoadVec(16 * i)) }
		last := f.Vec(beaten(2))
		closed := beaten(0).Narrow32(beaten(1)).Narrow16(last.Narrow32(last)).Signs8().Or(wasm.Const(1).Shl(mode))
		f.Set(open, open.And(closed.Xor(wasm.Const(-1))))
		f.Set(mode, open.TrailingZeros())
		return open
	})

	trial := trialOf(best)
	f.Store(frame, chosenModeCost, modeCost(best))
	f.Store(frame, chosenError, trial.Load(errorAt))
	f.Store(frame, chosenMode, best)
	load(f, trial, levelsAt).store(f, f.Int(frame.Add(subblock.Times(blockBytes))), keptLevels)
	result := f.Int(iterator.Load(itResult).Add(offset))
	reachRows(f, 4, 4, result)
	storeSamples(f, result, 0, trial.LoadVec(samplesAt))
	return f
}
