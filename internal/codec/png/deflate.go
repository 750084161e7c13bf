package png

import (
	"encoding/binary"

	"github.com/klauspost/compress/flate"
)

// The two ways to compress. Huffman codes alone are the fastest, and best for noise, which filtered
// photographs resemble. The other way also searches for matches, at the chosen level.
const (
	huffmanOnly = iota
	withMatches
	ways
)

// pieceBytes is the size of each of two samples of a segment that are compressed to choose the
// better way.
const pieceBytes = 32 << 10

// deflate compresses raw. The result is valid until w is used again. It ends at a byte boundary,
// and more deflate data can follow. first says that the zlib stream begins here.
func (e *Encoder) deflate(w *work, raw []byte, first bool) []byte {
	begin := packed{}
	if first {
		begin = packed{0x78, 0x01} // header: a window of 32 KiB, fastest compression
	}
	if e.o.Compression == 0 {
		w.packed[0] = appendStored(append(w.packed[0][:0], begin...), raw)
		return w.packed[0]
	}
	way := e.choose(w, raw)
	out := w.deflate(way, e.o.Compression, begin, raw)
	if len(out) > len(begin)+storedBytes(len(raw)) {
		w.packed[way] = appendStored(append(w.packed[way][:0], begin...), raw)
		return w.packed[way]
	}
	return out
}

// choose compresses two samples of raw in both ways, and returns the way with the smaller result.
// If raw is small, it compresses all of raw.
func (e *Encoder) choose(w *work, raw []byte) int {
	pieces := [][]byte{raw}
	if piece := min(pieceBytes, len(raw)/16); piece >= 4<<10 {
		third := len(raw) / 3
		pieces = [][]byte{raw[third:][:piece], raw[2*third:][:piece]}
	}
	var sizes [ways]int
	for way := range sizes {
		for _, p := range pieces {
			sizes[way] += len(w.deflate(way, e.o.Compression, nil, p))
		}
	}
	if sizes[huffmanOnly] <= sizes[withMatches] {
		return huffmanOnly
	}
	return withMatches
}

func (w *work) deflate(way, level int, begin packed, raw []byte) []byte {
	w.packed[way] = append(w.packed[way][:0], begin...)
	// Errors are impossible: the levels are valid, and the buffer accepts all writes.
	if w.writers[way] == nil {
		if way == huffmanOnly {
			level = flate.HuffmanOnly
		}
		w.writers[way], _ = flate.NewWriter(&w.packed[way], level)
	} else {
		w.writers[way].Reset(&w.packed[way])
	}
	_, _ = w.writers[way].Write(raw)
	_ = w.writers[way].Flush()
	return w.packed[way]
}

// storedBlock is the most bytes that a stored block of deflate can hold.
const storedBlock = 1<<16 - 1

// storedBytes returns the size of n bytes in stored blocks.
func storedBytes(n int) int { return n + 5*((n+storedBlock-1)/storedBlock) }

// appendStored appends raw in stored blocks. None of them is marked as the last.
func appendStored(dst, raw []byte) []byte {
	for len(raw) > 0 {
		n := min(storedBlock, len(raw))
		dst = append(dst, 0)
		dst = binary.LittleEndian.AppendUint16(dst, uint16(n))
		dst = binary.LittleEndian.AppendUint16(dst, ^uint16(n))
		dst = append(dst, raw[:n]...)
		raw = raw[n:]
	}
	return dst
}
