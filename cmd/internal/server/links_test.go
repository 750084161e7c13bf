package server

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"strings"
	"testing"
)

// TestLinks checks that a link opens one result without a token until it is revoked or the result is
// deleted, and that only the image's owner can make and revoke it.
func TestLinks(t *testing.T) {
	dir := t.TempDir()
	withTokens := func(c *Config) { c.Tokens = twoClients(t) }
	s := start(t, dir, withTokens)
	s.token = adasToken
	name := mime.FormatMediaType("attachment", map[string]string{"filename": strangeNames[3]})
	var j jobView
	s.do("POST", "/v1/jobs?op=invert", testImage(t, 1), "Content-Disposition", name).want(t, 202).json(t, &j)
	j = s.waitFor(j.ID)
	path := j.Images[0].Result
	want := s.do("GET", path, nil).want(t, 200).body
	if j.Images[0].Link != "" {
		t.Errorf("a link that nobody wanted: %+v", j)
	}
	var first, again struct{ Link string }
	s.do("POST", path+"/link", nil).want(t, 201).json(t, &first)
	s.do("POST", path+"/link", nil).want(t, 201).json(t, &again)
	if first != again || len(first.Link) < len("/links/")+26 {
		t.Errorf("links %q, %q", first, again)
	}
	s.token = bobsToken
	s.do("POST", path+"/link", nil).want(t, 404)
	s.do("DELETE", path+"/link", nil).want(t, 404)
	s.end()

	s = start(t, dir, withTokens)
	a := s.do("GET", first.Link, nil).want(t, 200)
	if !bytes.Equal(a.body, want) {
		t.Errorf("the link has %d bytes, want %d", len(a.body), len(want))
	}
	for name, value := range map[string]string{
		"Referrer-Policy": "no-referrer", "Cache-Control": "private, no-store", "X-Content-Type-Options": "nosniff", "Content-Type": "image/png",
		"Content-Security-Policy": "default-src 'none'; sandbox", "Content-Disposition": name,
	} {
		if a.Header.Get(name) != value {
			t.Errorf("%s: %s, want %s", name, a.Header.Get(name), value)
		}
	}
	s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 401) // the link opens nothing else
	for _, wrong := range []string{"/links/", "/links/" + strings.ToUpper(first.Link[7:]), first.Link[:len(first.Link)-1], first.Link + "/link"} {
		s.do("GET", wrong, nil).want(t, 404)
	}

	s.token = adasToken
	s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 200, `"link":"`+first.Link+`"`)
	s.do("DELETE", path+"/link", nil).want(t, 204)
	s.do("GET", first.Link, nil).want(t, 404, "link")
	s.do("POST", path+"/link", nil).want(t, 201).json(t, &again)
	if again == first {
		t.Error("a revoked link has come back")
	}
	s.do("GET", again.Link, nil).want(t, 200)
	s.do("DELETE", path, nil).want(t, 204)
	s.do("GET", again.Link, nil).want(t, 404)

	r, err := http.NewRequestWithContext(t.Context(), "GET", s.url+again.Link, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html,*/*")
	browser, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer browser.Body.Close()
	if b, err := io.ReadAll(browser.Body); err != nil || browser.StatusCode != 404 || !strings.HasPrefix(string(b), "This link") {
		t.Errorf("a person reads %d %q, %v", browser.StatusCode, b, err)
	}
}
