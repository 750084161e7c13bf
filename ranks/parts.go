package ranks

import (
	"context"
	"slices"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/kernels"
)

// On several hosts a compressed OUTPUT is written in parts, so that no rank waits for the rows above its
// own:
//
//	encode ──► shelf ──► sizes to the head ──► offsets from the head ──► write, or send to the head
//
// The head's writer advances only after all parts are in the file. Until then, a loss repeats these steps.

// gatherOnShelf is gather for such an OUTPUT.
func (r *Rank) gatherOnShelf(stage int) consumer {
	r.out = new(outlet)
	buffers := make([]encoded, r.plan.Lanes)
	return func(lane int, tile kernels.Rows, rows [][]byte) (_ [][]byte, err error) {
		if buffers[lane], err = r.encodeNew(buffers[lane], tile, rows); err != nil {
			return nil, err
		}
		r.probe.at("gather", stage)
		if err := r.shelve(tile, buffers[lane]); err != nil {
			return nil, err
		}
		return rows, r.uploadSegments(tile)
	}
}

// part is a run of segments on one member's shelf.
type part struct {
	kernels.Rows
	Member int
	Sizes  []int  // of the segments in the file
	Notes  []byte // of all segments; see raster.Encoding
}

func (p part) bytes() (n int64) {
	for _, size := range p.Sizes {
		n += int64(size)
	}
	return n
}

// places is what the head answers.
type places struct {
	At map[int]int64 // the offset of each part, by its first row
	outputOffer
}

// writeParts writes the segments of all members.
func (r *Rank) writeParts(ctx context.Context, key []byte) error {
	mine, all, err := r.collectParts(ctx)
	stop := r.meter.time(gather)
	var to places
	if err == nil && r.isHead() {
		to, err = r.place(all, key)
	}
	if err == nil {
		err = shareOutput(ctx, r, key, &to, &to.outputOffer)
	}
	stop()
	if err != nil {
		return err
	}
	err = r.writeTogether(ctx, r.receiveParts, func(ctx context.Context, tag comm.Tag) error {
		return r.writeOwnParts(ctx, r.newPartWriter(ctx, tag), mine, to)
	})
	for i := 0; err == nil && r.isHead() && i < len(all); i++ {
		err = r.outputError(r.sink.Writer.(*raster.SegmentWriter).Skip(all[i].Lo, all[i].Sizes, all[i].Notes))
	}
	return err
}

// collectParts returns this member's parts, and on the head all parts from top to bottom.
func (r *Rank) collectParts(ctx context.Context) (mine, all []part, err error) {
	if mine, err = r.listParts(); err != nil {
		return nil, nil, err
	}
	defer r.meter.time(gather)()
	byMember, err := gatherAt(ctx, r.world, r.job.Head, mine)
	return mine, slices.SortedFunc(slices.Values(slices.Concat(byMember...)), func(a, b part) int { return a.Lo - b.Lo }), err
}

// segmentSize returns how many bytes a segment on the shelf has in the file.
func (r *Rank) segmentSize(row int) int {
	return r.shelf.Size(row) - raster.Named(r.picture.Output.Format).Writes.Note
}

// listParts puts all of this member's rows on its shelf, and describes them.
func (r *Rank) listParts() (parts []part, err error) {
	plan := r.plan.Stages[len(r.plan.Stages)-1]
	var e encoded
	for _, tile := range plan.heldBy(r.world.Rank()) {
		if r.hasShelved(tile) {
			continue
		}
		if e, err = r.heldTile(tile); err == nil {
			err = r.shelve(tile, e)
		}
		if err != nil {
			return nil, err
		}
	}
	rows := plan.rowsOf(r.world.Rank(), r.plan.Lanes)
	if r.isHead() && r.uploader == nil { // it may have early segments of an epoch that wrote in order
		rows = union(rows, r.plan.Done).without(rowSet{{Hi: r.sink.order.next}})
	}
	for _, run := range rows {
		p := part{Rows: run, Member: r.world.Rank()}
		for _, segment := range r.segmentsIn(run) {
			size := r.segmentSize(segment.Lo)
			if p.Notes, err = r.shelf.Read(p.Notes, segment.Lo, size); err != nil {
				return nil, err
			}
			p.Sizes = append(p.Sizes, size)
		}
		parts = append(parts, p)
	}
	return parts, nil
}

// place gives the sorted parts their offsets. It offers OUTPUT if any part may cover a whole block.
func (r *Rank) place(all []part, key []byte) (to places, err error) {
	first := r.sink.Writer.(*raster.SegmentWriter).Offset()
	at, largest := first, int64(0)
	to.At = make(map[int]int64)
	for _, p := range all {
		to.At[p.Lo], at, largest = at, at+p.bytes(), max(largest, p.bytes())
	}
	if largest >= max(r.probe.block(), storage.MarkBytes) {
		to.outputOffer, err = r.offerOutput(key, first)
	}
	return to, err
}

// writeOwnParts writes this member's parts.
func (r *Rank) writeOwnParts(ctx context.Context, w *partWriter, mine []part, to places) (err error) {
	var b []byte
	for _, p := range mine {
		at := to.At[p.Lo]
		for i, segment := range r.segmentsIn(p.Rows) {
			r.probe.at("write", len(r.plan.Stages)-1)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if b, err = r.shelf.Read(b[:0], segment.Lo, 0); err == nil {
				err = w.write(at, b[:p.Sizes[i]])
			}
			at += int64(p.Sizes[i])
			if err != nil {
				return err
			}
		}
	}
	return w.flush()
}
