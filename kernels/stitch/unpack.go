package stitch

import (
	"encoding/binary"
	"errors"
	"math"

	"halorun/kernels/internal/store"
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

func (v *varints) err() error {
	if v.damaged || v.more() {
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
	core, window box
	begin        []uint32 // how many inner parts begin in each row of the core
	parts        []part   // those at seams
	runs         []run    // row by row
	buffer       []byte
}

type part struct {
	row, before int // its first row in the core, and the inner parts that begin there before it
	area        int // in the window
	flags       uint32
}

// run has the columns [lo, hi) of row y of the picture.
type run struct{ y, lo, hi, part int }

func (r *rim) read(g Grid, block int, from store.Region) error {
	b, err := from.All(&r.buffer)
	if err != nil {
		return err
	}
	core, window, v := g.core(block), g.window(block), varints{bytes: b}
	r.core, r.window, r.begin, r.parts, r.runs = core, window, r.begin[:0], r.parts[:0], r.runs[:0]
	for range core.bottom - core.top {
		r.begin = append(r.begin, uint32(v.next(core.right-core.left)))
	}
	for range v.next(len(b)) {
		row := v.next(len(r.begin) - 1)
		r.parts = append(r.parts, part{row, v.next(int(r.begin[row])), v.next(math.MaxInt), uint32(v.next(large))})
	}
	for last := (run{y: window.top}); v.more(); {
		y := last.y + v.next(window.bottom-1-last.y)
		lo := window.left + v.next(window.right-window.left)
		v.damaged = v.damaged || y == last.y && lo < last.hi
		last = run{y, lo, lo + v.next(window.right-lo), v.next(len(r.parts) - 1)}
		r.runs = append(r.runs, last)
	}
	return v.err()
}
