package stitch

import (
	"encoding/binary"

	"halorun/internal/rowbuf"
	"halorun/kernels/label"
)

// A packed block has these sections:
//
//	the size of the rim, in 8 bytes
//	rim, in unsigned varints:
//		for each row of the core, how many inner parts begin in it
//		the number of parts at seams, and for each: first row, inner parts before it in that row, area, flags
//		for each plane of the window: the size of its runs, unless it is the last; then the runs of these parts:
//			rows since the previous run, column, length, part
//	core, in words of 32 bits:
//		for each row, its number of runs, and for each: code, columns since the previous run, length
//		These three share a word if they fit. Otherwise 0 is followed by columns, length and code.
//
// A part is inner unless it is at a seam. Both kinds count from 0 in the order of their first pixels in the core, and
// a code is twice that index plus the kind. Positions in the rim's runs count from the window's corner.
const (
	inner = iota
	atSeam

	sizeBytes            = 8
	columnBits, codeBits = 7, 18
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
	window  cuboid
	changes []uint64
	runs    []label.Span // in the window; their Label is an index of numbers
	ends    []int        // of each row's runs
	numbers []number
	indexes map[uint32]uint32
	seams   []byte // the list of parts at seams
	plane   []byte // the rim's runs in one plane
	core    []uint32
}

// number describes the pixels in a window that have the same number.
type number struct {
	area  int
	code  uint32
	kind  uint8
	flags uint8
	part  bool
}

// Pack appends a block's result for Labels.Put to dst. pixels has the block with its whole halo, plane by plane, and 0
// for background.
func (p *Packer) Pack(dst []byte, g Grid, block int, pixels []uint32) []byte {
	core, window := g.core(block), g.window(block)
	p.scan(pixels, g.padded(block), window)
	middle, seen := g.inset(core, margin, margin), g.inset(window, 1, 1)
	for z := window.front; z < window.back; z++ {
		p.describe(z, middle.plane(z), seen.plane(z))
	}

	start := len(dst)
	dst = p.packCore(append(dst, make([]byte, sizeBytes)...), core)
	unseen := g.inset(core, g.Halo, g.HaloZ)
	for z := window.front; z < window.back-1; z++ {
		p.plane = p.packRim(p.plane[:0], z, unseen.plane(z))
		dst = append(appendAll(dst, len(p.plane)), p.plane...)
	}
	dst = p.packRim(dst, window.back-1, unseen.plane(window.back-1))
	binary.LittleEndian.PutUint64(dst[start:], uint64(len(dst)-start-sizeBytes))
	return append(dst, rowbuf.Bytes(p.core)...)
}

func (p *Packer) row(z, y int) []label.Span {
	i := (z-p.window.front)*p.window.face.height() + y - p.window.face.top
	return p.runs[p.ends[i]:p.ends[i+1]]
}

// scan finds the runs of a window, and makes an entry for each of their numbers.
func (p *Packer) scan(pixels []uint32, padded, window cuboid) {
	face, most := window.face, uint32(0)
	p.window, p.changes, p.runs, p.ends = window, rowbuf.Resized(p.changes, face.width()/64+1), p.runs[:0], append(p.ends[:0], 0)
	for z := window.front; z < window.back; z++ {
		for y := face.top; y < face.bottom; y++ {
			above := (z-padded.front)*padded.face.height() + y - padded.face.top
			row, first := pixels[above*padded.face.width()+face.left-padded.face.left:][:face.width()], len(p.runs)
			findChanges(p.changes, row)
			p.runs = appendRuns(p.runs, row, p.changes, uint32(face.left))
			for _, run := range p.runs[first:] {
				most = max(most, run.Label)
			}
			p.ends = append(p.ends, len(p.runs))
		}
	}
	if int(most) > len(p.runs) {
		most = p.renumber()
	}
	p.numbers = rowbuf.Zeroed(p.numbers, int(most)+1)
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

// describe measures the numbers in plane z. Those that leave the first box are at a seam, and those that leave the
// second are large.
func (p *Packer) describe(z int, middle, seen box) {
	window := p.window.face
	for y := window.top; y < window.bottom; y++ {
		for _, run := range p.row(z, y) {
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
func (p *Packer) packCore(rim []byte, core cuboid) []byte {
	var parts [2]uint32 // by kind
	out, left, right := p.core[:0], uint32(core.face.left), uint32(core.face.right)
	p.seams = p.seams[:0]
	for row := range core.rows() {
		runs := p.row(core.at(row))
		for len(runs) > 0 && runs[0].Hi <= left {
			runs = runs[1:]
		}
		for len(runs) > 0 && runs[len(runs)-1].Lo >= right {
			runs = runs[:len(runs)-1]
		}
		out = append(out, uint32(len(runs)))
		x, above := left, parts[inner]
		for _, run := range runs {
			n, lo, hi := &p.numbers[run.Label], max(run.Lo, left), min(run.Hi, right)
			if !n.part {
				n.part, n.code = true, 2*parts[n.kind]+uint32(n.kind)
				parts[n.kind]++
				if n.kind == atSeam {
					p.seams = appendAll(p.seams, row, int(parts[inner]-above), n.area, int(n.flags))
				}
			}
			if gap, length := lo-x, hi-lo; gap|length < 1<<columnBits && n.code < 1<<codeBits {
				out = append(out, (n.code<<columnBits|gap)<<columnBits|length)
			} else {
				out = append(out, 0, gap, length, n.code)
			}
			x = hi
		}
		rim = appendAll(rim, int(parts[inner]-above))
	}
	p.core = out
	return append(appendAll(rim, int(parts[atSeam])), p.seams...)
}

// packRim appends the runs of the parts at seams in plane z, except those in a box that no other block sees.
func (p *Packer) packRim(rim []byte, z int, unseen box) []byte {
	window := p.window.face
	above := window.top
	for y := window.top; y < window.bottom; y++ {
		for _, run := range p.row(z, y) {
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
