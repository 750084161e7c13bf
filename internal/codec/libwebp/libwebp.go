// Package libwebp makes the lossy encoder of libwebp faster without changing its output. The
// WebAssembly of github.com/gen2brain/webp has only libwebp's scalar code. This package replaces its
// innermost functions with vector code, and converts colours outside it.
//
// The module has no names. The numbers of functions and the places of data here are those of one
// build of libwebp 1.4.0, which its hash identifies.
//
// Go functions that take or return a wasm.Func do not process pixels: they emit WebAssembly, and
// "returns func(a, b)" names the parameters of the emitted function. As in VP8, a macroblock has
// 16×16 pixels, a subblock 4×4 samples, a mode is a way to predict them, and a level is a quantised
// coefficient.
package libwebp

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"halorun/internal/wasm"
)

const moduleHash = "fbae2345bbfcb98575ae5e66eba1b69383ccff6615b680edbc6413a33906ae42"

// Tune returns the module with the faster functions.
func Tune(module []byte) ([]byte, error) {
	if fmt.Sprintf("%x", sha256.Sum256(module)) != moduleHash {
		return nil, errors.New("the WebAssembly of libwebp has changed; adapt package internal/codec/libwebp")
	}
	return wasm.Replace(module, map[int]*wasm.Func{ // the comments have libwebp's names
		223:              reconstructBlocks(),    // ITransform
		226:              textureOfLuma(),        // Disto16x16
		227:              histogram(),            // CollectHistogram
		228:              squaredErrorOfRows(16), // SSE16x16
		229:              squaredErrorOfRows(8),  // SSE16x8
		232:              quantizeBlocks(1),      // QuantizeBlock
		233:              quantizeBlocks(2),      // Quantize2Blocks
		234:              transformBlocks(),      // FTransform2
		235:              predictSubblock(),      // Intra4Preds
		236:              predict(16),            // Intra16Preds
		237:              predict(8),             // IntraChromaPreds
		243:              findLast(),             // SetResidualCoeffs
		247:              costOfLuma(),           // VP8GetCostLuma16
		248:              costOfChroma(),         // VP8GetCostUV
		chooseModeIndex:  chooseMode(),
		writeTokensIndex: writeTokens(),
	}, []wasm.Splice{callChooseMode(), callWriteTokens(), omitAlpha()})
}

// New functions take the numbers of functions with the same type that are no longer called.
const (
	chooseModeIndex  = 241 // ITransformOne
	writeTokensIndex = 225 // Disto4x4
)

// Method is how thoroughly libwebp compresses, from 0 to 6. The tuned module works only with this one,
// which needs no trellis.
const Method = 4

// Offsets in a VP8EncIterator.
const (
	itSource      = 8
	itResult      = 16
	itPredictions = 20
	itEncoder     = 24
	itMacroblock  = 28
	itSubblock    = 88
	itAbove       = 92  // for each block, 1 if the block above has a level other than 0
	itLeft        = 128 // for each block, 1 if the block to its left has such a level
)

// probabilities is the offset in a VP8Encoder of the probabilities of tokens.
const probabilities = 3420

// stride is the distance between rows of samples in the encoder's buffers.
const stride = 32

// reachRows checks once that rows of samples are in the memory.
func reachRows(f *wasm.Func, width, height int, addresses ...wasm.Int) {
	for _, at := range addresses {
		f.Reach(at, (height-1)*stride+width)
	}
}

// loadSamples returns 4×4 samples, row by row.
func loadSamples(f *wasm.Func, at wasm.Int, offset int) wasm.Vec {
	v := at.LoadFirst32(offset)
	for y := 1; y < 4; y++ {
		v = at.LoadLane32(offset+y*stride, v, byte(y))
	}
	return f.Vec(v)
}

func storeSamples(f *wasm.Func, at wasm.Int, offset int, samples wasm.Vec) {
	samples = f.Vec(samples)
	for y := range 4 {
		f.StoreLane32(at, offset+y*stride, samples, byte(y))
	}
}

// widen returns the vector whose lane i of 16 bits is the byte index(i) of v.
func widen(v wasm.Vec, index func(i int) int) wasm.Vec {
	return v.Pick(1, func(i int) int {
		if i%2 == 1 {
			return wasm.Zero
		}
		return index(i / 2)
	})
}

// block is 16 numbers of 16 bits.
type block [2]wasm.Vec

const blockBytes = 32

func load(f *wasm.Func, at wasm.Int, offset int) block {
	second := f.Vec(at.LoadVec(offset + 16)) // the check of its address covers the first
	return block{f.Vec(at.LoadVec(offset)), second}
}

func (b block) store(f *wasm.Func, at wasm.Int, offset int) {
	f.StoreVec(at, offset+16, b[1])
	f.StoreVec(at, offset, b[0])
}

// scratch returns the address of n bytes below the stack. The function must not call another.
func scratch(f *wasm.Func, n int) wasm.Int { return f.Int(wasm.StackPointer.Plus(-n)) }

// repeat runs body n times, with a counter from 0.
func repeat(f *wasm.Func, n int, body func(i wasm.Int)) {
	i := f.Int(wasm.Const(0))
	f.Loop(func() wasm.Int {
		body(i)
		f.Set(i, i.Plus(1))
		return i.Less(wasm.Const(n))
	})
}

// total adds the lanes of 32 bits.
func total(f *wasm.Func, v wasm.Vec) wasm.Int {
	v = f.Vec(v)
	v = f.Vec(v.Add32(v.Pick(4, func(i int) int { return i ^ 2 })))
	return v.Lane32(0).Add(v.Lane32(1))
}
