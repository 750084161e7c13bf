package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"halorun/cmd/internal/server/store"
)

var errBroken = errors.New("broken")

// seldomBeats keeps a server from noticing by itself that it was replaced.
func seldomBeats(c *Config) { c.Heartbeat = time.Hour }

// replace does to the data folder what a standby does first.
func (s *service) replace() error {
	return os.WriteFile(filepath.Join(s.Store.Dir(), "journal-2"), nil, 0o600)
}

// A change that the data folder does not record is not acknowledged, and loses nothing.
func TestUnrecordedChangesFail(t *testing.T) {
	closeStore := func(s *service) error { return s.Store.Close() }
	for status, fault := range map[int]func(*service) error{503: (*service).replace, 500: closeStore} {
		s := startDirect(t, t.TempDir(), seldomBeats)
		j := s.finishedJob("", tiny)
		job, result := "/v1/jobs/"+j.ID, j.Images[0].Result
		before := s.do("GET", job, nil).body

		must(t, fault(s))
		for _, request := range []string{
			"POST /v1/jobs", "DELETE " + job, "POST " + job + "/cancel", "DELETE " + result, "POST " + result + "/link",
			"DELETE " + result + "/link", "PUT /v1/settings/k", "DELETE /v1/settings/k",
		} {
			method, path, _ := strings.Cut(request, " ")
			s.do(method, path, []byte("1")).want(t, status)
		}
		s.do("GET", job, nil).want(t, 200, string(before))
		s.do("GET", result, nil).want(t, 200, "abcdefgh")
		s.wantEmpty("inputs")
	}
}

// readerFunc is an empty reader that calls a function.
type readerFunc func()

func (f readerFunc) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// The last part of an upload is acknowledged only if both of its files are safe on the disk.
func TestUnsafeUploadIsNotAcknowledged(t *testing.T) {
	for name, fault := range map[string]func(s *service, file string) error{
		"no content":     func(_ *service, file string) error { return os.Remove(file) },
		"no description": func(_ *service, file string) error { return os.Remove(file + ".info") },
		"replaced":       func(s *service, _ string) error { return s.replace() },
	} {
		s := startDirect(t, t.TempDir(), seldomBeats)
		id := s.upload("a", tiny, 0)
		body := io.MultiReader(readerFunc(func() { must(t, fault(s, filepath.Join(s.Store.Uploads(), id))) }), bytes.NewReader(tiny))
		w := s.unchecked("PATCH", "/v1/uploads/"+id, body,
			"Tus-Resumable", tusVersion, "Upload-Offset", "0", "Content-Type", "application/offset+octet-stream")
		if w.Code < 500 || strings.Contains(w.Body.String(), s.Store.Dir()) {
			t.Errorf("%s: status %d: %s", name, w.Code, w.Body)
		}
	}
}

// wantFailure checks that the server takes the blame for a request, and does not show its paths.
func (s *service) wantFailure(method, path string, body []byte) {
	s.t.Helper()
	a := s.do(method, path, body).want(s.t, 500)
	if bytes.Contains(a.body, []byte(s.Store.Dir())) || a.Header.Get("ETag") != "" || a.Header.Get("Cache-Control") != "no-store" {
		s.t.Errorf("%s: %s with %v", path, a.body, a.Header)
	}
}

func TestLostResultIsNotSentAsComplete(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	j := s.finishedJob("", tiny)
	must(t, os.Remove(s.resultFile(j)))
	s.wantFailure("GET", j.Images[0].Result, nil)
	s.wantFailure("GET", j.Images[0].Result+"/thumbnail", nil)

	wantAbort := func() {
		t.Helper()
		defer func() {
			if r := recover(); r != http.ErrAbortHandler {
				t.Errorf("the ZIP ends with %v, so the client takes it for complete", r)
			}
		}()
		s.unchecked("GET", "/v1/jobs/"+j.ID+"/results.zip", nil)
	}
	wantAbort()
	must(t, os.Mkdir(s.resultFile(j), 0o700)) // can be opened, but not read
	wantAbort()
}

func TestFailuresOfRanksReachTheClient(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	upload := s.uploadPath(tiny)
	get := "GET " + upload
	requests := []string{"POST /v1/convert", get + "/thumbnail", get + "/preview", get + "/size?op=trim"}
	for _, request := range requests {
		method, path, _ := strings.Cut(request, " ")
		for cause, want := range map[error]int{ErrLater: 503, ErrDiskFull: 507, unix.EDQUOT: 507, &ImageError{"a", "is bad"}: 422} {
			s.ranks.instead = func(p Image) error { return errors.Join(cause, os.WriteFile(p.Output, []byte("half"), 0o600)) }
			s.do(method, path, tiny).want(t, want)
		}
		s.ranks.instead = func(p Image) error { return errors.New(p.Output) }
		s.wantFailure(method, path, tiny)
		s.ranks.instead = func(Image) error { return nil } // but there is no result
		s.wantFailure(method, path, tiny)
	}

	s.ranks.instead = func(p Image) error { return os.WriteFile(p.Output, []byte("half"), 0o600) }
	for _, query := range []string{"", "op=trim", "describe=true"} {
		s.wantFailure("GET", upload+"/preview?"+query, nil)
	}
	s.wantFailure("GET", upload+"/size?op=trim", nil)
}

func TestLibrariesShowNoPaths(t *testing.T) {
	for text, want := range map[string]int{"write /secret: " + unix.ENOSPC.Error(): 507, "open /secret": 500} {
		f := new(foreign)
		f.WriteHeader(http.StatusInternalServerError)
		_, err := f.ReadFrom(strings.NewReader(text))
		must(t, err)
		if p := explain(f.failure()); p.Status != want || strings.Contains(p.Detail, "secret") {
			t.Errorf("%s becomes %+v", text, p)
		}
	}
}

// A crash can leave an incomplete description of an upload.
func TestDamagedUpload(t *testing.T) {
	dir := t.TempDir()
	s := startDirect(t, dir, nil)
	damaged, whole := s.uploadPath(tiny), s.uploadPath(twin)
	s.end()
	must(t, os.Truncate(filepath.Join(s.Store.Uploads(), path.Base(damaged)+".info"), 20))

	s = startDirect(t, dir, nil)
	s.wantFailure("GET", damaged+"/size", nil)
	s.do("GET", whole+"/size", nil).want(t, 200)
	if n := len(s.uploaded.byID); n != 1 {
		t.Errorf("%d uploads count", n)
	}
}

func TestUploadThatCannotBecomeAnInput(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	taken := s.Store.Work("taken")
	must(t, os.WriteFile(taken, twin, 0o600))
	ctx := context.WithValue(t.Context(), clientKey{}, anyone)
	if one, err := s.takeUpload(ctx, path.Base(s.uploadPath(tiny)), taken); !errors.Is(err, os.ErrExist) {
		t.Errorf("another file is taken for the upload: %+v, %v", one, err)
	}
	if _, err := s.save(nil, bytes.NewReader(tiny), taken); !errors.Is(err, os.ErrExist) {
		t.Errorf("another file is overwritten: %v", err)
	}
}

func TestOnlyOldUploadsExpire(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	old, continued, half := s.uploadPath(tiny), s.uploadPath(tiny), s.uploadPath(tiny)
	file := func(upload string) string { return filepath.Join(s.Store.Uploads(), path.Base(upload)) }
	longAgo := time.Now().Add(-2 * time.Hour)
	must(t, os.Chtimes(file(old), longAgo, longAgo))
	must(t, os.Chtimes(file(continued)+".info", longAgo, longAgo))
	must(t, os.Remove(file(half)))

	must(t, s.expireUploads(longAgo.Add(time.Hour)))
	if left, _ := filepath.Glob(file(old) + "*"); len(left) > 0 {
		t.Errorf("%v stay", left)
	}
	s.do("GET", continued+"/size", nil).want(t, 200)
	var list uploadsView
	s.do("GET", "/v1/uploads", nil).want(t, 200).json(t, &list)
	if len(list.Uploads) != 1 || list.Uploads[0].ID != path.Base(continued) {
		t.Errorf("the list has %+v", list)
	}
}

func TestWrongAddressesOfUploadsAndImages(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	whole, half := s.uploadPath(pagesOf(3)), "/v1/uploads/"+s.upload("a", tiny, len(tiny)-1)
	for _, view := range []string{"/size", "/preview", "/contents", "/thumbnail"} {
		s.do("GET", half+view, nil).want(t, 409, strconv.Itoa(len(tiny)-1))
		s.do("GET", whole+view+"?page=x", nil).want(t, 400, "page")
		if view != "/thumbnail" {
			s.do("GET", whole+view+"?page=1&x=%zz", nil).want(t, 400)
		}
		if view != "/contents" {
			s.do("GET", whole+view+"?format=tif&page=4", nil).want(t, 422, "4")
			s.do("GET", whole+view+"?format=tif&page=2-9", nil).want(t, 422, "9")
		}
	}
	if w := s.unchecked("HEAD", whole+"/preview?page=1", nil); w.Code != 200 {
		t.Errorf("HEAD of a preview has the status %d", w.Code)
	}

	failed := "/v1/jobs/" + s.finishedJob("", []byte("text")).ID
	for _, path := range []string{"/pictures/-1", "/pictures/1", "/pictures/x", "/pictures/-1/thumbnail"} {
		s.do("GET", failed+path, nil).want(t, 404)
	}
	s.do("GET", failed+"/pictures/0/thumbnail", nil).want(t, 409)
	s.do("POST", failed+"/pictures/0/link", nil).want(t, 409)
	s.do("GET", "/v1/jobs?limit=x", nil).want(t, 400, "limit")
	empty, kind := form(t, nil)
	s.do("POST", "/v1/jobs", empty, "Content-Type", kind).want(t, 400, "upload")
}

// The log gets the failures of the server, but not the mistakes of clients.
func TestLogHasWhatClientsDoNotSee(t *testing.T) {
	var log strings.Builder
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	s.do("POST", "/v1/convert?op=blurr", tiny).want(t, 400)
	if log.Len() > 0 {
		t.Errorf("a mistake is logged: %s", &log)
	}
	s.ranks.instead = func(Image) error { return errBroken }
	s.wantFailure("POST", "/v1/convert", tiny)
	if !strings.Contains(log.String(), errBroken.Error()) {
		t.Errorf("the log lacks the cause: %s", &log)
	}
	recent := s.system().Recent
	if len(recent) != 1 || recent[0].State != store.Failed || strings.Contains(recent[0].Error, errBroken.Error()) {
		t.Errorf("clients see %+v", recent)
	}

	s.stop(store.ErrReplaced)
	s.do("GET", "/v1/jobs", nil).want(t, 503) // its list may be out of date
}
