package kernels

import (
	"encoding/binary"
	"math/bits"

	"halorun/kernels/internal/canny"
)

// hysteresis decides which candidates of Canny's local part are edges: those that touch an edge in
// any of eight directions, repeatedly until nothing changes. It stores two bits for each pixel of
// this rank's rows.
//
// It works on words of 64 pixels. Candidates next to an edge become edges along the whole word.
// Then it visits those neighbouring words that have candidates next to the new edges. So the cost
// is one visit for each word, plus one for each change.
type hysteresis struct {
	runSet
	words int // in a row
	size  int // length of weak and edge in words, and of queued in bits
	// Each word holds the bits of 64 pixels. There is an empty word between rows. Before and after
	// each run there is a row of another rank, of which only the edges are known. One more row at
	// each end ensures that every word in use has all its neighbours.
	weak, edge []uint64 // candidates that are not edges yet; edges
	queued     []uint64 // one bit for each word that must be visited
	todo       []int    // the indices of these words
	full       bool     // some of these words did not fit into todo
	grown      bool     // there are new edges that did not come from Put or absorb
}

// maxTodo is the capacity of todo, which is usually far larger than needed. Further words are found
// through their bits in queued.
const maxTodo = 1 << 16

// newHysteresis returns a hysteresis without memory for its rows; see allocate.
func newHysteresis(width int, runs []Rows) *hysteresis {
	h := &hysteresis{words: (width + 63) / 64}
	h.layOut(newRunSet(runs))
	return h
}

// layOut sets the rows and computes the memory that they need.
func (h *hysteresis) layOut(set runSet) {
	h.runSet = set
	h.size = 1 + h.stride()*(2+set.count+2*len(set.runs))
}

// allocate clears all rows, and allocates their memory if necessary.
func (h *hysteresis) allocate() {
	clean := func(s []uint64, n int) []uint64 {
		if n > cap(s) {
			return make([]uint64, n)
		}
		clear(s[:n])
		return s[:n]
	}
	h.weak, h.edge, h.queued = clean(h.weak, h.size), clean(h.edge, h.size), clean(h.queued, (h.size+63)/64)
	h.todo, h.full, h.grown = h.todo[:0], false, false
}

// Bytes implements Decision.
func (h *hysteresis) Bytes() int64 { return int64(h.size)*(8+8) + int64(h.size)/8 + 8*maxTodo }

// Close implements Decision.
func (h *hysteresis) Close() {}

// stride returns the distance in words from a word to the one below it.
func (h *hysteresis) stride() int { return h.words + 1 }

// find returns the index of the first word of row y, which must be on this rank.
func (h *hysteresis) find(y int) int { return h.within(h.endingFrom(y+1), y) }

// within returns the index of the first word of row y, which must be in run i or next to it.
func (h *hysteresis) within(i, y int) int {
	return 1 + h.stride()*(2+h.starts[i]+2*i+y-h.runs[i].Lo)
}

// row returns the bits of row y, which must be on this rank.
func (h *hysteresis) row(y int) (weak, edge []uint64) {
	first := h.find(y)
	return h.weak[first : first+h.words], h.edge[first : first+h.words]
}

// Put implements Decision. The row consists of labels.
func (h *hysteresis) Put(y int, labels []byte) error {
	weak, edge := h.row(y)
	canny.PackLabels(weak, edge, labels)
	return nil
}

// Local implements Decision. An edge that was found through other ranks stays an edge, whichever
// ranks remain.
func (h *hysteresis) Local(y int, dst []byte) error {
	weak, edge := h.row(y)
	canny.UnpackLabels(dst, weak, edge)
	return nil
}

// Row implements Decision. Edges are 255, all other pixels 0.
func (h *hysteresis) Row(y int, dst []byte) error {
	_, edge := h.row(y)
	canny.UnpackBits(dst, edge)
	return nil
}

// Resolve implements Decision.
func (h *hysteresis) Resolve(peers Peers) error {
	h.settleAll()
	return agreeOnBorders(peers, h.packed, h.absorb, func() error { h.settle(); return nil })
}

// agreeOnBorders exchanges border rows with other ranks until no rank receives new edges. absorb
// reports whether a row has new edges, and settle applies them.
func agreeOnBorders(peers Peers, border func(int) ([]byte, error), absorb func(int, []byte) (bool, error), settle func() error) error {
	for {
		fresh := false
		err := peers.SwapBorders(border, func(y int, b []byte) error {
			news, err := absorb(y, b)
			fresh = fresh || news
			return err
		})
		if err != nil {
			return err
		}
		if more, err := peers.Any(fresh); err != nil || !more {
			return err
		}
		if err := settle(); err != nil {
			return err
		}
	}
}

// settleAll visits every word that has candidates.
func (h *hysteresis) settleAll() {
	for i, run := range h.runs {
		for y := run.Lo; y < run.Hi; y++ {
			first := h.within(i, y)
			for k, weak := range h.weak[first : first+h.words] {
				if weak != 0 {
					h.visit(first + k)
					h.settle()
				}
			}
		}
	}
}

// enqueue marks word k for a visit.
func (h *hysteresis) enqueue(k int) {
	bit := uint64(1) << (k % 64)
	switch {
	case h.queued[k/64]&bit != 0:
		return
	case len(h.todo) == maxTodo:
		h.full = true
	default:
		h.todo = append(h.todo, k)
	}
	h.queued[k/64] |= bit
}

// settle visits all marked words, and those that are marked meanwhile.
func (h *hysteresis) settle() {
	for h.drain(); h.full; {
		h.full = false
		for i := range h.queued {
			for h.queued[i] != 0 {
				h.visit(64*i + bits.TrailingZeros64(h.queued[i]))
				h.drain()
			}
		}
	}
}

// drain visits the words in todo, and those that are added meanwhile.
func (h *hysteresis) drain() {
	for len(h.todo) > 0 {
		k := h.todo[len(h.todo)-1]
		h.todo = h.todo[:len(h.todo)-1]
		h.visit(k)
	}
}

// visit turns candidates of word k that touch an edge into edges. Then it marks the neighbouring
// words that have candidates next to them.
func (h *hysteresis) visit(k int) {
	h.queued[k/64] &^= 1 << (k % 64)
	// The word and the words beside it, and the same in the rows above and below.
	above, here, below := h.edge[k-h.stride()-1:][:3], h.edge[k-1:][:3], h.edge[k+h.stride()-1:][:3]
	middle := above[1] | here[1] | below[1]
	near := middle | middle<<1 | middle>>1 | (above[0]|here[0]|below[0])>>63 | (above[2]|here[2]|below[2])<<63
	weak := h.weak[k]
	near &= weak
	if near == 0 {
		return
	}
	fresh := fillUp(weak, near)
	if fresh>>1&weak&^fresh != 0 {
		fresh = bits.Reverse64(fillUp(bits.Reverse64(weak), bits.Reverse64(fresh)))
	}
	h.grown = true
	h.edge[k] |= fresh
	h.weak[k] = weak &^ fresh
	h.enqueueNeighbours(k, fresh)
}

// fillUp extends the seeds, which must be candidates, to all higher bits in the same run of
// candidates: when a seed is added to its run, the carry travels to the end of the run.
func fillUp(candidates, seeds uint64) uint64 {
	return candidates&^(candidates+seeds) | seeds
}

// enqueueNeighbours marks the words around k that have candidates next to the fresh edges of k.
func (h *hysteresis) enqueueNeighbours(k int, fresh uint64) {
	near := fresh | fresh<<1 | fresh>>1
	for _, row := range [...]int{k - h.stride(), k, k + h.stride()} {
		if h.weak[row]&near != 0 {
			h.enqueue(row)
		}
		if h.weak[row-1]>>63&fresh != 0 { // touches bit 0 of fresh
			h.enqueue(row - 1)
		}
		if h.weak[row+1]<<63&fresh != 0 {
			h.enqueue(row + 1)
		}
	}
}

// absorb stores the edges of row y of another rank. It reports whether there are new ones.
func (h *hysteresis) absorb(y int, row []byte) (news bool, err error) {
	above := h.endingFrom(y)
	for i := above; i < min(above+2, len(h.runs)); i++ { // the run that ends just before the row, and the run that starts just after it
		if y != h.runs[i].Hi && y != h.runs[i].Lo-1 {
			continue
		}
		first := h.within(i, y)
		for k := range h.words {
			edge := binary.LittleEndian.Uint64(row[8*k:])
			if fresh := edge &^ h.edge[first+k]; fresh != 0 {
				h.edge[first+k] = edge
				h.enqueueNeighbours(first+k, fresh)
				news = true
			}
		}
	}
	return news, nil
}

// packed returns the edges of row y as bytes.
func (h *hysteresis) packed(y int) ([]byte, error) {
	_, edge := h.row(y)
	return appendWords(make([]byte, 0, 8*h.words), edge), nil
}

// appendWords appends words to b in little-endian order.
func appendWords(b []byte, words []uint64) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

// takeWords reads words from b in little-endian order.
func takeWords(words []uint64, b []byte) {
	for i := range words {
		words[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
}
