package checkpoint

import (
	"context"
	"encoding/json"
	"slices"

	"halorun/comm"
	"halorun/internal/rowbuf"
	"halorun/internal/storage/mirror"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
)

// disk is the medium of a ledger whose files stay on their hosts.
type disk struct{ of *Ledger }

func (d disk) sync() { d.of.record((*ledger.Writer).Sync) }

func (d disk) syncItems(files []ledger.PageFile) {
	if err := ledger.SyncPageFiles(files); err != nil {
		d.of.stop(err)
	}
}

func (disk) list(context.Context) mirror.Listing   { return nil }
func (disk) fetch(context.Context, mirror.Listing) {}
func (disk) close()                                {}

// handOver copies the leaving ranks' records of OUTPUT's tiles to the head's ledger.
func (d disk) handOver(ctx context.Context, g *group.Group) error {
	tag, seen := g.Tag(), slices.DeleteFunc(d.of.seen(), isItem)
	if err := group.Broadcast(ctx, g, &seen); err != nil {
		return err
	}
	if g.IsLeaving() {
		return d.give(ctx, g, tag, seen)
	}
	for from := g.Staying(); from < g.Ranks && g.IsHead(); from++ {
		if err := d.take(ctx, g, tag, from); err != nil {
			return err
		}
	}
	return nil
}

// give sends the head a list of records, and then the rows of those that have any. It leaves out the segments that the
// head has seen.
func (d disk) give(ctx context.Context, g *group.Group, tag comm.Tag, seen []string) error {
	var entries []ledger.Entry
	var stored []storedTile
	for name, s := range d.of.loaded.segments {
		if slices.Contains(seen, name) {
			continue
		}
		for i, e := range s.Entries() {
			if e.Stage < d.of.last || e.Stage >= batchStages {
				continue
			}
			entries = append(entries, e)
			if e.Stored {
				stored = append(stored, storedTile{in: s, entry: i})
			}
		}
	}
	list, _ := json.Marshal(entries) // numbers can be marshalled
	err := g.Send(ctx, g.Head, tag, list)
	for i := 0; i < len(stored) && err == nil; i++ {
		err = g.Send(ctx, g.Head, tag, stored[i].read()...)
	}
	return err
}

func (d disk) take(ctx context.Context, g *group.Group, tag comm.Tag, from int) error {
	var entries []ledger.Entry
	list, err := g.RecvBytes(ctx, from, tag, group.MaxValue)
	if err == nil {
		err = json.Unmarshal(list, &entries)
	}
	for _, e := range entries {
		var rows [][]byte
		if e.Stored {
			rows = rowbuf.New(e.Hi-e.Lo, e.RowBytes)
			n, err := g.Recv(ctx, from, tag, rows...)
			if err != nil {
				return err
			}
			if n == 0 {
				continue // damaged
			}
		}
		d.of.record(func(w *ledger.Writer) error { return w.Add(e, rows) })
	}
	return err
}
