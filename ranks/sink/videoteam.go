package sink

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster"
	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/meter"
)

// team is several threads that have all frames of a segment, and nothing else. They send each frame
// to one member, which encodes while they compute.
type team struct {
	frames  kernels.Rows
	threads []int // of each frame, as an index of plan.Stage.Runs
}

func (s *video) teams() (all []team) {
	c := s.cascade
	for thread, runs := range s.plan.Last().Runs {
		if len(runs) == 0 {
			continue
		}
		frames := c.SegmentAt(c.PlaneAt(runs[0].Lo))
		isOther := func(run kernels.Rows) bool {
			return run.Len() != s.Output.Height || run.Lo%run.Len() != 0 || run.Hi > c.Top(frames.Hi)
		}
		if frames.Len() == 1 || slices.ContainsFunc(runs, isOther) {
			continue
		}
		if all == nil || all[len(all)-1].frames != frames {
			all = append(all, team{frames, slices.Repeat([]int{-1}, frames.Len())})
		}
		for _, run := range runs {
			all[len(all)-1].threads[c.PlaneAt(run.Lo)-frames.Lo] = thread
		}
	}
	return slices.DeleteFunc(all, func(t team) bool { return slices.Contains(t.threads, -1) })
}

// startTeams starts the encoders of this member, and connects its threads with theirs. All members call it.
func (s *video) startTeams(ctx context.Context, g *errgroup.Group, threads []frameThread) {
	tags := make([]comm.Tag, len(threads))
	for i := range tags {
		tags[i] = s.group.Tag()
	}
	for _, t := range s.teams() {
		leader := t.threads[0] / len(threads)
		if !s.encodes(leader) {
			leader = s.group.Head
		}
		if leader == s.group.Rank() {
			g.Go(func() error { return s.encodeTeam(ctx, t, tags) })
		}
		for i := range threads {
			if slices.Contains(t.threads, s.group.Rank()*len(threads)+i) {
				threads[i].toTeam = s.sender(ctx, g, leader, tags[i], len(threads[i].rows))
			}
		}
	}
}

// sender returns a function that takes the rows of so many frames. The thread computes the next one
// while a frame waits for its turn.
func (s *video) sender(ctx context.Context, g *errgroup.Group, leader int, tag comm.Tag, frames int) func([][]byte) error {
	full := make(chan []byte)
	g.Go(func() (err error) {
		for ; frames > 0 && err == nil; frames-- {
			select {
			case frame := <-full:
				err = s.group.SendAsked(ctx, leader, tag, frame)
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		return err
	})

	var frame, sent []byte
	return func(rows [][]byte) error {
		size := s.Output.Height * len(rows[0])
		frame = rowbuf.Append(slices.Grow(frame, size-len(frame)), rows)
		if len(frame) < size {
			return nil
		}
		defer s.Meter.Time(meter.Write)()
		select {
		case full <- frame:
			frame, sent = sent[:0], frame
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *video) encodeTeam(ctx context.Context, t team, tags []comm.Tag) error {
	if !s.encodes(t.threads[0] / len(tags)) {
		if s.turns.Acquire(ctx, 1) != nil {
			return context.Cause(ctx)
		}
		defer s.turns.Release(1)
	}
	encoder := raster.FrameEncoder{Cascade: s.cascade, Begin: hostEncoder(s.Output, ctx)}
	rows := rowbuf.New(s.Output.Height, s.Output.Width*s.Output.PixelBytes())
	for i, thread := range t.threads {
		if _, err := s.group.Recv(ctx, thread/len(tags), tags[thread%len(tags)], rowbuf.Join(rows)); err != nil {
			return err
		}
		if _, err := encoder.Put(s.cascade.Top(t.frames.Lo+i), rows); err != nil {
			return err
		}
	}
	s.Ledger.SaveItems(true)
	s.step("gather")
	return nil
}
