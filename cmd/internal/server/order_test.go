package server

import (
	"errors"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"halorun/cmd/internal/convert"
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

// The parameters of a request arrive in any order, and checksums must not depend on that.
func TestOrderWithDefaultsOfConvert(t *testing.T) {
	v := url.Values{}
	for flag, value := range convert.Flags {
		v.Set(flag, value)
	}
	for range 20 {
		o, err := parseOrder(v, Limits{})
		again, _ := url.ParseQuery(o.query())
		if err != nil || !slices.IsSorted(o.Autos) || again.Encode() != v.Encode() {
			t.Fatalf("%v: auto %q, parameters %v", err, o.Autos, again)
		}
	}
}

// The parameter defaults only spells out what a request omits.
func TestParameterDefaults(t *testing.T) {
	const flags = "keep-all=true&channels=measurements&depth=auto&background=auto&compression=auto"
	for short, long := range map[string]string{
		"defaults=run&op=resize:9":                "op=resize:9",
		"defaults=convert":                        flags + "&quality=auto",
		"defaults=convert&op=resize:9&quality=70": flags + "&op=resize:9,filter=auto&quality=70",
	} {
		var orders []order
		for _, query := range []string{short, long} {
			v, _ := url.ParseQuery(query)
			o, err := parseOrder(v, DefaultLimits())
			if err != nil {
				t.Fatal(err)
			}
			orders = append(orders, o)
		}
		if !reflect.DeepEqual(orders[0], orders[1]) {
			t.Errorf("%s: %+v, want %+v", short, orders[0], orders[1])
		}
	}
}
