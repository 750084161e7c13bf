package server

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWrongMethodOnEveryRoute(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.BasePath = "/base" })
	allowed := map[string][]string{"": {"GET", "HEAD"}}
	for pattern := range s.routes(nil) {
		method, path, _ := strings.Cut(strings.TrimSuffix(pattern, "{$}"), " ")
		path = regexp.MustCompile(`{\w+}`).ReplaceAllString(path, "0")
		allowed[path] = append(allowed[path], method)
		if method == "GET" {
			allowed[path] = append(allowed[path], "HEAD")
		}
	}
	for path, methods := range allowed {
		slices.Sort(methods)
		for _, method := range []string{"DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "PROPFIND"} {
			if slices.Contains(methods, method) {
				continue
			}
			w := httptest.NewRecorder()
			s.handler.ServeHTTP(w, httptest.NewRequest(method, s.url+"/base"+path, nil))
			if allow := w.Header().Get("Allow"); w.Code != 405 || allow != strings.Join(methods, ", ") {
				t.Errorf("%s %s: status %d, Allow: %s", method, path, w.Code, allow)
			}
		}
	}
}

func TestMethodOverride(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	address := s.url + "/v1/uploads/" + s.upload("a", []byte("abcdef"), 2)
	for _, c := range []struct {
		method, override, body string
		status                 int
		offset                 string
	}{
		{"POST", "PATCH", "cd", 204, "4"}, {"GET", "DELETE", "", 405, ""}, {"POST", "PUT", "", 405, ""},
		{"POST", "HEAD", "", 200, "4"}, {"POST", "DELETE", "", 204, ""}, {"POST", "HEAD", "", 404, ""},
	} {
		r, _ := http.NewRequestWithContext(t.Context(), c.method, address, strings.NewReader(c.body))
		r.Header = http.Header{
			"Tus-Resumable": {tusVersion}, "X-Http-Method-Override": {c.override}, "Upload-Offset": {"2"}, "Content-Type": {"application/offset+octet-stream"},
		}
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if a.StatusCode != c.status || a.Header.Get("Upload-Offset") != c.offset || c.status < 400 && a.ContentLength > 0 {
			t.Errorf("%s as %s: status %d, %v", c.method, c.override, a.StatusCode, a.Header)
		}
	}
}
