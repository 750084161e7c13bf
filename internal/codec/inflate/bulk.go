package inflate

import (
	"encoding/binary"

	"halorun/kernels/simd"
)

// vectors reports whether the AVX2 routines are used. Results do not depend on it.
var vectors = simd.Uses(simd.AVX2)

// How far bulk stays away from the ends, because it reads and writes whole words.
const (
	inMargin  = 16
	outMargin = 32
)

// bulk decodes literals and matches while both ends are far away. It stops before a special entry.
// It also stops at a match that is invalid or too long, and leaves that in length and distance.
func (d *Decoder) bulk() {
	lastIn, lastOut := len(d.in)-inMargin, len(d.out)-outMargin
	switch {
	case d.pos > lastIn || d.at > lastOut:
	case vectors:
		d.pos, d.at, d.acc, d.have, d.length, d.distance = bulkAVX2(&d.in[0], &d.out[0],
			(*uint32)(&d.literals[0]), (*uint32)(&d.distances[0]), lastIn, lastOut, d.pos, d.at, d.acc, d.have)
	default:
		d.bulkGo()
	}
}

func (d *Decoder) bulkGo() {
	in, out, pos, at, acc, have := d.in, d.out, d.pos, d.at, d.acc, d.have
	for pos+inMargin <= len(in) && at+outMargin <= len(out) {
		acc |= binary.LittleEndian.Uint64(in[pos:pos+8]) << (have & 63)
		pos += (63 - have) >> 3
		have |= 56
		e := d.literals.find(acc, literalBits)
		if e&literal != 0 {
			for n := 0; n < 4 && e&literal != 0; n++ {
				out[at] = byte(e >> 16)
				at, acc, have = at+1, acc>>e.bits(), have-e.bits()
				e = d.literals[acc&(1<<literalBits-1)]
			}
			continue
		}
		if e&special != 0 {
			break
		}
		end := at + e.value(acc)
		acc, have = acc>>e.bits(), have-e.bits()
		e = d.distances.find(acc, distanceBits)
		distance := e.value(acc)
		acc, have = acc>>e.bits(), have-e.bits()
		if uint(distance-1) >= uint(at) || end+outMargin > len(out) {
			d.length, d.distance = end-at, distance
			break
		}
		// Of each word, only the bytes up to the distance are right. A short distance doubles.
		for at < end {
			from := at - distance
			binary.LittleEndian.PutUint64(out[at:at+8], binary.LittleEndian.Uint64(out[from:from+8]))
			at += min(distance, 8)
			if distance <= 8 {
				distance *= 2
			}
		}
		at = end
	}
	d.pos, d.at, d.acc, d.have = pos, at, acc, have
}
