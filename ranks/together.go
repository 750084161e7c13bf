package ranks

import (
	"context"
	"encoding/binary"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
)

// This file lets all members write what they have encoded, once its places in OUTPUT are known.

// shareOutput gives all members the head's places, and opens OUTPUT where the offer in them allows it.
func shareOutput[T any](ctx context.Context, r *Rank, key []byte, places *T, offer *outputOffer) error {
	if err := broadcast(ctx, r.world, r.job.Head, places); err != nil {
		return err
	}
	r.writes = r.isHead() || r.joinSink(*offer, key)
	return r.world.Barrier(ctx) // writing changes the file's identity
}

// writeTogether calls own on every member. Meanwhile the head calls receive for each of the others, which
// end it with an empty message when their writes are complete.
func (r *Rank) writeTogether(ctx context.Context, receive func(_ context.Context, _ comm.Tag, from int) error, own func(context.Context, comm.Tag) error) error {
	tag := r.tag()
	if !r.isHead() {
		if err := own(ctx, tag); err != nil {
			return err
		}
		if err := r.closeSink(); err != nil {
			return err
		}
		return r.world.Send(ctx, r.job.Head, tag)
	}
	g, ctx := errgroup.WithContext(ctx)
	for m := range r.world.Size() {
		if m != r.job.Head {
			g.Go(func() error { return receive(ctx, tag, m) })
		}
	}
	return waitWith(g, func() error { return own(ctx, tag) })
}

// partWriter cuts a member's bytes into blocks of the file system. The head gets those that the member
// shares with others, and all if it cannot open OUTPUT.
type partWriter struct {
	block int64
	put   func(at int64, b []byte) error
	at    int64
	held  []byte // from at on, within one block
}

func (r *Rank) newPartWriter(ctx context.Context, tag comm.Tag) *partWriter {
	block := r.probe.block()
	return &partWriter{block: block, put: func(at int64, b []byte) error {
		if r.isHead() || r.writes && int64(len(b)) == block {
			return r.writeAt(at, b)
		}
		defer r.meter.time(gather)()
		return r.world.Send(ctx, r.job.Head, tag, binary.LittleEndian.AppendUint64(nil, uint64(at)), b)
	}}
}

func (w *partWriter) write(at int64, b []byte) (err error) {
	if at != w.at+int64(len(w.held)) {
		err, w.at = w.flush(), at
	}
	for len(b) > 0 && err == nil {
		room := int(w.block-w.at%w.block) - len(w.held)
		n := min(len(b), room)
		w.held, b = append(w.held, b[:n]...), b[n:]
		if n == room {
			err = w.flush()
		}
	}
	return err
}

func (w *partWriter) flush() (err error) {
	if len(w.held) > 0 {
		err = w.put(w.at, w.held)
	}
	w.at, w.held = w.at+int64(len(w.held)), w.held[:0]
	return err
}

// receiveParts writes what the partWriter of a member sends.
func (r *Rank) receiveParts(ctx context.Context, tag comm.Tag, from int) error {
	for b := make([]byte, 8+r.probe.block()); ; {
		n, err := r.world.Recv(ctx, from, tag, b)
		if err != nil || n == 0 {
			return err
		}
		if err := r.writeAt(int64(binary.LittleEndian.Uint64(b)), b[8:n]); err != nil {
			return err
		}
	}
}

func (r *Rank) writeAt(at int64, b []byte) error {
	defer r.meter.time(write)()
	if r.probe.Wrote != nil {
		r.probe.Wrote(raster.Extent{From: at, To: at + int64(len(b))})
	}
	if err := r.probe.fault("write"); err != nil {
		return r.outputError(err)
	}
	return r.outputError(r.sink.file.WriteAt(r.life, at, b))
}
