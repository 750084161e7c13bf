package ranks

import (
	"context"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks/sink/upload"
)

// finishUploads completes an OUTPUT in an object store, except for the launcher's commit. After a loss it begins
// again, and sends only what the store lacks.
//
//	sizes to the head ──► missing parts from the head ──► small pieces to a neighbour ──► the store
func (r *Rank) finishUploads(ctx context.Context) error {
	defer r.meter.time(write)()
	var err error
	if r.uploader.early == nil {
		err = r.finishFolder(ctx)
	} else {
		err = r.finishFile(ctx)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.complete = err == nil && r.isHead()
	return err
}

func (r *Rank) finishFolder(ctx context.Context) error {
	u := r.uploader
	err := r.uploadBands()
	if err == nil {
		err = u.wait(ctx, false)
	}
	if err == nil {
		err = r.outputError(u.to.Sync(ctx))
	}
	if err == nil {
		_, _, err = r.collectBands(ctx) // also proves that every band has a member
	}
	if err != nil || !r.isHead() {
		return err
	}
	if err = raster.PutMetadata(ctx, u.to, r.pyramid.Container.(pyramid.Folder)); err == nil {
		err = u.to.Sync(ctx)
	}
	return r.outputError(err)
}

func (r *Rank) finishFile(ctx context.Context) error {
	u, file := r.uploader, r.uploader.to.(storage.PartWriter)
	if err := r.world.Barrier(ctx); err != nil { // early parts go on until the last member is ready
		return err
	}
	if err := u.wait(ctx, true); err != nil {
		return err
	}
	collect := r.collectSegmentPieces
	if r.pyramid != nil {
		collect = r.collectBandPieces
	}
	pieces, frame, err := collect(ctx)
	if err != nil {
		return err
	}
	var all []storage.Part
	var missing []upload.Part
	if r.isHead() {
		pieces = slices.Concat([]upload.Piece{{Size: int64(len(frame.Header)), Member: r.job.Head}}, pieces, []upload.Piece{{Size: int64(len(frame.Trailer)), Member: r.job.Head}})
		if all, err = file.Parts(ctx); err == nil {
			all, missing, err = u.layout.Plan(pieces, all)
		}
		if err != nil {
			return r.outputError(err)
		}
	}
	if err = broadcast(ctx, r.world, r.job.Head, &missing); err == nil {
		err = r.sendParts(ctx, missing, frame)
	}
	if err == nil {
		err = r.world.Barrier(ctx)
	}
	if err != nil || !r.isHead() {
		return err
	}
	return r.outputError(file.Choose(ctx, all))
}

// collectSegmentPieces gives the head all segments, and what surrounds them.
func (r *Rank) collectSegmentPieces(ctx context.Context) (pieces []upload.Piece, _ *raster.Frame, _ error) {
	_, all, err := r.collectParts(ctx)
	if err != nil || !r.isHead() {
		return nil, nil, err
	}
	var whole part
	for _, p := range all {
		whole.Sizes, whole.Notes = append(whole.Sizes, p.Sizes...), append(whole.Notes, p.Notes...)
		for _, size := range p.Sizes {
			pieces = append(pieces, upload.Piece{Size: int64(size), Member: p.Member})
		}
	}
	frame, err := r.picture.Output.Frame(ctx, whole.Sizes, whole.Notes)
	return pieces, frame, r.outputError(err)
}

// collectBandPieces is collectSegmentPieces for an OUTPUT in blocks.
func (r *Rank) collectBandPieces(ctx context.Context) (pieces []upload.Piece, _ *raster.Frame, _ error) {
	header, bands, err := r.collectBands(ctx)
	for _, b := range bands {
		pieces = append(pieces, upload.Piece{Size: b.Size, Member: b.Member})
	}
	return pieces, &raster.Frame{Header: header}, err
}

// sendParts sends this member's parts to the store, and its pieces of other parts to their senders. All members follow
// the same order, so the first part that is left can always go on.
func (r *Rank) sendParts(ctx context.Context, parts []upload.Part, f *raster.Frame) error {
	tag, self := r.tag(), r.world.Rank()
	received := scratch.NewShelf(r.shelfBytes(), scratch.In(r.job.Scratch))
	defer received.Close()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(uploadsAtOnce + 1)
	g.Go(func() error {
		for _, p := range parts {
			for _, run := range p.Runs {
				if run.Member == self && p.Sender != self {
					if err := r.sendPieces(ctx, tag, p.Sender, r.pieces(run, f)); err != nil {
						return err
					}
				}
			}
		}
		return nil
	})
	pages := 0
	for _, p := range parts {
		if p.Sender != self || ctx.Err() != nil {
			continue
		}
		var runs []storage.Content
		first := pages
		for _, run := range p.Runs {
			if run.Member == self {
				runs = append(runs, r.pieces(run, f))
				continue
			}
			for left := run.Size; left > 0; pages++ {
				page, err := r.world.RecvBytes(ctx, run.Member, tag, math.MaxInt)
				if err == nil {
					err = received.Put(pages, page)
				}
				if err != nil {
					return waitWith(g, func() error { return err })
				}
				left, runs = left-int64(len(page)), append(runs, pageOn(received, pages))
			}
		}
		end := pages
		g.Go(func() error {
			err := r.putPart(ctx, p.Part, joined(runs))
			for page := first; page < end; page++ {
				received.Drop(page)
			}
			return err
		})
	}
	return g.Wait()
}

func (r *Rank) sendPieces(ctx context.Context, tag comm.Tag, to int, content storage.Content) error {
	for page, err := range content {
		if err == nil && len(page) > 0 {
			err = r.world.Send(ctx, to, tag, page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func pageOn(s *scratch.Shelf, number int) storage.Content {
	return func(yield func([]byte, error) bool) { yield(s.Read(nil, number, 0)) }
}

func joined(all []storage.Content) storage.Content {
	return func(yield func([]byte, error) bool) {
		for _, content := range all {
			for page, err := range content {
				if !yield(page, err) || err != nil {
					return
				}
			}
		}
	}
}
