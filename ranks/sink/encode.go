package sink

import (
	"encoding/binary"
	"iter"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/meter"
)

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

// segmentsIn returns the rows of each segment of a tile.
func (t *tiles) segmentsIn(tile kernels.Rows) []kernels.Rows {
	return rowset.Cut(rowset.Set{tile}, t.encoder.SegmentRows())
}

// split yields the segments of a tile. Without an encoder, all its rows are one segment.
func (t *tiles) split(tile kernels.Rows, e encoded) iter.Seq2[kernels.Rows, []byte] {
	return func(yield func(kernels.Rows, []byte) bool) {
		if t.encoder == nil {
			yield(tile, e)
			return
		}
		var segment []byte
		for _, rows := range t.segmentsIn(tile) {
			segment, e = e.cut()
			if !yield(rows, segment) {
				return
			}
		}
	}
}

// encode encodes a tile, in the memory of e.
func (t *tiles) encode(e encoded, tile kernels.Rows, rows [][]byte) (_ encoded, err error) {
	defer t.Meter.Time(meter.Write)()
	e = e[:0]
	for _, part := range t.segmentsIn(tile) {
		e, err = e.with(func(b []byte) ([]byte, error) {
			return t.encoder.Encode(b, part.Lo, rows[part.Lo-tile.Lo:part.Hi-tile.Lo])
		})
		if err != nil {
			return nil, t.File.failure(err)
		}
	}
	return e, nil
}

// encodedStage is the stage under which the ledger has encoded tiles, as rows of equal length.
func (t *tiles) encodedStage() int { return t.Stage + 1 }

// encodeNew encodes a tile that was just computed, and records it. Unless always is set, mode Auto
// records the tile only if that is cheap.
func (t *tiles) encodeNew(e encoded, tile kernels.Rows, rows [][]byte, always bool) (_ encoded, err error) {
	if e, err = t.encode(e, tile, rows); err != nil || !t.Ledger.Active() {
		t.Ledger.Skip(tile)
		return e, err
	}
	e = append(e, make([]byte, tile.Len()-1)...)
	t.Ledger.Keep(t.encodedStage(), tile, rowbuf.In(e, tile.Len(), len(e)/tile.Len()), always)
	t.Ledger.Commit(nil)
	return e, nil
}

// heldTile returns a tile that this member holds, in the form that split takes.
func (t *tiles) heldTile(tile kernels.Rows) (e encoded, err error) {
	if t.spilled.Has(tile) {
		for _, part := range t.segmentsIn(tile) {
			if e, err = e.with(func(b []byte) ([]byte, error) { return t.spill.Read(b, part.Lo, 0) }); err != nil {
				return nil, err
			}
		}
		return e, nil
	}
	if top, rows, err := t.Ledger.RestoreTile(t.encodedStage(), tile); err == nil {
		for e = rowbuf.Join(rows); top < tile.Lo; top += t.encoder.SegmentRows() {
			_, e = e.cut()
		}
		return e, nil
	}
	rows, err := t.heldRows(tile)
	if err != nil {
		return nil, err
	}
	if t.encoder == nil {
		return rowbuf.Join(rows), nil
	}
	return t.encode(nil, tile, rows)
}

// keepSegments keeps an encoded tile, also for later epochs.
func (t *tiles) keepSegments(tile kernels.Rows, e encoded) error {
	defer t.Meter.Time(meter.Write)()
	for rows, segment := range t.split(tile, e) {
		if err := t.spill.Put(rows.Lo, segment); err != nil {
			return err
		}
	}
	t.add(&t.spilled, tile)
	return nil
}
