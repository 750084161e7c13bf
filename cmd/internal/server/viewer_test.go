package server

import (
	"net/http/httptest"
	"strings"
	"testing"

	"halorun/cmd/internal/server/tiles"
	"halorun/internal/raster"
	"halorun/internal/scratch"
	"halorun/internal/storage/local"
)

func TestViewerAnswers(t *testing.T) {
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
