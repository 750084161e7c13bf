package ranks

import (
	"context"
	"encoding/json"
	"slices"

	"halorun/comm"
	"halorun/ranks/checkpoint/ledger"
)

// handOverLedger copies the leaving ranks' records of OUTPUT's tiles to the head's ledger, since a
// resumed job must do without their hosts.
func (r *Rank) handOverLedger(ctx context.Context) error {
	tag, ranks := r.tag(), r.job.ranks(r.world.Size())
	if r.checkpoints == nil {
		return nil
	}
	if b := r.checkpoints; b.mirror != nil { // the store replaces the head's ledger
		if r.isLeaving() {
			b.push()
		}
		return nil
	}
	seen := r.viewLedger().Seen
	if err := broadcast(ctx, r.world, r.job.Head, &seen); err != nil {
		return err
	}
	if r.isLeaving() {
		return r.giveRecords(ctx, tag, seen)
	}
	for from := ranks - r.job.Leaving; from < ranks && r.isHead(); from++ {
		if err := r.takeRecords(ctx, tag, from); err != nil {
			return err
		}
	}
	return nil
}

// giveRecords sends the head a list of records, and then the rows of those that have any. It leaves out
// the segments that the head has seen.
func (r *Rank) giveRecords(ctx context.Context, tag comm.Tag, seen []string) error {
	var entries []ledger.Entry
	var stored []storedTile
	for name, l := range r.ledgers {
		if slices.Contains(seen, name) {
			continue
		}
		for i, e := range l.Entries() {
			if e.Stage < len(r.plan.Stages)-1 {
				continue
			}
			entries = append(entries, e)
			if e.Stored {
				stored = append(stored, storedTile{in: l, entry: i})
			}
		}
	}
	list, _ := json.Marshal(entries) // numbers can be marshalled
	err := r.world.Send(ctx, r.job.Head, tag, list)
	for i := 0; i < len(stored) && err == nil; i++ {
		t := stored[i]
		e := t.in.Entries()[t.entry]
		rows := newRows(e.Hi-e.Lo, e.RowBytes)
		if t.in.Read(t.entry, rows) != nil {
			rows = nil // damaged
		}
		err = r.world.Send(ctx, r.job.Head, tag, rows...)
	}
	return err
}

func (r *Rank) takeRecords(ctx context.Context, tag comm.Tag, from int) error {
	var entries []ledger.Entry
	list, err := r.world.RecvBytes(ctx, from, tag, maxNotice)
	if err == nil {
		err = json.Unmarshal(list, &entries)
	}
	for _, e := range entries {
		var rows [][]byte
		if e.Stored {
			rows = newRows(e.Hi-e.Lo, e.RowBytes)
			if n, err := r.world.Recv(ctx, from, tag, rows...); err != nil {
				return err
			} else if n == 0 {
				continue
			}
		}
		r.checkpoints.record(func(w *ledger.Writer) error { return w.Add(e, rows) })
	}
	return err
}
