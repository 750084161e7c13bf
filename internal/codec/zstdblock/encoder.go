// Package zstdblock compresses strips, tiles and chunks as frames of Zstandard (RFC 8878).
//
// In noisy samples most matches are short accidents. General encoders take them all, which is slow, and often
// longer than the literals would be. This encoder takes a match only if it saves bits. The library also gets its
// turn, and the smaller frame is kept, at levels from 10 on and for blocks that shrink to a sixteenth, such as labels.
// Its search is better there.
package zstdblock

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/klauspost/compress/huff0"
	"github.com/klauspost/compress/zstd"
)

const (
	windowLog  = 20
	blockBytes = 64 << 10 // of a frame's blocks; each has its own codes
)

// The types of a frame's blocks.
const rawBlock, compressedBlock = 0, 2

// Encoder is for one goroutine. Its bytes depend only on the level and the samples.
type Encoder struct {
	level   zstd.EncoderLevel
	library *zstd.Encoder
	other   []byte // the library's frame
	matcher
	huffman huffman
	codes   [3]code
}

// NewEncoder returns an Encoder for a level from 1 to 22.
func NewEncoder(level int) *Encoder {
	// The library's highest level needs more memory than a job plans for a thread.
	e, entries := &Encoder{level: min(zstd.EncoderLevelFromZstd(level), zstd.SpeedBestCompression)}, 1<<14
	if e.level >= zstd.SpeedBetterCompression { // 2 % smaller, but the table crowds the second cache
		entries = 1 << 15
	}
	e.table = make([]uint64, entries)
	return e
}

// Append appends a frame with samples of the given size in bytes. The frame states the size of its content, which
// some decoders need.
func (e *Encoder) Append(dst, src []byte, sampleBytes int) ([]byte, error) {
	start, size := len(dst), math.MaxInt
	if own := e.appendFrame(dst, src, sampleBytes); own != nil {
		dst, size = own, len(own)-start
		if len(src) <= zstd.MinWindowSize || (e.level < zstd.SpeedBestCompression && size > len(src)/labelShare) {
			return dst, nil
		}
	}
	if e.library == nil {
		var err error
		e.library, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(e.level), zstd.WithEncoderConcurrency(1),
			zstd.WithEncoderCRC(false), zstd.WithWindowSize(1<<windowLog))
		if err != nil {
			return nil, err
		}
	}
	if e.other = e.library.EncodeAll(src, e.other[:0]); len(e.other) < size {
		dst = append(dst[:start], e.other...)
	}
	return dst, nil
}

// appendFrame returns nil if the first of many blocks shrinks as labels do. The library then takes the samples alone.
func (e *Encoder) appendFrame(dst, src []byte, sampleBytes int) []byte {
	clear(e.table)
	mayGiveUp := len(src) > 4*blockBytes && e.level < zstd.SpeedBestCompression
	return e.appendBlocks(dst, src, blockBytes, func(lo, hi int) bool {
		e.match(src, lo, hi, sampleBytes)
		isFlat := len(e.literals)+2*len(e.sequences) <= blockBytes/labelShare
		return !(lo == 0 && mayGiveUp && isFlat)
	})
}

// appendBlocks appends a frame with the sequences that match finds for each block. It returns nil if match gives up.
func (e *Encoder) appendBlocks(dst, src []byte, block int, match func(lo, hi int) bool) []byte {
	const magic, sizeOf32Bits, singleSegment = 0xfd2fb528, 2 << 6, 1 << 5
	le := binary.LittleEndian
	dst = le.AppendUint32(dst, magic)
	if len(src) <= 1<<windowLog {
		dst = append(dst, sizeOf32Bits|singleSegment)
	} else {
		dst = append(dst, sizeOf32Bits, (windowLog-10)<<3)
	}
	dst = le.AppendUint32(dst, uint32(len(src)))
	for lo, last := 0, 0; last == 0; lo += block {
		hi := min(lo+block, len(src))
		if hi == len(src) {
			last = 1
		}
		if !match(lo, hi) {
			return nil
		}
		dst = append(dst, 0, 0, 0)
		at, kind := len(dst), compressedBlock
		if dst = e.appendSequences(e.appendLiterals(dst)); len(dst)-at >= hi-lo {
			dst, kind = append(dst[:at], src[lo:hi]...), rawBlock
		}
		header := (len(dst)-at)<<3 | kind<<1 | last
		dst[at-3], dst[at-2], dst[at-1] = byte(header), byte(header>>8), byte(header>>16)
	}
	return dst
}

func (e *Encoder) appendLiterals(dst []byte) []byte {
	const raw, repeated, coded, longSizes = 0, 1, 2, 3 << 2
	n, kind, body := uint64(len(e.literals)), uint64(raw), e.literals
	if n >= 64 { // fewer do not pay for a code
		switch out, err := e.huffman.compress(e.literals); err {
		case nil:
			header := coded | longSizes | n<<4 | uint64(len(out))<<22
			return append(binary.LittleEndian.AppendUint32(append(dst, byte(header)), uint32(header>>8)), out...)
		case huff0.ErrUseRLE:
			kind, body = repeated, body[:1]
		}
	}
	header := kind | longSizes | n<<4
	return append(append(dst, byte(header), byte(header>>8), byte(header>>16)), body...)
}

// log2 rounds down.
func log2(n uint32) uint32 { return uint32(bits.Len32(n|1) - 1) }
