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

// member is the record of a part at a seam in a summary. Its row and before locate the part's first
// pixel among those of the inner parts, so that rank 0 can number the objects in order.
type member struct {
	row    uint32 // the row of the strip in which the part begins
	before uint32 // how many inner parts, of all blocks, begin further left in that row
	flags  uint32 // large and disputed, as bits
}

// link says that a part of the summary's block and a part of an earlier block are one object.
type link struct {
	up, column uint32 // the earlier block: how many strips back it is, and its index there
	part, own  uint32 // indexes among the members of the earlier block and of this block
}

// nothing in link.own joins no parts, but marks the earlier part as disputed. A part is disputed if
// its block saw pixels of it in another block's core, and that block does not confirm them. The
// mark travels as a link because the earlier block's summary may be on another rank.
const nothing = math.MaxUint32

const memberBytes = 3 * 4

func summaryOf(b []byte) ([]member, []link) {
	if len(b) == 0 {
		return nil, nil
	}
	end := 4 + memberBytes*int(binary.LittleEndian.Uint32(b))
	return view[member](b[4:end]), view[link](b[end:])
}

// view returns b as a slice of T without copying. It returns nil for an empty b, because a pointer
// to a T would reach beyond the memory of b.
func view[T any](b []byte) []T {
	if len(b) == 0 {
		return nil
	}
	return dtype.View[T](b)
}

// summariser has the buffers that a worker reuses for each summary.
type summariser struct {
	comparison
	own, earlier rim // of the block that is summarised, and of the block it is compared with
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

// link adds the result of comparing w.earlier with w.own to the summary: a link for each joined
// pair, and a mark for each disputed part of either block. up and column locate the earlier block.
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
