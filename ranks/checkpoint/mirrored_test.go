package checkpoint

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"halorun/comm"
	"halorun/internal/storage/remote/remotetest"
	"halorun/ranks/group"
)

func (d direct) options(mode string) Options {
	return Options{Mode: mode, Eager: true, Mirror: d.server.Address("job"), Store: d.store()}
}

func withStore(t *testing.T, test func(*testing.T, direct)) {
	d := direct{server: remotetest.New(t, remotetest.S3)}
	synctest.Test(t, func(t *testing.T) { test(t, d) })
}

// upload leaves row 1 and a chunk row of a lost member in the store.
func upload(t *testing.T, d direct) {
	l := withPyramid(t, start(t, d.options(All), 7))
	keep(l, 0, 1)
	put(t, l, contents{chunkRow: "chunks"})
	l.SaveItems(false)
	expect(t, "stopped", hasFailed(l), false)
}

func TestWorkInAStoreOutlastsItsHost(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		upload(t, d)
		l := start(t, d.options(All), 0)
		load(t, l)
		expect(t, "rows", restored(t, 0, l), []int{1})
		expect(t, "items", adopted(t, l), contents{chunkRow: "chunks"})

		d.options(Off).RemoveMirrored(t.Context(), "first")
		d.options(All).RemoveMirrored(t.Context(), "other")
		Options{Mode: All}.RemoveMirrored(t.Context(), "first")
		expect(t, "objects", len(d.server.Names()), 2)
		d.options(All).RemoveMirrored(t.Context(), "first")
		expect(t, "objects after their removal", d.server.Names(), nil)
	})
}

func TestIdleRankUploadsItsLastTiles(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		l := start(t, d.options(Auto), 0)
		expect(t, "trusts the draft", l.TrustsDraft(), false)
		keep(l, 0, 1)
		pass(uploadEvery + mirrorTick)
		expect(t, "objects", len(d.server.Names()), 1)
	})
}

func TestLeavingRankUploadsItsTiles(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		head, leaving := start(t, d.options(All), 0), start(t, d.options(All), 1)
		keep(leaving, 0, 1)
		handOver(t, head, leaving)
		load(t, head, leaving)
		expect(t, "rows while it lives", restored(t, 0, head), nil)
		load(t, head)
		expect(t, "rows after it has left", restored(t, 0, head), []int{1})
	})
}

func TestFailingStoreIsReportedAndLeftAloneForAWhile(t *testing.T) {
	for _, failing := range []string{"listing", http.MethodGet, http.MethodPut} {
		withStore(t, func(t *testing.T, d direct) {
			upload(t, d)
			d.refuses = func(r *http.Request) bool { return r.Method == failing }
			o, reports := d.options(All), 0
			if failing == "listing" {
				o.Mirror = "s3://" + remotetest.MissingBucket + "/job"
			}
			for _, failed := range []func(error){nil, func(error) { reports++ }} {
				l := start(t, o, 0, func(m *Member) { m.Failed = failed })
				keep(l, 0, 0)
				load(t, l)
				expect(t, failing+" fails Load", hasFailed(l), failing != http.MethodPut)
				l.Commit(nil)
				expect(t, failing+" is reported", hasFailed(l), true)

				before := o.Store.Remote.Counts()
				l.Save()
				load(t, l)
				expect(t, failing+": requests", o.Store.Remote.Counts(), before)
			}
			expect(t, failing+": reports", reports, 1)
		})
	}
}

func TestUploadsContinueAfterARefusal(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		end, refusals := time.Now().Add(time.Hour), 0
		d.refuses = func(*http.Request) bool {
			if time.Now().After(end) {
				return false
			}
			refusals++
			return true
		}
		l := start(t, d.options(Auto), 1)
		for row := range 2 {
			keep(l, 0, row)
			pass(time.Until(end) / 2)
		}
		pass(time.Until(end) + lastStorePause + 2*uploadEvery)
		l.Close()
		if refusals > 20 {
			t.Errorf("%d requests were refused in an hour", refusals)
		}

		successor := start(t, d.options(All), 0)
		load(t, successor)
		expect(t, "rows", restored(t, 0, successor), []int{0, 1})
	})
}

func TestInterruptedDownloadIsRepeated(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		upload(t, d)
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		d.refuses = func(*http.Request) bool {
			defer cancel(comm.ErrLost)
			return ctx.Err() == nil
		}
		l := start(t, d.options(All), 0)
		errs := epoch(1, 0, func(_ context.Context, g *group.Group) error { return l.Load(ctx, g) })
		expectError(t, "Load", errs[0], comm.ErrLost)
		load(t, l)
		expect(t, "rows", restored(t, 0, l), []int{1})

		_, err := l.Adopt(ctx, withPyramid(t, l).Orphans())
		expectError(t, "Adopt", err, comm.ErrLost)
		load(t, l)
		expect(t, "items", adopted(t, l), contents{chunkRow: "chunks"})
		expect(t, "stopped", hasFailed(l), false)
	})
}

func TestEndOfTheJobIsNotAFailureOfTheStore(t *testing.T) {
	withStore(t, func(t *testing.T, d direct) {
		l := start(t, d.options(All), 0)
		m := l.medium.(*mirrored)
		m.check(fmt.Errorf("upload: %w", context.Canceled))
		l.Close()
		m.check(io.ErrClosedPipe)
		expect(t, "stopped", hasFailed(l), false)
	})
}
