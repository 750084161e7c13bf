package checkpoint

import (
	"context"
	"testing"
	"testing/synctest"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/group"
)

// handOver lets the last member leave.
func handOver(t *testing.T, all ...*Ledger) {
	t.Helper()
	load(t, all...)
	must(t, epoch(len(all), 1, func(ctx context.Context, g *group.Group) error { return all[g.Rank()].HandOver(ctx, g) })...)
}

func TestHeadGetsTheIntactOutputOfALeavingRank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Mode: All}
		head, staying, leaving := start(t, o, 0), start(t, o, 1), start(t, o, 2)
		leaving.Expect(make([]kernels.Stage, 2))
		keep(staying, 1, 9)
		keep(leaving, 0, 0)
		leaving.InPlace(1, rowset.One(4), tileAt(4))
		keep(leaving, 1, 1, 2, 3)
		leaving.Batches(1).Record(0, []byte("result"), true)
		damage(t, leaving.options.Dir, "row 0002")
		handOver(t, head, staying, leaving)

		l := resume(t, head)
		expect(t, "rows of OUTPUT", restored(t, 1, l), []int{1, 3})
		expect(t, "rows of an earlier stage", restored(t, 0, l), nil)
		expect(t, "results of calls", len(l.Batches(1).Offer(rowset.Set{{Hi: 1}})), 0)
		if placed := l.Placed(Wanted{Stage: 1, Height: 9}); len(placed) != 1 || !placed[0].Matches(tileAt(4)) {
			t.Errorf("placed are %+v", placed)
		}
	})
}

func TestFilesThatTheHeadSeesAreNotCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := Options{Mode: All, Dir: t.TempDir()}
		head, leaving := start(t, o, 0), start(t, o, 1)
		keep(leaving, 0, 1)
		handOver(t, head, leaving)
		expect(t, "rows", restored(t, 0, resume(t, head)), []int{1})
		must(t, head.HandOver(t.Context(), &group.Group{Ranks: 2})) // needs no messages, since nobody leaves
	})
}

func TestInterruptedHandOverFailsAndRecordsNothing(t *testing.T) {
	for name, list := range map[string]string{"no list": "", "bad list": "[", "no rows": `[{"Hi": 1, "RowBytes": 8, "Stored": true}]`} {
		simulate(t, name, func(t *testing.T) {
			head := start(t, Options{Mode: All}, 0)
			errs := epoch(2, 1, func(ctx context.Context, g *group.Group) error {
				if g.IsHead() {
					return head.HandOver(ctx, g)
				}
				if err := group.Broadcast(ctx, g, new([]string)); err != nil || list == "" {
					return err
				}
				return g.Send(ctx, g.Head, g.Tag(), []byte(list))
			})
			expect(t, "failed", errs[0] != nil, true)
			expect(t, "bytes", sizeOf(head), 0)
		})
	}
}

func TestHandOverFailsWithoutTheHead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := []*Ledger{nil, start(t, Options{Mode: All}, 1), start(t, Options{Mode: All}, 2)}
		errs := epoch(3, 1, func(ctx context.Context, g *group.Group) error { return all[g.Rank()].HandOver(ctx, g) })
		expect(t, "the staying rank fails", errs[1] != nil, true)
		expect(t, "the leaving rank fails", errs[2] != nil, true)
	})
}
