package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"halorun/cmd/internal/server/tiles"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
)

func TestViewerAnswers(t *testing.T) {
	synctest.Test(t, testViewerAnswers) // on its clock, no request stops waiting for an overview
}

func testViewerAnswers(t *testing.T) {
	f, err := local.Open(t.Context(), "../../../testdata/camera.png")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	p, err := tiles.Open(t.Context(), tiles.Config{File: f.Object, Name: "/secret/camera.png", Read: raster.Options{Request: raster.Request{MaxPixels: 1 << 20}}, Memory: 64 << 20, Scratch: scratch.InMemory})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	labels, err := p.OpenLabels(t.Context(), p.Config)
	if err != nil {
		t.Fatal(err)
	}
	defer labels.Close()
	const token, tile = "correct-horse-battery", "/v1/view/tiles/0/0/0"
	tokens, _ := ParseTokens([]byte("anna " + token))
	handler := NewViewer(Config{Limits: DefaultLimits(), Tokens: tokens}, p, labels).server.handler
	for request, want := range map[string]int{
		"GET /": 200, "GET /v1/view": 200, "GET /v1/view/plane?page=1&bands=1": 200, "GET " + tile + "?scale=auto": 200,

		"GET / Authorization=": 200, "GET /v1/view Authorization=": 401, "GET " + tile + " Authorization=": 401,
		"GET " + tile + " Host=pictures.example": 421, "POST /v1/session Sec-Fetch-Site=cross-site": 403,

		"POST /v1/convert": 404, "POST /v1/jobs": 404, "POST /v1/uploads": 404, "GET /v1/system": 404, "GET /camera.png": 404, "PUT " + tile: 405,

		"GET /v1/view/tiles/1/0/0": 400, "GET /v1/view/tiles/0/1/0": 400, "GET /v1/view/tiles/0/0/-1": 400, "GET /v1/view/tiles/0/x/0": 400,
		"GET /v1/view/tiles/0/36028797018963968/0": 400, "GET " + tile + "?page=2": 400, "GET " + tile + "?scale=9,1": 400,
		"GET " + tile + "?bands=1,1": 400, "GET " + tile + "?bands=2": 422,

		"GET " + tile + "?show=usual": 200, "GET " + tile + "?show=1:magma:9:99": 200, "GET " + tile + "?show=1:red": 400,
		"GET " + tile + "?show=2:ffffff": 422, "GET /v1/view/histogram?show=1:ffffff": 200, "GET /v1/view/histogram Authorization=": 401,
		"GET /v1/view/values?x=1&y=2": 200, "GET /v1/view/values?x=nan&y=-1e99": 200, "GET /v1/view/values?x=1": 400,
		"GET /v1/view/labels/0/-3/1/1?style=fill": 200, "GET /v1/view/labels/0/40/0/0": 200, "GET /v1/view/labels/1/0/0/0": 400,
		"GET /v1/view/labels/0/0/0/1": 400, "GET /v1/view/labels/0/0/-1/0": 400, "GET /v1/view/labels/0/41/0/0": 400,
		"GET /v1/view/labels/-1/0/0/0": 400, "GET /v1/view/tiles/-1/0/0": 400, "GET /v1/view/tiles/0/-1/0": 400,
		"GET /v1/view/values?y=1": 400, "GET /v1/view/values?x=1&y=1&bands=2": 422, "GET /v1/view/histogram?bands=2": 422,
		"GET /v1/view/plane?bands=2": 422, "GET /v1/view/plane?bands=0,1,0": 200, "GET /v1/view/plane?bands=0": 400,
		"GET /v1/view/plane?page=0": 400, "GET /v1/view/plane?page=x": 400, "GET /v1/view/plane?page=1&x=%zz": 400,
		"GET /v1/view/plane?page=2&bands=1": 400, "GET /v1/view/plane?page=2&scale=0,9": 400, "GET /v1/view/plane?page=2&show=1:hot": 400,
		"GET /v1/view/labels/0/0/1/0": 400, "GET /v1/view/labels/0/-99/0/0": 400, "GET /v1/view/labels/0/0/0/0 Authorization=": 401,
	} {
		words := strings.Fields(request)
		r, w := httptest.NewRequest(words[0], "http://127.0.0.1"+words[1], nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		for _, header := range words[2:] {
			name, value, _ := strings.Cut(header, "=")
			r.Header.Set(name, value)
			if name == "Host" {
				r.Host = value
			}
		}
		handler.ServeHTTP(w, r)
		isProblem := w.Header().Get("Content-Type") == "application/problem+json"
		if w.Code != want || isProblem != (want >= 400) || w.Header().Get("Content-Security-Policy") == "" || strings.Contains(w.Body.String(), "/secret") {
			t.Errorf("%s: status %d, want %d; %v; %.200q", request, w.Code, want, w.Header(), w.Body)
		}
	}
}

// viewerOf returns the viewer of a file.
func viewerOf(t *testing.T, content []byte, read raster.Options, limits Limits) *Viewer {
	t.Helper()
	f, err := scratch.InMemory()
	must(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.Write(content)
	must(t, err)
	read.MaxPixels = 1 << 20
	p, err := tiles.Open(t.Context(), tiles.Config{File: local.Of(f), Name: "a", Read: read, Memory: 64 << 20, Scratch: scratch.InMemory})
	must(t, err)
	t.Cleanup(p.Close)
	return NewViewer(Config{Limits: limits}, p)
}

func (v *Viewer) get(path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	v.server.handler.ServeHTTP(w, httptest.NewRequest("GET", "http://localhost"+path, nil))
	return w
}

func TestViewerBeginsWithItsOptions(t *testing.T) {
	read := raster.Options{Request: raster.Request{Bands: []int{3, 1, 2}, Scale: &raster.Scale{Min: 5, Max: 90}}}
	v := viewerOf(t, []byte("P6 1 1 255 abc"), read, DefaultLimits())
	for path, fact := range map[string]string{
		"/v1/view?1": `"scale":"5,90"`, "/v1/view?2": `"bands":"3,1,2"`, "/v1/view/values?x=0&y=0&bands=2": `[{"band":2,"sample":"98"}]`,
	} {
		if body := v.get(path).Body.String(); !strings.Contains(body, fact) {
			t.Errorf("%s: %s lacks %s", path, body, fact)
		}
	}
	for query, want := range map[string]string{"show=1:hot:0:9,2:jet:0:9": "0,9", "show=1:hot:0:9,2:jet:1:8": "0,9 1,8"} {
		h := v.get("/v1/view/tiles/0/0/0?" + query).Header()
		if got := strings.Join(h.Values("Halorun-Stretch"), " "); got != want {
			t.Errorf("%s has the ranges %s, want %s", query, got, want)
		}
		if h.Get("Cross-Origin-Resource-Policy") != "same-origin" || h.Get("Cache-Control") != "no-store" {
			t.Errorf("other sites or caches may use the tile: %v", h)
		}
	}
}

func TestViewerExplainsErrors(t *testing.T) {
	v := viewerOf(t, tiny, raster.Options{}, DefaultLimits())
	for cause, want := range map[error]int{
		&tiles.DiskError{}: 507, &scratch.Error{Err: errBroken}: 507, tiles.ErrLater: 503, errBroken: 500,
	} {
		fail := v.looking(func(http.ResponseWriter, *http.Request, tiles.Look) error { return cause })
		if got := explain(fail(nil, httptest.NewRequest("GET", "/", nil))).Status; got != want {
			t.Errorf("%T has the status %d, want %d", cause, got, want)
		}
	}
	busy := DefaultLimits()
	busy.Views = 0
	if got := viewerOf(t, tiny, raster.Options{}, busy).get("/v1/view/plane").Code; got != 429 {
		t.Errorf("one view too many has the status %d", got)
	}
}
