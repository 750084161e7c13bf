package hevc

// decoder decodes coding trees on one thread (7.3.8). Sizes of blocks are logarithms, and places are
// those of luma samples.
type decoder struct {
	*Image
	cabac
	refused bool

	// The intra modes of the neighbours. Each entry covers 4 rows (leftModes) or 4 columns
	// (topModes) of the coding tree block.
	leftModes, topModes [16]uint8
	// The coding unit, with the modes of its quarters.
	lumaModes, chromaModes [4]int
	unitSize               int
	quartered              bool

	predictedQP, lastQP int
	awaitsQPDelta       bool
	planeQP             [3]int // with qpOffset

	coefficients pairs           // zeros between blocks
	halfway      [32 * 32]int16  // between the passes of a transform
	mirrored     [32 * 32]uint16 // a prediction from the left, before it is transposed
	top, left    border
}

const planar, flat, horizontal, vertical = 0, 1, 10, 26 // modes of prediction

func (d *decoder) codingTree(x, y, size int) {
	if x >= d.codedWidth || y >= d.codedHeight {
		return
	}
	at, n := d.blockAt(x, y), 1<<size
	split := size > d.minCoding
	if split && x+n <= d.codedWidth && y+n <= d.codedHeight {
		ctx := ctxSplitCoding
		if x > 0 && int(d.blocks[at-1].size) < size {
			ctx++
		}
		if y > 0 && int(d.blocks[at-d.codedWidth>>3].size) < size {
			ctx++
		}
		split = d.bit(ctx) == 1
	}
	if size >= d.groupSize { // 8.6.1
		left, top, inTree := d.lastQP, d.lastQP, 1<<d.treeSize-1
		if x&inTree > 0 {
			left = int(d.blocks[at-1].qp)
		}
		if y&inTree > 0 {
			top = int(d.blocks[at-d.codedWidth>>3].qp)
		}
		d.predictedQP, d.awaitsQPDelta = (left+top+1)>>1, d.hasQPDeltas
		d.setQP(d.predictedQP)
	}
	if !split {
		d.codingUnit(x, y, size)
		return
	}
	for i := range 4 {
		d.codingTree(x+i&1*n/2, y+i/2*n/2, size-1)
	}
}

func (d *decoder) setQP(qp int) {
	offset := d.qpOffset()
	d.planeQP[0] = qp + offset
	for c := 1; c < 3; c++ {
		// Unlike the standard, libde265 does not limit the result to 51 for 4:2:2 and 4:4:4.
		d.planeQP[c] = d.chromaQPOf(min(max(qp+d.chromaQP[c]+d.sliceChromaQP[c], -offset), 57)) + offset
	}
}

func (d *decoder) codingUnit(x, y, size int) {
	if d.lossless && d.bit(ctxLossless) == 0 { // only some blocks are lossless
		d.refused = true
	}
	d.unitSize, d.quartered = size, size == d.minCoding && d.bit(ctxPartition) == 0
	d.parseModes(x, y, size)
	d.transformTree(x, y, size, 0, [3]int{0, 1, 1})
	d.lastQP = d.planeQP[0] - d.qpOffset()
	n := 1 << size
	for row := y; row < y+n; row += 8 {
		blocks := d.blocks[d.blockAt(x, row):][:n/8]
		for i := range blocks {
			blocks[i].qp, blocks[i].size = int8(d.lastQP), uint8(size)
		}
	}
}

// halfWidthModes adapts the modes of chroma to 4:2:2 (table 8-3).
var halfWidthModes = [35]uint8{
	0, 1, 2, 2, 2, 2, 3, 5, 7, 8, 10, 12, 13, 15, 17, 18, 19, 20, 21, 22, 23, 23, 24, 24, 25, 25, 26, 27, 27, 28, 28, 29, 29, 30, 31,
}

// parseModes reads how a coding unit is predicted (8.4.2, 8.4.3).
func (d *decoder) parseModes(x0, y0, size int) {
	parts, n, inTree := 1, 1<<size, 1<<d.treeSize-1
	if d.quartered {
		parts, n = 4, n/2
	}
	var isLikely [4]bool
	for i := range parts {
		isLikely[i] = d.bit(ctxLikelyMode) == 1
	}
	for i := range parts {
		x, y := x0+i&1*n, y0+i/2*n
		lefts, tops := d.leftModes[y&inTree/4:][:n/4], d.topModes[x&inTree/4:][:n/4]
		left, top := flat, flat
		if x > 0 {
			left = int(lefts[0])
		}
		if y&inTree > 0 {
			top = int(tops[0])
		}
		mode := d.parseMode(likelyModes(left, top), isLikely[i])
		for j := range lefts {
			lefts[j], tops[j] = uint8(mode), uint8(mode)
		}
		d.lumaModes[i] = mode
	}
	if d.Planes == 1 {
		return
	}
	for i := range parts {
		mode := d.lumaModes[i]
		if i > 0 && d.ShiftX > 0 {
			d.chromaModes[i] = d.chromaModes[0]
			continue
		}
		if d.bit(ctxChromaMode) == 1 {
			if mode = [...]int{planar, vertical, horizontal, flat}[d.plain(2)]; mode == d.lumaModes[i] {
				mode = 34
			}
		}
		if d.ShiftX != d.ShiftY {
			mode = int(halfWidthModes[mode])
		}
		d.chromaModes[i] = mode
	}
}

func likelyModes(left, top int) [3]int {
	switch {
	case left == top && left <= flat:
		return [3]int{planar, flat, vertical}
	case left == top:
		return [3]int{left, 2 + (left+29)%32, 2 + (left-1)%32}
	case left != planar && top != planar:
		return [3]int{left, top, planar}
	case left != flat && top != flat:
		return [3]int{left, top, flat}
	}
	return [3]int{left, top, vertical}
}

func (d *decoder) parseMode(likely [3]int, isLikely bool) int {
	if isLikely {
		return likely[d.unary(2)]
	}
	a, b, c := likely[0], likely[1], likely[2]
	least, most := min(a, b, c), max(a, b, c)
	mode := d.plain(5)
	for _, skipped := range [...]int{least, a + b + c - least - most, most} {
		if mode >= skipped {
			mode++
		}
	}
	return mode
}

// transformTree decodes a part of a coding unit. For each plane of chroma, coded has a bit for each block
// of the parent that has coefficients: 4:2:2 has two blocks, one above the other.
func (d *decoder) transformTree(x, y, size, depth int, coded [3]int) {
	deepest := d.transformDepth
	if d.quartered {
		deepest++
	}
	split := size > d.maxTransform || d.quartered && depth == 0
	if !split && size > d.minTransform && depth < deepest {
		split = d.bit(ctxSplitTransform+5-size) == 1
	}
	hasChroma := size-d.ShiftX >= 2 // otherwise four blocks share that of their parent
	for c := 1; c < 3; c++ {
		if d.Planes == 1 {
			coded[c] = 0
		} else if hasChroma && coded[c] != 0 {
			coded[c] = d.bit(ctxCodedChroma + depth)
			if d.ShiftX != d.ShiftY && (!split || size == 3) {
				coded[c] |= d.bit(ctxCodedChroma+depth) << 1
			}
		}
	}
	n := 1 << size
	if split {
		for i := range 4 {
			d.transformTree(x+i&1*n/2, y+i/2*n/2, size-1, depth+1, coded)
		}
		return
	}
	coded[0] = d.bit(ctxCodedLuma + 1 - min(depth, 1))
	if d.awaitsQPDelta && coded[0]|coded[1]|coded[2] != 0 {
		d.parseQPDelta()
	}
	at, stride := d.blockAt(x, y), d.codedWidth>>3
	for i := range (n + 7) / 8 {
		d.blocks[at+i].edges |= topEdge
		d.blocks[at+i*stride].edges |= leftEdge
	}
	quarter := 0
	if d.quartered {
		quarter = x>>(d.unitSize-1)&1 | y>>(d.unitSize-1)&1<<1
	}
	d.transformBlock(0, x, y, size, d.lumaModes[quarter], coded[0])
	if hasChroma {
		size -= d.ShiftX
	} else if x&y&4 == 0 { // chroma follows the last of the four
		return
	} else {
		x, y = x-4, y-4
	}
	for c := 1; c < d.Planes; c++ {
		for i := range 1 + d.ShiftX - d.ShiftY {
			d.transformBlock(c, x, y+i<<size, size, d.chromaModes[quarter], coded[c]>>i&1)
		}
	}
}

func (d *decoder) transformBlock(c, x, y, size, mode, coded int) {
	p := &d.planes[c]
	dst := p.samples[y>>p.shiftY*p.stride+x>>p.shiftX:]
	d.predict(dst, c, x, y, size, mode)
	if coded == 1 {
		d.residual(dst, c, size, mode)
	}
}

func (d *decoder) parseQPDelta() {
	delta, offset := 0, d.qpOffset()
	for delta < 5 && d.bit(ctxQPDelta+min(delta, 1)) == 1 {
		delta++
	}
	if delta == 5 {
		n := d.unary(8)
		delta += 1<<n - 1 + d.plain(n)
	}
	if delta > 26+offset/2 {
		d.refused, delta = true, 0
	}
	if delta > 0 && d.plain(1) == 1 {
		delta = -delta
	}
	d.setQP((d.predictedQP+delta+52+2*offset)%(52+offset) - offset)
	d.awaitsQPDelta = false
}
