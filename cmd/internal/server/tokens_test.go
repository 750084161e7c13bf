package server

import (
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestParseTokens(t *testing.T) {
	const ada, bob = "0123456789abcdef", "fedcba9876543210"
	for _, text := range []string{
		"ada " + ada + "\nbob " + bob, "\ufeff# clients\r\n\r\n  ada\t" + ada + "  \r\nbob " + bob + "\r\n", "ada " + ada + "\rbob " + bob + "\r",
	} {
		tokens, err := ParseTokens([]byte(text))
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		for token, want := range map[string]string{ada: "ada", bob: "bob", "": "", ada[1:]: "", ada + " ": ""} {
			if c := tokens.find(token); (c != nil) != (want != "") || c != nil && c.name != want {
				t.Errorf("%q: token %q belongs to %+v, want %q", text, token, c, want)
			}
		}
	}
	for text, facts := range map[string][]string{
		"":                                  {"NAME TOKEN"},
		"# nobody\n":                        {"NAME TOKEN"},
		"ada\n":                             {"line 1", "NAME TOKEN"},
		"\nada " + ada + " x":               {"line 2", "NAME TOKEN"},
		"ada secret":                        {"line 1", "16"},
		"a/b " + ada:                        {"line 1", "name"},
		"ada " + ada + "\nada " + bob:       {"line 2", "earlier"},
		"ada " + ada + "\nbob " + ada:       {"line 2", "earlier"},
		"ada 0123456789äbcdef":              {"line 1", "ASCII"},
		"a\x00d\x00a\x00 " + ada:            {"UTF-8"},
		"ada \x01" + ada:                    {"line 1", "ASCII"},
		"ada \x7f" + ada:                    {"line 1", "ASCII"},
		"ada " + ada[1:]:                    {"line 1", "16"},
		"ada \xff" + ada:                    {"UTF-8"},
		strings.Repeat("a", 65) + " " + ada: {"line 1", "64"},
	} {
		if _, err := ParseTokens([]byte(text)); !testfacts.States(err, facts...) || strings.Contains(err.Error(), ada) {
			t.Errorf("%q: %v, want %q", text, err, facts)
		}
	}
}

func TestNamesOfClients(t *testing.T) {
	for _, name := range []string{"ada2", "ä.b_c@d-e", strings.Repeat("a", maxClientName)} {
		if tokens, err := ParseTokens([]byte(name + " !" + adasToken + "~")); err != nil || tokens[0].name != name {
			t.Errorf("%s: %v, %v", name, tokens, err)
		}
	}
}

func FuzzParseTokens(f *testing.F) {
	for _, s := range []string{"ada 0123456789abcdef", "\ufeff#\r\nbob\t0123456789abcdef\r", "a b c", "\x00"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		tokens, err := ParseTokens(b)
		if err != nil && (strings.ContainsAny(err.Error(), "\r\n") || len(tokens) > 0) {
			t.Errorf("%q: %v with %d tokens", b, err, len(tokens))
		}
		if err == nil && len(tokens) == 0 {
			t.Errorf("%q gives no tokens and no error", b)
		}
		if c := tokens.find(""); c != nil {
			t.Errorf("%q: %s has an empty token", b, c.name)
		}
	})
}
