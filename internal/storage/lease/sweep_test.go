package lease

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestSweepRemovesOnlyOwnObjects(t *testing.T) {
	m, foreign := newMemory(), []string{"job/" + formerName, "job/notes", "job/owner-notes", "job2/a.seg"}
	for _, name := range append([]string{"job.json", "job/a.seg", "job/owner-" + formerName}, foreign...) {
		m.set(name, "content")
	}
	m.intercept(func(_ context.Context, call string, do func() error) error {
		if call == "remove job/a.seg" {
			m.set("job/late.seg", "content")
		}
		return do()
	})
	must(t, Sweep(t.Context(), m, folder, isSegment))
	expect(t, "objects", m.names(), foreign)
	expect(t, "purged", m.purged, []string{"job.json", "job/a.seg"})
}

func TestFailedSweepKeepsTheLease(t *testing.T) {
	for _, call := range []string{"scan", "remove job/", "remove job.json"} {
		m := newMemory()
		m.set("job.json", encode(State{Over: true}))
		m.set("job/a.seg", "content")
		m.fail(call, errBroken)
		expectError(t, call, Sweep(t.Context(), m, folder, isSegment), errBroken)
		expect(t, call+": the lease stays", m.state() != nil, true)
	}
}

func TestHolderPurgesOldVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMemory()
		h := m.hold(t, nil)
		pass(purgeEvery * Period)
		expect(t, "while it runs", m.purged, []string{"job.json"})
		must(t, h.Release())
		expect(t, "after Release", m.purged, []string{"job.json", "job.json", "job/a.seg"})
	})
}
