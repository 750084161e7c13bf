package jobs

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/testutil/testfacts"
)

// setLease writes a lease as another process would.
func (d direct) setLease(name string, st lease.State, content any) {
	st.Format, st.Holder = 1, "0123456789abcdef"
	st.Content, _ = json.Marshal(content)
	b, _ := json.Marshal(st)
	d.server.Set(d.server.Address("jobs/"+name+lease.Suffix), b)
}

func listed(t *testing.T, p Place) (ids []string) {
	t.Helper()
	all, err := p.List(t.Context())
	must(t, err)
	for _, j := range all {
		ids = append(ids, j.ID)
	}
	return ids
}

func isStoreError(err error) bool { return errors.As(err, new(*StoreError)) }

func TestWhichJobsOfAStoreAreListed(t *testing.T) {
	inStore(t, "list", func(t *testing.T, d direct) {
		p := d.place()
		d.setLease("00000001", lease.State{}, Job{ID: "00000001"})
		d.setLease("00000002", lease.State{Over: true}, Job{ID: "00000002", Begun: time.Now(), Remove: []string{"draft"}})
		d.setLease("00000003", lease.State{Over: true}, Job{ID: "00000003"})
		d.setLease("00000004", lease.State{}, Job{ID: "00000001"})
		d.setLease("00000005", lease.State{}, map[string]string{"job": "00000005", "rows": "many"})
		d.setLease("notes", lease.State{}, Job{ID: "notes"})
		expect(t, "jobs", listed(t, p), []string{"00000002", "00000001"})

		j, err := p.Load(t.Context(), "00000003")
		must(t, err)
		expect(t, "job", j, &Job{ID: "00000003", Over: true, Foreign: true})
		for id, want := range map[string]error{"00000004": lease.ErrDamaged, "00000009": fs.ErrNotExist, "notes": fs.ErrNotExist} {
			_, err := p.Load(t.Context(), id)
			expectError(t, id, err, want)
			expect(t, id+" is the store's fault", isStoreError(err), want == lease.ErrDamaged)
			expectError(t, "removing "+id, p.Remove(t.Context(), id), want)
		}
		st, err := lease.Read(t.Context(), p.Store.Remote, p.Folder("00000004"))
		must(t, err)
		expect(t, "writes to a foreign lease", st.Beat, 0)
	})
}

func TestFailingStoreDoesNotLookEmpty(t *testing.T) {
	inStore(t, "list", func(t *testing.T, d direct) {
		d.setLease(jobID, lease.State{}, Job{ID: jobID})
		d.refuses = func(*http.Request) bool { return true }
		for _, p := range []Place{d.place(), {Root: "az://" + remotetest.MissingBucket + "/jobs", Store: d.store()}} {
			_, err := p.List(t.Context())
			expect(t, p.Root+" fails", isStoreError(err), true)
		}
	})
}

func TestRunningJobInAStoreIsNotRemoved(t *testing.T) {
	inStore(t, "remove", func(t *testing.T, d direct) {
		p := d.place()
		d.setLease(jobID, lease.State{Released: true}, Job{ID: jobID})
		lock, err := p.Store.Lock(t.Context(), p.Folder(jobID), storage.LockOptions{})
		must(t, err)
		expectError(t, "Remove", p.Remove(t.Context(), jobID), ErrRuns)
		must(t, lock.Release())

		id, err := p.Restart(t.Context(), jobID, "fresh")
		must(t, err)
		expect(t, "next ID", id, "fresh")
		expect(t, "objects", d.server.Names(), nil)
	})
}

// The store fails from the k-th request on, for every k.
func TestInterruptedRemovalCanBeRepeated(t *testing.T) {
	for k, reached := int32(1), true; reached && !t.Failed(); k++ {
		reached = false
		inStore(t, fmt.Sprint(k), func(t *testing.T, d direct) {
			p, draft := d.place(), t.TempDir()+"/.a.halorun-"+jobID
			segment := p.OnHost().Folder(jobID) + "/a.seg"
			create(t, draft, segment)
			d.setLease(jobID, lease.State{Released: true}, Job{ID: jobID, Remove: []string{draft}})
			d.server.Set(p.Folder(jobID)+"/a.seg.0-1", []byte{1})

			var requests atomic.Int32
			d.refuses = func(*http.Request) bool { return requests.Add(1) >= k }
			err := d.place().Remove(t.Context(), jobID)
			reached = requests.Load() >= k
			expect(t, "failed", err != nil, reached)
			if reached {
				expect(t, "the draft stays with its job", isThere(draft), true)
				must(t, p.Remove(t.Context(), jobID))
			}
			expect(t, "objects", d.server.Names(), nil)
			expect(t, "the draft stays", isThere(draft), false)
			expect(t, "the local checkpoints stay", isThere(segment), false)
		})
	}
}

func TestJobInAStoreStaysWithAnUploadThatCannotBeAborted(t *testing.T) {
	inStore(t, "remove", func(t *testing.T, d direct) {
		p := d.place()
		target, err := p.Store.Create(t.Context(), d.server.Address("a.tif"), storage.Options{})
		must(t, err)
		draft := strings.Replace(target.Draft(), "pictures", remotetest.MissingBucket, 1)
		d.setLease(jobID, lease.State{Released: true}, Job{ID: jobID, Remove: []string{draft}})
		expectError(t, "Remove", p.Remove(t.Context(), jobID), ErrUploadStays)
		j, err := p.Load(t.Context(), jobID)
		must(t, err)
		expect(t, "over", j.Over, true)
	})
}

func TestPruneInAStore(t *testing.T) {
	inStore(t, "prune", func(t *testing.T, d direct) {
		d.setLease("00000001", lease.State{}, Job{ID: "00000001"})
		d.setLease("00000002", lease.State{Over: true}, Job{ID: "00000002"})
		d.setLease(jobID, lease.State{}, Job{ID: jobID})
		pass(MaxAge)
		d.setLease("00000003", lease.State{}, Job{ID: "00000003", Begun: time.Now()})
		pass(time.Hour)

		var told []string
		d.place().Prune(t.Context(), jobID, time.Now(), func(line string) { told = append(told, line) })
		expect(t, "only the unfinished job is named", testfacts.StateEach(told, "00000001"), true)
		expect(t, "jobs", listed(t, d.place()), []string{"00000003", jobID})
		expect(t, "objects", len(d.server.Names()), 2)
	})
}
