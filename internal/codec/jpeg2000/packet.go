package jpeg2000

import (
	"image"
	"math/bits"

	"halorun/internal/codec/jpeg2000/ebcot"
)

const (
	mostZeroPlanes = 255 + 38 // the largest shift of a region, and the most planes of a band
	mostPasses     = 3 * mostZeroPlanes
)

var errPacket = damaged("the header of a packet is invalid")

// blockGrid is the code-blocks that a precinct has in one subband.
type blockGrid struct {
	indices          image.Rectangle
	blocks           []block
	inclusion, zeros tagTree
}

type block struct {
	chunks     []chunk
	passes     uint16
	zeroPlanes uint16
	lengthBits uint8 // 0 until it is included
}

// chunk is the bytes that one packet adds to one codeword segment.
type chunk struct {
	at     int64
	length uint32
	passes uint8
	opens  bool // it is the first chunk of its segment
}

func (c chunk) span() span { return span{c.at, c.at + int64(c.length)} }

// headerBits reads the bits of a packet's header, in which a zero bit follows each byte 0xff.
type headerBits struct {
	*cursor
	last, left int
}

func (h *headerBits) bit() int {
	if h.left == 0 {
		h.left = 8
		if h.last == 0xff {
			h.left = 7
		}
		h.last = h.number(1)
	}
	h.left--
	return h.last >> h.left & 1
}

func (h *headerBits) bits(n int) (v int) {
	for range n {
		v = v<<1 | h.bit()
	}
	return v
}

// passes reads a number of coding passes (table B.4).
func (h *headerBits) passes() int {
	n := 1
	for _, width := range [...]int{1, 1, 2, 5, 7} {
		v := h.bits(width)
		n += v
		if v != 1<<width-1 {
			break
		}
	}
	return n
}

// tagTree holds what is known of a grid of numbers, and of the minima of its squares (B.10.2).
type tagTree struct {
	size  image.Point
	nodes []tagNode // from the root to the leaves
}

type tagNode struct {
	least uint16
	known bool
}

func (t tagTree) top() int { return bits.Len(uint(max(t.size.X, t.size.Y) - 1)) }

func (t tagTree) level(n int) image.Point { return image.Pt((t.size.X-1)>>n+1, (t.size.Y-1)>>n+1) }

func newTagTree(size image.Point) tagTree {
	t, n := tagTree{size: size}, 0
	for level := range t.top() + 1 {
		n += count(image.Rectangle{Max: t.level(level)})
	}
	t.nodes = make([]tagNode, n)
	return t
}

// read decodes the number at p. If it is below limit, read returns it with level -1. Otherwise
// level is that of the largest square around p, of side 2^level, whose numbers are all at least
// limit.
func (t tagTree) read(h *headerBits, p image.Point, limit int) (value, level int) {
	nodes := t.nodes
	for level = t.top(); level >= 0; level-- {
		size := t.level(level)
		node := &nodes[p.Y>>level*size.X+p.X>>level]
		value = max(value, int(node.least))
		for !node.known && value < limit {
			node.known = h.bit() == 1
			if !node.known {
				value++
			}
		}
		node.least = uint16(value)
		if !node.known {
			break
		}
		nodes = nodes[size.X*size.Y:]
	}
	return value, level
}

// addition is a chunk whose place is known only at the end of the header.
type addition struct {
	block *block
	chunk chunk
}

// readPacket reads the next packet of a precinct, and notes where the data of its code-blocks is. The two cursors are
// the same unless the headers are packed elsewhere.
func (t *tile) readPacket(p *precinct, header, body *cursor) error {
	if body.skipMarker(markerSOP) {
		body.skip(4)
	}
	h := headerBits{cursor: header}
	t.additions = t.additions[:0]
	if h.bit() == 1 {
		if p.grids == nil {
			t.makeGrids(p)
		}
		for i := range p.grids {
			t.readGrid(&h, &p.grids[i], int(p.read), t.components[p.component].style)
		}
	}
	if h.last == 0xff {
		header.skip(1)
	}
	header.skipMarker(markerEPH)
	if header.err != nil {
		return header.err
	}
	for _, a := range t.additions {
		a.chunk.at = body.at
		body.skip(int64(a.chunk.length))
		if body.err != nil {
			return body.err
		}
		a.block.chunks = append(a.block.chunks, a.chunk)
	}
	p.read++
	return body.err
}

// readGrid reads what a header says about the code-blocks of one subband.
func (t *tile) readGrid(h *headerBits, g *blockGrid, layer int, style ebcot.Style) {
	size := g.indices.Size()
	for y := 0; y < size.Y; y++ {
		for x := 0; x < size.X && h.err == nil; x++ {
			b := &g.blocks[y*size.X+x]
			if b.lengthBits > 0 {
				if h.bit() == 1 {
					t.readLengths(h, b, style)
				}
				continue
			}
			_, level := g.inclusion.read(h, image.Pt(x, y), layer+1)
			if level == g.inclusion.top() {
				return
			}
			if level >= 0 {
				x |= 1<<level - 1
				continue
			}
			zeros, level := g.zeros.read(h, image.Pt(x, y), mostZeroPlanes)
			if level >= 0 {
				h.fail(errPacket)
			}
			b.zeroPlanes, b.lengthBits = uint16(zeros), 3
			t.readLengths(h, b, style)
		}
	}
}

func (t *tile) readLengths(h *headerBits, b *block, style ebcot.Style) {
	pass := int(b.passes)
	end := pass + h.passes()
	for b.lengthBits <= 32 && h.bit() == 1 {
		b.lengthBits++
	}
	if end > mostPasses {
		h.fail(errPacket)
		return
	}
	for pass < end {
		n := min(style.SegmentPasses(pass), end-pass)
		width := int(b.lengthBits) + bits.Len(uint(n)) - 1
		if width > 32 {
			h.fail(errPacket)
			return
		}
		opens := pass == 0 || style.SegmentPasses(pass-1) == 1
		t.additions = append(t.additions, addition{b, chunk{length: uint32(h.bits(width)), passes: uint8(n), opens: opens}})
		pass += n
	}
	b.passes = uint16(end)
}
