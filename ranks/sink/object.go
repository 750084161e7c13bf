package sink

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/sink/upload"
)

// toObject places pieces in one object of a store, by an upload in parts. Package upload groups the
// pieces into these parts, and counts the header as piece 0. Members send whole parts while they
// compute. At the end they send only what the store lacks:
//
//	missing parts from the head ──► small pieces to a neighbour ──► the store
//
// A page is one of the byte slices that a storage.Content yields. A frame is the header and the
// trailer of the file.
type toObject struct {
	*uploads
	from   source
	parts  storage.PartWriter // the same as uploads.to
	layout upload.Layout
	early  *upload.Early
	added  map[int]bool // the keys that early has
}

func (p *toObject) open(ctx context.Context, resumed bool) (err error) {
	if p.to == nil {
		to, err := p.File.Store.Write(p.Life, p.File.Path)
		if err != nil {
			return p.File.failure(err)
		}
		p.to, p.parts = to, to.(storage.PartWriter)
	}
	var stored []storage.Part
	if resumed {
		if stored, err = group.Agree(ctx, p.group, p.early == nil, p.storedParts); err != nil {
			return err
		}
	}
	if p.early == nil {
		p.layout = upload.Layout{Limits: p.parts.Limits(), Pieces: p.from.count() + 2}
		p.next, p.early, p.added = p.nextPart, upload.NewEarly(p.layout, stored), make(map[int]bool)
	}
	return nil
}

// storedParts lists the parts once for all members that are new.
func (p *toObject) storedParts(isNew []bool) ([]storage.Part, error) {
	if !slices.Contains(isNew, true) {
		return nil, nil
	}
	stored, err := p.parts.Parts(p.Life)
	return stored, p.File.failure(err)
}

func (p *toObject) encoded(keys iter.Seq[int]) error {
	return p.resume(func() error {
		for key := range keys {
			if p.added[key] {
				continue
			}
			described, err := p.from.describe(key)
			if err != nil {
				return err
			}
			p.added[key] = true
			p.early.Add(key+1, described.size())
		}
		return nil
	})
}

func (p *toObject) nextPart() (send func() error) {
	part, run, ok := p.early.Next()
	if !ok {
		return nil
	}
	return func() error { return p.putPart(p.Life, part, p.content(run, nil)) }
}

func (p *toObject) putPart(ctx context.Context, part storage.Part, content storage.Content) error {
	if err := p.beforeUpload(); err != nil {
		return err
	}
	return p.File.failure(p.parts.PutPart(ctx, part, content))
}

// content yields a run of this member's pieces. Only the head has a frame.
func (p *toObject) content(run upload.Run, f *raster.Frame) storage.Content {
	var all []storage.Content
	for i := run.From; i < run.To; i++ {
		switch i {
		case 0:
			all = append(all, storage.Bytes(f.Header))
		case p.layout.Pieces - 1:
			all = append(all, storage.Bytes(f.Trailer))
		default:
			all = append(all, p.from.content(i-1))
		}
	}
	if p.layout.Equal {
		return run.Cut(joined(all))
	}
	return joined(all)
}

// pause also forgets the member's pieces, which it may give away.
func (p *toObject) pause(ctx context.Context) error {
	err := p.uploads.pause(ctx)
	if err == nil && len(p.added) > 0 {
		p.early, p.added = upload.NewEarly(p.layout, nil), make(map[int]bool)
	}
	return err
}

func (p *toObject) settle(ctx context.Context, _ []int) error {
	defer p.Meter.Time(meter.Write)()
	if err := p.group.Barrier(ctx); err != nil { // early parts go on until the last member is ready
		return err
	}
	return p.uploads.pause(ctx)
}

func (p *toObject) place(ctx context.Context, all []piece) (err error) {
	defer p.Meter.Time(meter.Write)()
	var frame *raster.Frame
	var parts []storage.Part
	var missing [][]upload.Part
	if p.group.IsHead() {
		if frame, err = p.from.frame(all); err != nil {
			return err
		}
		if parts, missing, err = p.planParts(ctx, all, frame); err != nil {
			return p.File.failure(err)
		}
	}
	mine, err := group.Scatter(ctx, p.group, missing)
	if err != nil {
		return err
	}
	if err := p.sendParts(ctx, mine, frame); err != nil {
		return err
	}
	if err := p.group.Barrier(ctx); err != nil || !p.group.IsHead() {
		return err
	}
	return p.File.failure(p.parts.Choose(ctx, parts))
}

// planParts returns all parts of the object, and by member what it must know of those that the store lacks.
func (p *toObject) planParts(ctx context.Context, all []piece, f *raster.Frame) ([]storage.Part, [][]upload.Part, error) {
	stored, err := p.parts.Parts(ctx)
	if err != nil {
		return nil, nil, err
	}
	parts, missing, err := p.layout.Plan(framed(all, f, p.group.Head), stored)
	return parts, upload.ByMember(missing, p.group.Size()), err
}

// framed returns the pieces of the object, with the head's header and trailer.
func framed(all []piece, f *raster.Frame, head int) []upload.Piece {
	pieces := []upload.Piece{{Size: int64(len(f.Header)), Member: head}}
	for _, q := range all {
		pieces = append(pieces, upload.Piece{Size: q.size(), Member: q.member})
	}
	return append(pieces, upload.Piece{Size: int64(len(f.Trailer)), Member: head})
}

// sendParts sends this member's parts to the store, and its pieces of other parts to their senders. All members follow
// the same order, so the first part that is left can always go on.
func (p *toObject) sendParts(ctx context.Context, parts []upload.Part, f *raster.Frame) error {
	x := &partExchange{toObject: p, frame: f, tag: p.group.Tag(), self: p.group.Rank()}
	x.received = scratch.NewSpill(p.SpillBytes, p.Output.Scratch)
	defer x.received.Close()

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(uploadsAtOnce + 1)
	g.Go(func() error { return x.contribute(ctx, parts) })
	for _, part := range parts {
		if part.Sender != x.self {
			continue
		}
		content, drop, err := x.collect(ctx, part)
		if err = cmp.Or(err, context.Cause(ctx)); err != nil {
			return group.WaitWith(g, func() error { return err })
		}
		g.Go(func() error {
			defer drop()
			return p.putPart(ctx, part.Part, content)
		})
	}
	return g.Wait()
}

// partExchange moves pieces to the members that send their parts to the store.
type partExchange struct {
	*toObject
	frame    *raster.Frame
	tag      comm.Tag
	self     int
	received *scratch.Spill
	pages    int // received so far
}

// contribute sends this member's pieces of other members' parts.
func (x *partExchange) contribute(ctx context.Context, parts []upload.Part) error {
	for _, part := range parts {
		for _, run := range part.Runs {
			if run.Member == x.self && part.Sender != x.self {
				if err := x.sendPages(ctx, x.tag, part.Sender, x.content(run, x.frame)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// collect receives the other members' pages of a part, and returns its content. drop frees these pages.
func (x *partExchange) collect(ctx context.Context, part upload.Part) (_ storage.Content, drop func(), _ error) {
	var runs []storage.Content
	first := x.pages
	for _, run := range part.Runs {
		if run.Member == x.self {
			runs = append(runs, x.content(run, x.frame))
			continue
		}
		for left := run.Size; left > 0; x.pages++ {
			page, err := x.group.RecvBytes(ctx, run.Member, x.tag, math.MaxInt)
			if err == nil {
				err = x.received.Put(x.pages, page)
			}
			if err != nil {
				return nil, nil, err
			}
			left -= int64(len(page))
			runs = append(runs, pageOn(x.received, x.pages))
		}
	}

	end := x.pages
	return joined(runs), func() {
		for page := first; page < end; page++ {
			x.received.Drop(page)
		}
	}, nil
}

func (p *toObject) sendPages(ctx context.Context, tag comm.Tag, to int, content storage.Content) error {
	for page, err := range content {
		if err == nil && len(page) > 0 {
			err = p.group.Send(ctx, to, tag, page)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func pageOn(s *scratch.Spill, number int) storage.Content {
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
