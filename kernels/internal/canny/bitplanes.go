package canny

import (
	"encoding/binary"
	"unsafe"

	"halorun/kernels/internal/swar"
	"halorun/kernels/internal/vec"
)

// bitplaneChunk is the largest number of words for one call of assembly, which cannot be preempted.
const bitplaneChunk = 1 << 14

// PackLabels converts labels to bits, 64 in each word, the first in the lowest bit. It sets bits in
// weak for candidates and in edge for strong pixels.
//
//	for x, label := range labels {
//		weak[x/64] |= label & 1 << (x % 64)
//		edge[x/64] |= label >> 1 << (x % 64)
//	}
func PackLabels(weak, edge []uint64, labels []byte) {
	pack := vec.OfPath(cannyPackAVX2, cannyPackAVX512)
	done := 0
	for n := 0; vec.HasAVX2() && done < len(labels)/64; done += n {
		n = min(bitplaneChunk, len(labels)/64-done)
		pack(&weak[done], &edge[done], vec.At(labels, 64*done, 64*n), n)
	}
	packLabelsWords(weak[done:], edge[done:], labels[64*done:])
}

// UnpackLabels is the inverse of PackLabels.
func UnpackLabels(dst []byte, weak, edge []uint64) {
	const eachByte = 0x0101010101010101
	for x := 0; x < len(dst); x += swar.Size {
		w, e := spreadBits(weak[x/64]>>(x%64)), spreadBits(edge[x/64]>>(x%64))
		var eight [swar.Size]byte
		binary.LittleEndian.PutUint64(eight[:], w&(Candidate*eachByte)|e&(Strong*eachByte))
		if len(dst)-x >= swar.Size {
			*(*[swar.Size]byte)(dst[x:]) = eight
		} else {
			copy(dst[x:], eight[:])
		}
	}
}

// packLabelsWords is the portable PackLabels, eight labels at a time.
func packLabelsWords(weak, edge []uint64, labels []byte) {
	edge = edge[:len(weak)]
	for i := range weak {
		part := labels[64*i : min(64*(i+1), len(labels))]
		var w, e uint64
		whole := len(part) / swar.Size * swar.Size
		first := unsafe.SliceData(part)
		for x := 0; x < whole; x += swar.Size {
			if eight := swar.Load(first, x); eight != 0 {
				w |= gatherBits(eight) << x
				e |= gatherBits(eight>>1) << x
			}
		}
		for x, l := range part[whole:] {
			w |= uint64(l&1) << (whole + x)
			e |= uint64(l>>1) << (whole + x)
		}
		weak[i], edge[i] = w, e
	}
}

// UnpackBits converts bits to bytes: 1 to 255, and 0 to 0.
//
//	for x := range dst {
//		dst[x] = 255 * (edge[x/64] >> (x % 64) & 1)
//	}
func UnpackBits(dst []byte, edge []uint64) {
	unpack := vec.OfPath(cannyUnpackAVX2, cannyUnpackAVX512)
	done := 0
	for n := 0; vec.HasAVX2() && done < len(dst)/64; done += n {
		n = min(bitplaneChunk, len(dst)/64-done)
		unpack(vec.At(dst, 64*done, 64*n), &edge[done], n)
	}
	unpackBitsWords(dst[64*done:], edge[done:])
}

// unpackBitsWords is the portable UnpackBits, eight bytes at a time.
func unpackBitsWords(dst []byte, edge []uint64) {
	for i, e := range edge {
		part := dst[64*i : min(64*(i+1), len(dst))]
		if e == 0 {
			clear(part)
			continue
		}
		whole := len(part) / swar.Size * swar.Size
		first := unsafe.SliceData(part)
		for x := 0; x < whole; x += swar.Size {
			swar.Store(first, x, spreadBits(e>>x))
		}
		for x := whole; x < len(part); x++ {
			part[x] = -byte(e >> x & 1)
		}
	}
}

// gatherBits collects the lowest bit of each byte, that of the first byte in bit 0. The
// multiplication adds shifted copies, which brings all these bits into the highest byte.
func gatherBits(bytes uint64) uint64 { return (bytes & 0x0101010101010101) * 0x0102040810204080 >> 56 }

// spreadBits converts the lowest eight bits to bytes of 255 or 0. It is the inverse of gatherBits.
func spreadBits(b uint64) uint64 {
	each := (b & 0xff) * 0x0101010101010101 & 0x8040201008040201 // bit i in byte i
	return (each + 0x7f7f7f7f7f7f7f7f) >> 7 & 0x0101010101010101 * 0xff
}
