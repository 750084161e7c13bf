package ranks

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/recipe"
	"halorun/internal/recipe/objects"
	"halorun/internal/rowbuf"
	"halorun/kernels"
	"halorun/ranks/checkpoint"
	"halorun/ranks/meter"
)

// A stage that Measures keeps no rows, but strips: the sums of all objects in some successive tiles of a lane. A strip is
// claimed, recorded and handed over as a whole. The table does not depend on where strips end, so a lane ends its
// strip whenever it stops, and loses nothing.

// stripRows is the usual height of a strip. Each border divides the objects that cross it, which costs time.
const stripRows = 256

// stripLane is a lane with the rows of its open strip.
type stripLane struct {
	*objects.Lane
	rows kernels.Rows
}

// collectStrips is collect for a stage that Measures.
func (r *Rank) collectStrips(ctx context.Context, stage int, from supply) error {
	m, err := r.prepareStrips(stage)
	if err != nil {
		return err
	}
	lanes := make([]stripLane, r.plan.Lanes)
	for i := range lanes {
		lanes[i].Lane = m.NewLane()
	}
	g, ctx := errgroup.WithContext(ctx)
	r.compute(ctx, g, stage, from, func(lane int, tile kernels.Rows, rows [][]byte) ([][]byte, error) {
		return rows, r.measureTile(stage, &lanes[lane], tile, rows[:tile.Len()])
	})
	stopped := g.Wait()
	for i := range lanes {
		err = cmp.Or(err, r.endStrip(stage, &lanes[i]))
	}
	return cmp.Or(err, stopped)
}

// measureTile adds a tile to the strip of a lane.
func (r *Rank) measureTile(stage int, l *stripLane, tile kernels.Rows, rows [][]byte) error {
	if tile.Lo != l.rows.Hi {
		if err := r.endStrip(stage, l); err != nil {
			return err
		}
		l.rows = kernels.Rows{Lo: tile.Lo, Hi: tile.Lo}
	}
	stop := r.meter.Time(meter.Compute)
	err := recipe.EachRow(tile.Lo, rows, func(y int, row []byte) error { return recipe.MeasureRow(l.Lane, y, row) })
	stop()
	if err != nil {
		l.rows = kernels.Rows{} // the lane has a part of the tile
		return err
	}
	l.rows.Hi = tile.Hi
	if l.rows.Len() < cmp.Or(r.job.TileRows, stripRows) && !l.StripIsFull() {
		return nil
	}
	return r.endStrip(stage, l)
}

// endStrip gives the open strip of a lane, if it has one, to the decision and to the ledger.
func (r *Rank) endStrip(stage int, l *stripLane) error {
	strip := l.rows
	if strip.Len() == 0 {
		return nil
	}
	l.rows.Lo = strip.Hi
	stop := r.meter.Time(meter.Compute)
	err := l.EndStrip(strip)
	stop()
	if err != nil {
		return err
	}
	return r.keepStrip(stage, strip)
}

// keepStrip claims and records a strip that the decision has got.
func (r *Rank) keepStrip(stage int, strip kernels.Rows) error {
	d := r.decisions[stage]
	r.mu.Lock()
	d.have = append(d.have, strip) // With would join strips
	r.mu.Unlock()
	if !r.ledger.Active() {
		return nil
	}
	rows, err := r.readStrip(stage, strip)
	if err == nil {
		r.ledger.Keep(r.recorded(stage), strip, rows, false)
		r.ledger.Commit(nil)
	}
	return err
}

// readStrip returns a strip that this rank has, from the decision or from the ledger, as rows of equal length.
func (r *Rank) readStrip(stage int, strip kernels.Rows) ([][]byte, error) {
	if d := r.decisions[stage]; d != nil {
		b, err := d.Decision.(*recipe.Measured).Strip(strip)
		if err != nil {
			return nil, err
		}
		if b != nil {
			b = append(b, make([]byte, strip.Len()-1)...)
			return rowbuf.In(b, strip.Len(), len(b)/strip.Len()), nil
		}
	}
	_, rows, err := r.ledger.RestoreTile(r.recorded(stage), strip)
	if err == nil && len(rows) != strip.Len() {
		return nil, fmt.Errorf("restore the objects in rows %v: %w", strip, checkpoint.ErrNotRestored)
	}
	return rows, err
}

// takeStrip adds a strip of a member that leaves.
func (r *Rank) takeStrip(stage int, strip kernels.Rows, b []byte) error {
	m, err := r.prepareStrips(stage)
	if err == nil {
		err = m.AddStrip(strip, b)
	}
	if err != nil {
		return err
	}
	return r.keepStrip(stage, strip)
}

// prepareStrips is prepareDecision for a stage that Measures. The decision then has exactly the strips that the plan
// expects of this rank, apart from those that are handed over to it.
func (r *Rank) prepareStrips(stage int) (*recipe.Measured, error) {
	if r.decisions[stage] == nil {
		r.decisions[stage] = &stageDecision{Decision: r.picture.NewMeasured(r.spillBytes())}
	}
	d, plan := r.decisions[stage], r.plan.Stages[stage]
	m := d.Decision.(*recipe.Measured)
	if d.plan == r.plans {
		return m, nil
	}
	lacking := make(map[kernels.Rows]bool)
	for _, strip := range plan.HeldBy(r.world.Rank()) {
		lacking[strip] = true
	}
	for _, move := range plan.Moves {
		delete(lacking, move.Rows)
	}
	d.have = slices.DeleteFunc(d.have, func(strip kernels.Rows) bool {
		held := lacking[strip]
		delete(lacking, strip)
		if !held {
			m.DropStrip(strip)
		}
		return !held
	})
	for strip := range lacking {
		rows, err := r.readStrip(stage, strip)
		if err == nil {
			err = m.AddStrip(strip, rowbuf.Join(rows))
		}
		if err != nil {
			return nil, err
		}
		d.have = append(d.have, strip)
	}
	d.plan = r.plans
	return m, nil
}
