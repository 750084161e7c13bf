package folder

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web/webtest"
)

// listObject writes an object, and returns its entry.
func listObject(t *testing.T, server *remotetest.Server, job *Job, key, content string) *Entry {
	t.Helper()
	e := &Entry{N: 1, In: server.Address(key), Out: "a.pgm", Store: job.Store}
	server.Set(e.In, []byte(content))
	info, err := e.Store.Describe(t.Context(), e.In)
	must(t, err)
	e.Pin(info)
	return e
}

// If an object changes after the listing, the record names the version that was computed.
func TestObjectChangesAfterTheListing(t *testing.T) {
	t.Parallel()
	server, store := newStore(t)
	for _, c := range []struct {
		whole bool
		now   string
	}{{true, otherPixel}, {true, "P5 1  1 255\ny"}, {false, otherPixel}} {
		th := newThread(t, Job{Store: store})
		e := listObject(t, server, th.job, "a.pgm", pixel)
		e.PageCount = 7
		now := listObject(t, server, th.job, "a.pgm", c.now)
		w := th.take(t, nil, e)[0]
		if c.whole {
			w.fetched = th.fetchWhole(w)
		}
		got, err := th.convert(t, w)
		if r := w.record(Done); err != nil || !strings.HasSuffix(got, "y") || r.Tag != now.Tag || r.Size != now.Size || r.PageCount != 0 {
			t.Errorf("%+v: %q, %v, %+v", c, got, err, r)
		}
	}
}

// The ETag decides, so a resumed job reads no object again.
func TestRecordOfAnObject(t *testing.T) {
	server, store := newStore(t)
	job := &Job{Store: store}
	e := listObject(t, server, job, "a.pgm", pixel)
	r := recordOf(t, e)
	r.Sample, r.ModTime = nil, 1
	if !r.Counts(t.Context(), e, NoOutputs()) || r.Counts(t.Context(), listObject(t, server, job, "a.pgm", otherPixel), NoOutputs()) {
		t.Error("the ETag does not decide")
	}
}

// What a store fails to deliver is not damage in the image.
func TestUnreadObjectIsNotABadImage(t *testing.T) {
	server, store := newStore(t)
	th := newThread(t, Job{Store: store})
	e := listObject(t, server, th.job, "a.pgm", pixel)
	for in, outage := range map[string]int{server.Address("gone.pgm"): 0, "s3://missing/a.pgm": FullOutage} {
		w := th.take(t, nil, &Entry{In: in, Out: "a.pgm"})[0]
		w.err = th.open(t.Context(), w)
		if r, err := th.putOne(t.Context(), w); err != nil || r.Kind != IOError || r.Outage != outage {
			t.Errorf("%s: %+v, %v", in, r, err)
		}
	}

	server.Refuse("", webtest.Reset)
	_, opening := th.convert(t, th.take(t, nil, e)[0])
	_, counting := e.Pages(t.Context(), raster.Options{})
	for _, err := range []error{opening, counting} {
		if !errors.As(err, new(*StoreError)) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("during an outage: %v", err)
		}
	}
}

func TestSourceInAStoreChanges(t *testing.T) {
	server, store := newStore(t)
	th := newThread(t, Job{Store: store})
	listObject(t, server, th.job, "source.pgm", pixel)
	e := listObject(t, server, th.job, "a.vrt", vrtOf("source.pgm"))
	var err error
	e.Links, err = links.Survey(t.Context(), store, e.In)
	must(t, err)
	w := th.take(t, nil, e)[0]
	must(t, th.checkLinkedFiles(w))
	listObject(t, server, th.job, "source.pgm", otherPixel)
	if err := th.checkLinkedFiles(w); !errors.Is(err, links.ErrChanged) {
		t.Error(err)
	}
}

func TestOnlySmallOwnPartnersAreFetched(t *testing.T) {
	server, store := newStore(t)
	th := newThread(t, Job{Store: store})
	e := &Entry{With: partnerAt(t, store, write(t, t.TempDir()+"/local.pgm", pixel).In)}
	for key := range strings.FieldsSeq("shared own gone late") {
		e.With = append(e.With, partnerAt(t, store, listObject(t, server, th.job, key+".pgm", pixel).In)...)
	}
	e.With[1].Shared = true
	must(t, store.Remove(t.Context(), server.Address("gone.pgm")))

	w := th.take(t, nil, e)[0]
	small, bytes := w.smallPartners(2 * int64(len(pixel)))
	w.fetchPartners(small)
	if len(small) != 2 || bytes != 2*int64(len(pixel)) || len(w.partners) != 1 || w.partners[e.With[2]] == nil {
		t.Errorf("%d partners of %d bytes; fetched %v", len(small), bytes, w.partners)
	}
}
