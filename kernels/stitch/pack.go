package stitch

import (
	"encoding/binary"
	"slices"

	"halorun/kernels/label"
)

// A packed block consists of unsigned varints, but for the size:
//
//	size of the rim, as 8 bytes
//	rim:  for each row of the core, how many inner parts begin in it
//	      the number of parts at seams, and for each: first row, inner parts before it in that row, area, flags
//	      runs of these parts until the end: rows since the previous run, column, length, part
//	core: for each row, its number of runs, and for each: columns since the previous run, length, code
//
// A part is inner unless it is at a seam. Both kinds count from 0 in the order of their first pixels in the core, and
// a code is twice that index plus the kind. Positions in the rim's runs count from the window's corner.
const (
	inner = iota
	atSeam

	sizeBytes = 8
)

// margin is how near to a seam a part must come to be compared. A neighbour may see it a little larger, and would
// otherwise keep a sliver as an object.
const margin = 4

// Flags of parts and of objects.
const (
	large    = 1 << iota // it reaches the end of a window
	disputed             // a block saw pixels of it in the core of another, which disagrees
)

// Packer packs blocks, and reuses its memory. The zero value is ready for one goroutine.
type Packer struct {
	edges   []uint32
	runs    []label.Span // in the window; their Label is an index of numbers
	ends    []int        // of each row's runs
	numbers []number
	indexes map[uint32]uint32
	seams   []byte // the list of parts at seams
	core    []byte
}

// number describes the pixels in a window that have the same number.
type number struct {
	area  int
	code  uint32
	kind  uint8
	flags uint8
	part  bool
}

// Pack appends a block's result for Labels.Put to dst. pixels has the block with its whole halo, and 0 for background.
func (p *Packer) Pack(dst []byte, g Grid, block int, pixels []uint32) []byte {
	core, window := g.core(block), g.window(block)
	stride := core.right - core.left + 2*g.Halo
	p.scan(pixels[(window.top-core.top+g.Halo)*stride+window.left-core.left+g.Halo:], stride, window)
	p.describe(window, g.inset(core, margin), g.inset(window, 1))

	start := len(dst)
	dst = p.packCore(append(dst, make([]byte, sizeBytes)...), core, window)
	dst = p.packRim(dst, window, g.inset(core, g.Halo))
	binary.LittleEndian.PutUint64(dst[start:], uint64(len(dst)-start-sizeBytes))
	return append(dst, p.core...)
}

func (p *Packer) row(y int, window box) []label.Span {
	return p.runs[p.ends[y-window.top]:p.ends[y-window.top+1]]
}

// scan finds the runs of a window, and makes an entry for each of their numbers.
func (p *Packer) scan(pixels []uint32, stride int, window box) {
	width, left, most := window.right-window.left, uint32(window.left), uint32(0)
	p.edges, p.runs, p.ends = resized(p.edges, width+1), p.runs[:0], append(p.ends[:0], 0)
	for y := range window.bottom - window.top {
		row := pixels[y*stride:][:width]
		edges := findEdges(p.edges, row)
		runs, n := slices.Grow(p.runs, len(edges)), len(p.runs)
		runs = runs[:cap(runs)]
		for i, hi := range edges[1:] {
			v := row[edges[i]]
			runs[n], most = label.Span{Lo: left + edges[i], Hi: left + hi, Label: v}, max(most, v)
			if v != 0 {
				n++
			}
		}
		p.runs, p.ends = runs[:n], append(p.ends, n)
	}
	if int(most) > len(p.runs) {
		most = p.renumber()
	}
	p.numbers = resized(p.numbers, int(most)+1)
	clear(p.numbers)
}

// findEdges returns the columns at which a value begins after the leading background, and the width.
func findEdges(dst, row []uint32) []uint32 {
	n, before := 0, uint32(0)
	for x, v := range row { // without a branch, which the processor could not predict
		dst[n] = uint32(x)
		if v != before {
			n++
		}
		before = v
	}
	dst[n] = uint32(len(row))
	return dst[:n+1]
}

// renumber makes the numbers of the runs small, and returns how many there are.
func (p *Packer) renumber() uint32 {
	if p.indexes == nil {
		p.indexes = make(map[uint32]uint32)
	}
	clear(p.indexes)
	for i, run := range p.runs {
		index, ok := p.indexes[run.Label]
		if !ok {
			index = uint32(len(p.indexes))
			p.indexes[run.Label] = index
		}
		p.runs[i].Label = index
	}
	return uint32(len(p.indexes))
}

// describe measures the numbers. Those that leave the first box are at a seam, and those that leave the second are large.
func (p *Packer) describe(window, middle, seen box) {
	for y := window.top; y < window.bottom; y++ {
		for _, run := range p.row(y, window) {
			n, lo, hi := &p.numbers[run.Label], int(run.Lo), int(run.Hi)
			n.area += hi - lo
			if !middle.holds(y, lo, hi) {
				n.kind = atSeam
				if !seen.holds(y, lo, hi) {
					n.flags = large
				}
			}
		}
	}
}

// packCore fills p.core, and appends what the rim says about the parts.
func (p *Packer) packCore(rim []byte, core, window box) []byte {
	var parts [2]uint32 // by kind
	out, left, right := p.core[:0], uint32(core.left), uint32(core.right)
	p.seams = p.seams[:0]
	for y := core.top; y < core.bottom; y++ {
		runs := p.row(y, window)
		for len(runs) > 0 && runs[0].Hi <= left {
			runs = runs[1:]
		}
		for len(runs) > 0 && runs[len(runs)-1].Lo >= right {
			runs = runs[:len(runs)-1]
		}
		out = appendAll(out, len(runs))
		x, above := left, parts[inner]
		for _, run := range runs {
			n, lo, hi := &p.numbers[run.Label], max(run.Lo, left), min(run.Hi, right)
			if !n.part {
				n.part, n.code = true, 2*parts[n.kind]+uint32(n.kind)
				parts[n.kind]++
				if n.kind == atSeam {
					p.seams = appendAll(p.seams, y-core.top, int(parts[inner]-above), n.area, int(n.flags))
				}
			}
			out = binary.AppendUvarint(out, uint64(lo-x))
			out = binary.AppendUvarint(out, uint64(hi-lo))
			out = binary.AppendUvarint(out, uint64(n.code))
			x = hi
		}
		rim = appendAll(rim, int(parts[inner]-above))
	}
	p.core = out
	return append(appendAll(rim, int(parts[atSeam])), p.seams...)
}

// packRim appends the runs of the parts at seams, except those in a box that no other block sees.
func (p *Packer) packRim(rim []byte, window, unseen box) []byte {
	above := window.top
	for y := window.top; y < window.bottom; y++ {
		for _, run := range p.row(y, window) {
			lo, hi := int(run.Lo), int(run.Hi)
			if code := p.numbers[run.Label].code; code&1 == atSeam && !unseen.holds(y, lo, hi) {
				rim, above = appendAll(rim, y-above, lo-window.left, hi-lo, int(code/2)), y
			}
		}
	}
	return rim
}

func appendAll(b []byte, all ...int) []byte {
	for _, v := range all {
		b = binary.AppendUvarint(b, uint64(v))
	}
	return b
}

// resized returns n elements with any content, in the memory of s if possible.
func resized[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }
