package ranks

import (
	"encoding/binary"
	"iter"

	"halorun/internal/raster"
	"halorun/kernels"
)

// segmentRows returns the rows per segment, or 0 without an encoder.
func segmentRows(e raster.Encoder) int {
	if e == nil {
		return 0
	}
	return e.SegmentRows()
}

// segmentsIn returns the rows of each segment of a tile.
func (r *Rank) segmentsIn(tile kernels.Rows) []kernels.Rows {
	return cut(rowSet{tile}, r.encoder.SegmentRows())
}

// encoded holds the segments of a tile, each after its length in 4 bytes. Zeros may follow. Ledgers store
// this form.
type encoded []byte

// with appends the segment that add appends.
func (e encoded) with(add func([]byte) ([]byte, error)) (encoded, error) {
	all, err := add(append(e, 0, 0, 0, 0))
	if err == nil {
		binary.LittleEndian.PutUint32(all[len(e):], uint32(len(all)-len(e)-4))
	}
	return all, err
}

// cut returns the first segment, and what follows it.
func (e encoded) cut() (segment []byte, rest encoded) {
	end := 4 + int(binary.LittleEndian.Uint32(e))
	return e[4:end], e[end:]
}

// split yields the segments of a tile. Without an encoder, all its rows are one segment.
func (r *Rank) split(tile kernels.Rows, e encoded) iter.Seq2[kernels.Rows, []byte] {
	return func(yield func(kernels.Rows, []byte) bool) {
		if r.encoder == nil {
			yield(tile, e)
			return
		}
		var segment []byte
		for _, rows := range r.segmentsIn(tile) {
			if segment, e = e.cut(); !yield(rows, segment) {
				return
			}
		}
	}
}

// encode encodes a tile, in the memory of e.
func (r *Rank) encode(e encoded, tile kernels.Rows, rows [][]byte) (_ encoded, err error) {
	defer r.meter.time(write)()
	e = e[:0]
	for _, part := range r.segmentsIn(tile) {
		if e, err = e.with(func(b []byte) ([]byte, error) {
			return r.encoder.Encode(b, part.Lo, rows[part.Lo-tile.Lo:part.Hi-tile.Lo])
		}); err != nil {
			return nil, &OutputError{r.job.Output.Name, err}
		}
	}
	return e, nil
}

// encodeNew encodes a tile that was just computed, and records it. The ledger has it as rows of equal
// length in a stage after the last.
func (r *Rank) encodeNew(e encoded, tile kernels.Rows, rows [][]byte) (_ encoded, err error) {
	if e, err = r.encode(e, tile, rows); err != nil || r.checkpoints.inactive() {
		return e, err
	}
	e = append(e, make([]byte, tile.Len()-1)...)
	r.checkpoints.store(len(r.plan.Stages), tile, rowsIn(e, tile.Len(), len(e)/tile.Len()), r.plan.InParts)
	r.checkpoints.commit(nil)
	return e, nil
}

// heldTile returns a tile of the last stage that this rank holds, in the form that split takes.
func (r *Rank) heldTile(tile kernels.Rows) (e encoded, err error) {
	if r.hasShelved(tile) {
		for _, part := range r.segmentsIn(tile) {
			if e, err = e.with(func(b []byte) ([]byte, error) { return r.shelf.Read(b, part.Lo, 0) }); err != nil {
				return nil, err
			}
		}
		return e, nil
	}
	if top, rows, err := r.restoreTile(len(r.plan.Stages), tile); err == nil {
		for e = joinRows(rows); top < tile.Lo; top += r.encoder.SegmentRows() {
			_, e = e.cut()
		}
		return e, nil
	}
	rows, err := r.heldRows(tile)
	if err != nil {
		return nil, err
	}
	if r.encoder == nil {
		return joinRows(rows), nil
	}
	return r.encode(nil, tile, rows)
}

// shelve keeps an encoded tile, also for later epochs.
func (r *Rank) shelve(tile kernels.Rows, e encoded) error {
	defer r.meter.time(write)()
	for rows, segment := range r.split(tile, e) {
		if err := r.shelf.Put(rows.Lo, segment); err != nil {
			return err
		}
	}
	r.add(&r.shelved, tile)
	return nil
}

func (r *Rank) hasShelved(tile kernels.Rows) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.shelved.within(tile).len() == tile.Len()
}
