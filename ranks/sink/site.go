package sink

import (
	"context"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// site is where rows are written in place: in a file system, or in an object store.
type site interface {
	// flush makes this member's writes outlast it, before it claims them.
	flush() error
	// recover runs on the head. It looks in the draft for rows that a lost member or an earlier
	// attempt has written and that done lacks, and counts them as written.
	recover(ctx context.Context, done rowset.Set, placed []checkpoint.Placed, newEpoch bool) error
	// offer describes the draft on the head. join opens it on another member, and reports whether that can write.
	offer() (offer, error)
	join(offer) bool
	// record notes that a tile is in the draft.
	record(tile kernels.Rows, rows [][]byte) error
}

// fileSite is a file that members must recognise, and whose tiles the ledger lists.
type fileSite struct{ sink *inPlace }

func (f fileSite) flush() error {
	s := f.sink
	if file, ok := s.file.(*local.File); ok && s.group.BesideHead(s.group.Rank()) {
		return file.Flush() // the head's host lasts as long as the job
	}
	return s.file.Sync(s.Life)
}

func (f fileSite) recover(_ context.Context, done rowset.Set, placed []checkpoint.Placed, _ bool) error {
	s := f.sink
	placed = slices.DeleteFunc(placed, func(p checkpoint.Placed) bool { return done.Has(kernels.Rows{Lo: p.Lo, Hi: p.Hi}) })
	if len(placed) == 0 {
		return nil
	}
	defer s.Meter.Time(meter.Checkpoint)()
	file, err := storage.Open(s.Life, s.File.Store, s.File.Path)
	if err != nil {
		return s.File.failure(err)
	}
	defer file.Close()
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, p := range placed {
		g.Go(func() error {
			rows := rowbuf.New(p.Hi-p.Lo, p.RowBytes)
			if s.Output.ReadBack(file, p.Lo, rows) == nil && p.Matches(rows) {
				s.restored(kernels.Rows{Lo: p.Lo, Hi: p.Hi}, p.Member)
			}
			return nil // a tile that does not match is computed again
		})
	}
	return g.Wait()
}

func (f fileSite) offer() (offer, error) { return f.sink.offer() }

func (f fileSite) join(o offer) bool { return f.sink.join(o) }

func (f fileSite) record(tile kernels.Rows, rows [][]byte) error {
	s := f.sink
	s.Ledger.InPlace(s.Stage, tile, rows)
	s.Ledger.Commit(s.sync)
	return s.File.failure(s.Ledger.OutputErr())
}

// objectSite is an upload in equal parts. All members have the same draft, and its parts tell what is done.
type objectSite struct{ sink *inPlace }

func (o objectSite) flush() error {
	if o.sink.group.IsHead() {
		return nil
	}
	return o.sink.file.Sync(o.sink.Life)
}

func (objectSite) offer() (offer, error)               { return offer{}, nil }
func (objectSite) record(kernels.Rows, [][]byte) error { return nil }

func (o objectSite) join(offer) bool {
	s := o.sink
	if s.InTurn || s.file == nil && s.CutOff.Known() {
		return false // no rank would have a whole part, or the store is out of reach
	}
	err := s.open()
	s.CutOff.Note(err)
	return err == nil
}

func (o objectSite) recover(ctx context.Context, done rowset.Set, _ []checkpoint.Placed, newEpoch bool) error {
	s := o.sink
	if !newEpoch || s.File.Private { // within an epoch, the members know what they have written
		return nil
	}
	w, err := s.File.Store.Write(ctx, s.File.Path)
	if err != nil {
		return s.File.failure(err)
	}
	defer w.Close()
	file := w.(storage.PartWriter)
	parts, err := file.Parts(ctx)
	for _, rows := range rowsIn(parts, file.Grid(), s.Output).Without(done) {
		s.restored(rows, -1)
	}
	return s.File.failure(err)
}

// rowsIn returns the rows that lie wholly in parts of the given grid.
func rowsIn(parts []storage.Part, grid int64, out raster.Output) (rows rowset.Set) {
	slices.SortFunc(parts, func(a, b storage.Part) int { return a.Number - b.Number })
	header, rowBytes := out.Layout()
	var from, to int64
	for _, p := range parts {
		if at := int64(p.Number-1) * grid; at != to {
			from, to = at, at
		}
		to += p.Size
		rows = rows.With(kernels.Rows{Lo: int((max(0, from-header) + rowBytes - 1) / rowBytes), Hi: int(max(0, to-header) / rowBytes)})
	}
	return rows
}
