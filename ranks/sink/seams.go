package sink

import (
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
// members say what they have, and the one with most of a chunk row's rows gets the others and makes it.

// holding is what a member says in a round.
type holding struct {
	Made      []cascade.ChunkRow // since the last round
	Fragments []cascade.Key
	Busy      bool // its lanes still compute
}

// itemMove is an item that one member sends to another.
type itemMove struct {
	cascade.Key
	from, to int
}

// closeSeams makes the chunk rows that are left after all lanes have ended. Members keep the fragments that they
// give away, in case the other one is lost.
func (s *levels) closeSeams(ctx context.Context) error {
	tag := s.group.Tag()
	for {
		all, err := s.reportHolding(ctx, false)
		if err != nil || len(s.left) == 0 {
			return err
		}
		moves, makers := s.seams(all)
		if len(makers) == 0 {
			return fmt.Errorf("no rank has the rows for %d rows of blocks of the pyramid", len(s.left))
		}
		if err := s.makeSeams(ctx, tag, moves, makers, s.lanes[:s.plan.Lanes]); err != nil {
			return err
		}
	}
}

// closeSeamsMeanwhile does a round whenever a lane has made a chunk row, until all members have closed made.
func (s *levels) closeSeamsMeanwhile(ctx context.Context, tag comm.Tag, made <-chan struct{}) error {
	for {
		var busy bool
		select {
		case _, busy = <-made:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		all, err := s.reportHolding(ctx, busy)
		if err != nil || !slices.ContainsFunc(all, func(h holding) bool { return h.Busy }) {
			return err
		}
		for _, h := range all {
			for _, b := range h.Made {
				s.cascade.Forgo(b)
			}
		}
		moves, makers := s.seams(all)
		if err := s.makeSeams(ctx, tag, moves, makers, s.lanes[s.plan.Lanes:]); err != nil {
			return err
		}
	}
}

func (s *levels) reportHolding(ctx context.Context, busy bool) ([]holding, error) {
	defer s.Meter.Time(meter.Gather)()
	fragments := slices.DeleteFunc(s.items(), func(k cascade.Key) bool { return !k.IsFragment() })
	all, err := group.Allgather(ctx, s.group, holding{s.cascade.Made(), fragments, busy})
	if err != nil {
		return nil, fmt.Errorf("collect the levels of all ranks: %w", err)
	}
	for _, h := range all {
		for _, b := range h.Made {
			delete(s.left, b)
		}
	}
	return all, nil
}

// seams returns the member that makes each chunk row whose fragments exist, and the moves for that.
func (s *levels) seams(all []holding) (moves []itemMove, makers map[cascade.ChunkRow]int) {
	holders, begun := make(map[cascade.Key][]int), make(map[cascade.ChunkRow]bool)
	for m, h := range all {
		for _, k := range h.Fragments {
			holders[k], begun[k.ChunkRow] = append(holders[k], m), true
		}
	}
	makers, load := make(map[cascade.ChunkRow]int), make([]int, len(all))
	for _, b := range slices.SortedFunc(maps.Keys(begun), compareRows) {
		shape := s.cascade.Of(b.Plane)
		keys, rows, maker := shape.Fragments(b), make([]int, len(all)), 0
		if !s.left[b] || slices.ContainsFunc(keys, func(k cascade.Key) bool { return holders[k] == nil }) {
			continue
		}
		for _, k := range keys {
			for _, m := range holders[k] {
				rows[m] += shape.RowsOf(k).Len()
			}
		}
		for m := range all {
			if rows[m] > rows[maker] || rows[m] == rows[maker] && load[m] < load[maker] {
				maker = m
			}
		}
		makers[b] = maker
		load[maker] += shape.Levels[b.Level].Width
		for _, k := range keys {
			if !slices.Contains(holders[k], maker) {
				moves = append(moves, itemMove{k, holders[k][0], maker})
			}
		}
	}
	return moves, makers
}

// makeSeams does this member's part of a round.
func (s *levels) makeSeams(ctx context.Context, tag comm.Tag, moves []itemMove, makers map[cascade.ChunkRow]int, lanes []*cascade.Lane) error {
	if err := s.moveItems(ctx, tag, moves); err != nil {
		return err
	}
	mine := slices.DeleteFunc(slices.Collect(maps.Keys(makers)), func(b cascade.ChunkRow) bool { return makers[b] != s.group.Rank() })
	err := inLanes(ctx, len(lanes), mine, func(ctx context.Context, lane int, b cascade.ChunkRow) error {
		s.step("gather")
		defer s.Meter.Time(meter.Write)()
		return lanes[lane].Make(ctx, b)
	})
	if err == nil && len(mine) > 0 {
		s.Ledger.SaveItems(false)
	}
	return err
}

// inLanes calls do for all values, in at most the given number of goroutines.
func inLanes[T any](ctx context.Context, lanes int, all []T, do func(_ context.Context, lane int, value T) error) error {
	next := make(chan T, len(all))
	for _, b := range all {
		next <- b
	}
	close(next)
	g, ctx := errgroup.WithContext(ctx)
	for lane := range min(lanes, len(all)) {
		g.Go(func() error {
			for b := range next {
				if err := do(ctx, lane, b); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// Messages end an item with one of these bytes. Its pages begin with the first.
const (
	itemGoesOn byte = iota
	itemEnds
	itemGone // a lane of the sender has used it up meanwhile
)

// moveItems sends and receives items. All members follow the same order, so the first move that is left can
// always go on.
func (s *levels) moveItems(ctx context.Context, tag comm.Tag, moves []itemMove) error {
	defer s.Meter.Time(meter.Gather)()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.from == s.group.Rank() {
				err = s.sendItem(ctx, tag, m)
			}
		}
		return err
	})
	return group.WaitWith(g, func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.to == s.group.Rank() {
				err = s.receiveItem(ctx, tag, m)
			}
		}
		return err
	})
}

func (s *levels) sendItem(ctx context.Context, tag comm.Tag, m itemMove) error {
	for page, err := range s.cascade.Pages(m.Key) {
		if errors.Is(err, cascade.ErrGone) {
			return s.group.Send(ctx, m.to, tag, []byte{itemGone})
		} else if err != nil {
			return err
		}
		if err := s.group.Send(ctx, m.to, tag, []byte{itemGoesOn}, page); err != nil {
			return err
		}
	}
	return s.group.Send(ctx, m.to, tag, []byte{itemEnds})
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
			b, err := s.group.RecvBytes(ctx, m.from, tag, math.MaxInt)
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
