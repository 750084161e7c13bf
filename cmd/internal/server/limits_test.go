package server

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"halorun/cmd/internal/server/store"
	"halorun/internal/testutil/testsample"
)

// unchecked passes a request to the handler, and does not compare the answer with openapi.json.
func (s *service) unchecked(method, path string, body io.Reader, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(s.t.Context(), method, s.url+path, body), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	s.handler.ServeHTTP(w, r)
	return w
}

// A client gets half of each limit, or more for a single request. All together get no more than the
// limit.
func TestAdmission(t *testing.T) {
	limits := Limits{Requests: 10, Followers: 20, Views: 30, BusyBytes: 40, BusyWork: 50, BusyMemory: 60}
	for _, tenth := range []amount{{requests: 1}, {followers: 2}, {views: 3}, {bytes: 4}, {work: 5}, {memory: 6}} {
		a := &admission{limits: limits, client: make(map[string]amount)}
		ask := func(client string, tenths int64, want bool) func() {
			t.Helper()
			release, err := a.admit(client, amount{}.plus(tenth, tenths))
			if (err == nil) != want {
				t.Fatalf("%s asks for %d × %+v: %v", client, tenths, tenth, err)
			}
			return release
		}
		ask("ada", 11, false)
		all := ask("ada", 10, true)
		ask("ada", 0, true)()
		ask("bob", 1, false)
		all()
		all() // changes nothing

		first, second := ask("ada", 4, true), ask("ada", 1, true)
		ask("ada", 1, false)
		second()
		ask("ada", 2, false)
		other := ask("bob", 6, true)
		ask("eve", 1, false)
		first()
		other()
		if a.total != (amount{}) || len(a.client) > 0 {
			t.Errorf("%+v and %+v are still counted", a.total, a.client)
		}
	}
}

func TestEveryCostlyRouteIsLimited(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	j, upload := s.finishedJob("", tiny), s.uploadPath(tiny)
	for path, limit := range map[string]string{
		upload + "/size": "previews", upload + "/preview": "previews", upload + "/contents": "previews",
		"/v1/ops/flip/example": "previews",
		upload + "/thumbnail":  "requests", j.Images[0].Result + "/thumbnail": "requests", "/v1/jobs/" + j.ID + "/events": "followers",
	} {
		s.admission.limits = Limits{}
		s.do("GET", path, nil).want(t, 429, `"limit":"`+limit)
		s.admission.limits = s.Limits
		s.do("GET", path, nil).want(t, 200)
		if s.admission.total != (amount{}) {
			t.Errorf("after %s, %+v is still counted", path, s.admission.total)
		}
	}
	s.admission.limits.BusyMemory = 1
	s.do("POST", "/v1/convert?op=blur", tiny).want(t, 429, `"limit":"memory`)
}

func TestLimitsOfAJobAreExact(t *testing.T) {
	body, kind := form(t, [][2]string{{"op", "flip"}, {"op", "resize:width=8"}}, tiny, twin)
	for _, c := range []struct {
		set    func(l *Limits, less int)
		status int
		fact   string
	}{
		{func(l *Limits, less int) { l.Bytes = int64(len(tiny) - less) }, 413, `"limit":"bytes"`},
		{func(l *Limits, less int) { l.Operations = 2 - less }, 413, `"limit":"operations"`},
		{func(l *Limits, less int) { l.ClientImages = 2 - less }, 413, `"limit":"pictures"`},
		{func(l *Limits, less int) { l.ClientBytes = int64(len(body) - less) }, 413, `"limit":"stored bytes"`},
		{func(l *Limits, less int) { l.Queue = 2 - less }, 429, `"limit":"queue"`},
		{func(l *Limits, less int) { l.Pixels = int64(8*4 - less) }, 202, `"failed":2`},
		{func(l *Limits, less int) { l.Work -= int64(less) * (l.Work - 1) }, 202, `"failed":2`},
	} {
		s := startDirect(t, t.TempDir(), func(config *Config) { c.set(&config.Limits, 1) })
		s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, c.status, c.fact)
		s.wantEmpty("inputs")

		s = startDirect(t, t.TempDir(), func(config *Config) { c.set(&config.Limits, 0) })
		s.ranks.instead = writeResult
		if j := s.waitFor(s.post("", body, "Content-Type", kind).ID); j.Done != 2 {
			t.Errorf("just within the limit with %s: %+v", c.fact, j)
		}
	}
}

func TestUploadsCountForTheLimitsOfAJob(t *testing.T) {
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Limits.ClientImages, c.Limits.ClientBytes = 3, 3*int64(len(tiny))-1 })
	upload := "&upload=" + s.upload("a", tiny, len(tiny))
	s.do("POST", "/v1/jobs?"+strings.Repeat(upload, 3), nil).want(t, 413, `"limit":"stored bytes"`)
	s.do("POST", "/v1/jobs?"+strings.Repeat(upload, 4), nil).want(t, 413, `"limit":"pictures"`)
	s.wantEmpty("inputs")

	// The result of 40 bytes would fit, but not beside the upload.
	if j := s.finishedJob("format=raw&op=resize:width=10,height=4", tiny); j.Failed != 1 || len(s.ranks.did) > 0 {
		t.Errorf("%+v after %d attempts", j, len(s.ranks.did))
	}
}

func TestLongParametersAreRefused(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	half := strings.Repeat("a", store.MaxOrder/2)
	for limit, params := range map[string][][2]string{"parameters": {{"a", half}, {"b", half[2:]}}, "bytes": {{"a", half + half + "a"}}} {
		body, kind := form(t, params, tiny)
		s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, 413, `"limit":"`+limit)
	}
	s.do("POST", "/v1/jobs?bands="+strings.Repeat("%01", store.MaxOrder/6), tiny).want(t, 413, `"limit":"parameters"`)
	s.wantEmpty("inputs")
}

// A form that breaks off at any byte starts no job, and leaves no file.
func TestBrokenFormIsRefused(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	const (
		image = "--x\r\nContent-Disposition: form-data; name=a; filename=a\r\n\r\nP5 1 1 255 a\r\n"
		body  = image + "--x\r\nContent-Disposition: form-data; name=op\r\n\r\nflip\r\n" + image + "--x--"
	)
	for cause, want := range map[error]int{errBroken: 400, os.ErrDeadlineExceeded: 408} {
		for n := range len(body) {
			if want == 408 && !strings.HasSuffix(body[:n], "\n") {
				continue // package multipart takes half a line for a damaged header
			}
			broken := io.MultiReader(strings.NewReader(body[:n]), iotest.ErrReader(cause))
			if w := s.unchecked("POST", "/v1/jobs", broken, "Content-Type", "multipart/form-data; boundary=x"); w.Code != want {
				t.Errorf("%v after %q: status %d, want %d", cause, body[max(0, n-20):n], w.Code, want)
			}
		}
	}
	s.wantEmpty("inputs")
}

func TestConvertTakesOneImage(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	for _, images := range [][][]byte{nil, {tiny, twin}} {
		body, kind := form(t, nil, images...)
		s.do("POST", "/v1/convert", body, "Content-Type", kind).want(t, 400, "/v1/jobs")
	}
	s.resultOf("", tiny)
	s.wantEmpty("work")
}

// An image that is announced as too large is not read, and one that turns out so is cut off.
func TestLargeBodyIsNotStored(t *testing.T) {
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Limits.Bytes = int64(len(tiny)) - 1 })
	announced := bytes.NewReader(tiny)
	if w := s.unchecked("POST", "/v1/jobs", announced, "Expect", "100-continue"); w.Code != 413 || announced.Len() < len(tiny) {
		t.Errorf("status %d, with %d bytes left", w.Code, announced.Len())
	}
	if w := s.unchecked("POST", "/v1/jobs", io.MultiReader(announced)); w.Code != 413 {
		t.Errorf("without a length: status %d", w.Code)
	}
	s.wantEmpty("inputs")
}

func TestLongBodyWatchesTheDisk(t *testing.T) {
	full := func(int64) error { return ErrDiskFull }
	body := &paced{Reader: bytes.NewReader(tiny), pace: DefaultLimits().pace(httptest.NewRecorder()), checkSpace: full, n: stretch - 2}
	for _, want := range []error{nil, ErrDiskFull} {
		if _, err := body.Read(make([]byte, 1)); !errors.Is(err, want) {
			t.Errorf("after %d bytes: %v, want %v", body.n, err, want)
		}
	}
}

func TestNothingIsAcceptedOnAFullDisk(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	upload := s.uploadPath(tiny)
	s.Limits.Free = 1 << 60
	for _, request := range []string{
		"POST /v1/convert", "POST /v1/jobs", "POST /v1/uploads", "PUT /v1/settings/k",
		"GET " + upload + "/preview", "GET " + upload + "/size?op=trim",
	} {
		method, path, _ := strings.Cut(request, " ")
		s.do(method, path, []byte("1"), "Tus-Resumable", tusVersion, "Upload-Length", "1").want(t, 507, `"limit":"disk"`)
	}
	if s.admission.total != (amount{}) {
		t.Errorf("%+v is still counted", s.admission.total)
	}
	s.do("GET", "/readyz", nil).want(t, 503, `"limit":"disk"`)
	s.do("GET", upload+"/size", nil).want(t, 200) // needs no copy
	s.do("DELETE", upload, nil, "Tus-Resumable", tusVersion).want(t, 204)
}

func TestHealth(t *testing.T) {
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Limits.Queue = 0 })
	s.do("GET", "/readyz", nil).want(t, http.StatusServiceUnavailable, `"limit":"queue"`)
	s.ranks.silent = errBroken
	s.do("GET", "/healthz", nil).want(t, http.StatusServiceUnavailable)
}

func TestFormEndsAtTheFirstImageTooMany(t *testing.T) {
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Limits.ClientImages = 1 })
	body, kind := form(t, nil, tiny, twin)
	endless := io.MultiReader(bytes.NewReader(body[:bytes.Index(body, twin)]), iotest.ErrReader(errBroken))
	if w := s.unchecked("POST", "/v1/jobs", endless, "Content-Type", kind); w.Code != 413 {
		t.Errorf("status %d", w.Code)
	}
}

func TestBodyOfUnknownLengthCounts(t *testing.T) {
	s := startDirect(t, t.TempDir(), func(c *Config) { c.Limits.BusyBytes = stretch - 1 })
	if w := s.unchecked("POST", "/v1/convert", io.MultiReader(bytes.NewReader(tiny))); w.Code != 429 {
		t.Errorf("status %d", w.Code)
	}
}

// deadlines is a connection that only notes its deadlines.
type deadlines struct {
	http.ResponseWriter
	read, write time.Time
}

func (d *deadlines) SetReadDeadline(at time.Time) error  { d.read = at; return nil }
func (d *deadlines) SetWriteDeadline(at time.Time) error { d.write = at; return nil }

// A client must keep the rate on average, and may not pause for long however fast it was before.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d deadlines
		p := Limits{Rate: 100, Patience: time.Minute}.pace(&d)
		time.Sleep(50 * time.Second) // in the time of synctest
		for sent, want := range map[int64]time.Duration{0: 10 * time.Second, 2000: 30 * time.Second, 1 << 30: time.Minute} {
			p.reading(sent)
			if time.Until(d.read) != want {
				t.Errorf("after %d bytes, the client has %v, want %v", sent, time.Until(d.read), want)
			}
		}
		p.writing(6000)
		if time.Until(d.write) != 2*time.Minute {
			t.Errorf("the client has %v to read the answer", time.Until(d.write))
		}
	})
}

func TestResultThatCannotFitIsNotComputed(t *testing.T) {
	s := startDirect(t, t.TempDir(), nil)
	s.ranks.instead = writeResult
	s.Limits.Free = s.spare() - 16<<30
	if s.spare() > 32<<30 {
		testsample.Skip(t, "the size of the disk is unknown")
	}
	s.do("POST", "/v1/convert?format=raw&op=resize:width=250000,height=250000,filter=nearest", tiny).want(t, 507)
}
