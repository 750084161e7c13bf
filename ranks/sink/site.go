package sink

import (
	"context"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/byterange"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// site is where rows are written in place: in a file system, or in an object store.
type site interface {
	// buffers reports whether this member's writes count only after a sync.
	buffers() bool
	// recover runs on the head. It looks in the draft for rows that a lost member or an earlier
	// attempt has written and that done lacks, and counts them as written.
	recover(ctx context.Context, done rowset.Set, placed []checkpoint.Placed, newEpoch bool) error
	// offer describes the draft on the head. join opens it on another member, and reports whether that can write.
	offer(done rowset.Set) (rowOffer, error)
	join(offer) bool
	// shared returns the bytes that only the head writes.
	shared(*plan.Plan) byterange.Set
	// record notes that a tile is in the draft.
	record(tile kernels.Rows, rows [][]byte) error
}

// fileSite is a file that members must recognise, and whose tiles the ledger lists.
type fileSite struct{ sink *inPlace }

func (f fileSite) buffers() bool { return !f.sink.group.BesideHead(f.sink.group.Rank()) }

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

// offer puts the mark into the first rows that are still to be written and have room for it.
func (f fileSite) offer(done rowset.Set) (o rowOffer, err error) {
	header, rowBytes := f.sink.Output.Layout()
	at := int64(-1)
	for _, gap := range (rowset.Set{{Hi: f.sink.Output.Height}}).Without(done) {
		if int64(gap.Len())*rowBytes >= storage.MarkBytes {
			o.MarkRow, at = gap.Lo, header+int64(gap.Lo)*rowBytes
			break
		}
	}
	o.offer, err = f.sink.member.offer(at)
	return o, err
}

func (f fileSite) join(o offer) bool { return f.sink.join(o) }

func (f fileSite) shared(p *plan.Plan) byterange.Set {
	s := f.sink
	for m, writes := range p.Writers {
		if writes && !s.group.BesideHead(m) {
			return sharedUnits(p, s.Output, s.group.Head, s.markRow, s.unit())
		}
	}
	return nil
}

func (f fileSite) record(tile kernels.Rows, rows [][]byte) error {
	s := f.sink
	s.Ledger.InPlace(s.Stage, tile, rows)
	s.Ledger.Commit(s.sync)
	return s.File.failure(s.Ledger.OutputErr())
}

// objectSite is an upload in equal parts. All members have the same draft, and its parts tell what is done.
type objectSite struct{ sink *inPlace }

func (objectSite) buffers() bool                       { return true }
func (objectSite) offer(rowset.Set) (rowOffer, error)  { return rowOffer{}, nil }
func (objectSite) shared(*plan.Plan) byterange.Set     { return nil }
func (objectSite) record(kernels.Rows, [][]byte) error { return nil }

func (o objectSite) join(offer) bool {
	s := o.sink
	if s.SequentialInput || s.file == nil && s.CutOff.Known() {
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
