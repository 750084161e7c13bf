package job

import (
	"testing"

	"halorun/internal/worker"
)

// A reader may take any time, so its pixels count as work even if no operation needs much.
func TestWorkOfReaders(t *testing.T) {
	s := newImageSite(t)
	img, err := (&inspector{Request: s.withDefaults()}).inspect(t.Context())
	s.must(err)
	defer img.close()

	plain := img.codingWork()
	img.job.Read.Reader = new(worker.Reader)
	exact := img.codingWork()
	img.job.Read.WarpError = 0.125
	if approximate := img.codingWork(); plain >= approximate || approximate >= exact {
		t.Errorf("the work is %d without a reader, %d with one, and %d if it may approximate", plain, exact, approximate)
	}

	img.limited = true
	if got := img.usableRanks(9); got != 9 {
		t.Errorf("%d of 9 ranks share an image that one address space cannot hold", got)
	}
}

// User code gets all ranks, and all cores unless the user has limited it.
func TestResourcesOfCode(t *testing.T) {
	for _, c := range []struct {
		own, bind bool
		threads   int
	}{{false, false, 0}, {true, false, 3}, {false, true, 3}} {
		o := Request{InProcess: true, OwnThreads: c.own}
		o.Ops, o.Threads, o.Launch.Size, o.Launch.Bind = []string{"exec:command=cat"}, 3, 9, c.bind
		r := newRun(o.withDefaults(), nil)
		if err := r.loadCode(t.Context(), r.Chain()); err != nil {
			t.Fatal(err)
		}
		r.shrink(func(int) int { return 1 })
		if r.code.Threads != c.threads || r.report.Size != 9 || (r.report.BindTo == "core") != c.bind {
			t.Errorf("%+v: %d threads, %d ranks, bound to %s", c, r.code.Threads, r.report.Size, r.report.BindTo)
		}
	}
}
