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
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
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
	instead func(p Image) error                      // replaces the computation; may be nil
	did     []Image
	working []*Working
	stop    sync.Once
	stopped chan struct{} // closed by Stop
	silent  error         // the answer to Ping
}

func (r *inProcess) Do(ctx context.Context, p Image) (notice.List, error) {
	r.mu.Lock()
	before, instead := r.before, r.instead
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
	if instead != nil {
		return nil, instead(p)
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

func (r *inProcess) Ping(context.Context) error { return r.silent }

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

// computeDirectly makes an image with one rank, as 'halorun convert -n 1' does.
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
	client *http.Client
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
	l.Patience = 5 * time.Minute // the client may be on a slow machine
	return l
}

// apiRouter finds the description of a request in openapi.json.
var apiRouter = sync.OnceValues(func() (routers.Router, error) {
	doc, err := openapi3.NewLoader().LoadFromData(openAPIText)
	if err != nil {
		return nil, err
	}
	return gorillamux.NewRouter(doc)
})

// start starts a server with the data folder dir.
func start(t testing.TB, dir string, change func(*Config)) *service {
	t.Helper()
	s := startDirect(t, dir, change)
	h := httptest.NewServer(s.handler)
	s.url, s.client = h.URL, http.DefaultClient
	s.end = sync.OnceFunc(func() {
		s.Close(context.Background())
		h.Close()
		s.Store.Close()
	})
	return s
}

// direct passes requests to a handler without a network.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w := httptest.NewRecorder()
	d.ServeHTTP(w, r.Clone(ctx))
	answer := w.Result()
	answer.Request = r
	return answer, nil
}

// startDirect is like start, but the server does not listen. So it can use the clock of synctest,
// and a handler has returned when its answer arrives.
func startDirect(t testing.TB, dir string, change func(*Config)) *service {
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
	router, err := apiRouter()
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: direct{s.handler}}
	started := &service{Server: s, t: t, ranks: r, url: "http://localhost", client: client, router: router}
	started.end = sync.OnceFunc(func() {
		s.Close(context.Background())
		kept.Close()
	})
	t.Cleanup(func() { started.end() })
	return started
}

// pipes is a listener without a network, whose deadlines follow the clock of synctest.
type pipes struct {
	dialled chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func newPipes() *pipes { return &pipes{dialled: make(chan net.Conn), closed: make(chan struct{})} }

func (p *pipes) dial() net.Conn {
	client, server := net.Pipe()
	p.dialled <- server
	return client
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.dialled:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (*pipes) Addr() net.Addr { return new(net.TCPAddr) }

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
	began := time.Now()
	answer, err := s.client.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer answer.Body.Close()
	needsCopy := strings.HasSuffix(r.URL.Path, "/preview") || strings.HasSuffix(r.URL.Path, "/size")
	if needsCopy && answer.StatusCode == http.StatusServiceUnavailable && time.Since(began) >= previewWait {
		return s.below(base, method, path, body, headers...) // a slow machine is still preparing it
	}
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

// post sends a job.
func (s *service) post(query string, body []byte, headers ...string) (j jobView) {
	s.t.Helper()
	s.do("POST", "/v1/jobs?"+query, body, headers...).want(s.t, 202).json(s.t, &j)
	return j
}

// finishedJob sends a job and waits for its end.
func (s *service) finishedJob(query string, body []byte) jobView {
	s.t.Helper()
	return s.waitFor(s.post(query, body).ID)
}

// resultOf returns the result of /v1/convert.
func (s *service) resultOf(query string, in []byte) []byte {
	s.t.Helper()
	return s.do("POST", "/v1/convert?"+query, in).want(s.t, 200).body
}

// uploadPath uploads all of a file, and returns the path of the upload.
func (s *service) uploadPath(in []byte) string {
	s.t.Helper()
	return "/v1/uploads/" + s.upload("a", in, len(in))
}

// wantEmpty checks that folders in the data folder have no files.
func (s *service) wantEmpty(folders ...string) {
	s.t.Helper()
	for _, folder := range folders {
		if left, err := os.ReadDir(filepath.Join(s.Store.Dir(), folder)); err != nil || len(left) > 0 {
			s.t.Errorf("%s has %v, %v", folder, left, err)
		}
	}
}

// tiny is an image of 4 × 2 pixels, and twin differs from it only in its last byte.
var tiny, twin = []byte("P5 4 2 255 abcdefgh"), []byte("P5 4 2 255 abcdefgi")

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
