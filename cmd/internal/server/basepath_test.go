package server

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
)

// TestBasePath checks that a server below a path answers requests with and without it, and that all
// its answers have it.
func TestBasePath(t *testing.T) {
	const base = "/my/pictures"
	s := start(t, t.TempDir(), func(c *Config) { c.BasePath, c.Tokens = base, twoClients(t) })
	if c := s.logIn(adasToken); c.Path != base {
		t.Errorf("the cookie's path is %q", c.Path)
	}
	s.token = adasToken
	for _, prefix := range []string{"", base} {
		var j jobView
		a := s.below(prefix, "POST", "/v1/jobs?op=invert", testImage(t, 1)).want(t, 202)
		a.json(t, &j)
		if want := base + "/v1/jobs/" + j.ID; a.Header.Get("Location") != want {
			t.Errorf("location %q, want %q", a.Header.Get("Location"), want)
		}
		j = s.waitFor(j.ID)
		path, ok := strings.CutPrefix(j.Images[0].Result, base)
		if !ok {
			t.Fatalf("result %q", j.Images[0].Result)
		}
		s.below(prefix, "GET", path, nil).want(t, 200)
		var link struct{ Link string }
		s.below(prefix, "POST", path+"/link", nil).want(t, 201).json(t, &link)
		s.below(base, "GET", strings.TrimPrefix(link.Link, base), nil).want(t, 200)
		upload := s.below(prefix, "POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", "5").want(t, 201).Header.Get("Location")
		if !strings.HasPrefix(upload, base+"/v1/uploads/") {
			t.Errorf("upload %q", upload)
		}
		s.below(base, "HEAD", strings.TrimPrefix(upload, base), nil, "Tus-Resumable", tusVersion).want(t, 200)
		s.below(prefix, "PUT", "/v1/settings/a%2Fb", []byte("1")).want(t, 204)
		s.below(prefix, "GET", "/", nil).want(t, 200, "<html")
		s.below(prefix, "GET", "//", nil).want(t, 404)
		s.below(prefix, "GET", base+"x/v1/jobs", nil).want(t, 404)
		var doc struct{ Servers []struct{ URL string } }
		s.below(prefix, "GET", "/v1/openapi.json", nil).want(t, 200).json(t, &doc)
		if len(doc.Servers) != 1 || doc.Servers[0].URL != base {
			t.Errorf("servers: %+v", doc)
		}
	}
	if a := s.below(base, "GET", "", nil).want(t, 200, "<html"); a.Request.URL.Path != base+"/" {
		t.Errorf("without a slash, the page is at %s", a.Request.URL)
	}
}

func TestParseBasePath(t *testing.T) {
	for text, want := range map[string]string{"": "", "/": "", "/pictures": "/pictures", "/my/pictures.v2/": "/my/pictures.v2", "/v1x": "/v1x"} {
		if got, err := ParseBasePath(text); got != want || err != nil {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"pictures", "//", "/a//b", "/a/../b", "/..", "/a b", "/a%20b", "/ä", "/v1", "/page/x", "/links", "/a\n", "http://host/a"} {
		if got, err := ParseBasePath(text); err == nil {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}

// TestMethods checks that a wrong method is answered with those that work.
func TestMethods(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	for path, want := range map[string]string{
		"/v1/convert": "POST", "/v1/jobs": "GET, HEAD, POST", "/v1/settings/x": "DELETE, PUT", "/healthz": "GET, HEAD", "/": "GET, HEAD",
	} {
		a := s.do("PATCH", path, nil).want(t, http.StatusMethodNotAllowed, "PATCH")
		if a.Header.Get("Allow") != want {
			t.Errorf("%s allows %s, want %s", path, a.Header.Get("Allow"), want)
		}
	}
	var p problem
	if err := json.Unmarshal(s.do("PATCH", "/v1/nothing", nil).want(t, 404).body, &p); err != nil || p.Status != 404 {
		t.Errorf("%+v, %v", p, err)
	}
}
