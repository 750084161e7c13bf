package ebcot

import (
	"math/bits"
	"unsafe"
)

// group holds 8 columns of a stripe. Its masks have 10 columns of 6 bits: the group's 8 × 4 samples and the ring of
// their neighbours. So the order of bits is the order of coding, and a pass jumps from one sample that it codes to the
// next without testing those between. The assembly knows this layout.
type group struct {
	significant, negative uint64 // with the ring
	inside                uint64 // the samples that the block has
	visited               uint64 // by the propagation pass of this bit plane
	refined               uint64
	samples               [32]uint32 // row after row
}

const (
	firstRow = 0o0202020202020202_00 // the upper sample of each column
	square   = 0o07_07_07            // the 3 × 3 bits around position 7
)

// places maps a position in a mask to the index in samples.
func places() (index [64]uint8) {
	for i := range 32 {
		index[7+i%8*6+i/8] = uint8(i)
	}
	return index
}

// lookups holds tables together, so that the assembly reaches them through one register.
type lookups struct {
	transitions [256]uint64
	signs       [1024]uint8
	places      [64]uint8
}

var lookup = lookups{transitions(), signContexts(), places()}

// The kinds of passes, as the remainder of a pass's number by 3.
const (
	cleanup = iota
	propagation
	refinement
)

// pass decodes a pass. half is half of the bit plane's value in a sample.
func (d *Decoder) pass(kind int, half uint32, raw bool) {
	first, end := d.start(0), d.start(d.down)-1
	if useAVX2 && !raw {
		stride := (d.across + 1) * int(unsafe.Sizeof(group{}))
		assembledPasses[kind](&d.mq.a, &lookup.transitions[0], &d.groups[first].significant,
			end-first, half, stride, d.upward)
		return
	}
	for i := first; i < end; i++ { // the unused group between two stripes has nothing to code
		g := &d.groups[i]
		before := g.significant
		switch kind {
		case cleanup:
			d.cleanUp(g, half)
		case propagation:
			d.propagate(g, half, raw)
		case refinement:
			d.refine(g, half, raw)
		}
		if g.significant != before {
			d.publish(i)
		}
	}
}

var assembledPasses = [...]func(_, _, _ *uint64, _ int, _ uint32, _ int, _ uint64){
	cleanUpAVX2, propagateAVX2, refineAVX2,
}

// neighbours returns the positions next to a bit of mask.
func neighbours(mask uint64) uint64 {
	vertical := mask<<1 | mask>>1
	column := mask | vertical
	return vertical | column<<6 | column>>6
}

// signify decodes the sign of a sample that has become significant.
func (d *Decoder) signify(g *group, at int, half uint32, raw bool) {
	var sign uint64
	if raw {
		sign = d.mq.raw()
	} else {
		context := lookup.signs[signIndex(g.significant, g.negative, at)]
		sign = d.mq.decode(context>>1) ^ uint64(context&1)
	}
	g.significant |= 1 << (at & 63)
	g.negative |= sign << (at & 63)
	g.samples[lookup.places[at&63]&31] = uint32(sign)<<31 | 3*half
}

// publish copies the samples at the edges of a group to the rings of the groups around it.
func (d *Decoder) publish(i int) {
	g := &d.groups[i]
	spread := func(at int, significant, negative uint64) {
		three := d.groups[at-1 : at+2]
		three[0].significant |= significant << 48
		three[0].negative |= negative << 48
		three[1].significant |= significant
		three[1].negative |= negative
		three[2].significant |= significant >> 48
		three[2].negative |= negative >> 48
	}
	significant, negative := g.significant&g.inside, g.negative&g.inside
	spread(i-d.across-1, significant&d.upward<<4, negative&d.upward<<4)
	spread(i, significant, negative)
	spread(i+d.across+1, significant&(firstRow<<3)>>4, negative&(firstRow<<3)>>4)
}

// propagate is the significance propagation pass (D.3.1).
func (d *Decoder) propagate(g *group, half uint32, raw bool) {
	open := g.inside &^ g.significant
	for todo := neighbours(g.significant) & open; todo != 0; {
		at := bits.TrailingZeros64(todo)
		g.visited |= todo & -todo
		todo &= todo - 1
		var bit uint64
		if raw {
			bit = d.mq.raw()
		} else {
			bit = d.mq.decode(d.mq.zero[zeroIndex(g.significant, at)])
		}
		if bit != 0 {
			d.signify(g, at, half, raw)
			todo |= square >> 8 << 1 << (at & 63) & open
		}
	}
}

// refine is the magnitude refinement pass (D.3.3).
func (d *Decoder) refine(g *group, half uint32, raw bool) {
	todo := g.significant & g.inside &^ g.visited
	again := g.refined
	near := neighbours(g.significant) &^ again
	g.refined = todo
	for ; todo != 0; todo &= todo - 1 {
		at := bits.TrailingZeros64(todo) & 63
		var bit uint64
		if raw {
			bit = d.mq.raw()
		} else {
			bit = d.mq.decode(uint8(refineContext + near>>at&1 + again>>at&1*2))
		}
		g.samples[lookup.places[at]&31] += uint32(bit)*2*half - half
	}
}

// cleanUp is the cleanup pass (D.3.4).
func (d *Decoder) cleanUp(g *group, half uint32) {
	todo := g.inside &^ g.significant &^ g.visited
	g.visited = 0
	runs := todo &^ neighbours(g.significant)
	runs &= runs >> 1
	runs &= runs >> 2
	for todo != 0 {
		at := bits.TrailingZeros64(todo) & 63
		if runs>>at&1 == 0 {
			todo &= todo - 1
			if d.mq.decode(d.mq.zero[zeroIndex(g.significant, at)]) == 0 {
				continue
			}
		} else if d.mq.decode(runContext) == 0 {
			todo &^= 15 << at
			continue
		} else {
			at += int(d.mq.uniform(2))
			todo &^= 2<<at - 1
		}
		d.signify(g, at, half, false)
		runs &^= 0x7F << at // the next column now has a significant neighbour
	}
}
