package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/comm"
	"halorun/internal/raster/cascade"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// A seam is a chunk row of a reduced level whose fragments lie on several members. Seams are closed in rounds: all
// members tell the head what they have, and the one with most of a chunk row's rows gets the others and makes it.
// A fragment is the rows that one chunk row of the larger level gives it, at half their size.

// seamReport is what a member says in a round.
type seamReport struct {
	Made      []cascade.ChunkRow // since the last round
	Fragments []cascade.Key
	Busy      bool // its threads still compute
}

// seamWork is the head's answer to a member's seamReport.
type seamWork struct {
	Over   bool               // there is no further round
	Closed []cascade.ChunkRow // their fragments on this member are not needed any more
	Moves  []itemMove         // from and to this member
	Make   []cascade.ChunkRow
}

// itemMove is an item that one member sends to another.
type itemMove struct {
	cascade.Key
	Sender, Receiver int
}

// beginSeams prepares the rounds of a plan.
func (s *levels) beginSeams() {
	s.closed = make(map[cascade.ChunkRow]bool)
	if s.group.IsHead() {
		s.left = s.reducedRows()
		s.load = make([]int, s.group.Size())
	}
}

// reducedRows returns the chunk rows of reduced levels that must be made.
func (s *levels) reducedRows() map[cascade.ChunkRow]bool {
	left := make(map[cascade.ChunkRow]bool)
	for b := range s.cascade.All() {
		if b.Level > 0 && s.todo.Wants(b) {
			left[b] = true
		}
	}
	return left
}

// closeSeams makes the chunk rows that are left after all threads have ended. Members keep the fragments that they
// give away, in case the other one is lost.
//
// Each level takes a round, in which most members are idle. So encoding waits for the last round.
func (s *levels) closeSeams(ctx context.Context) error {
	tag, putOff := s.group.Tag(), s.cascade.ReduceFirst()
	for {
		work, err := s.reportHolding(ctx, false, s.lastRound)
		if err != nil {
			return err
		}
		if work.Over {
			work.Make = putOff()
		}
		if err := s.makeSeams(ctx, tag, work, s.threads[:s.plan.Threads]); err != nil {
			return err
		}
		if work.Over {
			return s.keepSeams(work)
		}
	}
}

func (s *levels) keepSeams(work seamWork) error {
	if len(work.Make) == 0 {
		return nil
	}
	return s.keepFresh()
}

// closeSeamsMeanwhile closes seams while the threads compute. The channel made gets a value when a
// thread has made a chunk row, and is closed when this member's threads have ended. The rounds go
// on until the threads of all members have ended.
func (s *levels) closeSeamsMeanwhile(ctx context.Context, tag comm.Tag, made <-chan struct{}) error {
	for {
		var busy bool
		select {
		case _, busy = <-made:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		work, err := s.reportHolding(ctx, busy, s.earlyRound)
		if err != nil || work.Over {
			return err
		}
		for _, b := range work.Closed {
			s.cascade.Forgo(b)
		}
		if err := s.makeSeams(ctx, tag, work, s.threads[s.plan.Threads:]); err != nil {
			return err
		}
		if err := s.keepSeams(work); err != nil {
			return err
		}
	}
}

// reportHolding sends this member's seamReport to the head, and returns the member's work for one
// round. The head calls round with the reports of all members.
func (s *levels) reportHolding(ctx context.Context, busy bool, round func([]seamReport) ([]seamWork, error)) (seamWork, error) {
	defer s.Meter.Time(meter.Gather)()
	fragments := slices.DeleteFunc(s.items(), func(k cascade.Key) bool { return !k.IsFragment() || s.closed[k.ChunkRow] })
	work, err := group.Consult(ctx, s.group, seamReport{s.cascade.Made(), fragments, busy}, round)
	if err != nil {
		return work, fmt.Errorf("collect the levels of all ranks: %w", err)
	}
	for _, b := range work.Closed {
		s.closed[b] = true
	}
	return work, nil
}

// lastRound decides a round of closeSeams.
func (s *levels) lastRound(all []seamReport) ([]seamWork, error) {
	work := s.seams(all)
	if len(s.left) == 0 {
		return slices.Repeat([]seamWork{{Over: true}}, len(all)), nil
	}
	if !slices.ContainsFunc(work, func(w seamWork) bool { return len(w.Make) > 0 }) {
		return nil, fmt.Errorf("no rank has the rows for %d rows of blocks of the pyramid", len(s.left))
	}
	return work, nil
}

// earlyRound decides a round of closeSeamsMeanwhile.
func (s *levels) earlyRound(all []seamReport) ([]seamWork, error) {
	work := s.seams(all)
	if !slices.ContainsFunc(all, func(h seamReport) bool { return h.Busy }) {
		return slices.Repeat([]seamWork{{Over: true}}, len(all)), nil
	}
	return work, nil
}

// seams notes what the members have made, and gives each chunk row whose fragments exist to one of them. All members get
// their moves in the same order.
func (s *levels) seams(all []seamReport) []seamWork {
	for _, h := range all {
		for _, b := range h.Made {
			delete(s.left, b)
		}
	}
	work, load := make([]seamWork, len(all)), s.load
	holders, begun := make(map[cascade.Key][]int), make(map[cascade.ChunkRow]bool)
	for m, h := range all {
		for _, k := range h.Fragments {
			if s.left[k.ChunkRow] {
				holders[k], begun[k.ChunkRow] = append(holders[k], m), true
			} else {
				work[m].Closed = append(work[m].Closed, k.ChunkRow)
			}
		}
		work[m].Closed = slices.Compact(work[m].Closed)
	}
	for _, b := range slices.SortedFunc(maps.Keys(begun), compareRows) {
		shape := s.cascade.Of(b.Plane)
		keys, rows := shape.Fragments(b), make(map[int]int)
		if slices.ContainsFunc(keys, func(k cascade.Key) bool { return holders[k] == nil }) {
			continue
		}
		for _, k := range keys {
			for _, m := range holders[k] {
				rows[m] += shape.RowsOf(k).Len()
			}
		}
		byRowsThenLoad := func(m, n int) int { return cmp.Or(rows[n]-rows[m], load[m]-load[n], m-n) }
		maker := slices.MinFunc(slices.Collect(maps.Keys(rows)), byRowsThenLoad)
		work[maker].Make = append(work[maker].Make, b)
		load[maker] += shape.Levels[b.Level].Width
		for _, k := range keys {
			if !slices.Contains(holders[k], maker) {
				m := itemMove{k, holders[k][0], maker}
				work[m.Sender].Moves, work[maker].Moves = append(work[m.Sender].Moves, m), append(work[maker].Moves, m)
			}
		}
	}
	return work
}

// makeSeams does this member's part of a round.
func (s *levels) makeSeams(ctx context.Context, tag comm.Tag, work seamWork, threads []*cascade.Thread) error {
	if err := s.moveItems(ctx, tag, work.Moves); err != nil {
		return err
	}
	return inThreads(ctx, len(threads), work.Make, func(ctx context.Context, thread int, b cascade.ChunkRow) error {
		s.step("gather")
		defer s.Meter.Time(meter.Write)()
		return threads[thread].Make(ctx, b)
	})
}

// inThreads calls do for all values, in at most the given number of goroutines.
func inThreads[T any](ctx context.Context, threads int, all []T, do func(_ context.Context, thread int, value T) error) error {
	next := make(chan T, len(all))
	for _, b := range all {
		next <- b
	}
	close(next)
	g, ctx := errgroup.WithContext(ctx)
	for thread := range min(threads, len(all)) {
		g.Go(func() error {
			for b := range next {
				if err := do(ctx, thread, b); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// An item (see levels) is sent in pages, which are consecutive slices of its bytes. The message of
// each page begins with itemGoesOn. A last message has only itemEnds or itemGone.
const (
	itemGoesOn byte = iota
	itemEnds
	itemGone // a thread of the sender has used it up meanwhile
)

// moveItems sends and receives items. All members follow the same order, so the first move that is left can
// always go on.
func (s *levels) moveItems(ctx context.Context, tag comm.Tag, moves []itemMove) error {
	defer s.Meter.Time(meter.Gather)()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.Sender == s.group.Rank() {
				err = s.sendItem(ctx, tag, m)
			}
		}
		return err
	})
	return group.WaitWith(g, func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.Receiver == s.group.Rank() {
				err = s.receiveItem(ctx, tag, m)
			}
		}
		return err
	})
}

func (s *levels) sendItem(ctx context.Context, tag comm.Tag, m itemMove) error {
	for page, err := range s.cascade.Pages(m.Key) {
		if errors.Is(err, cascade.ErrGone) {
			return s.group.Send(ctx, m.Receiver, tag, []byte{itemGone})
		} else if err != nil {
			return err
		}
		if err := s.group.Send(ctx, m.Receiver, tag, []byte{itemGoesOn}, page); err != nil {
			return err
		}
	}
	return s.group.Send(ctx, m.Receiver, tag, []byte{itemEnds})
}

func (s *levels) receiveItem(ctx context.Context, tag comm.Tag, m itemMove) error {
	if err := s.cascade.Put(m.Key, s.received(ctx, tag, m)); !errors.Is(err, cascade.ErrGone) {
		return err
	}
	return nil
}

// received yields the pages that sendItem sends.
func (s *levels) received(ctx context.Context, tag comm.Tag, m itemMove) cascade.Pages {
	return func(yield func([]byte, error) bool) {
		for {
			b, err := s.group.RecvBytes(ctx, m.Sender, tag, math.MaxInt)
			switch {
			case err != nil:
				yield(nil, err)
			case b[0] == itemGone:
				yield(nil, cascade.ErrGone)
			case b[0] == itemGoesOn && yield(b[1:], nil):
				continue
			}
			return
		}
	}
}
