package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/worker"
	"halorun/ranks"
	"halorun/ranks/sink"
)

var errFault = errors.New("fault 17")

// Only BadData keeps a later attempt from trying the image again.
func TestKindsOfFailures(t *testing.T) {
	for _, c := range []struct {
		err    error
		kind   string
		outage int
		fatal  bool
	}{
		{errFault, BadData, 0, false},
		{syscall.EIO, IOError, 0, false},
		{fs.ErrNotExist, IOError, 0, false},
		{fs.ErrPermission, IOError, 0, false},
		{storage.ErrUnseen, IOError, 0, false},
		{ranks.ErrInputChanged, IOError, 0, false},
		{&sink.Error{Err: errFault}, IOError, 0, false},
		{&StoreError{errFault, 3}, IOError, 3, false},
		{&web.Error{Status: 503}, IOError, FullOutage / 4, false},
		{syscall.ENOSPC, DiskFull, 0, false},
		{&sink.Error{Err: syscall.ENOSPC}, DiskFull, 0, true},
		{&sink.Error{Err: syscall.EROFS}, DiskFull, 0, true},
		{notice.NoMemory.Wrap(errFault), RankLost, 0, false},
		{&worker.Error{Text: "bad"}, CodeFailed, 0, false},
		{&StoreError{storage.ErrCutOff, 0}, IOError, 0, true},
	} {
		v := new(Job).verdict(&Entry{In: "s3://b/a.png"}, c.err)
		if r := v.Failed; r.State != Failed || r.Kind != c.kind || r.Outage != c.outage || v.Fatal != c.fatal {
			t.Errorf("%+v: %s, outage %d, fatal %t", c, r.Kind, r.Outage, v.Fatal)
		}
	}
	server := &Job{Serves: true}
	if server.fatal(&sink.Error{Err: syscall.ENOSPC}) != nil || server.fatal(&worker.StartError{}) == nil {
		t.Error("a server must outlast a full disk, but not code that cannot start")
	}
}

func TestReasonsOfFailures(t *testing.T) {
	e := &Entry{In: "/in/a.tif"}
	if r := failed(e, e.inputError(errors.New("a\nb\tc\x7fd"))); r.Reason != "a b c d" {
		t.Errorf("not one line without the image: %q", r.Reason)
	}
	if r := failed(e, &raster.InputError{Name: "page 3", Err: errFault}); r.Reason != "page 3: fault 17" {
		t.Errorf("the page is not named once: %q", r.Reason)
	}
	if r := failed(e, new(raster.PagesError)); !r.Paged || !strings.Contains(r.Reason.String(), "page=all") {
		t.Errorf("many pages: %+v", r)
	}

	// Only the first line of a list can be the title of its column.
	for _, c := range []struct {
		e     Entry
		err   error
		hints bool
	}{
		{Entry{N: 1, In: "/photo"}, fs.ErrNotExist, true}, {Entry{N: 2, In: "/photo"}, fs.ErrNotExist, false},
		{Entry{N: 1, In: "/a.png"}, fs.ErrNotExist, false}, {Entry{N: 1, In: "s3://b/a"}, fs.ErrNotExist, false},
		{Entry{N: 1, In: "/photo"}, errFault, false},
	} {
		if got := failed(&c.e, c.err).Reason.String(); strings.Contains(got, "path") != c.hints {
			t.Errorf("image %d, %s: %s", c.e.N, c.e.In, got)
		}
	}
}

func TestWhichErrorsAreRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for err, want := range map[error]int{
			nil: 1, errFault: 1, syscall.EIO: 4, errChanged: 4, &StoreError{syscall.ECONNRESET, 1}: 1,
			wrapStoreError("s3://b/a", storage.ErrChanged, false): 4,
		} {
			calls := 0
			if got := retry(t.Context(), func() error { calls++; return err }); got != err || calls != want {
				t.Errorf("%v: %v after %d calls; want %d", err, got, calls, want)
			}
		}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, errFault)
		defer cancel()
		if err := retry(ctx, func() error { return syscall.EIO }); err != errFault {
			t.Errorf("stopped in a pause: %v", err)
		}
	})
}

func TestWeightsOfStoreErrors(t *testing.T) {
	const object = "s3://b/a"
	for i, c := range []struct {
		address     string
		err         error
		read, write int
	}{
		{object, nil, 0, 0},
		{object, errFault, 0, 1},
		{object, new(storage.KeptError), 0, 0},
		{object, remote.SignError{}, 1, 1},
		{object, fs.ErrPermission, 1, FullOutage},
		{object, &web.Error{Status: 503}, FullOutage / 4, FullOutage / 4},
		{object, new(web.Error), FullOutage, FullOutage},
		{object, fmt.Errorf("%w: %w", storage.ErrCutOff, new(web.Error)), 0, 0},
		{"https://h/a", new(web.Error), 0, 0},
	} {
		read, write := OutageWeight(c.address, c.err, false), OutageWeight(c.address, c.err, true)
		if read != c.read || write != c.write {
			t.Errorf("case %d: %d and %d; want %d and %d", i, read, write, c.read, c.write)
		}
	}
}

func TestWhichErrorsConcernAllObjects(t *testing.T) {
	server, store := newStore(t)
	for _, c := range []struct {
		address string
		err     error
		want    bool
	}{
		{"s3://missing/a", errFault, true}, {server.Address("a"), errFault, false}, {"s3://missing/a", nil, false},
		{"s3://missing/a", fs.ErrNotExist, false}, {"s3://missing/a", storage.ErrCutOff, false},
	} {
		if RefusesAll(t.Context(), store, c.address, c.err) != c.want {
			t.Errorf("%+v", c)
		}
	}
	server.Refuse("", webtest.Reset)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if RefusesAll(ctx, store, server.Address("a"), errFault) {
		t.Error("the end of a job counts as an outage")
	}
}
