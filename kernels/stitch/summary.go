package stitch

import (
	"context"
	"encoding/binary"
	"math"

	"halorun/internal/rowbuf"
	"halorun/kernels/dtype"
)

// A block's summary is all that rank 0 gets of it: the number of its parts at seams in 4 bytes, a member for each of
// them, and its links. It is empty without either.

// member is a part at a seam.
type member struct {
	row    uint32 // its first one in the strip
	before uint32 // the inner parts of all blocks that begin in that row before it
	flags  uint32
}

// link joins a block's own part with a part of an earlier block.
type link struct {
	up, column uint32 // of that block: the strips between them, and its place in its strip
	part, own  uint32
}

// nothing as a link's own part says that the earlier part is disputed.
const nothing = math.MaxUint32

const memberBytes = 3 * 4

func summaryOf(b []byte) ([]member, []link) {
	if len(b) == 0 {
		return nil, nil
	}
	end := 4 + memberBytes*int(binary.LittleEndian.Uint32(b))
	return view[member](b[4:end]), view[link](b[end:])
}

// view returns b as a slice of T without copying, or nil if b is empty. A pointer to a record would
// then reach beyond their memory.
func view[T any](b []byte) []T {
	if len(b) == 0 {
		return nil
	}
	return dtype.View[T](b)
}

type summariser struct {
	comparison
	own, earlier rim
	members      []member
	links        []link
	summary      []byte
	begun        []uint32 // the inner parts that begin in each row of the strip
}

// summarise stores the summaries of a strip's blocks, and counts the inner parts of its rows.
func (w *worker) summarise(number int) (err error) {
	s := &w.strips[number]
	w.begun = rowbuf.Zeroed(w.begun, w.grid.firstCore(number).rows())
	for column := range s.blocks {
		b := &s.blocks[column]
		if b.rim.Size == 0 {
			continue
		}
		if err := w.own.read(w.grid, number*len(s.blocks)+column, b.rim); err != nil {
			return err
		}
		w.members, w.links = w.members[:0], w.links[:0]
		for _, p := range w.own.parts {
			w.members = append(w.members, member{uint32(p.row), w.begun[p.row] + uint32(p.before), p.flags})
		}
		for row, n := range w.own.begin {
			w.begun[row] += n
		}
		if err := w.linkAll(number, column); err != nil {
			return err
		}
		if len(w.members)+len(w.links) == 0 {
			continue
		}
		w.summary = binary.LittleEndian.AppendUint32(w.summary[:0], uint32(len(w.members)))
		w.summary = append(append(w.summary, rowbuf.Bytes(w.members)...), rowbuf.Bytes(w.links)...)
		if b.seams, err = w.store.Keep(w.summary); err != nil {
			return err
		}
	}
	return w.replace(&s.rows, rowbuf.Bytes(w.begun))
}

// linkAll compares w.own, which is the rim of the given block, with those of the earlier blocks that it sees.
func (w *worker) linkAll(strip, column int) error {
	across := ceilDiv(w.grid.Halo, w.grid.BlockWidth)
	for earlier := range w.grid.near(strip) {
		if earlier > strip {
			break
		}
		blocks := w.strips[earlier].blocks
		end := min(column+across+1, len(blocks))
		if earlier == strip {
			end = column
		}
		for x := max(0, column-across); x < end; x++ {
			if w.ctx.Err() != nil {
				return context.Cause(w.ctx)
			}
			if blocks[x].rim.Size == 0 {
				continue
			}
			if err := w.earlier.read(w.grid, earlier*len(blocks)+x, blocks[x].rim); err != nil {
				return err
			}
			if err := w.compare(&w.earlier, &w.own); err != nil {
				return err
			}
			w.link(uint32(strip-earlier), uint32(x))
		}
	}
	return nil
}

// link notes the result of the comparison of w.earlier with w.own.
func (w *worker) link(up, column uint32) {
	for _, p := range w.pairs {
		if p.joined {
			w.links = append(w.links, link{up, column, uint32(p.between[0]), uint32(p.between[1])})
		}
	}
	for part, pixels := range w.sides[0].doubted {
		if pixels > 0 {
			w.links = append(w.links, link{up, column, uint32(part), nothing})
		}
	}
	for part, pixels := range w.sides[1].doubted {
		if pixels > 0 {
			w.members[part].flags |= disputed
		}
	}
}
