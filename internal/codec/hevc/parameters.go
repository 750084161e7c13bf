package hevc

import "math"

// Format describes the samples of a picture.
type Format struct {
	Width, Height  int  // without the padding of the last blocks
	Depth          int  // bits per sample
	Planes         int  // 1 or 3
	ShiftX, ShiftY int  // 1 if chroma has half the width or height
	Matrix         int  // as in H.273
	FullRange      bool // luma is not limited to 16 to 235
}

// sequence is a sequence parameter set. Sizes of blocks are logarithms.
type sequence struct {
	Format
	id                          int
	codedWidth, codedHeight     int
	minCoding, treeSize         int
	minTransform, maxTransform  int
	transformDepth              int
	scaling                     *scaling // nil: all factors are 16
	hasOffsets, strongSmoothing bool
}

// parse reads the set (7.3.2.2).
func (s *sequence) parse(f *fields) {
	f.bits(4)
	layers := f.bits(3)
	f.bits(1)
	skipProfiles(f, layers)
	s.id = f.number(15)
	chroma := f.number(3)
	f.require(chroma != 3 || !f.flag()) // separate planes
	s.Planes = [...]int{1, 3, 3, 3}[chroma]
	s.ShiftX, s.ShiftY = [...]int{0, 1, 1, 0}[chroma], [...]int{0, 1, 0, 0}[chroma]
	s.codedWidth, s.codedHeight = f.number(math.MaxInt16), f.number(math.MaxInt16)
	s.Width, s.Height = s.codedWidth, s.codedHeight
	if f.flag() { // the conformance window
		f.number(0)
		s.Width -= f.number(64) << s.ShiftX
		f.number(0)
		s.Height -= f.number(64) << s.ShiftY
	}
	s.Depth = 8 + f.number(2)
	f.require(8+f.number(2) == s.Depth)
	orderBits := 4 + f.number(12)
	for range 3 * (1 + layers*f.bits(1)) { // sizes of buffers
		f.number(math.MaxInt32)
	}
	s.minCoding = 3 + f.number(3)
	s.treeSize = s.minCoding + f.number(3)
	s.minTransform = 2 + f.number(3)
	s.maxTransform = s.minTransform + f.number(3)
	f.require(s.treeSize >= 4 && s.treeSize <= 6 && s.minTransform < s.minCoding && s.maxTransform <= min(5, s.treeSize))
	f.require(s.Width > 0 && s.Height > 0 && (s.codedWidth|s.codedHeight)&(1<<s.minCoding-1) == 0)
	f.number(4)
	s.transformDepth = f.number(s.treeSize - s.minTransform)
	if f.flag() {
		f.require(chroma != 3) // libde265 deviates for chroma blocks of 32 samples
		s.scaling = parseScaling(f, f.flag())
	}
	f.bits(1)
	s.hasOffsets = f.flag()
	f.require(!f.flag()) // PCM
	skipReferences(f, orderBits)
	f.bits(1)
	s.strongSmoothing = f.flag()
	s.Matrix = 2 // unspecified
	if f.flag() {
		s.parseUsability(f)
	}
	if f.flag() { // of all extensions, only that for ranges is accepted, with its 9 tools off
		kinds := f.bits(8)
		f.require(kinds == 0 || kinds == 128 && f.bits(9) == 0)
	}
	f.align()
}

// skipProfiles skips profiles, tiers and levels (7.3.3).
func skipProfiles(f *fields, layers int) {
	const profile, level = 88, 8
	f.bits(profile + level)
	n := 0
	for range layers {
		n += profile*f.bits(1) + level*f.bits(1)
	}
	if layers > 0 {
		f.bits(2*(8-layers) + n)
	}
}

// skipReferences skips the sets of reference pictures, which only films use (7.3.7).
func skipReferences(f *fields, orderBits int) {
	images := 0
	for i := range f.number(64) {
		if i > 0 && f.flag() { // predicted from the previous set
			f.bits(1)
			f.number(math.MaxInt16)
			previous := images
			images = 0
			for range previous + 1 {
				if used := f.flag(); used || f.flag() {
					images++
				}
			}
			continue
		}
		images = f.number(16) + f.number(16)
		for range images {
			f.number(math.MaxInt16)
			f.bits(1)
		}
	}
	if f.flag() {
		f.bits(f.number(32) * (orderBits + 1))
	}
}

// parseUsability reads the matrix and the range, and skips the rest (E.2.1).
func (s *sequence) parseUsability(f *fields) {
	numbers := func(n int) {
		for range n {
			f.number(math.MaxInt32)
		}
	}
	if f.flag() && f.bits(8) == 255 { // the shape of a pixel
		f.bits(32)
	}
	f.bits(f.bits(1)) // overscan
	if f.flag() {
		f.bits(3)
		s.FullRange = f.flag()
		if f.flag() {
			f.bits(16)
			s.Matrix = f.bits(8)
		}
	}
	numbers(2 * f.bits(1)) // the place of chroma
	f.bits(3)
	numbers(4 * f.bits(1)) // the display window
	if f.flag() {          // timing
		f.bits(64)
		numbers(f.bits(1))
		f.require(!f.flag()) // a hypothetical reference decoder
	}
	if f.flag() { // restrictions
		f.bits(3)
		numbers(5)
	}
}

// parameters are a picture parameter set, with the changes that the slice's header makes.
type parameters struct {
	sequence
	setID                                 int
	hasOutputFlag, hasHeaderExtension     bool
	extraHeaderBits                       int
	hidesSigns, maySkipTransform          bool
	lossless, wavefronts                  bool
	qp                                    int
	hasQPDeltas                           bool
	groupSize                             int    // of blocks that share a change of qp
	chromaQP, sliceChromaQP               [3]int // offsets, by plane
	hasSliceChromaQP, filtersAcrossSlices bool
	mayOverrideDeblocking, deblocks       bool
	betaOffset, tcOffset                  int
	offsets                               [3]bool // which planes have sample adaptive offsets
}

// parse reads the set (7.3.2.3).
func (p *parameters) parse(f *fields) {
	p.setID = f.number(63)
	f.require(f.number(15) == p.id)
	f.bits(1)
	p.hasOutputFlag, p.extraHeaderBits, p.hidesSigns = f.flag(), f.bits(3), f.flag()
	f.bits(1)
	f.number(14)
	f.number(14)
	p.qp = 26 + f.signed(38)
	f.bits(1) // constrained prediction changes nothing if all blocks are intra
	p.maySkipTransform, p.hasQPDeltas = f.flag(), f.flag()
	p.groupSize = p.treeSize
	if p.hasQPDeltas {
		p.groupSize -= f.number(p.treeSize - p.minCoding)
	}
	p.chromaQP = [3]int{0, f.signed(12), f.signed(12)}
	p.hasSliceChromaQP = f.flag()
	f.bits(2)
	p.lossless = f.flag()
	f.require(!f.flag()) // tiles within the stream
	p.wavefronts, p.filtersAcrossSlices, p.deblocks = f.flag(), f.flag(), true
	if f.flag() {
		p.mayOverrideDeblocking = f.flag()
		p.parseDeblocking(f)
	}
	if f.flag() {
		f.require(p.scaling != nil)
		p.scaling = parseScaling(f, true)
	}
	f.bits(1)
	f.number(4)
	p.hasHeaderExtension = f.flag()
	f.require(!f.flag() || f.bits(8) == 0) // extensions
	f.align()
}

func (p *parameters) parseDeblocking(f *fields) {
	if p.deblocks = !f.flag(); p.deblocks {
		p.betaOffset, p.tcOffset = 2*f.signed(6), 2*f.signed(6)
	}
}

// parseSlice reads the header of the only slice of an IDR picture (7.3.6.1). It returns the sizes of
// all its wavefronts except the last, in bytes before unescape.
func (p *parameters) parseSlice(f *fields) (sizes []int) {
	const intra = 2
	f.require(f.flag()) // it is the first slice
	f.bits(1)
	f.require(f.number(63) == p.setID)
	f.bits(p.extraHeaderBits)
	f.require(f.number(intra) == intra && (!p.hasOutputFlag || f.flag()))
	if p.hasOffsets {
		p.offsets[0], p.offsets[1] = f.flag(), p.Planes > 1 && f.flag()
		p.offsets[2] = p.offsets[1]
	}
	p.qp += f.signed(64)
	f.require(p.qp >= -p.qpOffset() && p.qp <= 51)
	if p.hasSliceChromaQP {
		p.sliceChromaQP = [3]int{0, f.signed(12), f.signed(12)}
	}
	if p.mayOverrideDeblocking && f.flag() {
		p.parseDeblocking(f)
	}
	if p.filtersAcrossSlices && (p.offsets[0] || p.offsets[1] || p.deblocks) {
		f.bits(1)
	}
	if p.wavefronts {
		sizes = make([]int, f.number(p.treeRows()))
		f.require(len(sizes) == p.treeRows()-1 && (len(sizes) == 0 || p.treeColumns() > 1))
	}
	if len(sizes) > 0 {
		n := 1 + f.number(31)
		for i := range sizes {
			sizes[i] = 1 + f.bits(n)
		}
	}
	if p.hasHeaderExtension {
		f.bits(8 * f.number(256))
	}
	f.align()
	return sizes
}

func (s *sequence) treeColumns() int { return (s.codedWidth-1)>>s.treeSize + 1 }
func (s *sequence) treeRows() int    { return (s.codedHeight-1)>>s.treeSize + 1 }

// qpOffset returns how far qp may be below 0.
func (s *sequence) qpOffset() int { return 6 * (s.Depth - 8) }

// chromaQPOf returns the qp of chroma for that of luma with its offset (table 8-10).
func (s *sequence) chromaQPOf(qp int) int {
	switch {
	case s.ShiftY == 0 || qp < 30:
		return qp
	case qp > 42:
		return qp - 6
	}
	return int([...]uint8{29, 30, 31, 32, 33, 33, 34, 34, 35, 35, 36, 36, 37}[qp-30])
}
