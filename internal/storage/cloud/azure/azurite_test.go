//go:build services

package azure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/streaming"

	"halorun/internal/storage"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// job is an upload of the blob "a".
type job struct {
	*service
	remote.Upload
	t     *testing.T
	parts []storage.Part
}

func connect(t *testing.T, store *cloudtest.Store, transport http.RoundTripper) *service {
	t.Helper()
	s, err := newService(transport, "", store.Getenv)
	must(t, err)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func upload(t *testing.T, store *cloudtest.Store, contents ...string) *job {
	t.Helper()
	j := &job{service: connect(t, store, webtest.Client()), Upload: remote.Upload{Name: store.Address("a"), MediaType: "image/tiff"}, t: t}
	var err error
	j.ID, err = j.Begin(t.Context(), j.Name, j.MediaType)
	must(t, err)
	for i, content := range contents {
		j.parts = append(j.parts, j.put(i+1, content))
	}
	return j
}

func (j *job) put(number int, content string) storage.Part {
	j.t.Helper()
	part := storage.Part{Number: number, Size: int64(len(content))}
	g, err := j.Sign(j.t.Context(), remote.Need{Name: j.Name, Write: true, Upload: j.ID, Part: part})
	must(j.t, err)
	if status := send(j.t, http.MethodPut, g, content); status != http.StatusCreated {
		j.t.Fatal("status", status)
	}
	return part
}

func send(t *testing.T, method string, g remote.Grant, content string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, g.URL, strings.NewReader(content))
	must(t, err)
	r.Header = g.Header
	answer, err := webtest.Client().RoundTrip(r)
	must(t, err)
	return answer.StatusCode
}

func (j *job) complete() error { return j.Complete(j.t.Context(), j.Upload, j.parts) }
func (j *job) abort()          { must(j.t, j.Abort(j.t.Context(), j.Upload)) }

func TestServiceLaws(t *testing.T) {
	t.Parallel()
	for _, rate := range []float64{0, 0.2} {
		t.Run(fmt.Sprint("faults ", rate), func(t *testing.T) {
			t.Parallel()
			folder := cloudtest.Azure(t).Behind(&webtest.Server{Seed: testsample.Seed(t), Rate: rate})
			client := webtest.Client()
			s := connect(t, folder, client)
			launcher := remote.New(client, func(context.Context, string) (remote.Service, error) { return s, nil })
			launcher.Grace = 0
			storagetest.LawsWith(t, launcher, remotetest.Rank(launcher), folder.Address)
			storagetest.BackendLaws(t, lease.Store{Store: launcher}, folder.Address)
		})
	}
}

func TestServiceUploadsNeverMix(t *testing.T) {
	t.Parallel()
	store := cloudtest.Azure(t)
	first, second := upload(t, store, "aa", "bb"), upload(t, store, "xx", "yy")
	late := first.put(1, "ccc")
	if got, err := first.Parts(t.Context(), first.Upload); err != nil || !slices.Equal(got, []storage.Part{first.parts[0], late, first.parts[1]}) {
		t.Error(got, err)
	}
	must(t, first.CheckWrite(t.Context(), first.Name))
	must(t, first.complete())
	must(t, first.complete())
	if err := second.complete(); !errors.Is(err, storage.ErrPartsLost) {
		t.Error(err)
	}
	first.abort()
	second.abort()
	if got := store.Get("a"); string(got) != "aabb" || store.Header("a").Get("Content-Type") != "image/tiff" || len(store.Unfinished()) > 0 {
		t.Errorf("%q, %v, %q", got, store.Header("a"), store.Unfinished())
	}
}

func TestServiceAbort(t *testing.T) {
	t.Parallel()
	for _, beside := range []string{"nothing", "a blob", "a job"} {
		store := cloudtest.Azure(t)
		var other *job
		var tag string
		switch beside {
		case "a blob":
			store.Put("a", []byte("old"))
			tag = store.Header("a").Get("ETag")
		case "a job":
			other = upload(t, store, "other")
		}
		j := upload(t, store, "first", "second", "3")
		j.abort()
		j.abort()
		if _, err := j.Parts(t.Context(), j.Upload); !errors.Is(err, fs.ErrNotExist) || !errors.Is(j.complete(), storage.ErrPartsLost) {
			t.Errorf("beside %s: %v", beside, err)
		}
		_, l, err := j.findUpload(t.Context(), j.Upload)
		must(t, err)
		for b, size := range l.staged {
			if b.upload == j.ID && (size > 1 || beside == "nothing") {
				t.Errorf("beside %s: %v keeps %d bytes", beside, b, size)
			}
		}
		if tag != "" && (store.Header("a").Get("ETag") != tag || string(store.Get("a")) != "old") {
			t.Error("the blob has changed")
		}
		if other != nil {
			must(t, other.complete())
		}
	}
}

// pausing lets something else happen before its nth request.
type pausing struct {
	n         int
	meanwhile func()
}

func (p *pausing) RoundTrip(r *http.Request) (*http.Response, error) {
	p.n--
	if p.n == -1 {
		p.meanwhile()
	}
	return webtest.Client().RoundTrip(r)
}

// Wherever one of Complete and Abort pauses for the other, the blob is the old one or the whole new one.
func TestServiceCommitBesideAbort(t *testing.T) {
	t.Parallel()
	for _, old := range []string{"", "old"} {
		for _, commitPauses := range []bool{false, true} {
			for n, paused := 0, true; paused; n++ {
				store := cloudtest.Azure(t)
				if old != "" {
					store.Put("a", []byte(old))
				}
				j := upload(t, store, "new")
				var result error
				slow, pause := *j, &pausing{n: n}
				slow.service = connect(t, store, pause)
				if commitPauses {
					pause.meanwhile = j.abort
					result = slow.complete()
				} else {
					pause.meanwhile = func() { result = j.complete() }
					slow.abort()
				}
				want := "new"
				if paused = pause.n < 0; errors.Is(result, storage.ErrPartsLost) || !paused && !commitPauses {
					want = old
				} else {
					must(t, result)
				}
				var got []byte
				if store.List("") != nil {
					got = store.Get("a")
				}
				if !bytes.Equal(got, []byte(want)) {
					t.Errorf("commit pauses: %v, before request %d: %q, want %q", commitPauses, n, got, want)
				}
			}
		}
	}
}

func TestServiceGrantsAreNarrow(t *testing.T) {
	t.Parallel()
	store := cloudtest.Azure(t)
	s := connect(t, store, webtest.Client())
	store.Put("other", nil)
	for _, key := range []string{"a b+%2F?#&é日本", "a//b", "a/../b", "./a."} {
		name := store.Address(key)
		must(t, s.CheckWrite(t.Context(), name))
		write, err := s.Sign(t.Context(), remote.Need{Name: name, Write: true})
		must(t, err)
		read, err := s.Sign(t.Context(), remote.Need{Name: name})
		must(t, err)
		read.Header = write.Header
		other := read
		other.URL = strings.Replace(read.URL, url.PathEscape("/"+key), "/other", 1)
		got := []int{send(t, "PUT", write, "x"), send(t, "GET", read, ""), send(t, "GET", write, ""), send(t, "PUT", read, "y"), send(t, "DELETE", write, ""), send(t, "GET", other, "")}
		if !slices.Equal(got, []int{201, 200, 403, 403, 403, 403}) || !slices.Contains(store.List(""), key) {
			t.Errorf("%q: %v, %q", key, got, store.List(""))
		}
		must(t, s.Remove(t.Context(), name, name))
	}
	if got := store.List(""); len(got) != 1 || len(store.Unfinished()) > 0 {
		t.Errorf("left: %q", got)
	}
}

func TestServiceLeftoversOfOtherPrograms(t *testing.T) {
	t.Parallel()
	store := cloudtest.Azure(t)
	s := connect(t, store, webtest.Client())
	p, err := s.find(store.Address("a"))
	must(t, err)
	_, err = p.blob().StageBlock(t.Context(), "AAAA", streaming.NopCloser(strings.NewReader("x")), nil)
	must(t, err)
	if _, err := s.Begin(t.Context(), p.address, ""); !testfacts.States(err, p.address, "az storage blob delete") {
		t.Error(err)
	}
}

func TestServiceProbeChangesNothing(t *testing.T) {
	store := cloudtest.Azure(t)
	s, err := New(webtest.Client(), "", store.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	g, err := s.Sign(t.Context(), remote.Need{Name: store.Put("a", []byte("old")), Write: true, Probe: true})
	if err != nil {
		t.Fatal(err)
	}
	r, _ := http.NewRequest(http.MethodPut, g.URL, nil)
	r.Header = g.Header
	answer, err := webtest.Client().RoundTrip(r)
	if err != nil || answer.StatusCode != http.StatusBadRequest || string(store.Get("a")) != "old" {
		t.Error(answer, err)
	}
}

func TestServiceRemovesInBatches(t *testing.T) {
	t.Parallel()
	store, client := cloudtest.Azure(t), webtest.Client()
	var names []string
	for i := range 2 * parallel {
		names = append(names, store.Put(fmt.Sprint("a b+%2F?#&é/", i), nil))
	}
	store.Put("other", nil)
	names = append(names, store.Address("missing"))

	must(t, connect(t, store, client).Remove(t.Context(), names...))
	if got := store.List(""); !slices.Equal(got, []string{"other"}) {
		t.Errorf("left: %q", got)
	}
	if n := client.Counts(); n.Requests-n.Retries != 2 {
		t.Errorf("%+v, want a batch, and one request for the missing blob", n)
	}
}
