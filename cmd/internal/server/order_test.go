package server

import (
	"errors"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"halorun/cmd/internal/server/store"
)

// FuzzParseOrder checks that wrong parameters are the client's mistake, with one line, and that an
// order's own parameters give the same order.
func FuzzParseOrder(f *testing.F) {
	for _, s := range []string{"op=blur:size=5&op=edges&format=png", "quality=x", "bands=1,2,3&scale=0,9", "op=", "op=conv:kernel=@x", "a;b", "format=tif&compression=zstd:3",
		"op=gray&format=jpg&quality=7&page=2&background=red&strip=1&strict=1", "quality=keep", "geometry=6x5x3&scale=-1e-3,65535.5&keep-alpha=true", "geometry=6x5x3:9&bands=2",
		"defaults=x", "defaults=run&op=gray", "defaults=convert&op=",
	} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		v, err := url.ParseQuery(s)
		if err != nil {
			return
		}
		o, err := parseOrder(v, DefaultLimits())
		if err == nil {
			if _, err = o.chain(); err != nil {
				t.Errorf("%q: the normalised operations %q are wrong: %v", s, o.Ops, err)
			}
			query := o.query()
			v, err := url.ParseQuery(query)
			if err != nil {
				t.Fatalf("%q: %v", query, err)
			}
			if again, err := parseOrder(v, DefaultLimits()); err != nil || !reflect.DeepEqual(again, o) {
				t.Errorf("%q becomes %q, which is %+v, not %+v; %v", s, query, again, o, err)
			}
			return
		}
		var p *problem
		if !errors.As(err, &p) || p.Status < 400 || p.Status > 499 || strings.ContainsAny(p.Detail, "\r\n") {
			t.Errorf("%q: %v", s, err)
		}
	})
}

func TestCleanName(t *testing.T) {
	long := strings.Repeat("a", store.MaxName)
	for given, want := range map[string]string{
		"a\x7f\x1f b.png": "a__ b.png", "/": "picture", "\n": "picture", "..": "picture", long: long,
		long + ".png": long[len(".png"):] + ".png", "a." + long: "a." + long[len("a."):],
	} {
		if got := cleanName(given); got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
	}
}

func FuzzCleanName(f *testing.F) {
	for _, s := range []string{"a.png", `C:\photos\a.png`, "../../etc/passwd", "..", "", "a\x00b\n", "\xff.png", strings.Repeat("ä", 300) + ".png"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		name := cleanName(s)
		if name == "" || name == "." || name == ".." || len(name) > store.MaxName || !utf8.ValidString(name) || strings.ContainsAny(name, "/\\\x00\r\n") {
			t.Errorf("%q becomes %q", s, name)
		}
		if again := cleanName(name); again != name {
			t.Errorf("%q becomes %q, and then %q", s, name, again)
		}
	})
}
