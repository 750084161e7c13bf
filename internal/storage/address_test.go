package storage_test

import (
	"slices"
	"testing"

	"halorun/internal/storage"
)

func TestPartsOfNames(t *testing.T) {
	const account = "acct.blob.core.windows.net"
	type parts struct {
		origin, key, above string
		isPrefix           bool
	}
	for name, want := range map[string]parts{
		"":                          {},
		"/":                         {},
		"/a/b":                      {above: "/a"},
		"/a/":                       {above: "/a"},
		"s3":                        {above: "."},
		"s3://b":                    {origin: "s3://b", isPrefix: true},
		"s3://b/":                   {origin: "s3://b", above: "s3://b", isPrefix: true},
		"S3://b/x/../y":             {origin: "s3://b", key: "x/../y", above: "s3://b/x/.."},
		"s3://b/x/":                 {origin: "s3://b", key: "x/", above: "s3://b/x", isPrefix: true},
		"s3://" + account + "/c/k":  {origin: "s3://" + account, key: "c/k", above: "s3://" + account + "/c"},
		"az://c/x/k":                {origin: "az://c", key: "x/k", above: "az://c/x"},
		"az://" + account:           {origin: "az://" + account, isPrefix: true},
		"az://" + account + "/c/k":  {origin: "az://" + account + "/c", key: "k", above: "az://" + account + "/c"},
		"https://host.test:8443/x/": {origin: "https://host.test:8443", key: "x/", above: "https://host.test:8443/x"},
	} {
		got := parts{origin: storage.Origin(name), above: storage.Above(name), isPrefix: storage.IsPrefix(name)}
		_, got.key = storage.Split(name)
		if got != want {
			t.Errorf("%q: %+v, want %+v", name, got, want)
		}
	}
}

func TestPublicNamesHaveNoSecrets(t *testing.T) {
	for name, want := range map[string]string{
		"HTTPS://me:p@ss@host.test/a@b?sig=1#2": "https://host.test/a@b",
		"http://host.test/a#token":              "http://host.test/a",
		"http://host.test?a=/b@c":               "http://host.test",
		"s3://b/a?b#c":                          "s3://b/a?b#c",
		"/a?b#c":                                "/a?b#c",
	} {
		if got := storage.Public(name); got != want {
			t.Errorf("%s is shown as %s", name, got)
		}
	}
}

func TestNamesOfFolders(t *testing.T) {
	for name, want := range map[string]string{
		"s3://b/x/": "s3://b/x", "s3://b/x": "s3://b/x", "s3://b/x//": "s3://b/x//", "/": "/",
		"https://host.test/x/": "https://host.test/x/",
	} {
		if got, err := storage.AbsFolder(name); got != want || err != nil {
			t.Errorf("AbsFolder(%q) = %q, %v", name, got, err)
		}
	}
	for name, want := range map[string]string{"s3://b/x/.//y": "s3://b/x/.//y", "/x/.//y": "/x/y"} {
		if got := storage.Clean(name); got != want {
			t.Errorf("Clean(%q) = %q", name, got)
		}
	}
}

func TestNamesWithinFolders(t *testing.T) {
	for _, c := range []struct{ folder, within, name string }{
		{"", "a/b", "a/b"},
		{"/", "a", "/a"},
		{"/x", "a/b", "/x/a/b"},
		{"s3://b/x", "../a", "s3://b/x/../a"},
		{"s3://b/x/", "a", "s3://b/x/a"},
	} {
		if got := storage.Join(c.folder, c.within); got != c.name {
			t.Errorf("%+v: Join gives %q", c, got)
		}
		if got, err := storage.Rel(c.folder, c.name); got != c.within || err != nil {
			t.Errorf("%+v: Rel gives %q, %v", c, got, err)
		}
		if !storage.IsBelow(c.name, c.folder) {
			t.Errorf("%+v: the name is not below the folder", c)
		}
	}
	for _, name := range []string{"s3://b/x", "s3://b/xy/a", "s3://bb/x/a", "/x/a"} {
		if got, err := storage.Rel("s3://b/x", name); err == nil {
			t.Errorf("%s lies in the folder as %q", name, got)
		}
	}
}

func TestEachKindOfNameIsMissingForItsOwnReason(t *testing.T) {
	var reasons []string
	for _, alike := range [][]string{
		{"/a", "/a/", "/a*", "https://host.test/a"},
		{"s3://b/a", "s3://b/a/", "az://c/a*"},
		{"https://host.test/a/", "https://host.test/*.png"},
	} {
		reason := storage.WhyMissing(alike[0])
		if slices.Contains(reasons, reason) {
			t.Errorf("%s has the reason of another kind: %s", alike[0], reason)
		}
		reasons = append(reasons, reason)
		for _, name := range alike {
			if got := storage.WhyMissing(name); got != reason {
				t.Errorf("%s: %s", name, got)
			}
		}
	}
}
