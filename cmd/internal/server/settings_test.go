package server

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

// TestSettings checks that a client keeps any values under any names, which no other client sees.
func TestSettings(t *testing.T) {
	dir := t.TempDir()
	withTokens := func(c *Config) { c.Tokens = twoClients(t) }
	s := start(t, dir, withTokens)
	s.token = adasToken
	s.do("GET", "/v1/settings", nil).want(t, 200, `{"settings":{}}`)
	values := map[string]string{"a/b//c": `{"x":[1,null]}`, "a b+c%": "null", "\n\x00": `"\u003cscript\u003e"`, strings.Repeat("ü", 50): "1e3"}
	for _, name := range strangeNames {
		values[name] = "true"
	}
	for key, value := range values {
		s.do("PUT", "/v1/settings/"+url.PathEscape(key), []byte(value)).want(t, 204)
	}
	s.token = bobsToken
	s.do("PUT", "/v1/settings/gone", []byte("1")).want(t, 204)
	s.do("DELETE", "/v1/settings/gone", nil).want(t, 204)
	s.do("DELETE", "/v1/settings/gone", nil).want(t, 204)
	s.do("GET", "/v1/settings", nil).want(t, 200, `{"settings":{}}`)
	s.end()

	s = start(t, dir, withTokens)
	s.token = adasToken
	var got struct{ Settings map[string]any }
	a := s.do("GET", "/v1/settings", nil).want(t, 200)
	a.json(t, &got)
	if len(got.Settings) != len(values) {
		t.Errorf("%d settings, want %d", len(got.Settings), len(values))
	}
	for key, value := range values {
		if _, there := got.Settings[key]; !there || !strings.Contains(string(a.body), ":"+value) {
			t.Errorf("%q is not %s in %s", key, value, a.body)
		}
	}
	for _, c := range []struct {
		key, value string
		want       int
	}{
		{strings.Repeat("a", 101), "1", 400}, {"%ff", "1", 400}, {"x", "", 400}, {"x", "{", 400}, {"x", "\"\xff\"", 400}, {"", "1", 404},
		{"x", `"` + strings.Repeat("<", maxSetting-2) + `"`, 204}, {"x", `"` + strings.Repeat("x", maxSetting-1) + `"`, 413},
	} {
		s.do("PUT", "/v1/settings/"+c.key, []byte(c.value)).want(t, c.want)
	}
	for i := len(values) + 1; i < maxSettings; i++ {
		if err := s.Store.Set("ada", fmt.Sprint(i), []byte("0")); err != nil {
			t.Fatal(err)
		}
	}
	s.do("PUT", "/v1/settings/one-more", []byte("1")).want(t, 413, `"limit":"settings"`)
	s.do("PUT", "/v1/settings/x", []byte("2")).want(t, 204)
}
