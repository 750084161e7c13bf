package stitch

import (
	"encoding/binary"
	"errors"
	"math"

	"halorun/internal/spill"
)

var errDamaged = errors.New("the labels of a block are damaged; start the job again without its checkpoints")

// varints reads the numbers of a rim. They may come from a checkpoint, so each has a limit.
type varints struct {
	bytes   []byte
	at      int
	damaged bool
}

func (v *varints) more() bool { return v.at < len(v.bytes) && !v.damaged }

// next returns a number from 0 to most. A damaged one is 0.
func (v *varints) next(most int) int {
	n := 0
	for shift := 0; v.at < len(v.bytes) && shift < 63; shift += 7 {
		b := v.bytes[v.at]
		v.at++
		n |= int(b&0x7f) << (shift & 63)
		if b < 0x80 && n <= most {
			return n
		} else if b < 0x80 {
			break
		}
	}
	v.damaged = true
	return 0
}

// section returns the next n bytes.
func (v *varints) section(n int) varints {
	v.damaged = v.damaged || n > len(v.bytes)-v.at
	if v.damaged {
		return varints{damaged: true}
	}
	v.at += n
	return varints{bytes: v.bytes[v.at-n : v.at]}
}

func (v *varints) err() error {
	if v.damaged {
		return errDamaged
	}
	return nil
}

// cut returns the two sections of a packed block.
func cut(packed []byte) (rim, core []byte, err error) {
	if len(packed) <= sizeBytes {
		return nil, nil, errDamaged
	}
	size, rest := binary.LittleEndian.Uint64(packed), packed[sizeBytes:]
	if size == 0 || size > uint64(len(rest)) {
		return nil, nil, errDamaged
	}
	return rest[:size], rest[size:], nil
}

// rim is what a block knows about its seams.
type rim struct {
	core, window cuboid
	begin        []uint32  // how many inner parts begin in each row of the core
	parts        []part    // those at seams
	planes       []varints // the runs in each plane of the window
	buffer       []byte
}

type part struct {
	row, before int // its first row in the core, and the inner parts that begin there before it
	area        int // in the window
	flags       uint32
}

// run has the columns [lo, hi) of a row of the volume.
type run struct {
	row          place
	lo, hi, part int
}

// place is a plane and a row in it, in one number that sorts by z and y.
type place int64

const nextRow, nextPlane place = 1, 1 << 32

func placeOf(z, y int) place { return place(z)*nextPlane + place(y) }

func (p place) z() int { return int(p >> 32) }
func (p place) y() int { return int(uint32(p)) }

// read leaves the runs packed, since a comparison needs only a few of them.
func (r *rim) read(g Grid, block int, from spill.Region) error {
	b, err := from.All(&r.buffer)
	if err != nil {
		return err
	}
	v := varints{bytes: b}
	r.core, r.window, r.begin, r.parts, r.planes = g.core(block), g.window(block), r.begin[:0], r.parts[:0], r.planes[:0]
	for range r.core.rows() {
		r.begin = append(r.begin, uint32(v.next(r.core.face.width())))
	}
	for range v.next(len(b)) {
		row := v.next(len(r.begin) - 1)
		r.parts = append(r.parts, part{row, v.next(int(r.begin[row])), v.next(math.MaxInt), uint32(v.next(large))})
	}
	for range r.window.planes() - 1 {
		size := v.next(len(b))
		r.planes = append(r.planes, v.section(size))
	}
	r.planes = append(r.planes, v.section(len(b)-v.at))
	return v.err()
}

// appendRuns appends what the rim's runs have of a cuboid in its window, row by row.
func (r *rim) appendRuns(dst []run, within cuboid) ([]run, error) {
	window, face := r.window.face, within.face
	for z := within.front; z < within.back; z++ {
		v := r.planes[z-r.window.front]
		for y, hi := window.top, 0; y < face.bottom && v.more(); {
			down, lo := v.next(window.bottom-1-y), window.left+v.next(window.width())
			v.damaged = v.damaged || down == 0 && lo < hi
			y, hi = y+down, lo+v.next(window.right-lo)
			part := v.next(len(r.parts) - 1)
			if face.pixels(y, lo, hi) > 0 {
				dst = append(dst, run{placeOf(z, y), max(lo, face.left), min(hi, face.right), part})
			}
		}
		if v.damaged {
			return nil, errDamaged
		}
	}
	return dst, nil
}
