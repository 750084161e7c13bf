package launcher

import "testing"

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
