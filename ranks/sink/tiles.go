package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"halorun/internal/rowbuf"
	"halorun/internal/rowset"
	"halorun/internal/scratch"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// tiles is the bookkeeping of the sinks for an OUTPUT without chunks. It lets a new plan leave out
// the tiles (runs of rows) that have been computed before.
//
// A row is done when OUTPUT has it, or when the head has received it to write it in order. A member
// holds a computed tile that is not done: in memory, in a scratch file or in the ledger, which is
// the checkpoint on disk.
type tiles struct {
	*member

	mu      sync.Mutex
	written rowset.Set // rows of OUTPUT that this member has written, or has received in order
	// kept has a function that returns the rows of each held tile that is not encoded.
	kept    map[kernels.Rows]func() ([][]byte, error)
	aside   *scratch.File  // stores the kept tiles that leaving members have handed over
	spill   *scratch.Spill // stores encoded segments, by their first row
	spilled rowset.Set     // rows of the segments in spill that wait for their place in OUTPUT
}

func newTiles(m *member) *tiles {
	return &tiles{
		member: m, kept: make(map[kernels.Rows]func() ([][]byte, error)), spill: scratch.NewSpill(m.SpillBytes, m.Output.Scratch),
	}
}

func (t *tiles) add(set *rowset.Set, rows kernels.Rows) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*set = set.With(rows)
}

// restored counts rows that a lost member, or an earlier attempt, has written.
func (t *tiles) restored(rows kernels.Rows, member int) {
	t.add(&t.written, rows)
	t.Meter.CountRestored(member)
	t.Meter.Rows.Add(int64(rows.Len()))
}

// claim tells the head before a plan which rows a member holds, and which it has written.
type claim struct {
	Held     []kernels.Rows
	Written  rowset.Set
	Complete bool
}

func (t *tiles) claim() claim {
	c := claim{Written: t.written, Complete: t.finished}
	if len(t.spilled) > 0 {
		c.Held = rowset.Cut(t.spilled, t.plan.Last().TileRows)
	}
	c.Held = slices.AppendSeq(c.Held, maps.Keys(t.kept))
	return c
}

// survey finds out which rows are done, and which rows each member holds. All members call it, but
// only the head gets these rows. placed lists the tiles that, according to the ledger, were written
// in place; the caller must check them against the draft.
func (t *tiles) survey(ctx context.Context, g *group.Group, resumed bool) (o plan.Output, placed []checkpoint.Placed, err error) {
	if t.spoiled != nil {
		return o, nil, t.spoiled
	}
	apart := g.IsHead() && t.worksApart(g.Ranks, g.Spread())
	if t.hasParts() {
		if err := group.Broadcast(ctx, g, &apart); err != nil {
			return o, nil, err
		}
	}
	t.group, o = g, t.demands(apart)
	if !resumed {
		return o, nil, nil
	}
	all, err := group.Agree(ctx, g, t.claim(), func(claims []claim) (summary, error) { return t.addUp(&o, claims), nil })
	if err != nil {
		return o, nil, fmt.Errorf("collect the results of all ranks: %w", err)
	}
	t.complete = all.Complete
	if !t.Ledger.Found() {
		return o, nil, nil
	}
	found, err := group.Gather(ctx, g, t.recorded(all.Have))
	if err != nil {
		return o, nil, fmt.Errorf("collect the contents of the ledger from all ranks: %w", err)
	}
	for m, r := range found {
		o.Held[m], placed = append(o.Held[m], r.Stored...), append(placed, r.Placed...)
	}
	return o, placed, nil
}

// summary is the head's answer to all claims.
type summary struct {
	Have     rowset.Set // in OUTPUT, or held
	Complete bool
}

// addUp adds the claims of all members to o.
func (t *tiles) addUp(o *plan.Output, claims []claim) summary {
	var written [][]kernels.Rows
	for _, c := range claims {
		written = append(written, c.Written)
		o.Held = append(o.Held, c.Held)
	}
	o.Done = rowset.Union(written...)
	complete := claims[t.group.Head].Complete
	if complete {
		o.Done = rowset.Set{{Hi: t.Output.Height}}
	}
	return summary{rowset.Union(o.Done, slices.Concat(o.Held...)), complete}
}

// recorded is what a member has found in the ledger.
type recorded struct {
	Stored []kernels.Rows      // tiles whose content is in the ledger
	Placed []checkpoint.Placed // tiles that the ledger lists as written to the draft
}

func (t *tiles) recorded(have rowset.Set) recorded {
	w := checkpoint.Wanted{Stage: t.Stage, Height: t.Output.Height, RowBytes: t.rowBytes(), Have: have}
	r := recorded{t.Ledger.Offer(w), t.Ledger.Placed(w)}
	if t.encoder != nil {
		w.Stage, w.RowBytes = t.encodedStage(), 0
		r.Stored = append(r.Stored, t.Ledger.Offer(w)...)
	}
	return r
}

func (t *tiles) rowBytes() int { return t.Output.Width * t.Output.PixelBytes() }

// Follow implements Sink. It drops the kept tiles that the plan does not use. If members leave,
// they then hand their held tiles over to the members that the plan names.
func (t *tiles) Follow(ctx context.Context, p *plan.Plan) error {
	t.plan = *p
	// The head is responsible for the rows in Done.
	t.written = t.written.And(p.Done)
	if t.group.IsHead() {
		t.written = rowset.Union(p.Done)
	}
	held := rowset.Set(p.Last().HeldBy(t.group.Rank()))
	for tile := range t.kept {
		if !t.group.IsLeaving() && len(held.Within(tile)) == 0 {
			delete(t.kept, tile)
		}
	}
	if t.group.Leaving == 0 {
		return nil
	}
	defer t.Meter.Time(meter.Gather)()
	if err := t.group.HandOver(ctx, t.Stage, p.Last().Moves, t.give, t.take); err != nil {
		return err
	}
	return t.group.Leave(ctx, func() {
		clear(t.kept)
		t.spilled = nil
	})
}

// give returns the message with which a leaving member hands over a tile.
func (t *tiles) give(rows kernels.Rows) ([][]byte, error) {
	e, err := t.heldTile(rows)
	return [][]byte{e}, err
}

// take keeps a tile that a leaving member has handed over.
func (t *tiles) take(rows kernels.Rows, message []byte) error {
	if t.encoder != nil {
		return t.keepSegments(rows, message)
	}
	return t.putAside(rows, message)
}

// putAside keeps a received tile in a scratch file, since a leaving member may hand over more tiles
// from its ledger than fit into memory.
func (t *tiles) putAside(tile kernels.Rows, rows []byte) (err error) {
	if t.aside == nil {
		if t.aside, err = scratch.New(t.Output.Scratch); err != nil {
			return err
		}
	}
	at := int64(tile.Lo) * int64(t.rowBytes())
	if _, err := t.aside.WriteAt(rows, at); err != nil {
		return err
	}
	t.kept[tile] = func() ([][]byte, error) {
		all := make([]byte, tile.Len()*t.rowBytes())
		_, err := t.aside.ReadAt(all, at)
		return rowbuf.In(all, tile.Len(), t.rowBytes()), err
	}
	return nil
}

// keep keeps tiles for the next plan. The threads must have ended.
func (t *tiles) keep(tiles []computedTile) {
	for _, k := range tiles {
		if k.rows != nil {
			t.kept[k.tile] = func() ([][]byte, error) { return k.rows[:k.tile.Len()], nil }
		}
	}
}

// heldRows returns rows that this member holds, from memory or from the ledger.
func (t *tiles) heldRows(rows kernels.Rows) ([][]byte, error) {
	for tile, kept := range t.kept {
		if tile.Lo <= rows.Lo && rows.Hi <= tile.Hi {
			all, err := kept()
			return all[rows.Lo-tile.Lo : rows.Hi-tile.Lo], err
		}
	}
	return t.Ledger.Restore(t.Stage, rows)
}

// Close implements Sink.
func (t *tiles) Close() {
	t.aside.Close()
	t.spill.Close()
	t.abandon()
}
