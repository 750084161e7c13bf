package launcher

import (
	"slices"
	"testing"
	"testing/synctest"
)

// A slow call never blocks reportLatest. Afterwards only the latest state of each member is
// reported.
func TestReporterTellsTheLatest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReporter()
		stuck := make(chan struct{})
		r.report(t.Context(), func() { <-stuck })
		synctest.Wait() // the call has started
		var got []int
		for i := range 1000 {
			r.reportLatest(uint32(i%2), func() { got = append(got, i) })
		}
		synctest.Wait()
		close(stuck)
		r.close(t.Context(), t.Context())
		slices.Sort(got)
		if !slices.Equal(got, []int{998, 999}) {
			t.Errorf("reported %v; want only the latest states", got)
		}
	})
}

// The last state is reported before close returns.
func TestReporterEnds(t *testing.T) {
	for range 100 {
		r := newReporter()
		n := 0
		r.reportLatest(1, func() { n++ })
		r.report(t.Context(), func() { n++ })
		r.close(t.Context(), t.Context())
		if n != 2 {
			t.Fatalf("%d of 2 calls", n)
		}
	}
}

// TestReportAfterClose checks that all calls before close run, and that later ones neither run nor block.
func TestReportAfterClose(t *testing.T) {
	const calls = 200 // more than the queue holds
	r, made := newReporter(), 0
	report := func() {
		for range calls {
			r.report(t.Context(), func() { made++ })
		}
	}
	report()
	r.close(t.Context(), t.Context())
	report()
	if made != calls {
		t.Errorf("%d calls, want %d", made, calls)
	}
}
