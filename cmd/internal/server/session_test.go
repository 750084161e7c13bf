package server

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

// logIn returns the cookie that the server sends for a token.
func (s *service) logIn(token string, headers ...string) *http.Cookie {
	s.t.Helper()
	a := s.do("POST", "/v1/session", []byte(`{"token":"`+token+`"}`), headers...).want(s.t, 204)
	all := a.Cookies()
	if len(all) != 1 {
		s.t.Fatalf("cookies: %v", all)
	}
	if c := all[0]; !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || strings.Contains(c.Value, token) {
		s.t.Errorf("cookie %+v", c)
	}
	return all[0]
}

// TestSession checks that a cookie replaces the token until the client logs out, or its token is
// changed. A restart does not matter.
func TestSession(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir, func(c *Config) { c.Tokens = twoClients(t) })
	s.do("GET", "/v1/session", nil).want(t, 401)
	s.do("POST", "/v1/session", []byte(`{"token":"0123456789abcdee"}`)).want(t, 401, "token")
	s.do("POST", "/v1/session", []byte(`token`)).want(t, 400, "JSON")
	s.do("POST", "/v1/session", []byte(`{"token":"`+adasToken+`"}`), "Origin", "http://elsewhere.example").want(t, 403)
	ada, bob := s.logIn(adasToken), s.logIn(bobsToken, "X-Forwarded-Proto", "https")
	if ada.Secure || !bob.Secure || ada.MaxAge != 30*24*3600 {
		t.Errorf("cookies %+v, %+v", ada, bob)
	}
	cookie := func(c *http.Cookie) []string { return []string{"Cookie", c.Name + "=" + c.Value} }
	s.do("GET", "/v1/session", nil, cookie(ada)...).want(t, 200, `"client":"ada"`, `"tokens":true`)
	s.do("GET", "/v1/jobs", nil, append(cookie(bob), "Authorization", "Basic eA==")...).want(t, 200) // for a proxy
	if gone := s.do("DELETE", "/v1/session", nil).want(t, 204).Cookies(); len(gone) != 1 || gone[0].MaxAge >= 0 || gone[0].Path != ada.Path {
		t.Errorf("logging out sets %v", gone)
	}
	s.end()

	changed, err := ParseTokens([]byte("ada another-token-of-ada\nbob " + bobsToken + "\n"))
	if err != nil {
		t.Fatal(err)
	}
	s = start(t, dir, func(c *Config) { c.Tokens = changed })
	s.do("GET", "/v1/session", nil, cookie(ada)...).want(t, 401)
	s.do("GET", "/v1/session", nil, cookie(bob)...).want(t, 200, `"client":"bob"`)
	s.end()

	s = start(t, dir, nil)
	s.do("GET", "/v1/session", nil).want(t, 200, `"client":"anyone"`, `"tokens":false`)
	if c := s.do("POST", "/v1/session", []byte(`{}`)).want(t, 204).Cookies(); len(c) > 0 {
		t.Errorf("without tokens: %v", c)
	}
}

// TestForgedSession checks that only the server's own values let a client in, and only in time.
func TestForgedSession(t *testing.T) {
	tokens := twoClients(t)
	now := time.Unix(1000, 0)
	good := tokens[0].session(1001)
	if name, ok := tokens.clientOfSession(good, now); !ok || name != "ada" {
		t.Errorf("%s: %q, %v", good, name, ok)
	}
	for i := range good {
		bad := []byte(good)
		bad[i] ^= 1
		if name, ok := tokens.clientOfSession(string(bad), now); ok {
			t.Errorf("%s is a session of %s", bad, name)
		}
	}
	renamed := Tokens{{"eve", tokens[0].sum}}
	for _, c := range []struct {
		tokens Tokens
		value  string
		now    time.Time
	}{
		{tokens, good, now.Add(time.Second)}, {tokens, "", now}, {tokens, ".", now}, {tokens, "1001.", now}, {tokens, "+" + good, now}, {tokens, good + "=", now},
		{renamed, good, now}, {tokens[1:], good, now}, {nil, good, now},
	} {
		if name, ok := c.tokens.clientOfSession(c.value, c.now); ok {
			t.Errorf("%q is a session of %s", c.value, name)
		}
	}
}
