package checkpoint

import (
	"syscall"
	"testing"

	"halorun/internal/rowset"
	"halorun/kernels"
)

func TestWhichResultsOfCallsAreRestored(t *testing.T) {
	for name, c := range map[string]struct {
		options Options
		offered rowset.Set
	}{
		"all":   {Options{Mode: All}, rowset.Set{{Hi: 2}}},
		"auto":  {Options{Mode: Auto, Eager: true}, rowset.Set{{Hi: 1}}},
		"young": {Options{Mode: Auto}, nil},
	} {
		simulate(t, name, func(t *testing.T) {
			l := start(t, c.options, 0)
			l.Batches(0).Record(0, []byte("costly"), true)
			l.Batches(0).Record(1, []byte("cheap"), false)
			l.Batches(1).Record(2, []byte("of another stage"), true)
			l.Batches(0).Record(3, []byte("unwanted"), true)

			l = resume(t, l)
			expect(t, "tiles", restored(t, 0, l), nil)
			expect(t, "offered", l.Batches(0).Offer(rowset.Set{{Hi: 3}}), c.offered)
			for batch, want := range []string{"costly", "cheap", "", ""} {
				if got, err := l.Batches(0).Restore(batch); c.offered.Has(rowset.One(batch)) {
					expect(t, "result", string(got), want)
				} else {
					expectError(t, "not offered", err, ErrNotRestored)
				}
			}
		})
	}
}

func TestForgottenResultStaysUntilItsRowsAreDurable(t *testing.T) {
	l, both := start(t, Options{Mode: All}, 0), rowset.Set{{Hi: 2}}
	b := l.Batches(0)
	b.Record(0, []byte("forgotten"), true)
	b.Forget(kernels.Rows{Hi: 2})
	expect(t, "before a sync", resume(t, l).Batches(0).Offer(both), rowset.Set{{Hi: 1}})

	l.Commit(func() error { return syscall.EIO })
	b.Record(1, []byte("needed"), true)
	expect(t, "after a failed sync", resume(t, l).Batches(0).Offer(both), both)
	load(t, l)
	expect(t, "promised by its writer", b.Offer(both), rowset.Set{{Lo: 1, Hi: 2}})

	l.Commit(func() error { b.Forget(rowset.One(1)); return nil })
	expect(t, "forgotten during a sync", resume(t, l).Batches(0).Offer(both).Has(rowset.One(1)), true)
}
