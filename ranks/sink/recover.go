package sink

import (
	"context"
	"slices"

	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// recover lets a new head continue the draft that a lost one, or an earlier attempt, has written as
// a stream. It adds the rows that the draft has to o.Done. All members call it.
func (s *segments) recover(ctx context.Context, o *plan.Output) error {
	isNew := s.file == nil
	if err := group.Broadcast(ctx, s.group, &isNew); err != nil || !isNew {
		return err
	}
	found, err := group.Gather(ctx, s.group, s.Ledger.Appended())
	records := slices.Concat(found...)
	if err != nil || len(records) == 0 {
		return err
	}

	// An open draft is not emptied.
	if err := s.open(); err != nil {
		return err
	}
	if err := s.writeHeader(); err != nil {
		return err
	}
	err = s.replay(records)
	o.Done = rowset.Union(o.Done, s.written)
	return s.spoil(s.File.failure(err))
}

// replay gives the writer the segments of the draft, up to the first one that is missing or
// damaged.
func (s *segments) replay(records []checkpoint.Appended) error {
	draft, err := storage.Open(s.Life, s.File.Store, s.File.Path)
	if err != nil {
		return err
	}
	defer draft.Close()

	writer := s.writer.(*raster.SegmentWriter)
	slices.SortFunc(records, func(a, b checkpoint.Appended) int { return a.Row - b.Row })
	for _, record := range records {
		if record.Row != s.order.next { // several attempts may have recorded it
			continue
		}
		segment := record.In(draft, writer.Offset())
		if segment == nil {
			break
		}
		rows := kernels.Rows{Lo: record.Row, Hi: record.Row + s.Output.SegmentAt(s.encoder, record.Row)}
		if err := s.order.put(rows, segment, s.writeSegment); err != nil {
			return err
		}
		s.restored(rows, -1)
	}

	// What follows them may reach beyond the end of OUTPUT.
	if file, ok := s.file.(interface{ Reserve(size int64) error }); ok {
		return file.Reserve(writer.Offset())
	}
	return nil
}
