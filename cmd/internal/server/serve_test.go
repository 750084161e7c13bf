package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"image"
	"image/color"
	"image/png"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"

	"halorun/cmd/internal/server/store"
	"halorun/comm"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/local"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// inProcess computes images in the process of the test.
type inProcess struct {
	mu      sync.Mutex
	before  func(ctx context.Context, p Image) error // may be nil
	did     []Image
	working []*Working
	stop    sync.Once
	stopped chan struct{} // closed by Stop
}

func (r *inProcess) Do(ctx context.Context, p Image) (notice.List, error) {
	r.mu.Lock()
	before := r.before
	r.did = append(r.did, p)
	now := &Working{Image: &p, Since: time.Now()}
	r.working = append(r.working, now)
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.working = slices.DeleteFunc(r.working, func(w *Working) bool { return w == now })
	}()
	select {
	case <-r.stopped:
		return nil, ErrLater
	default:
	}
	if before != nil {
		if err := before(ctx, p); err != nil {
			return nil, err
		}
	}
	notices, err := computeDirectly(ctx, p)
	if bad := new(raster.InputError); errors.As(err, &bad) {
		err = &ImageError{p.Name, notice.TextOf(bad.Err)}
	}
	return notices, err
}

func (r *inProcess) Stop() {
	r.stop.Do(func() { close(r.stopped) })
}

func (r *inProcess) Ping(context.Context) error { return nil }

func (r *inProcess) Hosts() []Host {
	return []Host{{Name: "here", State: "draining", Ranks: 1}, {Name: "next", State: "arriving"}}
}

func (r *inProcess) Status() []Rank {
	r.mu.Lock()
	defer r.mu.Unlock()
	one := Rank{Host: "here"}
	for _, w := range r.working {
		one.Images = append(one.Images, *w)
	}
	return []Rank{one, {Number: 1, Host: "there", Lost: true}}
}

// progress sets the part that is done of the image with the given name.
func (r *inProcess) progress(name string, part float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range r.working {
		if w.Name == name {
			w.Part = part
		}
	}
}

// computeDirectly makes an image with one rank, as 'halorun run -n 1' does.
func computeDirectly(ctx context.Context, p Image) (notices notice.List, err error) {
	job := ranks.Job{
		Input: ranks.File{Name: p.Name, Path: p.Input}, Output: ranks.File{Name: p.Name, Path: p.Output}, Recipe: p.Recipe,
	}
	in, err := os.Open(p.Input)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	inspected, found, err := job.Inspect(ctx, local.Read(ctx, in))
	job.Findings = found
	if err != nil {
		return nil, err
	}
	job.Ops = inspected.Ops // without trim
	f, err := os.Create(p.Output)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	world, err := comm.Join(ctx, comm.Config{Size: 1})
	if err != nil {
		return nil, err
	}
	rank := ranks.New(time.Now(), meter.Probe{})
	defer rank.Close()
	return inspected.Input.Notices, rank.Run(ctx, world, nil, job)
}

// service is a server for a test, and a client that checks each answer against openapi.json.
type service struct {
	*Server
	end    func() // as SIGTERM
	t      testing.TB
	ranks  *inProcess
	url    string
	router routers.Router
	token  string
}

const (
	adasToken = "0123456789abcdef"
	bobsToken = "fedcba9876543210"
)

// twoClients returns the tokens of ada and bob.
func twoClients(t testing.TB) Tokens {
	t.Helper()
	tokens, err := ParseTokens([]byte("ada " + adasToken + "\nbob " + bobsToken + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return tokens
}

func limitsForTests() Limits {
	l := DefaultLimits()
	l.Free = 0
	return l
}

// start starts a server with the data folder dir.
func start(t testing.TB, dir string, change func(*Config)) *service {
	t.Helper()
	kept, err := store.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	r := &inProcess{stopped: make(chan struct{})}
	c := Config{Ranks: r, Store: kept, Limits: limitsForTests(), Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	if change != nil {
		change(&c)
	}
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	h := httptest.NewServer(s.handler)
	end := sync.OnceFunc(func() {
		s.Close(context.Background())
		h.Close()
		kept.Close()
	})
	t.Cleanup(end)
	doc, err := openapi3.NewLoader().LoadFromData(openAPIText)
	if err != nil {
		t.Fatal(err)
	}
	router, err := gorillamux.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	return &service{Server: s, end: end, t: t, ranks: r, url: h.URL, router: router}
}

// answered is an answer with its whole body.
type answered struct {
	*http.Response
	body []byte
}

// do sends a request. headers are names and values, alternating.
func (s *service) do(method, path string, body []byte, headers ...string) answered {
	s.t.Helper()
	return s.below("", method, path, body, headers...)
}

// below is like do, with a base path before the path.
func (s *service) below(base, method, path string, body []byte, headers ...string) answered {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.url+base+path, bytes.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	if s.token != "" {
		r.Header.Set("Authorization", "Bearer "+s.token)
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer answer.Body.Close()
	a := answered{Response: answer}
	if a.body, err = io.ReadAll(answer.Body); err != nil {
		s.t.Fatal(err)
	}
	r = r.Clone(r.Context()) // after an early answer, the client still sends the request
	r.Body = nil
	r.URL.Path, r.URL.RawPath = cmp.Or(strings.TrimPrefix(r.URL.Path, base), "/"), strings.TrimPrefix(r.URL.RawPath, base)
	s.checkAnswer(r, a)
	return a
}

// checkAnswer compares an answer with openapi.json.
func (s *service) checkAnswer(r *http.Request, a answered) {
	s.t.Helper()
	route, params, err := s.router.FindRoute(r)
	if err != nil {
		if a.StatusCode != http.StatusNotFound && a.StatusCode != http.StatusMethodNotAllowed {
			s.t.Errorf("%s %s is not in openapi.json: %v", r.Method, r.URL.Path, err)
		}
		return
	}
	options := &openapi3filter.Options{
		IncludeResponseStatus: true, ExcludeRequestBody: true, ExcludeResponseBody: !strings.Contains(a.Header.Get("Content-Type"), "json"),
		AuthenticationFunc: openapi3filter.NoopAuthenticationFunc,
	}
	request := &openapi3filter.RequestValidationInput{Request: r, PathParams: params, Route: route, Options: options}
	if err := openapi3filter.ValidateRequest(s.t.Context(), request); err != nil && a.StatusCode < 400 {
		s.t.Errorf("%s %s was accepted: %v", r.Method, r.URL, err)
	}
	if err := openapi3filter.ValidateResponse(s.t.Context(), &openapi3filter.ResponseValidationInput{
		RequestValidationInput: request,
		Status:                 a.StatusCode, Header: a.Header, Body: io.NopCloser(bytes.NewReader(a.body)), Options: options,
	}); err != nil {
		s.t.Errorf("%s %s: %v", r.Method, r.URL.Path, err)
	}
	if problem := a.Header.Get("Content-Type") == "application/problem+json"; problem != (a.StatusCode >= 400) && r.Method != http.MethodHead {
		s.t.Errorf("%s %s: status %d with type %s", r.Method, r.URL.Path, a.StatusCode, a.Header.Get("Content-Type"))
	}
}

// want checks the status of an answer, and facts in its body.
func (a answered) want(t testing.TB, status int, facts ...string) answered {
	t.Helper()
	if a.StatusCode != status {
		t.Fatalf("%s %s: status %d, want %d: %.300q", a.Request.Method, a.Request.URL.Path, a.StatusCode, status, a.body)
	}
	for _, fact := range facts {
		if !strings.Contains(string(a.body), fact) {
			t.Errorf("%s %s: %.300q does not contain %q", a.Request.Method, a.Request.URL.Path, a.body, fact)
		}
	}
	return a
}

func (a answered) json(t testing.TB, v any) {
	t.Helper()
	if err := json.Unmarshal(a.body, v); err != nil {
		t.Fatalf("%v in %.300q", err, a.body)
	}
}

// waitFor polls a job until all images have ended.
func (s *service) waitFor(id string) (j jobView) {
	s.t.Helper()
	for !j.Finished {
		stored, next := s.Store.Follow(id)
		if _, all := stored.Finished(); !all {
			<-next.C
		}
		j = jobView{}
		s.do("GET", "/v1/jobs/"+id, nil).want(s.t, 200).json(s.t, &j)
	}
	return j
}

// testImage returns a small PNG that depends on the seed.
func testImage(t testing.TB, seed int) []byte {
	t.Helper()
	m := image.NewRGBA(image.Rect(0, 0, 40, 30))
	for y := range 30 {
		for x := range 40 {
			m.SetRGBA(x, y, color.RGBA{uint8(x*seed + y), uint8(y * 3), uint8(seed), 255})
		}
	}
	var b bytes.Buffer
	if err := png.Encode(&b, m); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// expectedResult returns the bytes that one rank makes of an image.
func expectedResult(t testing.TB, in []byte, format string, ops ...string) []byte {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/in", in, 0o600); err != nil {
		t.Fatal(err)
	}
	p := Image{Name: "in", Input: dir + "/in", Output: dir + "/out", Recipe: recipe.Recipe{Ops: ops, Format: format}}
	p.Read.MaxPixels = 1 << 36
	if _, err := computeDirectly(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(dir + "/out")
	if err != nil {
		t.Fatal(err)
	}
	return b
}
