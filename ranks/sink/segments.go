package sink

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster"
	"halorun/internal/rowset"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/ranks/group"
	"halorun/ranks/plan"
)

// segments is the sink of a compressed file whose segments can be written apart. It treats them as pieces in epochs
// with several hosts or many ranks, and in a store. In other epochs it is a stream.
type segments struct {
	*stream
	to      placer
	inOrder bool      // the present plan is that of a stream
	joined  []piece   // on the head: the segments that it has written as a stream
	buffers sync.Pool // of *[]byte, for content
}

func newSegments(m *member) *segments {
	s := &segments{stream: newStream(m)}
	s.buffers.New = func() any { return new([]byte) }
	s.wrote = func(row int, segment []byte) {
		size := len(segment) - s.noteBytes()
		s.joined = append(s.joined, piece{Key: len(s.joined), Sizes: []uint32{uint32(size)}, Note: bytes.Clone(segment[size:]), Written: true})
		s.Ledger.Append(row, segment, s.noteBytes())
		if s.Ledger.TrustsDraft() {
			s.Ledger.Commit(nil) // the kernel writes the draft in its own time, and a checksum shows what it has not
		}
	}
	s.to = filePlacer(m, s)
	return s
}

// Open implements Sink.
func (s *segments) Open(ctx context.Context, g *group.Group, resumed bool) (plan.Output, error) {
	o, _, err := s.survey(ctx, g, resumed)
	if err == nil && resumed && !s.complete && s.Ledger.Found() && !storage.IsAddress(s.File.Path) {
		err = s.recover(ctx, &o)
	}
	s.inOrder = o.Sequential
	switch {
	case err != nil || s.complete:
		return o, err
	case s.inOrder:
		return o, s.writeHeader()
	}
	return o, s.to.open(ctx, resumed)
}

// Follow implements Sink.
func (s *segments) Follow(ctx context.Context, p *plan.Plan) error {
	if s.group.IsLeaving() {
		if err := s.to.pause(ctx); err != nil { // it will forget what it sends
			return err
		}
	}
	return s.stream.Follow(ctx, p)
}

// Write implements Sink.
func (s *segments) Write(ctx context.Context, start Threads) error {
	if s.inOrder {
		return s.stream.Write(ctx, start)
	}
	g, ctx := errgroup.WithContext(ctx)
	buffers := make([]encoded, s.plan.Threads)
	start(ctx, g, func(thread int, tile kernels.Rows, rows [][]byte) (_ [][]byte, err error) {
		if buffers[thread], err = s.encodeNew(buffers[thread], tile, rows, true); err != nil {
			return nil, err
		}
		s.step("gather")
		if err := s.keepSegments(tile, buffers[thread]); err != nil {
			return nil, err
		}
		defer s.early.keepUp(ctx)
		return rows, s.to.encoded(s.keysIn(rowset.Set{tile}))
	})
	return g.Wait()
}

// Finish implements Sink.
func (s *segments) Finish(ctx context.Context) error {
	if !s.inOrder && !s.complete {
		keys, err := s.ownKeys()
		if err == nil {
			_, err = s.placePieces(ctx, s, s.to, keys, s.joined)
		}
		if err != nil {
			return err
		}
		s.finished = s.group.IsHead()
	}
	return s.stream.Finish(ctx)
}

// ownKeys encodes the tiles that this member only holds, and returns all segments that it must place.
func (s *segments) ownKeys() ([]int, error) {
	for _, tile := range s.plan.Last().HeldBy(s.group.Rank()) {
		if s.spilled.Has(tile) {
			continue
		}
		e, err := s.heldTile(tile)
		if err == nil {
			err = s.keepSegments(tile, e)
		}
		if err != nil {
			return nil, err
		}
	}
	rows := s.plan.Last().RowsOf(s.group.Rank(), s.plan.Threads)
	if s.group.IsHead() { // it may have early segments of an epoch that wrote in order
		rows = rowset.Union(rows, s.plan.Done).Without(rowset.Set{{Hi: s.order.next}})
	}
	return slices.Collect(s.keysIn(rows)), nil
}

// Close implements Sink.
func (s *segments) Close() {
	s.to.close()
	s.stream.Close()
}

func (s *segments) keysIn(rows rowset.Set) iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, segment := range rowset.Cut(rows, s.encoder.SegmentRows()) {
			if !yield(segment.Lo / s.encoder.SegmentRows()) {
				return
			}
		}
	}
}

// noteBytes returns the size of the note that ends each segment, but is not in the file.
func (s *segments) noteBytes() int { return raster.Named(s.Output.Format).Writes.Note }

func (s *segments) count() int { return (s.Output.Height-1)/s.encoder.SegmentRows() + 1 }

func (s *segments) describe(key int) (piece, error) {
	row := key * s.encoder.SegmentRows()
	size := s.spill.Size(row) - s.noteBytes()
	note, err := s.spill.Read(nil, row, size)
	return piece{Key: key, Sizes: []uint32{uint32(size)}, Note: note}, err
}

func (s *segments) content(key int) storage.Content {
	return func(yield func([]byte, error) bool) {
		b := s.buffers.Get().(*[]byte)
		defer s.buffers.Put(b)
		segment, err := s.spill.View(b, key*s.encoder.SegmentRows())
		if err != nil {
			yield(nil, err)
			return
		}
		yield(segment[:len(segment)-s.noteBytes()], nil)
	}
}

func (s *segments) frame(all []piece) (*raster.Frame, error) {
	var sizes []int
	var notes []byte
	for _, p := range all {
		sizes, notes = append(sizes, int(p.size())), append(notes, p.Note...)
	}
	frame, err := s.Output.Frame(s.Life, sizes, notes)
	return frame, s.File.failure(err)
}
