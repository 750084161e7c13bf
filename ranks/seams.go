package ranks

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
)

// A seam is a band of a reduced level whose fragments lie on several members. Seams are closed in rounds: all
// members say what they have, and the one with most of a band's rows gets the others and makes it.

// holding is what a member says in a round.
type holding struct {
	Made      []cascade.Band // since the last round
	Fragments []cascade.Key
	Busy      bool // its lanes still compute
}

// itemMove is an item that one member sends to another.
type itemMove struct {
	cascade.Key
	from, to int
}

// closeSeams makes the bands that are left after all lanes have ended. Members keep the fragments that they
// give away, in case the other one is lost.
func (r *Rank) closeSeams(ctx context.Context) error {
	p, tag := r.pyramid, r.tag()
	for {
		all, err := r.reportHolding(ctx, false)
		if err != nil || len(p.left) == 0 {
			return err
		}
		moves, makers := p.seams(all)
		if len(makers) == 0 {
			return fmt.Errorf("no rank has the rows for %d rows of blocks of the pyramid", len(p.left))
		}
		if err := r.makeSeams(ctx, tag, moves, makers, p.lanes[:r.plan.Lanes]); err != nil {
			return err
		}
	}
}

// closeSeamsMeanwhile does a round whenever a lane has made a band, until all members have closed made.
func (r *Rank) closeSeamsMeanwhile(ctx context.Context, tag comm.Tag, made <-chan struct{}) error {
	for p := r.pyramid; ; {
		var busy bool
		select {
		case _, busy = <-made:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		all, err := r.reportHolding(ctx, busy)
		if err != nil || !slices.ContainsFunc(all, func(h holding) bool { return h.Busy }) {
			return err
		}
		for _, h := range all {
			for _, b := range h.Made {
				if b.Level > 0 {
					p.Forgo(b)
				}
			}
		}
		moves, makers := p.seams(all)
		if err := r.makeSeams(ctx, tag, moves, makers, p.lanes[r.plan.Lanes:]); err != nil {
			return err
		}
	}
}

func (r *Rank) reportHolding(ctx context.Context, busy bool) ([]holding, error) {
	defer r.meter.time(gather)()
	p := r.pyramid
	fragments := slices.DeleteFunc(p.items(), func(k cascade.Key) bool { return !k.IsFragment() })
	all, err := allgather(ctx, r.world, holding{p.Made(), fragments, busy})
	if err != nil {
		return nil, fmt.Errorf("collect the levels of all ranks: %w", err)
	}
	for _, h := range all {
		for _, b := range h.Made {
			delete(p.left, b)
		}
	}
	return all, nil
}

// seams returns the member that makes each band whose fragments exist, and the moves for that.
func (p *pyramidPart) seams(all []holding) (moves []itemMove, makers map[cascade.Band]int) {
	holders, begun := make(map[cascade.Key][]int), make(map[cascade.Band]bool)
	for m, h := range all {
		for _, k := range h.Fragments {
			holders[k], begun[k.Band] = append(holders[k], m), true
		}
	}
	makers, load := make(map[cascade.Band]int), make([]int, len(all))
	for _, b := range slices.SortedFunc(maps.Keys(begun), compareBands) {
		keys, rows, maker := p.Fragments(b), make([]int, len(all)), 0
		if !p.left[b] || slices.ContainsFunc(keys, func(k cascade.Key) bool { return holders[k] == nil }) {
			continue
		}
		for _, k := range keys {
			for _, m := range holders[k] {
				rows[m] += p.RowsOf(k).Len()
			}
		}
		for m := range all {
			if rows[m] > rows[maker] || rows[m] == rows[maker] && load[m] < load[maker] {
				maker = m
			}
		}
		makers[b] = maker
		load[maker] += p.Levels[b.Level].Width
		for _, k := range keys {
			if !slices.Contains(holders[k], maker) {
				moves = append(moves, itemMove{k, holders[k][0], maker})
			}
		}
	}
	return moves, makers
}

// makeSeams does this member's part of a round.
func (r *Rank) makeSeams(ctx context.Context, tag comm.Tag, moves []itemMove, makers map[cascade.Band]int, lanes []*cascade.Lane) error {
	if err := r.moveItems(ctx, tag, moves); err != nil {
		return err
	}
	mine := slices.DeleteFunc(slices.Collect(maps.Keys(makers)), func(b cascade.Band) bool { return makers[b] != r.world.Rank() })
	err := inLanes(ctx, len(lanes), mine, func(ctx context.Context, lane int, b cascade.Band) error {
		r.probe.at("gather", len(r.plan.Stages)-1)
		defer r.meter.time(write)()
		return lanes[lane].Make(ctx, b)
	})
	if err == nil && len(mine) > 0 {
		r.saveItems(false)
	}
	return err
}

// inLanes calls do for all bands, in at most the given number of goroutines.
func inLanes[T any](ctx context.Context, lanes int, bands []T, do func(_ context.Context, lane int, b T) error) error {
	next := make(chan T, len(bands))
	for _, b := range bands {
		next <- b
	}
	close(next)
	g, ctx := errgroup.WithContext(ctx)
	for lane := range min(lanes, len(bands)) {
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
func (r *Rank) moveItems(ctx context.Context, tag comm.Tag, moves []itemMove) error {
	defer r.meter.time(gather)()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.from == r.world.Rank() {
				err = r.sendItem(ctx, tag, m)
			}
		}
		return err
	})
	return waitWith(g, func() (err error) {
		for i := 0; i < len(moves) && err == nil; i++ {
			if m := moves[i]; m.to == r.world.Rank() {
				err = r.receiveItem(ctx, tag, m)
			}
		}
		return err
	})
}

func (r *Rank) sendItem(ctx context.Context, tag comm.Tag, m itemMove) error {
	for page, err := range r.pyramid.Pages(m.Key) {
		if errors.Is(err, cascade.ErrGone) {
			return r.world.Send(ctx, m.to, tag, []byte{itemGone})
		} else if err != nil {
			return err
		}
		if err := r.world.Send(ctx, m.to, tag, []byte{itemGoesOn}, page); err != nil {
			return err
		}
	}
	return r.world.Send(ctx, m.to, tag, []byte{itemEnds})
}

func (r *Rank) receiveItem(ctx context.Context, tag comm.Tag, m itemMove) error {
	err := r.pyramid.Put(m.Key, func(yield func([]byte, error) bool) {
		for {
			b, err := r.world.RecvBytes(ctx, m.from, tag, math.MaxInt)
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
	})
	if errors.Is(err, cascade.ErrGone) {
		return nil
	}
	return err
}

// handOverItems gives the items of the members that leave to the others, in equal shares.
func (r *Rank) handOverItems(ctx context.Context) error {
	if r.pyramid == nil {
		return nil
	}
	var mine []cascade.Key
	if r.isLeaving() {
		mine = r.pyramid.items()
	}
	all, err := allgather(ctx, r.world, mine)
	if err != nil {
		return err
	}
	var moves []itemMove
	for from, keys := range all {
		for i, k := range keys {
			moves = append(moves, itemMove{k, from, i * (r.job.ranks(r.world.Size()) - r.job.Leaving) / len(keys)})
		}
	}
	if err = r.moveItems(ctx, r.tag(), moves); err == nil {
		r.saveItems(true)
	}
	return err
}
