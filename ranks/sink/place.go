package sink

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync/atomic"

	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/ranks/group"
)

// filePlacer returns the placer for pieces that make up one file.
func filePlacer(m *member, from source) placer {
	switch {
	case m.Output.Reorders():
		return &toReordered{toStream{atEnd: atEnd{m}, from: from}}
	case m.uploads():
		return &toObject{uploads: newUploads(m), from: from}
	case m.File.Stream:
		return &toStream{atEnd: atEnd{m}, from: from}
	}
	return newToFile(m, from)
}

// folderPlacer returns the placer for pieces that are files of a folder.
func folderPlacer(m *member, from *levels) placer {
	if m.uploads() {
		return &toPrefix{uploads: newUploads(m), from: from, noticed: make(map[int]bool)}
	}
	m.Ledger.LookInDraft(m.File.Path)
	return newToFolder(m, from)
}

// atEnd is the part of a placer that does nothing before place, except that the head begins the draft.
type atEnd struct{ *member }

func (p atEnd) open(context.Context, bool) error  { return p.begin() }
func (atEnd) encoded(iter.Seq[int]) error         { return nil }
func (atEnd) pause(context.Context) error         { return nil }
func (atEnd) settle(context.Context, []int) error { return nil }
func (atEnd) close()                              {}

// places is the head's answer to the sizes of all pieces: where each run of them goes.
type places struct {
	Runs  []run
	Offer offer

	frame *raster.Frame // only the head has frame and end
	end   int64         // of the last piece
}

// byMember returns what each member needs to know: its own runs.
func (p places) byMember(members int) []places {
	all := slices.Repeat([]places{{Offer: p.Offer}}, members)
	for _, r := range p.Runs {
		all[r.Member].Runs = append(all[r.Member].Runs, r)
	}
	return all
}

// scatter gives the other members their part of the head's places.
func (m *member) scatter(ctx context.Context, to *places) (err error) {
	if m.group.IsHead() {
		_, err = group.Scatter(ctx, m.group, to.byMember(m.group.Size()))
	} else {
		*to, err = group.Scatter[places](ctx, m.group, nil)
	}
	return err
}

// placeIn returns the places in a file on the head.
func (m *member) placeIn(from source, all []piece) (to places, err error) {
	if !m.group.IsHead() {
		return to, nil
	}
	if to.frame, err = from.frame(all); err != nil {
		return to, err
	}
	to.Runs, to.end = runsOf(all, int64(len(to.frame.Header)))
	return to, nil
}

// writeRun passes the bytes of one of this member's runs to write.
func (m *member) writeRun(ctx context.Context, from source, r run, write func(at int64, b []byte) error) error {
	for key := r.From; key < r.To; key++ {
		m.step("write")
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for page, err := range from.content(key) {
			if err == nil && len(page) > 0 {
				err = write(r.At, page)
			}
			if err != nil {
				return err
			}
			r.At += int64(len(page))
		}
	}
	return nil
}

// toFile places pieces in a file. Members that can open it write their own, unless that would
// give a file server only writes of less than a unit.
type toFile struct {
	atEnd
	source
	spill *scratch.Spill // on the head: the parts that have arrived early
}

func newToFile(m *member, from source) toFile {
	p, e := toFile{atEnd{m}, from, scratch.NewSpill(m.SpillBytes/4, m.Output.Scratch)}, newEarly(m, from)
	e.parts = func(key int, yield func(string, []byte) error) error {
		for page, err := range from.content(key) {
			if err == nil {
				err = yield("page", page)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	var parts atomic.Int64
	e.keep = func(_ string, page []byte) (int, error) {
		number := int(parts.Add(1))
		if p.spill.Put(number, page) != nil {
			return 0, errNoRoom
		}
		return number, nil
	}
	return p
}

func (p toFile) open(ctx context.Context, _ bool) error {
	if err := p.begin(); err != nil || !p.group.Spread() {
		p.early.close()
		return err
	}
	room := func() int64 { return p.ScratchRoom() / 16 } // OUTPUT may need that disk

	joined, err := p.early.open(ctx, room)
	if joined { // place joins again, when the head has something to write
		return p.end()
	}
	return err
}

func (p toFile) encoded(keys iter.Seq[int]) error    { return p.early.add(keys) }
func (p toFile) settle(context.Context, []int) error { return p.early.settle() }

func (p toFile) close() {
	p.early.close()
	p.spill.Close()
}

// content returns a piece that has arrived early, or else this member's own.
func (p toFile) content(key int) storage.Content {
	arrived, ok := p.early.arrived[key]
	if !ok {
		return p.source.content(key)
	}
	return func(yield func([]byte, error) bool) {
		var buffer []byte
		for _, number := range arrived.parts {
			if !yield(p.spill.View(&buffer, number)) {
				return
			}
		}
	}
}

func (p toFile) place(ctx context.Context, all []piece) error {
	for key, arrived := range p.early.arrived {
		if !all[key].Written {
			all[key] = arrived.piece
			all[key].member = p.group.Head
		}
	}
	to, err := p.placeIn(p, all)
	fillsUnit := func(r run) bool { return r.Member != p.group.Head && r.Size >= p.unit() }
	manyHere := p.group.IsHead() && !p.group.Spread() && p.worksApart(p.group.Ranks, false)
	if err == nil && (manyHere || slices.ContainsFunc(to.Runs, fillsUnit)) {
		to.Offer, err = p.offer()
	}
	if err != nil {
		return err
	}
	return p.together(ctx, &to, func(ctx context.Context, own, viaHead storage.FolderWriter) error {
		if p.group.IsHead() {
			if err := p.writeFrame(ctx, own, to); err != nil {
				return err
			}
		}
		file := cmp.Or(own, viaHead)
		w := &unitWriter{unit: p.unit(), put: func(at int64, b []byte) error { return file.WriteAt(ctx, at, b) }}
		for _, r := range to.Runs {
			if r.Member != p.group.Rank() {
				continue
			}
			if err := p.writeRun(ctx, p, r, w.write); err != nil {
				return err
			}
		}
		return w.flush()
	})
}

func (toFile) writeFrame(ctx context.Context, w storage.Writer, to places) error {
	if err := w.WriteAt(ctx, 0, to.frame.Header); err != nil {
		return err
	}
	return w.WriteAt(ctx, to.end, to.frame.Trailer)
}

// toStream writes pieces to a stream. The head asks for them in their order.
type toStream struct {
	atEnd
	from source
	sent int64 // bytes that the stream has got, also in earlier epochs
}

func (p *toStream) place(ctx context.Context, all []piece) error { return p.gather(ctx, all, p.append) }

// gather passes the frame and all pieces to take, on the head and in their order.
func (p *toStream) gather(ctx context.Context, all []piece, take func(at int64, b []byte) error) error {
	g, tag := p.group, p.group.Tag()
	to, err := p.placeIn(p.from, all)
	if err == nil {
		err = p.scatter(ctx, &to)
	}
	write := func(_ int64, b []byte) error { return g.SendAsked(ctx, g.Head, tag, b) }
	if err == nil && g.IsHead() {
		write = take
		err = write(0, to.frame.Header)
	}
	for _, r := range to.Runs {
		if err == nil && r.Member == g.Rank() {
			err = p.writeRun(ctx, p.from, r, write)
		}
		for at := r.At; err == nil && g.IsHead() && r.Member != g.Head && at < r.At+r.Size; {
			var page []byte
			if page, err = g.RecvBytes(ctx, r.Member, tag, math.MaxInt); err == nil {
				err = write(at, page)
			}
			at += int64(len(page))
		}
	}
	if err != nil || !g.IsHead() {
		return err
	}
	return write(to.end, to.frame.Trailer)
}

// append writes those of the bytes that the stream lacks.
func (p *toStream) append(at int64, b []byte) error {
	sent := p.sent
	p.sent = max(sent, at+int64(len(b)))
	return p.spoil(p.watched().WriteAt(p.Life, sent, b[min(sent-at, int64(len(b))):]))
}
