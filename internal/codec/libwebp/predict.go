package libwebp

import "halorun/internal/wasm"

// The predictions of a subblock start here among all predictions. Each has 16 bytes without gaps.
const subblockPredictions, subblockModes = 3 * 16 * stride, 10

// predict returns func(predictions, left, top), which writes the four predictions of RFC 6386, section
// 12.2: for 16×16 samples of luma, or for 8×8 of U beside 8×8 of V. At the edges of the image, left or
// top is 0. The corner precedes left, and V's left column starts 16 bytes after U's.
func predict(size int) *wasm.Func {
	f, p := wasm.New(3)
	out, hasLeft, hasTop := p[0], p[1], p[2]
	first, second := 0, 8 // where the predictions start, and the second half of the left column
	if size == 8 {
		first, second = 2*16*stride, 16
	}
	f.Reach(out, first+2*size*stride)
	corner := f.Int(wasm.Select(hasLeft, hasLeft.Plus(-1), hasLeft)) // address 0 is readable too
	join := func(offset int) wasm.Vec {
		return corner.LoadFirst64(offset).Shuffle(corner.LoadFirst64(offset+second), 8, func(i int) int { return 2 * i })
	}
	noLeft, noTop := wasm.Words(0x8181), wasm.Words(0x7f7f)
	left, top := f.Vec(wasm.Select(hasLeft, join(1), noLeft)), f.Vec(wasm.Select(hasTop, hasTop.LoadVec(0), noTop))
	corners := f.Vec(wasm.Select(hasTop, wasm.Select(hasLeft, join(0), noLeft), noTop))
	plane := func(x int) int { return x / size * size } // where the lanes of x's plane start

	// A missing edge counts as the other one for the mean.
	a := f.Vec(wasm.Select(hasTop, top, wasm.Select(hasLeft, left, wasm.Words(0x8080))))
	b := f.Vec(wasm.Select(hasLeft, left, a))
	sums := f.Vec(a.Low8().Add16(b.Low8()).Dot16(wasm.Words(1)).Narrow32(a.High8().Add16(b.High8()).Dot16(wasm.Words(1))))
	for n := 1; n < size/2; n *= 2 {
		sums = f.Vec(sums.Add16(sums.Pick(2, func(i int) int { return i ^ n })))
	}
	mean := f.Vec(sums.Add16(wasm.Words(size)).Shr16(3+size/8).Pick(1, plane))

	var slope block
	for half := range slope {
		slope[half] = f.Vec(widen(top, func(i int) int { return 8*half + i }).Sub16(widen(corners, func(int) int { return plane(8 * half) })))
	}
	for y := range size {
		across := f.Vec(left.Pick(1, func(x int) int { return plane(x) + y }))
		f.StoreVec(out, first+y*stride, mean)
		f.StoreVec(out, first+y*stride+16, slope[0].Add16(across.Low8()).NarrowToU16(slope[1].Add16(across.High8())))
		f.StoreVec(out, first+(size+y)*stride, top)
		f.StoreVec(out, first+(size+y)*stride+16, across)
	}
	return f
}

// predictSubblock returns func(predictions, top), which writes the ten predictions of 4×4 samples of
// RFC 6386, section 12.3. The edge is one line: the left column upwards, the corner, and from top on
// the 8 samples above.
func predictSubblock() *wasm.Func {
	const corner, last = 4, 12 // in the edge
	f, p := wasm.New(2)
	out, edge := p[0], f.Vec(p[1].Plus(-corner-1).LoadVec(0))
	f.Reach(out, subblockPredictions+subblockModes*16)
	store := func(mode int, samples wasm.Vec) { f.StoreVec(out, subblockPredictions+16*mode, samples) }

	sides := widen(edge, func(i int) int { return i + i/corner })
	store(0, total(f, sides.Dot16(wasm.Words(1))).Plus(4).Shr(wasm.Const(3)).Splat8())

	slope := f.Vec(widen(edge, func(i int) int { return corner + 1 + i%4 }).Sub16(widen(edge, func(int) int { return corner })))
	rows := func(y int) wasm.Vec { return slope.Add16(widen(edge, func(i int) int { return corner - 1 - y - i/4 })) }
	store(1, rows(0).NarrowToU16(rows(2)))

	// The other modes consist of means of the edge: three[i] around i, and two[i] of i-1 and i.
	before, after := f.Vec(edge.Pick(1, func(i int) int { return max(i-1, 0) })), f.Vec(edge.Pick(1, func(i int) int { return min(i+1, last) }))
	three := f.Vec(before.Average8(after).Sub8(before.Xor(after).And(wasm.Words(0x0101))).Average8(edge))
	two := f.Vec(before.Average8(edge))
	const t = 16 // where two starts
	for i, means := range [][16]int{
		{5, 6, 7, 8, 5, 6, 7, 8, 5, 6, 7, 8, 5, 6, 7, 8},                               // vertical
		{3, 3, 3, 3, 2, 2, 2, 2, 1, 1, 1, 1, 0, 0, 0, 0},                               // horizontal
		{4, 5, 6, 7, 3, 4, 5, 6, 2, 3, 4, 5, 1, 2, 3, 4},                               // right and down
		{t + 5, t + 6, t + 7, t + 8, 4, 5, 6, 7, 3, t + 5, t + 6, t + 7, 2, 4, 5, 6},   // vertical, right
		{6, 7, 8, 9, 7, 8, 9, 10, 8, 9, 10, 11, 9, 10, 11, 12},                         // left and down
		{t + 6, t + 7, t + 8, t + 9, 6, 7, 8, 9, t + 7, t + 8, t + 9, 10, 7, 8, 9, 11}, // vertical, left
		{t + 4, 4, 5, 6, t + 3, 3, t + 4, 4, t + 2, 2, t + 3, 3, t + 1, 1, t + 2, 2},   // horizontal, down
		{t + 3, 2, t + 2, 1, t + 2, 1, t + 1, 0, t + 1, 0, t, t, t, t, t, t},           // horizontal, up
	} {
		store(2+i, three.Shuffle(two, 1, func(i int) int { return means[i] }))
	}
	return f
}
