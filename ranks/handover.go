package ranks

import (
	"context"
	"fmt"
	"math"
	"slices"

	"halorun/comm"
	"halorun/internal/scratch"
	"halorun/kernels"
)

// Move is a run of finished rows that a member who leaves gives to a rank that stays.
type Move struct {
	kernels.Rows
	From, To int
}

// handOver gives the rows that the leaving ranks hold to the others, in equal shares of tiles.
func (p *StagePlan) handOver(staying, leaving int) {
	for from := staying; from < staying+leaving && p.Held != nil; from++ {
		tiles := cut(p.Held[from], p.TileRows)
		p.Held[from] = nil
		for i, tile := range tiles {
			to := i * staying / len(tiles)
			p.Moves, p.Held[to] = append(p.Moves, Move{tile, from, to}), append(p.Held[to], tile)
		}
	}
	for _, held := range p.Held {
		slices.SortFunc(held, func(a, b kernels.Rows) int { return a.Lo - b.Lo })
	}
}

// isLeaving reports whether this member hands over its rows.
func (r *Rank) isLeaving() bool {
	ranks := r.job.ranks(r.world.Size())
	return ranks-r.job.Leaving <= r.world.Rank() && r.world.Rank() < ranks
}

// handOver makes the moves of the plan. All members follow the same order, so none waits for another
// that waits for it. A member keeps what it gives away until all moves have succeeded.
func (r *Rank) handOver(ctx context.Context) error {
	if r.job.Leaving == 0 {
		return nil
	}
	defer r.meter.time(gather)()
	if r.isLeaving() {
		if err := r.uploader.wait(ctx, true); err != nil { // it will forget what it sends
			return err
		}
	}
	tag := r.tag()
	for stage, plan := range r.plan.Stages {
		for _, m := range plan.Moves {
			var err error
			switch r.world.Rank() {
			case m.From:
				err = r.give(ctx, tag, stage, m)
			case m.To:
				err = r.take(ctx, tag, stage, m)
			}
			if err != nil {
				return fmt.Errorf("hand over rows %v of stage %d: %w", m.Rows, stage, err)
			}
		}
	}
	if err := r.handOverItems(ctx); err != nil {
		return fmt.Errorf("hand over blocks: %w", err)
	}
	if err := r.handOverLedger(ctx); err != nil {
		return fmt.Errorf("hand over checkpoints: %w", err)
	}
	if err := r.world.Barrier(ctx); err != nil {
		return fmt.Errorf("wait until all rows are handed over: %w", err)
	}
	if r.isLeaving() {
		r.forget()
		if r.pyramid != nil {
			r.saveItems(true) // removes the files of what others have now
		}
		r.job.Drained()
	}
	return nil
}

func (r *Rank) give(ctx context.Context, tag comm.Tag, stage int, m Move) (err error) {
	var rows [][]byte
	if stage == len(r.plan.Stages)-1 {
		rows = make([][]byte, 1)
		rows[0], err = r.heldTile(m.Rows)
	} else {
		rows = newRows(m.Len(), r.picture.stages[stage].LocalBytes())
		err = r.readHeld(stage, m.Rows, func(y int, row []byte) error {
			copy(rows[y-m.Lo], row)
			return nil
		})
	}
	if err != nil {
		return err
	}
	return r.world.Send(ctx, m.To, tag, rows...)
}

func (r *Rank) take(ctx context.Context, tag comm.Tag, stage int, m Move) error {
	if stage == len(r.plan.Stages)-1 && r.encoder != nil {
		e, err := r.world.RecvBytes(ctx, m.From, tag, math.MaxInt)
		if err != nil {
			return err
		}
		return r.shelve(m.Rows, e)
	}
	rows := newRows(m.Len(), r.picture.stages[stage].LocalBytes())
	if _, err := r.world.Recv(ctx, m.From, tag, rows...); err != nil {
		return err
	}
	if stage == len(r.plan.Stages)-1 {
		return r.putAside(m.Rows, rows)
	}
	d, err := r.prepareDecision(stage)
	if err != nil {
		return err
	}
	return r.putTile(d, stage, m.Rows, rows)
}

// putAside keeps a tile of the last stage in a scratch file: a ledger may have more than fit into memory.
func (r *Rank) putAside(tile kernels.Rows, rows [][]byte) (err error) {
	if r.aside == nil {
		if r.aside, err = scratch.New(scratch.In(r.job.Scratch)); err != nil {
			return err
		}
	}
	rowBytes := len(rows[0])
	at := int64(tile.Lo) * int64(rowBytes)
	if _, err := r.aside.WriteAt(slices.Concat(rows...), at); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept[tile] = func() ([][]byte, error) {
		all := make([]byte, tile.Len()*rowBytes)
		_, err := r.aside.ReadAt(all, at)
		return rowsIn(all, tile.Len(), rowBytes), err
	}
	return nil
}

// forget drops the rows that this member has handed over, so that no later plan relies on it.
func (r *Rank) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.decisions {
		d.close()
	}
	clear(r.decisions)
	clear(r.kept)
	r.shelved = nil
	if r.uploader != nil {
		r.uploader.waiting = nil // it is paused
	}
	for _, k := range r.pyramid.items() {
		r.pyramid.Drop(k)
	}
}
