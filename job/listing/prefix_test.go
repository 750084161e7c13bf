package listing_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/job/listing"
)

// A prefix and a pattern have the images that they would have on a disk, under the same names.
func TestPrefixIsFolder(t *testing.T) {
	t.Parallel()
	server, dir := remotetest.New(t, remotetest.S3), t.TempDir()
	server.PageSize = 3
	for _, name := range []string{
		"a.png", "a-1.png", "a/b c+%41.png", "a/ü.jpg", "a/deep/x.png", "plain", ".hidden/x.png", ".x.png", "x.png.bak", "x.png~", "t.tif", "t.tif.ovr",
		"[2024]/k*.png", "[2024]/l.png", "2/m.png", "out/old.png", "s.zarr/0/c/0/0", "s.zarr/0/zarr.json", "s.zarr/thumb.png", "s.zarr/zarr.json",
		"a/two/.zattrs", "a/two/0/0.0", "three/c/0/0", "three/zarr.json", "7/8", "raw.cr2",
	} {
		content := []byte("P5 1 1 255\nx")
		server.Set(server.Address("in/"+name), content)
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	server.Set(server.Address("in/a/"), nil)
	server.Set(server.Address("inner/a.png"), nil)
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	for _, input := range []string{"", "a", "a/", "[2024]", "*", "a*", "*.png", ".*.png", "**", "**/*.jpg", "a/**", "a/**/**/*.png", "?/*", "[2024]/*.png", "[2-3]/*", "none/*"} {
		var want, got []string
		find := func(to *[]string, base string) listing.Find {
			return func(path, name string) error {
				*to = append(*to, strings.TrimPrefix(filepath.Clean(path), filepath.Clean(base))+" "+name)
				return nil
			}
		}
		list := listing.Search{}.Glob
		if _, err := os.Stat(dir + "/" + input); err == nil {
			list = listing.Search{}.Walk
		}
		local, err := list(t.Context(), dir+"/"+input, dir+"/out", find(&want, dir), nil)
		if err != nil {
			t.Fatal(err)
		}
		left, err := c.Prefix(t.Context(), server.Address("in/"+input), server.Address("in/out"), true, find(&got, server.Address("in")))
		slices.Sort(want)
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) || !slices.Equal(left.Lines(), local.Lines()) {
			t.Errorf("%q: %v\n got %q %q\nwant %q %q", input, err, got, left.Lines(), want, local.Lines())
		}
	}
}

// No key leads out of a local OUTPUT, and in a store its folders stay as they are.
func FuzzKeys(f *testing.F) {
	for _, key := range []string{"a/b.png", "../b.png", "a/../../b.png", "/b.png", "a//b.png", "./b.png", "a/..", "\x01/%2e%2e/b.png", "//.halorun-x/b.png"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		p, _ := listing.ParsePattern("", "png", nil)
		if out, err := p.Name(key, 1, 1); err == nil && !filepath.IsLocal(out) {
			t.Errorf("local output %q", out)
		}
		if !utf8.ValidString(key) { // the Lister refuses it first
			return
		}
		p.Keys = true
		if out, err := p.Name(key, 1, 1); err == nil && out[:strings.LastIndex(out, "/")+1] != key[:strings.LastIndex(key, "/")+1] {
			t.Errorf("output %q", out)
		}
	})
}
