// Package ebcot decodes the code-blocks of JPEG 2000 (ITU-T T.800, annexes C, D, E and H).
//
// A block is coded bit plane by bit plane, in up to three passes each. A pass goes through stripes
// of four rows, column by column. A sample is significant once a 1 bit of its magnitude is decoded.
package ebcot

import (
	"errors"
	"math"

	"halorun/internal/rowbuf"
	"halorun/kernels/simd"
)

//go:generate sh ../../../../kernels/_asm/generate internal/codec/jpeg2000/ebcot

// useAVX2 selects the assembly, which gives the same coefficients, also for damaged blocks.
var useAVX2 = simd.Uses(simd.AVX2)

// Band is the orientation of a subband. Bit 0 means high-pass along x, and bit 1 along y.
type Band uint8

// The subbands, in the order of a packet.
const (
	LL Band = iota
	HL
	LH
	HH
)

// Style is the code-block style of a COD or COC marker (table A.19).
type Style uint8

// The bits of a Style. Predictable termination needs nothing from a decoder.
const (
	Bypass Style = 1 << iota
	Reset
	TerminateAll
	Causal
	Predictable
	SegmentSymbols
)

// firstRaw is the first pass that Bypass stores without arithmetic coding.
const firstRaw = 10

// SegmentPasses returns the most passes that a codeword segment can have if it starts with the given pass. A block's
// first pass is 0.
func (s Style) SegmentPasses(first int) int {
	switch {
	case s&TerminateAll != 0:
		return 1
	case s&Bypass == 0:
		return math.MaxInt32
	case first < firstRaw:
		return firstRaw - first
	case first%3 == propagation:
		return 2
	}
	return 1
}

// Segment is a codeword segment: the bytes of all layers between two terminations, joined. Decode only reads Data.
type Segment struct {
	Data   []byte
	Passes int
}

// MaxPlanes is the most bit planes that a block may have.
const MaxPlanes = 30

// Block is a coded code-block.
type Block struct {
	Width, Height int // at most 1024 each, and 4096 samples
	Band          Band
	Style         Style
	Planes        int // Mb of the subband, plus Shift, minus the block's zero bit planes
	Shift         int // of the region of interest (RGN), or 0
	Segments      []Segment
}

// The errors of Decode.
var (
	ErrSize   = errors.New("a code-block has an invalid size")
	ErrPlanes = errors.New("a code-block has more than 30 bit planes")
	ErrSymbol = errors.New("a code-block has a wrong segmentation symbol")
)

// Decoder decodes one block after another, and holds the coefficients of the last one. The zero value is ready.
type Decoder struct {
	mq     mq
	groups []group // stripe after stripe, with unused groups all around
	across int     // groups in a stripe, without the unused one
	down   int     // stripes
	upward uint64  // the samples that the stripe above may see
}

// Decode decodes a block, for Ints or Floats to fetch. Passes beyond the last bit plane are ignored, so the time depends
// only on the block's size. After ErrSymbol, the coefficients are those of the passes up to the wrong symbol.
func (d *Decoder) Decode(b *Block) error {
	if b.Width < 0 || b.Height < 0 || b.Width > 1024 || b.Height > 1024 || b.Width*b.Height > 4096 {
		return ErrSize
	}
	d.prepare(b)
	if b.Width == 0 || b.Height == 0 || len(b.Segments) == 0 {
		return nil
	}
	if b.Planes > MaxPlanes {
		return ErrPlanes
	}
	err := d.passes(b)
	if b.Shift > 0 {
		d.lowerRegion(b.Shift)
	}
	return err
}

func (d *Decoder) prepare(b *Block) {
	d.across, d.down = (b.Width+7)/8, (b.Height+3)/4
	n := (d.across+1)*(d.down+2) + 1
	d.groups = rowbuf.Resized(d.groups, n)
	clear(d.groups)
	for y := range d.down {
		rows := uint64(1)<<min(4, b.Height-4*y) - 1
		stripe := d.stripe(y)
		for x := range stripe {
			columns := uint64(1)<<(6*min(8, b.Width-8*x)+6) - 1
			stripe[x].inside = firstRow * rows & columns
		}
	}
	d.upward = firstRow
	if b.Style&Causal != 0 {
		d.upward = 0
	}
	d.mq.zero = zeroContexts[b.Band&3]
	d.mq.reset()
}

// start returns the index of the first group of a stripe.
func (d *Decoder) start(stripe int) int { return (stripe+1)*(d.across+1) + 1 }

func (d *Decoder) stripe(y int) []group { return d.groups[d.start(y):][:d.across] }

func (d *Decoder) passes(b *Block) error {
	pass, end := 0, 3*max(b.Planes, 0)-2
	for _, s := range b.Segments {
		if pass >= end || s.Passes <= 0 {
			continue
		}
		raw := b.Style&Bypass != 0 && pass >= firstRaw && pass%3 != cleanup
		d.mq.open(s.Data, raw)
		for range min(s.Passes, end-pass) {
			half := uint32(1) << (b.Planes - 1 - (pass+2)/3)
			d.pass(pass%3, half, raw)
			if pass%3 == cleanup && b.Style&SegmentSymbols != 0 && d.mq.uniform(4) != 0b1010 {
				return ErrSymbol
			}
			if b.Style&Reset != 0 {
				d.mq.reset()
			}
			pass++
		}
	}
	return nil
}
